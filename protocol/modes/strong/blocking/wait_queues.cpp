#include "protocol/modes/strong/blocking/wait_queues.hpp"

#include "protocol/modes/strong/transactions/lock_table.hpp"
#include "protocol/planted.hpp"

#include <algorithm>
#include <cassert>

namespace crema::protocol::strong {

wait_queues::poller& wait_queues::poller_of(uint64_t id, node_id node, lease_instant now) {
  auto& x = pollers_[id];
  if (x.generation.empty())
    x.generation = std::to_string(term_) + "-" + std::to_string(++counter_);
  x.node = node;
  x.heard = now;
  return x;
}

/// An attempt waits for the youngest older offer only. When that one closes, it is checked again.
/// New clients wait for the key instead, or thousands of them would be checked each time that an offer is passed on.
bool wait_queues::has_to_wait(const wait_ticket& ticket, const arguments& args, request_id attempt) {
  const auto* command = offers_.empty() ? nullptr : commands::data_commands().find_for(args);
  if (command == nullptr || !command->accepts(args.size()))
    return false;
  std::optional<wait_ticket> ahead;
  size_t key = 0;
  command->for_each_key(args, [&](size_t i, unsigned /*use*/) {
    if (auto older = older_offer(ticket, args[i]); ahead < older) {
      ahead = older;
      key = i;
    }
  });
  if (ahead)
    (ticket.order == wait_ticket::newcomer ? newcomers_[args[key]] : waiters_.at(*ahead).behind).push_back(attempt);
  return ahead.has_value();
}

std::vector<request_id> wait_queues::take_released() {
  for (; !closed_.empty(); closed_.erase(closed_.begin()))
    if (const auto& key = *closed_.begin(); !older_offer({}, key)) {
      const auto& attempts = newcomers_.at(key);
      released_.insert(released_.end(), attempts.begin(), attempts.end());
      newcomers_.erase(key);
    }
  return std::exchange(released_, {});
}

std::optional<wait_ticket> wait_queues::older_offer(const wait_ticket& ticket, const std::string& key) const {
  auto queue = queues_.find(key);
  if (queue == queues_.end())
    return std::nullopt;
  const auto& offered = queue->second.offered;
  auto next = offered.lower_bound(ticket);
  return next != offered.begin() ? std::optional{*std::prev(next)} : std::nullopt;
}

uint64_t wait_queues::next_order() {
  constexpr unsigned counter_bits = 36; // Terms grow, so tickets keep their order across a failover.
  return last_order_ = std::max(last_order_ + 1, (term_ << counter_bits) + ++counter_);
}

wait_registration wait_queues::enter(wait_ticket ticket, const arguments& command, commands::blocked_on wait,
                                     node_id node, lease_instant now) {
  leave(ticket);
  if (ticket.order == wait_ticket::newcomer)
    ticket.order = next_order();
  last_order_ = std::max(last_order_, ticket.order);
  auto& home = poller_of(ticket.poller, node, now);
  home.orders[ticket.client] = ticket.order;
  std::sort(wait.keys.begin(), wait.keys.end());
  wait.keys.erase(std::unique(wait.keys.begin(), wait.keys.end()), wait.keys.end());
  for (const auto& key : wait.keys) {
    queues_[key].waiting.insert(ticket);
    queues_[key].ending_on_removal += wait.ends_on_removal ? 1 : 0;
  }
  auto next = wait.retry_args.empty() ? command : std::exchange(wait.retry_args, {});
  wait_registration told{ticket.order, wait.timeout_ms, home.generation, next};
  waiters_[ticket] = {std::move(next), std::move(wait), changes_};
  return told;
}

void wait_queues::leave(const wait_ticket& ticket) {
  auto home = pollers_.find(ticket.poller);
  if (home == pollers_.end() || !home->second.orders.contains(ticket.client))
    return;
  auto found = waiters_.extract({home->second.orders.extract(ticket.client).mapped(), ticket.poller, ticket.client});
  assert(!found.empty());
  close_offer(found.key(), found.mapped());
  for (const auto& key : found.mapped().wait.keys) {
    auto& queue = queues_.at(key);
    queue.waiting.erase(found.key());
    queue.ending_on_removal -= found.mapped().wait.ends_on_removal ? 1 : 0;
    if (queue.waiting.empty()) {
      queues_.erase(key);
      changed_.erase(key);
    }
  }
}

void wait_queues::close_offer(const wait_ticket& ticket, waiter& x) {
  if (!std::exchange(x.offered, std::nullopt))
    return;
  for (const auto& key : x.wait.keys) {
    queues_.at(key).offered.erase(ticket);
    claimed_.insert(key);
    if (newcomers_.contains(key))
      closed_.insert(key);
    if (!planted(bug::declined_offer_dropped)) // The element may still be there.
      changed_.insert(key);
  }
  for (auto id : std::exchange(x.behind, {}))
    released_.push_back(id);
  for (auto& hold : holds_)
    hold.inherits = hold.open.erase(ticket) > 0 || hold.inherits;
}

void wait_queues::poll(const wait_order& order, asker from, lease_instant now) {
  auto& x = poller_of(order.ticket.poller, from.node, now);
  if (x.poll) // It is an earlier copy of this poll, or its poller has given up on it.
    answers_.push_back({*x.poll, encode(reply::array_of(reply::bulk(x.generation)))});
  x.poll = from;
  if (std::exchange(x.silent, false))
    for (auto [client, number] : x.orders)
      for (const auto& key : waiters_.at({number, order.ticket.poller, client}).wait.keys)
        changed_.insert(key);
  if (!x.wakes.empty() || order.generation != x.generation)
    answer_poll(x);
}

void wait_queues::answer_poll(poller& x) {
  if (!x.poll)
    return;
  auto told = reply::array_of(reply::bulk(x.generation));
  for (auto client : std::exchange(x.wakes, {}))
    told.items.push_back(reply::count(client));
  answers_.push_back({*std::exchange(x.poll, std::nullopt), encode(told)});
}

/// The clients that would be served now, in their order. Each sees what those before it would have taken.
std::vector<wait_ticket> wait_queues::servable(const std::string& key, const key_queue& queue, keyspace& scratch) {
  std::vector<wait_ticket> served;
  std::set<std::string> unserved; // Interests.
  scratch.was_blocked = true;
  for (const auto& ticket : queue.waiting) {
    auto& x = waiters_.at(ticket);
    if (x.tried_at >= queue.changed_at || pollers_.at(ticket.poller).silent)
      continue;
    try {
      if (queue.ending_on_removal == 0 && scratch.find(key) == nullptr)
        break;
      if (unserved.contains(x.wait.interest))
        continue;
      scratch.blocked.reset();
      commands::run(x.command, scratch);
    } catch (const commands::request_aborted&) { // The client learns the outcome from its own attempt.
      served.push_back(ticket);
      break;
    } catch (const lock_conflict&) {
      served.push_back(ticket);
      break;
    }
    if (!scratch.blocked)
      served.push_back(ticket);
    else if (served.empty()) // Otherwise it may get what an older client declines.
      x.tried_at = changes_;
    if (scratch.blocked && !x.wait.interest.empty())
      unserved.insert(x.wait.interest);
  }
  return served;
}

bool wait_queues::make_offers(const std::function<keyspace()>& scratch, const offer_budget& budget, answer* writer,
                              lease_instant now) {
  std::set<wait_ticket> caused; // By the changes of the last request, as opposed to those that had to wait for it.
  std::set<uint64_t> woken;
  for (auto key = changed_.begin(); key != changed_.end() && !budget.is_spent();) {
    const auto& queue = queues_.at(*key);
    if (!queue.offered.empty()) {
      ++key;
      continue;
    }
    auto keys = scratch();
    for (const auto& ticket : servable(*key, queue, keys)) {
      auto& x = waiters_.at(ticket);
      assert(!x.offered);
      x.offered = now;
      for (const auto& own : x.wait.keys)
        queues_.at(own).offered.insert(ticket);
      offers_.emplace_back(now, ticket);
      pollers_.at(ticket.poller).wakes.push_back(ticket.client);
      woken.insert(ticket.poller);
      if (!claimed_.contains(*key))
        caused.insert(ticket);
    }
    key = changed_.erase(key);
  }
  claimed_.clear();
  for (auto id : woken)
    answer_poll(pollers_.at(id));
  for (auto& hold : holds_)
    if (std::exchange(hold.inherits, false))
      hold.open.insert(caused.begin(), caused.end());
  if (writer == nullptr || caused.empty())
    return false;
  holds_.push_back({std::move(*writer), std::move(caused), now + reply_held_max()});
  return true;
}

/// Its offers go to other clients. Its poll is answered, so that a poller that is alive polls again.
void wait_queues::silence(uint64_t id, poller& x) {
  x.silent = true;
  x.wakes.clear();
  answer_poll(x);
  for (auto [client, order] : x.orders)
    close_offer({order, id, client}, waiters_.at({order, id, client}));
}

void wait_queues::on_unlinked(node_id node) {
  for (auto& [id, x] : pollers_)
    if (x.node == node)
      silence(id, x);
}

void wait_queues::on_time(lease_instant now) {
  for (; !offers_.empty() && offers_.front().first + offer_open_max() <= now; offers_.pop_front()) {
    auto [made, ticket] = offers_.front();
    if (auto x = waiters_.find(ticket); x != waiters_.end() && x->second.offered == made)
      silence(ticket.poller, pollers_.at(ticket.poller));
  }
  for (auto x = pollers_.begin(); x != pollers_.end();) {
    auto& [id, one] = *x;
    if (now >= one.heard + poll_held())
      answer_poll(one);
    while (now >= one.heard + poller_kept() && !one.orders.empty())
      leave({0, id, one.orders.begin()->first});
    x = now >= one.heard + poller_kept() ? pollers_.erase(x) : std::next(x);
  }
}

std::vector<answer> wait_queues::take_writers(lease_instant now) {
  auto is_held = [now](const held_reply& x) { return !x.open.empty() && now < x.until; };
  auto first = std::stable_partition(holds_.begin(), holds_.end(), is_held);
  std::vector<answer> writers;
  for (auto x = first; x != holds_.end(); ++x)
    writers.push_back(std::move(x->reply));
  holds_.erase(first, holds_.end());
  return writers;
}

} // namespace crema::protocol::strong
