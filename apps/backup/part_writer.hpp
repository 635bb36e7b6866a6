// Writes what a backup knows of a bucket, in parts: each stays, whatever becomes of the next one.
#pragma once

#include "apps/backup/packed_file.hpp"
#include "apps/backup/point.hpp"
#include "apps/backup/saved_key.hpp"

#include <memory>
#include <string>
#include <vector>

namespace crema::cli {

/// Lists a collection that was cut off. No key has this version. The word is stored.
constexpr const char* unfinished_version = "unfinished";

class part_writer {
public:
  /// @param name what the names of files begin with: "0003/carts". @param is_whole as in saved_bucket.
  /// @param bases if given, they follow the lines that are written.
  part_writer(backup_target& target, std::string name, bool is_whole, std::optional<patch_bases> bases = {})
      : target_(target), name_(std::move(name)), is_whole_(is_whole), bases_(std::move(bases)) {}

  /// In the order of keys. @returns false, and error() says why; so do the others.
  bool write(const saved_key& x);
  /// Is the part long enough to end? It does not end within a collection.
  bool is_long() const;
  /// Ends the part, if there is one.
  bool finish();

  const std::vector<saved_part>& parts() const { return parts_; }
  saved_bucket::feature needs() const { return needs_; }
  const std::optional<patch_bases>& bases() const { return bases_; }
  /// Of all parts.
  uint64_t bytes() const;
  const std::string& error() const { return error_; }

private:
  struct open_part {
    explicit open_part(bool is_whole) : keys(is_whole), values(is_whole) {}

    packed_writer keys, values;

    saved_part facts() const { return {keys.facts(), values.facts()}; }
  };
  bool fail(const open_part& x);
  bool list_unfinished_key();
  void update_bases(const saved_key& x);

  backup_target& target_;
  std::string name_, error_;
  bool is_whole_;
  std::optional<patch_bases> bases_;
  uint64_t collection_bytes_ = 0; ///< The bytes that are written of the present collection.
  std::unique_ptr<open_part> open_;
  std::vector<saved_part> parts_;
  std::string unfinished_key_;             ///< The collection whose last line is still to come; empty: none.
  std::optional<std::string> patched_key_; ///< The last key with a patch, whose further lines are not listed again.
  saved_bucket::feature needs_ = saved_bucket::feature::strings;
};

} // namespace crema::cli
