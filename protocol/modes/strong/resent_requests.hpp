// The requests that a primary has received more than one copy of. A reply is kept only if its request changed something
// (kept_replies.hpp). If a later copy found nothing to do, as LPOP on an empty list, an earlier copy that was delayed
// on another link must not run afterwards: its client already has the reply.
//
// Invariant: a copy does not run after a later copy of the same request has arrived.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <deque>
#include <map>
#include <utility>

namespace crema::protocol::strong {

class resent_requests {
public:
  /// @param copy how often the request was sent before. @returns false if a later copy has already arrived.
  bool admit(uint64_t client, uint64_t number, uint64_t copy, std::chrono::nanoseconds now) {
    if (copy == 0)
      return latest_.count({client, number}) == 0;
    auto [found, is_new] = latest_.try_emplace({client, number}, copy);
    if (is_new)
      arrivals_.emplace_back(now, found->first);
    found->second = std::max(found->second, copy);
    return copy == found->second;
  }

  /// Forgets the requests that were first resent up to this time.
  void forget(std::chrono::nanoseconds upto) {
    for (; !arrivals_.empty() && arrivals_.front().first <= upto; arrivals_.pop_front())
      latest_.erase(arrivals_.front().second);
  }

private:
  using request_id = std::pair<uint64_t, uint64_t>;
  std::map<request_id, uint64_t> latest_;
  std::deque<std::pair<std::chrono::nanoseconds, request_id>> arrivals_;
};

} // namespace crema::protocol::strong
