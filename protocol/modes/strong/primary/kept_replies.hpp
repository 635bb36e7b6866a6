// The replies of a primary to requests that changed something, for whoever asks again. A client counts its requests,
// so nearly each one that comes is known to be new by its number alone.
//
// Replies are kept for a fixed time. After that, one that is still awaited (awaited_notes.hpp) is written to the log
// again.
#pragma once

#include "base/lease_clock.hpp"
#include "base/tunable.hpp"
#include "protocol/modes/strong/log/log_message.hpp"

#include <boost/container/flat_map.hpp>

#include <deque>
#include <map>
#include <optional>
#include <string>
#include <vector>

namespace crema::protocol::strong {

class kept_replies {
public:
  struct kept {
    uint64_t number = 0;
    position at; ///< The entry that has it.
    lease_instant since{};
    std::string reply; ///< Empty: only that entry has it.
  };

  /// Null: the request is a new one. Valid until the next change.
  const kept* find(uint64_t client, uint64_t number) const;
  /// @pre neither `at` nor `now` is before that of an earlier call.
  void add(given_reply x, position at, lease_instant now);
  /// Forgets replies that were added up to then; one that was overtaken goes with those before it.
  /// @returns the awaited ones among them. After `bytes_max` of them, further log entries are left for the next call.
  std::vector<std::pair<uint64_t, kept>> forget(lease_instant upto, size_t bytes_max = SIZE_MAX);
  /// Adds an awaited reply again.
  void renew(given_reply x, position at, lease_instant now);
  size_t renewed_bytes() const { return renewed_bytes_; }
  /// The client has the outcomes of its awaited requests with lower numbers.
  void settle(uint64_t client, uint64_t below) { settled_[client] = std::max(settled_[client], below); }
  bool is_settled(uint64_t client, uint64_t number) const;
  const std::map<request_id, kept>& awaited() const { return awaited_; }
  /// The log has the entries up to this one: their large replies take no memory from now on.
  void leave_to_log(position written);
  /// Entries after this one have replies that may be asked for again; nothing: none has.
  std::optional<position> needed_after() const;

private:
  struct of_client {
    uint64_t highest = 0;
    std::deque<kept> replies; // By their numbers.
  };
  static constexpr tunable<size_t> small_bytes_max{1024, 1, 40};
  struct large {
    uint64_t client, number;
    position at;
  };
  struct arrival {
    request_id id;
    position at;
    lease_instant since;
    size_t bytes;
    bool is_renewed = false;
  };
  std::map<request_id, kept> awaited_;
  std::deque<arrival> arrivals_; // The expiry queue of `awaited_`, in log order. A renewed reply appears twice.
  size_t renewed_bytes_ = 0;
  boost::container::flat_map<uint64_t, uint64_t> settled_;
  std::vector<large> large_; // In the order of the log.
  boost::container::flat_map<uint64_t, of_client> clients_;
  position forgotten_;
  std::optional<position> held_after_; // Replies after this entry are due, but were left for the next forget().
};

} // namespace crema::protocol::strong
