#include "protocol/modes/strong/blocking/put_backs.hpp"

#include "base/tunable.hpp"
#include "protocol/planted.hpp"

namespace crema::protocol::strong {

bool has_done_nothing(const failure& x) {
  return (x.why == errc::busy || x.why == errc::no_quorum) && !x.outcome_unknown;
}

std::vector<std::pair<vnode_id, std::string>> put_backs::take_due(monotonic now) {
  constexpr tunable<size_t> batch_bytes_max{size_t{512} << 10, 1, 100};
  std::vector<std::pair<vnode_id, std::string>> due;
  for (auto& [where, x] : queues_) {
    if (x.in_flight > 0 || now < x.not_before)
      continue;
    request batch{{internal::put_back()}, true, {}};
    size_t bytes = 0;
    for (const auto& command : x.commands) {
      for (const auto& argument : command)
        bytes += argument.size() + 1;
      if (x.in_flight > 0 && bytes > batch_bytes_max())
        break;
      batch.commands.push_back(command);
      ++x.in_flight;
    }
    due.emplace_back(where, encode(batch));
  }
  return due;
}

std::optional<std::string> put_backs::on_reply(vnode_id where, const result<reply>& told, monotonic now) {
  constexpr std::chrono::milliseconds pause{100};
  auto& x = queues_.at(where);
  auto sent = static_cast<ptrdiff_t>(std::exchange(x.in_flight, 0));
  if (!told && has_done_nothing(told.error()) && !planted(bug::put_back_given_up)) {
    x.not_before = now + pause;
    return std::nullopt;
  }
  x.commands.erase(x.commands.begin(), x.commands.begin() + sent);
  if (x.commands.empty())
    queues_.erase(where);
  if (!told || told->what == reply::kind::error)
    return told ? told->text : told.error().text;
  for (size_t i = 1; i < told->items.size(); ++i) // An older primary does not know the marker.
    if (told->items[i].what == reply::kind::error)
      return told->items[i].text;
  return std::nullopt;
}

void put_backs::move(vnode_id from, const std::function<vnode_id(const arguments&)>& place_of, monotonic now) {
  constexpr std::chrono::milliseconds look_again{10};
  auto all = std::move(queues_.extract(from).mapped().commands);
  for (; !all.empty(); all.pop_back()) {
    auto where = place_of(all.back());
    auto& to = queues_[where];
    to.commands.insert(to.commands.begin() + static_cast<ptrdiff_t>(to.in_flight), std::move(all.back()));
    if (where == from) // The successor is not known yet.
      to.not_before = now + look_again;
  }
}

std::optional<put_backs::monotonic> put_backs::next_due() const {
  std::optional<monotonic> first;
  for (const auto& [where, x] : queues_)
    if (x.in_flight == 0)
      first = std::min(x.not_before, first.value_or(x.not_before));
  return first;
}

} // namespace crema::protocol::strong
