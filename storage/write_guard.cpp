#include "storage/write_guard.hpp"

#include "storage/ballast.hpp"
#include "storage/files.hpp"
#include "storage/table_files.hpp"

#include <rocksdb/file_system.h>

#include <array>
#include <chrono>
#include <cstdio>
#include <ctime>
#include <filesystem>
#include <thread>
#include <utility>

#include <fcntl.h>

namespace crema::storage {

using rocksdb::IODebugContext;
using rocksdb::IOOptions;
using rocksdb::IOStatus;

namespace {

/// A compaction runs on one thread, which also calls the listeners.
struct compaction_of_thread {
  bool runs = false, found_no_space = false;
  uint64_t bytes = 0;
};
thread_local compaction_of_thread compaction;

/// RocksDB's own logger fails an assertion at the line after one that found no space. This one loses such lines.
class lossy_logger final : public rocksdb::Logger {
public:
  explicit lossy_logger(const std::string& path)
      : file_(::open(path.c_str(), O_WRONLY | O_CREAT | O_TRUNC | O_APPEND | O_CLOEXEC, 0644)) {}

  using Logger::Logv;
  void Logv(const char* format, va_list arguments) override {
    std::array<char, 4096> text{};
    std::array<char, 32> date{};
    std::tm parts{};
    auto now = std::time(nullptr);
    if (std::vsnprintf(text.data(), text.size(), format, arguments) >= 0 &&
        std::strftime(date.data(), date.size(), "%F %T", ::localtime_r(&now, &parts)) > 0)
      bytes_ += static_cast<size_t>(std::max(::dprintf(file_.get(), "%s %s\n", date.data(), text.data()), 0));
  }
  size_t GetLogFileSize() const override { return bytes_; }

private:
  rocksdb::Status CloseImpl() override { return {}; }

  descriptor file_;
  std::atomic<size_t> bytes_{0};
};

} // namespace

/// RocksDB's table builder goes on writing after an error, and then fails an assertion. So a table or blob file that is
/// abandoned discards further writes, and reports the error when it is synced or closed.
class write_guard::file final : public rocksdb::FSWritableFileOwnerWrapper {
public:
  file(std::unique_ptr<rocksdb::FSWritableFile> inner, write_guard& guard, bool is_table)
      : FSWritableFileOwnerWrapper(std::move(inner)), guard_(guard), is_table_(is_table),
        of_compaction_(is_table && compaction.runs) {}

  /// The write names its offset, so it can be repeated after a part of it was written.
  IOStatus Append(const rocksdb::Slice& data, const IOOptions& options, IODebugContext* debug) override {
    if (!abandoned_.ok())
      return {};
    auto write = [&] { return PositionedAppend(data, size_, options, debug); };
    auto written = guard_.repeat_for_space(of_compaction_, std::cref(write));
    if (written.IsNoSpace() && is_table_) {
      abandoned_ = written;
      return {};
    }
    size_ += written.ok() ? data.size() : 0;
    if (of_compaction_) {
      compaction.bytes += data.size();
      guard_.compacting_bytes_ += data.size();
    }
    return written;
  }
  IOStatus Append(const rocksdb::Slice& data, const IOOptions& options,
                  const rocksdb::DataVerificationInfo& /*checksum*/, IODebugContext* debug) override {
    return Append(data, options, debug);
  }
  void PrepareWrite(size_t offset, size_t size, const IOOptions& options, IODebugContext* debug) override {
    if (abandoned_.ok())
      target()->PrepareWrite(offset, size, options, debug);
  }
  IOStatus Sync(const IOOptions& options, IODebugContext* debug) override {
    return abandoned_.ok() ? target()->Sync(options, debug) : abandoned_;
  }
  IOStatus Fsync(const IOOptions& options, IODebugContext* debug) override {
    return abandoned_.ok() ? target()->Fsync(options, debug) : abandoned_;
  }
  IOStatus Close(const IOOptions& options, IODebugContext* debug) override {
    auto closed = target()->Close(options, debug);
    return abandoned_.ok() ? closed : abandoned_;
  }

private:
  write_guard& guard_;
  bool is_table_, of_compaction_;
  uint64_t size_ = 0;
  IOStatus abandoned_;
};

class write_guard::file_system final : public rocksdb::FileSystemWrapper {
public:
  explicit file_system(write_guard& guard)
      : FileSystemWrapper(table_file_environment()->GetFileSystem()), guard_(guard) {}
  const char* Name() const override { return "crema.write_guard"; }

  IOStatus NewWritableFile(const std::string& path, const rocksdb::FileOptions& options,
                           std::unique_ptr<rocksdb::FSWritableFile>* result, rocksdb::IODebugContext* debug) override {
    auto extension = std::filesystem::path{path}.extension();
    auto is_table = extension == ".sst" || extension == ".blob";
    auto made = guard_.repeat_for_space(is_table && compaction.runs,
                                        [&] { return target()->NewWritableFile(path, options, result, debug); });
    if (made.ok())
      *result = std::make_unique<file>(std::move(*result), guard_, is_table);
    return made;
  }

  IOStatus NewLogger(const std::string& path, const IOOptions& /*options*/, std::shared_ptr<rocksdb::Logger>* result,
                     IODebugContext* /*debug*/) override {
    *result = std::make_shared<lossy_logger>(path);
    return {};
  }

private:
  write_guard& guard_;
};

write_guard::write_guard(std::string database)
    : database_(std::move(database)), environment_(rocksdb::NewCompositeEnv(std::make_shared<file_system>(*this))) {}

IOStatus write_guard::repeat_for_space(bool of_compaction, const std::function<IOStatus()>& write) {
  constexpr std::chrono::milliseconds pause{20};
  auto written = write();
  for (auto first = true; written.IsNoSpace(); first = false) {
    if (!release_ballast(database_) && !first) { // At first another thread may just have released it.
      compaction.found_no_space = compaction.found_no_space || of_compaction;
      if (of_compaction || !writes_wait_)
        break;
      ++waiting_;
      std::this_thread::sleep_for(pause);
      --waiting_;
    }
    written = write();
  }
  return written;
}

void write_guard::OnCompactionBegin(rocksdb::DB* /*db*/, const rocksdb::CompactionJobInfo& /*job*/) {
  compaction = {true, false, 0};
}

void write_guard::OnCompactionCompleted(rocksdb::DB* /*db*/, const rocksdb::CompactionJobInfo& /*job*/) {
  compaction.runs = false;
  if (compaction.bytes == 0)
    return;
  compacted_bytes_ = compaction.bytes;
  compacted_at_ = std::chrono::steady_clock::now();
  compacting_bytes_ -= std::exchange(compaction.bytes, 0);
}

uint64_t write_guard::just_compacted_bytes() const {
  constexpr std::chrono::milliseconds deleted_within{200};
  return std::chrono::steady_clock::now() < compacted_at_.load() + deleted_within ? compacted_bytes_.load() : 0;
}

/// RocksDB would start no further compaction without room for all of its input, not even one that drops most of it.
void write_guard::OnBackgroundError(rocksdb::BackgroundErrorReason reason, rocksdb::Status* error) {
  if (reason == rocksdb::BackgroundErrorReason::kCompaction && std::exchange(compaction.found_no_space, false))
    *error = rocksdb::Status::OK();
}

} // namespace crema::storage
