// Elements that were popped for clients which did not receive them, on their way back into their collections.
//
// Each partition has one request in flight, so elements return in the order in which they were added here. A request
// that has done nothing is repeated until it succeeds.
#pragma once

#include "protocol/modes/strong/primary/internal_commands.hpp"

#include <chrono>
#include <deque>
#include <functional>
#include <map>

namespace crema::protocol::strong {

inline bool is_put_back(const request& x) { return internal::begins_with(x, internal::name::put_back); }

/// True if the request has failed without an effect, and may succeed later.
bool has_done_nothing(const failure& x);

class put_backs {
public:
  using monotonic = std::chrono::nanoseconds;

  void add(vnode_id where, arguments command) { queues_[where].commands.push_back(std::move(command)); }
  /// The encoded requests that are to be sent now.
  std::vector<std::pair<vnode_id, std::string>> take_due(monotonic now);
  /// @returns the reason if elements could not be pushed back, and are given up.
  std::optional<std::string> on_reply(vnode_id where, const result<reply>& told, monotonic now);
  /// Takes the place of on_reply() when the bucket has been sharded. The elements keep their order.
  void move(vnode_id from, const std::function<vnode_id(const arguments&)>& place_of, monotonic now);
  std::optional<monotonic> next_due() const;
  bool empty() const { return queues_.empty(); }

private:
  struct queue {
    std::deque<arguments> commands;
    size_t in_flight = 0; // The number of commands at the front that have been sent.
    monotonic not_before{};
  };
  std::map<vnode_id, queue> queues_;
};

} // namespace crema::protocol::strong
