// The keys at which scans go on, by the cursors that clients hold. A key does not fit into a number, so a cursor only
// names it:
//
//   14 bits partition | 7 bits of the issuing node's id | 2 bits rank | 30 bits from a hash of the key
//
// The last 39 bits are 0 at the beginning of a partition. Cursors are below 2^53, because some clients keep them as
// floating point numbers. The issuer and the next two members hold the key, and any other node asks them
// (peer_exchange). A script cannot ask, so the owners of a bucket in one partition hold the key too.
//
// Invariant: a scan whose cursor nobody knows begins that partition again, so it may repeat keys but misses none.
// Liveness: a cursor displaces only those of its own rank. The rank is 0 after the first page and 1 after later ones,
// and rises when a scan has lost its cursor. So the scans that have displaced it do not do so again.
#pragma once

#include "gateway/context/cursor_journal.hpp"
#include "gateway/context/options.hpp"

#include <array>
#include <deque>
#include <list>
#include <unordered_map>

namespace crema::gateway::resp {

/// Thread-safe.
class scan_cursors {
public:
  /// These limits apply to this node's unused cursors of each rank, and to all others. So a fast scan does not push out
  /// the cursor of a slow one. The oldest cursor is forgotten first.
  static constexpr size_t kept_max = 10'000, bytes_max = size_t{8} << 20;

  explicit scan_cursors(const options& opts);

  static uint64_t partition_of(uint64_t cursor) { return cursor >> name_bits; }
  static bool names_key(uint64_t cursor) { return cursor << (64 - name_bits) != 0; }
  static std::vector<node_id> holders(uint64_t cursor, const cluster_view& view);

  /// @param after empty: the beginning of the partition.
  /// @param previous the cursor with which the client has asked.
  uint64_t issue(vnode_id where, const std::string& after, uint64_t previous = 0, scan_pace pace = {});
  /// Keeps the cursor of another node.
  void learn(const cursor_place& x);
  /// Marks the cursor as used.
  std::optional<cursor_place> find(uint64_t cursor);
  bool lacks(uint64_t cursor);
  /// The place of an unknown cursor is the beginning of its partition.
  scan_place place_of(uint64_t cursor, bucket_id bucket);
  /// The newest unused cursors among those issued since the last call, for the other holders.
  std::vector<cursor_place> take_unshared();

private:
  static constexpr int hash_bits = 30, issuer_shift = 32, name_bits = 39;
  static constexpr uint64_t issuers = uint64_t{1} << (name_bits - issuer_shift);
  static constexpr uint64_t ranks = uint64_t{1} << (issuer_shift - hash_bits);

  struct line {
    std::list<cursor_place> places; ///< The oldest is first.
    size_t bytes = 0;
  };
  struct position {
    line* in;
    std::list<cursor_place>::iterator at;
    size_t waiting_scans = 0; ///< Scans that reach the same place share its cursor, which is unused until all go on.
  };

  static uint64_t rank_of(uint64_t cursor) { return (cursor >> hash_bits) % ranks; }
  uint64_t rank_after(uint64_t previous);
  void put(line& to, cursor_place x);
  void erase(uint64_t cursor);

  const node_id self_;
  std::mutex mutex_;
  std::array<line, ranks> unused_;
  line others_;
  std::unordered_map<uint64_t, position> positions_;
  std::deque<uint64_t> unshared_;
  cursor_journal journal_;
};

} // namespace crema::gateway::resp
