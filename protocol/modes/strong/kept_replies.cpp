#include "protocol/modes/strong/kept_replies.hpp"

#include <algorithm>
#include <utility>

namespace crema::protocol::strong {

namespace {

template <class Replies>
auto first_from(Replies& all, uint64_t number) {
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
  if (x.reply.size() > small_bytes_max())
    large_.push_back({x.client, x.number, at});
  replies.insert(x.number > highest ? replies.end() : first_from(replies, x.number),
                 kept{x.number, at, now, std::move(x.reply)});
  highest = std::max(highest, x.number);
}

void kept_replies::leave_to_log(position written) {
  auto x = large_.begin();
  for (; x != large_.end() && x->at <= written; ++x)
    if (find(x->client, x->number) != nullptr)
      std::string{}.swap(first_from(clients_[x->client].replies, x->number)->reply);
  large_.erase(large_.begin(), x);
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
