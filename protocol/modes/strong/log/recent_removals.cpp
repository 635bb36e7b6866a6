#include "protocol/modes/strong/log/recent_removals.hpp"

#include "base/tunable.hpp"
#include "protocol/planted.hpp"

#include <algorithm>
#include <utility>

namespace crema::protocol::strong {

void recent_removals::add(std::string_view key, position at) {
  constexpr tunable<size_t> generation_keys_max{2048, 1, 3};
  if (newer_.by_hash.size() >= generation_keys_max())
    forget_older();
  newer_.by_hash[std::hash<std::string_view>{}(key)] = newer_.last = at;
}

void recent_removals::reset(position at) {
  newer_ = older_ = generation{};
  forgotten_ = at;
}

void recent_removals::on_time(lease_instant now) {
  constexpr tunable_time generation_time{std::chrono::seconds{1}, 1, 50};
  if (now < forgets_at_)
    return;
  forgets_at_ = now + generation_time();
  forget_older();
}

void recent_removals::forget_older() {
  forgotten_ = std::max(forgotten_, older_.last);
  older_ = std::exchange(newer_, generation{});
}

position recent_removals::last_of(std::string_view key) const {
  for (const auto* some : {&newer_.by_hash, &older_.by_hash})
    if (auto found = some->empty() ? some->end() : some->find(std::hash<std::string_view>{}(key)); found != some->end())
      return found->second;
  return planted(bug::removals_forgotten) ? position{} : forgotten_;
}

} // namespace crema::protocol::strong
