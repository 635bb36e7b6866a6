#include "storage/table_files.hpp"

#include "storage/damage.hpp"
#include "storage/read_watch.hpp"
#include "storage/running_read.hpp"
#include "storage/table_check.hpp"

#include <rocksdb/file_system.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <cerrno>
#include <filesystem>
#include <optional>
#include <system_error>
#include <thread>
#include <utility>

#include <fcntl.h>
#include <sys/uio.h>
#include <unistd.h>

namespace crema::storage {

namespace {

using rocksdb::IOStatus;

thread_local read_scope* innermost_scope = nullptr;

/// RocksDB tells a missing file from other errors by the status.
IOStatus file_error(const char* action, const std::string& path) {
  auto code = errno;
  auto where = std::string{action} + ": " + path;
  auto why = std::generic_category().message(code);
  if (is_media_error(": " + why))
    return IOStatus::Corruption(where, why);
  return code == ENOENT ? IOStatus::PathNotFound(where, why) : IOStatus::IOError(where, why);
}

} // namespace

void missed_block::request() const { // Advice that is not taken costs only time.
  ::posix_fadvise(file->get(), static_cast<off_t>(offset), static_cast<off_t>(size), POSIX_FADV_WILLNEED);
}

void missed_block::await() const {
  std::array<char, bytes_max> ignored;
  running_read running;
  while (::pread(file->get(), ignored.data(), size, static_cast<off_t>(offset)) < 0 && errno == EINTR) {
  }
}

read_scope::read_scope(bool may_wait, size_t bytes_max)
    : outer_(std::exchange(innermost_scope, this)), bytes_max_(bytes_max), may_wait_(may_wait) {}
read_scope::~read_scope() { innermost_scope = outer_; }

class table_file final : public rocksdb::FSRandomAccessFile {
public:
  table_file(descriptor file, std::string path)
      : file_(std::make_shared<descriptor>(std::move(file))), path_(std::move(path)),
        is_table_(std::filesystem::path{path_}.extension() == ".sst") {}

  IOStatus check_footer() const {
    if (!is_table_)
      return {};
    auto end = ::lseek(file_->get(), 0, SEEK_END);
    if (end < 0)
      return file_error("cannot read", path_);
    auto bytes = static_cast<uint64_t>(end);
    std::array<char, table_footer_bytes> buffer{};
    rocksdb::Slice footer;
    if (auto s = read(bytes - std::min<uint64_t>(bytes, buffer.size()), buffer.size(), &footer, buffer.data()); !s.ok())
      return s;
    return is_sound_footer(footer.ToStringView(), bytes) ? IOStatus{} : IOStatus::Corruption("bad footer", path_);
  }

  IOStatus Read(uint64_t offset, size_t size, const rocksdb::IOOptions& /*options*/, rocksdb::Slice* result,
                char* buffer, rocksdb::IODebugContext* /*debug*/) const override {
    auto s = read(offset, size, result, buffer);
    if (s.ok() && is_table_ && read_watch::verifies_blocks() &&
        (result->size() != size || !is_sound_block(result->ToStringView())))
      s = IOStatus::Corruption("block checksum mismatch", path_ + " offset " + std::to_string(offset));
    read_watch::report(s);
    read_watch::report_offset(offset);
    return s;
  }

  /// Without it RocksDB would read ahead by itself, many blocks at once, which Read() could not verify.
  IOStatus Prefetch(uint64_t offset, size_t size, const rocksdb::IOOptions& /*options*/,
                    rocksdb::IODebugContext* /*debug*/) override {
    ::posix_fadvise(file_->get(), static_cast<off_t>(offset), static_cast<off_t>(size), POSIX_FADV_WILLNEED);
    return IOStatus::OK(); // Advice that is not taken costs only time.
  }

  void Hint(AccessPattern pattern) override {
    ::posix_fadvise(file_->get(), 0, 0, pattern == kRandom ? POSIX_FADV_RANDOM : POSIX_FADV_NORMAL);
  }

private:
  static IOStatus give_up() {
    innermost_scope->gave_up_ = true;
    return IOStatus::TimedOut();
  }

  /// A volume that times out for a moment reports the error of a bad sector, so the read is repeated. A real one can
  /// take the disk many seconds, and is not tried again afterwards.
  IOStatus read(uint64_t offset, size_t size, rocksdb::Slice* result, char* buffer) const {
    if (offset == bad_offset_.load(std::memory_order_relaxed))
      return IOStatus::Corruption("cannot read: " + path_, std::generic_category().message(EIO));
    auto s = read_once(offset, size, result, buffer);
    for (auto pause_ms : {20, 200}) {
      if (!s.IsCorruption())
        return s;
      std::this_thread::sleep_for(std::chrono::milliseconds{pause_ms});
      s = read_once(offset, size, result, buffer);
    }
    if (s.IsCorruption())
      bad_offset_.store(offset, std::memory_order_relaxed);
    return s;
  }

  IOStatus read_once(uint64_t offset, size_t size, rocksdb::Slice* result, char* buffer) const {
    auto may_wait = innermost_scope == nullptr || innermost_scope->may_wait_;
    size_t done = 0;
    *result = {buffer, 0};
    if (innermost_scope != nullptr && size > innermost_scope->bytes_max_)
      return give_up();
    std::optional<running_read> running;
    if (may_wait)
      running.emplace();
    while (done < size) {
      iovec rest{buffer + done, size - done};
      auto at = static_cast<off_t>(offset + done);
      auto got = may_wait ? ::pread(file_->get(), rest.iov_base, rest.iov_len, at)
                          : ::preadv2(file_->get(), &rest, 1, at, RWF_NOWAIT);
      if (got < 0 && !may_wait && errno == EAGAIN && size <= missed_block::bytes_max)
        innermost_scope->missed_ = missed_block{file_, offset, size};
      if (got <= 0 && !may_wait) // The read that may wait reports a real error, or the end of the file.
        return give_up();
      if (got > 0)
        done += static_cast<size_t>(got);
      else if (got == 0)
        break;
      else if (errno != EINTR)
        return file_error("cannot read", path_);
    }
    *result = {buffer, done};
    return IOStatus::OK();
  }

  std::shared_ptr<const descriptor> file_;
  std::string path_;
  bool is_table_; ///< Otherwise a blob file.
  mutable std::atomic<uint64_t> bad_offset_{UINT64_MAX};
};

namespace {

class table_file_system final : public rocksdb::FileSystemWrapper {
public:
  table_file_system() : FileSystemWrapper(rocksdb::FileSystem::Default()) {}
  const char* Name() const override { return "crema"; }

  IOStatus NewRandomAccessFile(const std::string& path, const rocksdb::FileOptions& /*options*/,
                               std::unique_ptr<rocksdb::FSRandomAccessFile>* result,
                               rocksdb::IODebugContext* /*debug*/) override {
    descriptor file{::open(path.c_str(), O_RDONLY | O_CLOEXEC)};
    auto s = file.valid() ? IOStatus{} : file_error("cannot open", path);
    auto opened = std::make_unique<table_file>(std::move(file), path);
    if (s.ok())
      s = opened->check_footer();
    read_watch::report(s);
    if (!s.ok() && !read_watch::defers_open_errors())
      return s;
    *result = std::move(opened);
    return {};
  }
};

} // namespace

rocksdb::Env* table_file_environment() {
  static auto* environment = rocksdb::NewCompositeEnv(std::make_shared<table_file_system>()).release();
  return environment;
}

} // namespace crema::storage
