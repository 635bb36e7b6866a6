#include "storage/table_files.hpp"

#include <rocksdb/file_system.h>

#include <cerrno>
#include <system_error>

#include <fcntl.h>
#include <sys/uio.h>
#include <unistd.h>

namespace crema::storage {

namespace {

using rocksdb::IOStatus;

/// RocksDB tells a missing file from other errors by the status.
IOStatus file_error(const char* action, const std::string& path) {
  auto code = errno;
  auto where = std::string{action} + ": " + path;
  auto why = std::generic_category().message(code);
  return code == ENOENT ? IOStatus::PathNotFound(where, why) : IOStatus::IOError(where, why);
}

class table_file final : public rocksdb::FSRandomAccessFile {
public:
  table_file(int descriptor, std::string path) : descriptor_(descriptor), path_(std::move(path)) {}
  ~table_file() override { ::close(descriptor_); }
  table_file(const table_file&) = delete;
  table_file& operator=(const table_file&) = delete;

  IOStatus Read(uint64_t offset, size_t size, const rocksdb::IOOptions& options, rocksdb::Slice* result, char* buffer,
                rocksdb::IODebugContext* /*debug*/) const override {
    auto may_wait = options.timeout.count() == 0;
    size_t done = 0;
    *result = {buffer, 0};
    while (done < size) {
      iovec rest{buffer + done, size - done};
      auto at = static_cast<off_t>(offset + done);
      auto got = may_wait ? ::pread(descriptor_, rest.iov_base, rest.iov_len, at)
                          : ::preadv2(descriptor_, &rest, 1, at, RWF_NOWAIT);
      if (got > 0)
        done += static_cast<size_t>(got);
      else if (!may_wait) // The read that may wait reports a real error, or the end of the file.
        return IOStatus::TimedOut();
      else if (got == 0)
        break;
      else if (errno != EINTR)
        return file_error("cannot read", path_);
    }
    *result = {buffer, done};
    return IOStatus::OK();
  }

  IOStatus Prefetch(uint64_t offset, size_t size, const rocksdb::IOOptions& /*options*/,
                    rocksdb::IODebugContext* /*debug*/) override {
    ::posix_fadvise(descriptor_, static_cast<off_t>(offset), static_cast<off_t>(size), POSIX_FADV_WILLNEED);
    return IOStatus::OK(); // Advice that is not taken costs only time.
  }

  void Hint(AccessPattern pattern) override {
    ::posix_fadvise(descriptor_, 0, 0, pattern == kRandom ? POSIX_FADV_RANDOM : POSIX_FADV_NORMAL);
  }

private:
  int descriptor_;
  std::string path_;
};

class table_file_system final : public rocksdb::FileSystemWrapper {
public:
  table_file_system() : FileSystemWrapper(rocksdb::FileSystem::Default()) {}
  const char* Name() const override { return "crema"; }

  IOStatus NewRandomAccessFile(const std::string& path, const rocksdb::FileOptions& /*options*/,
                               std::unique_ptr<rocksdb::FSRandomAccessFile>* result,
                               rocksdb::IODebugContext* /*debug*/) override {
    auto descriptor = ::open(path.c_str(), O_RDONLY | O_CLOEXEC);
    if (descriptor < 0)
      return file_error("cannot open", path);
    *result = std::make_unique<table_file>(descriptor, path);
    return IOStatus::OK();
  }
};

} // namespace

rocksdb::Env* table_file_environment() {
  static auto* environment = rocksdb::NewCompositeEnv(std::make_shared<table_file_system>()).release();
  return environment;
}

} // namespace crema::storage
