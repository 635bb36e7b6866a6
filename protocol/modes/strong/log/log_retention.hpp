// How long a primary keeps the entries of its log, and the replies in them.
//
//   trimmed ──▶ entries for an absent owner or the feed ──▶ entries with replies that may be asked for ──▶ last
//
// Invariant: a reply that is still awaited is in a committed entry that has neither been trimmed nor lost its replies.
#pragma once

#include "protocol/modes/strong/primary/kept_replies.hpp"
#include "protocol/modes/strong/primary/open_entry.hpp"

namespace crema::protocol::strong {

class log_retention {
public:
  /// Loads the replies from the log.
  log_retention(replica_parts& replica, log_leader& leader, open_entry& open, lease_instant now);
  log_retention(const log_retention&) = delete;
  log_retention& operator=(const log_retention&) = delete;

  /// Keeps the reply to a request that has changed something, in the open entry.
  void keep(given_reply x, lease_instant now);
  /// Null: the request has changed nothing so far.
  const kept_replies::kept* find(request_id id) const { return replies_.find(id.client, id.number); }
  /// The encoded reply, which may have to be read from the log.
  std::string text_of(uint64_t client, const kept_replies::kept& x) const;
  void settle(uint64_t client, uint64_t below) { replies_.settle(client, below); }
  /// True while a coordinator may still ask for the reply to a pop.
  bool has_awaited_reply() const;
  /// @param serves as primary::serves().
  void on_time(bool serves, lease_instant now, const log_leader::send_fn& send);

private:
  bool is_settled(uint64_t client, uint64_t number, lease_instant known_since) const;
  /// The last entry that the change feed does not need.
  position unfollowed() const;
  void renew_replies(lease_instant now);

  replica_parts& replica_;
  log_leader& leader_;
  open_entry& open_;
  kept_replies replies_;
  position counted_; // This entry was written only to keep the counts, so it is not worth a trim.
  position renewed_; // The entry with the last replies that were written again.
};

} // namespace crema::protocol::strong
