// The requests that a primary has received more than one copy of. A reply is kept only if its request changed something
// (kept_replies.hpp). If a later copy found nothing to do, as LPOP on an empty list, an earlier copy that was delayed
// on another link must not run afterwards: its client already has the reply.
//
// Invariant: a copy does not run after a later copy of the same request has arrived.
#pragma once

#include "base/lease_clock.hpp"
#include "protocol/modes/strong/log/log_message.hpp"

#include <cstdint>
#include <deque>
#include <map>
#include <utility>

namespace crema::protocol::strong {

class resent_requests {
public:
  /// @param copy how often the request was sent before. @returns false if a later copy has already arrived.
  bool admit(request_id id, uint64_t copy, lease_instant now) {
    if (copy == 0)
      return !latest_.contains(id);
    auto& latest = latest_[id];
    if (copy > latest) {
      latest = copy;
      arrivals_.push_back({now, id, copy});
    }
    return copy == latest;
  }

  /// Forgets the requests whose latest copy arrived up to this time.
  void forget(lease_instant upto) {
    for (; !arrivals_.empty() && arrivals_.front().at <= upto; arrivals_.pop_front())
      if (latest_.at(arrivals_.front().id) == arrivals_.front().copy)
        latest_.erase(arrivals_.front().id);
  }

private:
  struct arrival {
    lease_instant at;
    request_id id;
    uint64_t copy;
  };
  std::map<request_id, uint64_t> latest_;
  std::deque<arrival> arrivals_;
};

} // namespace crema::protocol::strong
