// Files of a backup: lines, packed by zstd. A file has its name only once all of it is stored, and then never changes.
#pragma once

#include "apps/backup/target/backup_target.hpp"

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

using EVP_MD_CTX = struct evp_md_ctx_st;
using ZSTD_CCtx = struct ZSTD_CCtx_s;
using ZSTD_DCtx = struct ZSTD_DCtx_s;

namespace crema::cli {

/// What a file has to be: as sha256sum tells it.
struct file_facts {
  std::string name; ///< In the directory of all backups.
  uint64_t bytes = 0;
  std::string sha256;
};

/// Reads the whole file. @returns "is missing", "is damaged" or "cannot be read: ..."; empty: it is whole.
std::string damage_of(backup_target& target, const file_facts& file);

std::string sha256_of(std::string_view bytes);

class packed_writer {
public:
  /// @param is_whole the file belongs to the first backup of a chain. The others are packed with a smaller window,
  /// since a reader needs the windows of all at once.
  explicit packed_writer(bool is_whole);

  /// @returns false, and error() says why; so do the others.
  bool create(backup_target& target, const std::string& name);
  bool write(std::string_view lines);
  /// Makes the file durable under its name. A file that is not finished is discarded.
  bool finish();

  /// Of all that was finished or written so far.
  const file_facts& facts() const { return facts_; }
  const std::string& error() const { return error_; }

private:
  bool pack(std::string_view bytes, bool end);
  bool check(const result<void>& outcome);

  std::string path_, error_;
  file_facts facts_;
  std::unique_ptr<file_sink> file_;
  std::string packed_; ///< Room for what is written at once.
  std::unique_ptr<ZSTD_CCtx, size_t (*)(ZSTD_CCtx*)> packer_;
  std::unique_ptr<EVP_MD_CTX, void (*)(EVP_MD_CTX*)> digest_;
};

class packed_reader {
public:
  packed_reader();

  bool open(backup_target& target, const std::string& name);
  /// The next line without its end, valid until the next call. @returns nothing at the end, or if reading failed: then
  /// error() says why.
  std::optional<std::string_view> next();
  /// The beginning of the next line if that is longer than some KiB, else nothing. The line stays unread.
  std::string_view peek_at_long_line();
  const std::string& error() const { return error_; }

private:
  bool fill();
  bool fail(const std::string& why);

  std::string path_, error_;
  std::unique_ptr<file_source> file_;
  std::string_view packed_; ///< Read, and not yet unpacked.
  std::string buffer_;
  size_t at_ = 0;         ///< What is before it in the buffer is done with.
  bool within_ = false;   ///< More has to come.
  bool has_more_ = false; ///< The unpacker itself, without more input.
  std::unique_ptr<ZSTD_DCtx, size_t (*)(ZSTD_DCtx*)> unpacker_;
};

} // namespace crema::cli
