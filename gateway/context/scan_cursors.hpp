// The keys at which scans go on, by the cursors that clients hold. A key does not fit into a number, so a cursor only
// names it:
//
//   14 bits partition | 7 bits of the issuing node's id | 32 bits from a hash of the key; all 39 are 0 at the beginning
//
// Cursors are below 2^53, because some clients keep them as floating point numbers. The issuer and the next two members
// hold the key, and any other node asks them (peer_exchange).
//
// Invariant: a scan whose cursor nobody knows begins that partition again, so it may repeat keys but misses none.
#pragma once

#include "gateway/context/cursor_journal.hpp"
#include "gateway/context/options.hpp"

#include <deque>
#include <list>
#include <unordered_map>

namespace crema::gateway::resp {

/// Thread-safe.
class scan_cursors {
public:
  /// These limits apply twice: to this node's unused cursors, and to all others. So a fast scan does not push out the
  /// cursor of a slow one. The oldest cursor is forgotten first.
  static constexpr size_t kept_max = 10'000, bytes_max = size_t{8} << 20;

  explicit scan_cursors(const options& opts);

  static uint64_t partition_of(uint64_t cursor) { return cursor >> name_bits; }
  static bool names_key(uint64_t cursor) { return cursor << (64 - name_bits) != 0; }
  static std::vector<node_id> holders(uint64_t cursor, const cluster_view& view);

  /// @param after empty: the beginning of the partition.
  uint64_t issue(vnode_id where, const std::string& after);
  /// Keeps the cursor of another node.
  void learn(const cursor_place& x);
  /// Marks the cursor as used.
  std::optional<cursor_place> find(uint64_t cursor);
  bool lacks(uint64_t cursor);
  /// The key after which the scan goes on. Empty: it begins the partition.
  std::string key_of(uint64_t cursor, bucket_id bucket);
  /// The newest unused cursors among those issued since the last call, for the other holders.
  std::vector<cursor_place> take_unshared();

private:
  static constexpr int hash_bits = 32, name_bits = 39;
  static constexpr uint64_t issuers = uint64_t{1} << (name_bits - hash_bits);

  struct line {
    std::list<cursor_place> places; ///< The oldest is first.
    size_t bytes = 0;
  };
  struct position {
    line* in;
    std::list<cursor_place>::iterator at;
    size_t waiting_scans = 0; ///< Scans that reach the same key share its cursor, which is unused until all go on.
  };

  void put(line& to, cursor_place x);
  void erase(uint64_t cursor);

  const node_id self_;
  std::mutex mutex_;
  line unused_, others_;
  std::unordered_map<uint64_t, position> positions_;
  std::deque<uint64_t> unshared_;
  cursor_journal journal_;
};

} // namespace crema::gateway::resp
