// The files that an import reads: those of Redis, and temporary ones that hold what a server has sent.
#pragma once

#include "commands/rdb/source.hpp"
#include "storage/files.hpp"

#include <memory>
#include <string>

namespace crema::cli::importer {

/// Copies share the descriptor, and may be used by different threads.
struct byte_file {
  std::string name;
  std::shared_ptr<storage::descriptor> descriptor;
  uint64_t size = 0; ///< Readers stop here, even if the file has grown.
  size_t shard = 0;  ///< The files of one server have the same number.

  /// Copies a pipe, or "-" for standard input, into a temporary file, because the input is read twice.
  static result<byte_file> open(const std::string& path, const std::string& spool_dir);
  /// The file has no directory entry, so it disappears with the process. Fails with errc::storage_failure.
  static result<byte_file> temporary(const std::string& spool_dir, std::string name);

  /// Fails with errc::storage_failure.
  result<void> write_at(uint64_t offset, std::string_view bytes);
  result<void> append(std::string_view bytes) { return write_at(size, bytes); }
  /// Frees the disk space before this offset. @returns false if the file system cannot do that.
  bool discard_before(uint64_t offset) const;
};

class file_source final : public commands::rdb::source {
public:
  explicit file_source(byte_file file, uint64_t offset = 0) : file_(std::move(file)), offset_(offset) {}

  result<std::string_view> peek() override;
  void consume(size_t size) override {
    rest_.remove_prefix(size);
    offset_ += size;
  }
  uint64_t offset() const { return offset_; }
  void extend_to(uint64_t size) { file_.size = size; }

private:
  byte_file file_;
  std::string buffer_;
  std::string_view rest_;
  uint64_t offset_;
};

} // namespace crema::cli::importer
