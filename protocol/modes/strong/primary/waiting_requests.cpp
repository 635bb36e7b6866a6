#include "protocol/modes/strong/primary/waiting_requests.hpp"

#include <cassert>
#include <utility>

namespace crema::protocol::strong {

namespace {

size_t memory_of(const waiting_request& x) {
  constexpr size_t overhead = 400;
  auto bytes = x.bytes + overhead;
  for (const auto& args : x.command.what.commands)
    bytes += args.size() * sizeof(std::string);
  return bytes;
}

} // namespace

waiting_request* waiting_requests::find(request_id id) {
  auto found = by_id_.find(id);
  return found != by_id_.end() ? &all_.at(found->second) : nullptr;
}

void waiting_requests::add(waiting_request x, wait_reason reason) {
  drop(x.command.id);
  auto arrival = x.arrival = x.arrival != 0 ? x.arrival : ++arrivals_;
  x.reason = reason;
  x.uses_locks = x.uses_locks || reason == wait_reason::lock || reason == wait_reason::attempt;
  if (reason == wait_reason::lease || reason == wait_reason::sliced_request || reason == wait_reason::eviction)
    lines_[x.partition].insert(arrival);
  by_id_[x.command.id] = arrival;
  bytes_ += memory_of(x);
  all_.emplace(arrival, std::move(x));
  assert(all_.size() == by_id_.size());
}

void waiting_requests::release(request_id id, wait_reason reason) {
  if (const auto* x = find(id); x != nullptr && x->reason == reason)
    lines_[x->partition].insert(x->arrival);
}

void waiting_requests::drop(request_id id) {
  if (auto found = by_id_.find(id); found != by_id_.end())
    take(found->second);
}

void waiting_requests::drop_served(request_id id, const asker& answered) {
  const auto* x = find(id);
  if (x != nullptr && x->command.from.source == answered.source && x->command.from.request == answered.request)
    take(x->arrival);
}

waiting_request waiting_requests::take(uint64_t arrival) {
  auto x = std::move(all_.extract(arrival).mapped());
  by_id_.erase(x.command.id);
  bytes_ -= memory_of(x);
  if (auto line = lines_.find(x.partition);
      line != lines_.end() && line->second.erase(arrival) > 0 && line->second.empty())
    lines_.erase(line);
  return x;
}

} // namespace crema::protocol::strong
