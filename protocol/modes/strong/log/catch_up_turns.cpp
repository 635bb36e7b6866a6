#include "protocol/modes/strong/log/catch_up_turns.hpp"

#include <algorithm>

namespace crema::protocol::strong {

catch_up_turns::link& catch_up_turns::link_to(node_id node) {
  auto& x = links_[node];
  if (!x.window)
    x.window = std::make_shared<copy_window>(std::clamp<size_t>(limits_.window_bytes, 1, limits_.page_bytes_max),
                                             limits_.page_bytes_max);
  return x;
}

void catch_up_turns::add(node_id to, vnode_id partition, bool is_full_copy) {
  auto& x = link_to(to);
  if (!x.queued.insert(partition).second)
    return;
  (is_full_copy ? x.full_copies : x.from_log).push_back(partition);
  ++queued_;
}

vnode_id catch_up_turns::link::take_next() {
  log_was_last = full_copies.empty() || (!log_was_last && !from_log.empty());
  auto& line = log_was_last ? from_log : full_copies;
  auto next = line.front();
  line.pop_front();
  queued.erase(next);
  return next;
}

bool catch_up_turns::is_due(lease_instant now) const {
  return any_of(links_, [now](const auto& x) { return x.second.is_due(now); });
}

void catch_up_turns::run(lease_instant now, const page_fn& send_page) {
  constexpr std::chrono::milliseconds saved_max{150}; // A shard may look only at its ticks, which are 100 ms apart.
  constexpr size_t turns_max = 32;
  for (auto& [node, x] : links_) {
    auto enough = x.window->in_flight() + 2 * limits_.page_bytes;
    for (size_t turns = 0; turns < turns_max && x.window->in_flight() <= enough && x.is_due(now); ++turns) {
      --queued_;
      auto bytes = static_cast<double>(send_page(node, x.take_next(), *x.window));
      std::chrono::duration<double> cost{x.bytes_per_s ? bytes / *x.bytes_per_s : 0};
      x.paid_until =
          std::max(x.paid_until, now - saved_max) + std::chrono::duration_cast<std::chrono::nanoseconds>(cost);
    }
  }
}

} // namespace crema::protocol::strong
