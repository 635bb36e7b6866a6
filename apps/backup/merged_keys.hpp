// Reads what several backups say of a bucket as if they were one: of each key what the newest says.
#pragma once

#include "apps/backup/archive.hpp"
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

  partition_id partition_of(std::string_view key) const;
  bool before(std::string_view a, std::string_view b) const;
};
key_order order_of(const saved_bucket& bucket, const backup_point& point);

class merged_keys {
public:
  /// @param chain may be empty.
  merged_keys(backup_target& target, const bucket_chain& chain, bool with_values, const key_order& order);

  /// Without those that are gone, and a collection part by part. @returns nothing at the end, or if reading failed:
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
    bool has_only_key = false;  ///< The head is a long line, which is read in its turn so that only one is in memory.
    partition_id partition = 0; ///< Of the head.
  };
  /// For a heap with the first key on top, and of equal ones the newest.
  bool is_later(size_t a, size_t b) const;
  /// Puts the source back into the heap, unless it has ended.
  void advance(size_t number);
  size_t take_first();
  bool read_head(source& x);
  /// @returns false at the end of the file, or after a failure.
  bool read_line(source& x);

  backup_target& target_;
  key_order order_;
  std::vector<source> sources_; ///< Oldest first.
  std::vector<size_t> heap_;    ///< Of sources that have a head.
  std::string error_;
};

} // namespace crema::cli
