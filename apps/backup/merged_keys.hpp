// Reads what several backups say of a bucket as if they were one: of each key what the newest says.
#pragma once

#include "apps/backup/archive.hpp"
#include "apps/backup/paged_key.hpp"
#include "apps/backup/saved_key.hpp"
#include "base/types.hpp"

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace crema::cli {

/// Nodes list keys by partition, and those of a partition by their bytes; so does a backup.
struct key_order {
  uint32_t partitions = 0;
  bool one_partition = false; ///< All keys of the bucket are in one.
  bool has_pages = false;     ///< As in saved_bucket. The pages of a partition come before its keys.

  partition_id partition_of(std::string_view key) const;
  /// Each partition has two sections: its pages, and its keys.
  uint32_t section_of(std::string_view key) const;
  bool before(std::string_view a, std::string_view b) const;
};
key_order order_of(const saved_bucket& bucket, const backup_point& point);

class merged_keys {
public:
  enum class content : uint8_t {
    keys,    ///< Keys and versions.
    values,  ///< Keys with their values and collections.
    names,   ///< As `keys`, with the pages.
    records, ///< The lines of the files, with heads and pages.
    changes, ///< As `records`, with those that are gone.
  };
  /// No file is opened yet. @param chain may be empty.
  merged_keys(backup_target& target, const bucket_chain& chain, content what, const key_order& order);

  /// A collection comes part by part. @returns nothing at the end, or if reading failed:
  /// then error() says why.
  std::optional<saved_key> next();
  const std::string& error() const { return error_; }

private:
  /// One of the backups.
  struct source {
    std::vector<std::string> files; ///< One after the other.
    size_t at = 0;
    std::unique_ptr<packed_reader> reader{};
    saved_key head{};
    bool has_only_key = false; ///< The head is a long line, which is read in its turn so that only one is in memory.
    uint32_t section = 0;      ///< Of the head.
  };
  /// The newest line of the next key, or its next part. The lines that a patch builds on follow it.
  std::optional<saved_key> take_line();
  bool has_line_of(const std::string& key) const { return !heap_.empty() && sources_[heap_.front()].head.key == key; }
  /// As take_line(), with the patches applied and without the keys that are gone, unless those are wanted.
  std::optional<saved_key> next_line();
  void gather_patches(saved_key newest);
  saved_key next_patched_line();
  /// For a heap with the first key on top, and of equal ones the newest.
  bool is_later(size_t a, size_t b) const;
  /// Puts the source back into the heap, unless it has ended.
  void advance(size_t number);
  size_t take_first();
  bool read_head(source& x);
  /// @returns false at the end of the file, or after a failure.
  bool read_line(source& x);

  backup_target& target_;
  content content_;
  key_order order_;
  bool has_begun_ = false;
  std::unique_ptr<page_spool> pages_ = std::make_unique<page_spool>();
  std::unique_ptr<paged_key> unfinished_;
  /// A key with patches, while its lines are given.
  struct patched_key {
    saved_key changes;
    bool has_base = false;
    std::optional<saved_key> base{}; ///< The next part of the base.
    uint64_t parts = 0;              ///< Given so far.
  };
  std::optional<patched_key> patched_;
  std::vector<source> sources_; ///< Oldest first.
  std::vector<size_t> heap_;    ///< Of sources that have a head.
  std::string error_;
};

result<uint64_t> count_saved_keys(backup_target& target, const bucket_chain& chain, const key_order& order);

} // namespace crema::cli
