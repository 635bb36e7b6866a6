// The keys of a partition during one term of its primary, with everybody who has to hear of a change: blocked clients,
// watching clients, tracking clients and subscribers. Every change of a key goes through this class.
#pragma once

#include "protocol/modes/strong/blocking/wait_queues.hpp"
#include "protocol/modes/strong/primary/change_reports.hpp"
#include "protocol/modes/strong/primary/missing_watches.hpp"
#include "protocol/modes/strong/primary/snapshots.hpp"
#include "protocol/modes/strong/transactions/lock_table.hpp"

namespace crema::protocol::strong {

class primary_keys {
public:
  explicit primary_keys(replica_parts& parts)
      : replica(parts), open(parts), waits(parts.place.roles.term, parts.ticket_ids), views(parts.snapshot_ids) {}
  primary_keys(const primary_keys&) = delete;
  primary_keys& operator=(const primary_keys&) = delete;

  /// The timestamp that the changes of the next request get.
  timestamp next_time(uint64_t now_ms) const { return std::max(replica.time + 1, from_micros(now_ms * 1000)); }
  /// Adds the changes of a request to the open entry. @param keys has its pages and events.
  void apply(const request& x, key_changes changes, keyspace& keys);
  /// The parts of apply() that tell no tracking client. The changes get the timestamp `replica.time`.
  void flush();
  void store(key_changes changes, std::vector<commands::key_event> caused, uint64_t now_ms);
  /// True if a flush should remove the keys one by one.
  bool has_few_keys() const;
  // In these, `old` is what the key holds.
  /// Removes a key without a request, and without an event.
  void remove(const std::string& key, const entry& old);
  /// For a key that has expired, and for a hash whose fields all have.
  void remove_expired(const std::string& key, const entry& old);
  /// Changes the head of a collection without a request, and tells nobody.
  void replace_head(const std::string& key, const entry& old, open_entry::change next);
  void on_fields_expired(const std::string& key, uint64_t count);

  void evict(const victim_pool::candidate& victim);
  /// The version of a key that does not exist, for WATCH.
  timestamp watch_missing(const std::string& key, uint64_t now_ms);

  replica_parts& replica;
  open_entry open;
  wait_queues waits;
  snapshots views;
  lock_table locks;
  change_reports reports{replica, open};
  commit_queue<commands::key_event> events;

private:
  void erase(const std::string& key);
  void notify(unsigned event_class, const char* name, const std::string& key);

  missing_watches missing_;
};

} // namespace crema::protocol::strong
