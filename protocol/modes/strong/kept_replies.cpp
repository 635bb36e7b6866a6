#include "protocol/modes/strong/kept_replies.hpp"

#include <algorithm>
#include <utility>

namespace crema::protocol::strong {

namespace {

auto first_from(const std::deque<kept_replies::kept>& all, uint64_t number) {
  return std::partition_point(all.begin(), all.end(), [number](const auto& x) { return x.number < number; });
}

} // namespace

const kept_replies::kept* kept_replies::find(uint64_t client, uint64_t number) const {
  auto of = clients_.find(client);
  if (of == clients_.end() || number > of->second.highest)
    return nullptr;
  auto found = first_from(of->second.replies, number);
  return found != of->second.replies.end() && found->number == number ? &*found : nullptr;
}

void kept_replies::add(given_reply x, position at, std::chrono::nanoseconds now) {
  auto& [highest, replies] = clients_[x.client];
  replies.insert(x.number > highest ? replies.cend() : first_from(replies, x.number),
                 kept{x.number, at, now, std::move(x.reply)});
  highest = std::max(highest, x.number);
}

void kept_replies::forget(std::chrono::nanoseconds upto) {
  for (auto of = clients_.begin(); of != clients_.end();) {
    auto& replies = of->second.replies;
    for (; !replies.empty() && replies.front().since <= upto; replies.pop_front())
      forgotten_ = std::max(forgotten_, replies.front().at);
    of = replies.empty() ? clients_.erase(of) : std::next(of);
  }
}

std::optional<position> kept_replies::needed_after() const {
  return clients_.begin() != clients_.end() ? std::optional{forgotten_} : std::nullopt;
}

} // namespace crema::protocol::strong
