// Snapshots of a partition, for backups (KV.SNAPSHOT) and listings. The store is written one whole log entry at a time,
// so a snapshot holds the partition as of one log position. The reply that opens it waits until that position is
// committed, like any read. Snapshots live in the primary's memory, and end with its term.
#pragma once

#include "base/lease_clock.hpp"
#include "protocol/modes/strong/log/log_copy.hpp"
#include "protocol/modes/strong/primary/key_listing.hpp"
#include "protocol/modes/strong/request.hpp"

#include <chrono>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace crema::protocol::strong {

/// What changes with each write of a key: the primary's term, and its time.
std::string version_text(uint64_t term, timestamp time);

class snapshots {
public:
  static constexpr size_t open_max = 8; ///< One more ends the oldest.
  static constexpr std::chrono::seconds idle_max{60};
  /// Listings have their own limits, so that they end no backup's snapshot.
  static constexpr size_t listings_max = 1024;
  static constexpr std::chrono::seconds listing_idle_max{300};
  static constexpr size_t reply_bytes_max = size_t{4} << 20;

  /// @param opened counts the snapshots of this replica.
  explicit snapshots(uint64_t& opened) : opened_(opened) {}

  /// @param args kv.snapshot, then
  ///   open [listing]      -> id
  ///   list ID AFTER COUNT -> [where it ended or nil, [key ...], [version ...]]
  ///   read ID KEY ...     -> [[version, [value], [expiry]] or nil ...], for as many of the keys as fit into a reply.
  ///                          A collection has its type in place of [value].
  ///   fetch ID KEY ...    -> as read, with the first part of a collection as a fourth element. The ID * stands for a
  ///                          snapshot that lasts only for this command.
  ///   export ID KEY CURSOR -> a part of a collection (commands/export.hpp)
  ///   close ID
  ///   names ID CURSOR, changed ID PLACE, records ID NAME ...: see snapshot_records.hpp
  /// @param now_ms keys that have expired by then are left out of a new snapshot; 0: none are.
  /// The last page of a list from the beginning fails if the pages have had fewer keys than the log counts.
  reply run(const arguments& args, log_store& store, const log_copy& copy, uint64_t term, uint64_t now_ms);
  /// True once after such a failure.
  bool take_shortfall() { return std::exchange(has_shortfall_, false); }
  /// The entry after `last` has a repair mark. Snapshots up to `last` may show the repaired keys without that entry.
  void note_repair(position last) { unmarked_upto_ = last; }
  /// As list_keys(). Nothing: the snapshot has ended.
  std::optional<listed_page> list_range(const std::string& id, const listed_range& range, page_limits most,
                                        std::string_view type, work_meter& meter);
  void on_time(lease_instant now);
  bool empty() const { return open_.empty(); }

private:
  struct held {
    std::string id;
    log_store::snapshot scan;
    uint64_t taken_ms = 0;
    bool is_for_listing = false;
    std::optional<partition_counts> counts{};
    position at{}; ///< The last entry that it shows.
    /// The number of keys up to the start and the end of the last page, which a client may ask for again.
    std::map<std::string, uint64_t> keys_upto{};
    std::optional<lease_instant> idle_since{};
  };

  reply list(held& x, const std::string& after, size_t count);
  static reply read(const held& x, const arguments& args, bool with_parts);
  static reply export_key(const held& x, const std::string& key, uint64_t cursor);

  std::vector<held> open_; ///< Oldest first.
  uint64_t& opened_;
  bool has_shortfall_ = false;
  std::optional<position> unmarked_upto_;
};

} // namespace crema::protocol::strong
