#include "protocol/modes/strong/primary/kept_replies.hpp"

#include "protocol/modes/strong/blocking/awaited_notes.hpp"

#include <algorithm>
#include <cassert>
#include <utility>

namespace crema::protocol::strong {

namespace {

template <class Replies>
auto first_from(Replies& all, uint64_t number) {
  return std::partition_point(all.begin(), all.end(), [number](const auto& x) { return x.number < number; });
}

} // namespace

const kept_replies::kept* kept_replies::find(uint64_t client, uint64_t number) const {
  if (is_awaited(number))
    return find_value(awaited_, {client, number});
  auto of = clients_.find(client);
  if (of == clients_.end() || number > of->second.highest)
    return nullptr;
  auto found = first_from(of->second.replies, number);
  return found != of->second.replies.end() && found->number == number ? &*found : nullptr;
}

void kept_replies::add(given_reply x, position at, lease_instant now) {
  if (x.reply.size() > small_bytes_max())
    large_.push_back({x.client, x.number, at});
  if (is_awaited(x.number)) {
    assert(arrivals_.empty() || arrivals_.back().at <= at);
    arrivals_.push_back({{x.client, x.number}, at, now, x.reply.size()});
    awaited_[arrivals_.back().id] = {x.number, at, now, std::move(x.reply)};
    return;
  }
  auto& [highest, replies] = clients_[x.client];
  replies.insert(x.number > highest ? replies.end() : first_from(replies, x.number),
                 kept{x.number, at, now, std::move(x.reply)});
  highest = std::max(highest, x.number);
}

void kept_replies::renew(given_reply x, position at, lease_instant now) {
  assert(is_awaited(x.number));
  renewed_bytes_ += x.reply.size();
  add(std::move(x), at, now);
  arrivals_.back().is_renewed = true;
}

bool kept_replies::is_settled(uint64_t client, uint64_t number) const {
  auto found = settled_.find(client);
  return found != settled_.end() && number < found->second;
}

void kept_replies::leave_to_log(position written) {
  auto x = large_.begin();
  for (; x != large_.end() && x->at <= written; ++x)
    if (const auto* found = find(x->client, x->number); found != nullptr && found->at == x->at)
      std::string{}.swap(is_awaited(x->number) ? awaited_[{x->client, x->number}].reply
                                               : first_from(clients_[x->client].replies, x->number)->reply);
  large_.erase(large_.begin(), x);
}

std::vector<std::pair<uint64_t, kept_replies::kept>> kept_replies::forget(lease_instant upto, size_t bytes_max) {
  for (auto of = clients_.begin(); of != clients_.end();) {
    auto& replies = of->second.replies;
    for (; !replies.empty() && replies.front().since <= upto; replies.pop_front())
      forgotten_ = std::max(forgotten_, replies.front().at);
    of = replies.empty() ? clients_.erase(of) : std::next(of);
  }
  std::vector<std::pair<uint64_t, kept>> due;
  size_t bytes = 0;
  position last;
  held_after_.reset();
  // An entry is trimmed as a whole, so a younger reply is due with the oldest one of its entry.
  while (!arrivals_.empty() && (arrivals_.front().since <= upto || arrivals_.front().at <= forgotten_)) {
    const auto& x = arrivals_.front();
    if (bytes > bytes_max && last < x.at) {
      held_after_ = last;
      break;
    }
    last = x.at;
    bytes += x.bytes;
    forgotten_ = std::max(forgotten_, x.at);
    renewed_bytes_ -= x.is_renewed ? x.bytes : 0;
    if (auto found = awaited_.find(x.id); found != awaited_.end() && found->second.at == x.at)
      due.emplace_back(x.id.client, std::move(awaited_.extract(found).mapped()));
    arrivals_.pop_front();
  }
  if (due.empty() && awaited_.empty())
    settled_.clear();
  return due;
}

std::optional<position> kept_replies::needed_after() const {
  return !clients_.empty() || !awaited_.empty() ? std::optional{held_after_.value_or(forgotten_)} : std::nullopt;
}

} // namespace crema::protocol::strong
