#include "protocol/modes/strong/blocking/blocked_clients.hpp"

#include "commands/pops.hpp"
#include "commands/table.hpp"
#include "protocol/planted.hpp"

namespace crema::protocol::strong {

namespace {

using wait_kind = wait_order::kind;

result<reply> decoded(const result<std::string>& encoded) {
  CREMA_CHECK(encoded.transform([](const auto& /*bytes*/) {}));
  if (auto x = decode_reply(*encoded))
    return std::move(*x);
  return fail(errc::storage_failure, "the primary's reply cannot be decoded: see its log");
}

/// A partition without a primary, or a busy node, is worth waiting for. A bucket that was dropped is not.
bool may_pass(const failure& x) { return x.why == errc::no_quorum || x.why == errc::timeout || x.why == errc::busy; }

bool has_moved(const result<reply>& told) { return !told && told.error().why == errc::moved; }

std::string_view first_key_of(const arguments& command) {
  std::optional<std::string_view> first;
  if (const auto* row = commands::data_commands().find_for(command))
    row->for_each_key(command, [&](size_t i, unsigned /*use*/) { first = first.value_or(command[i]); });
  return first.value_or("");
}

/// The deadline of a client of several partitions is rounded up by at most 2 % and 40 ms. Idle workers then time out
/// and come back in batches, which share their messages. That matters most if they have registered late.
blocked_clients::monotonic deadline_of(const wait_registration& x, blocked_clients::monotonic began,
                                       blocked_clients::monotonic now) {
  using std::chrono::milliseconds;
  auto exact = std::max(began + milliseconds{x.timeout_ms}, now);
  milliseconds step{x.elsewhere.empty() ? 0 : std::min<uint64_t>(x.timeout_ms / 50, 40)};
  return step.count() == 0 ? exact : exact + step - exact % step;
}

} // namespace

void blocked_clients::outbox::end_encoded(uint64_t client, std::string_view encoded) {
  end(client, decoded(std::string{encoded}));
}

void blocked_clients::run(uint64_t client, vnode_id where, arguments command, monotonic now) {
  clients_.emplace(client, blocked_client{where, std::move(command), now});
  auto& x = clients_.at(client);
  x.attempting = true;
  send({wait_kind::attempt, {x.order, id_, client}}, where, x.command);
}

void blocked_clients::send(const wait_order& order, vnode_id where, const arguments& command) {
  if (order.what != wait_kind::cancel) // A lost cancellation is repeated when the client gets an offer.
    requests_[next_request_] = {order.what, where, order.ticket.client};
  out_.send(next_request_++, {where, encode_wait_order(order, command), order.what == wait_kind::poll,
                              order.what == wait_kind::attempt});
}

void blocked_clients::cancel(uint64_t client, vnode_id where) {
  constexpr tunable<size_t> more_clients_max{500, 1, 2};
  wait_order order{wait_kind::cancel, {0, id_, client}};
  if (!collects_cancellations_)
    return send(order, where);
  auto [batch, is_new] = cancellations_.try_emplace(where, order);
  if (!is_new)
    batch->second.more_clients.push_back(client);
  if (batch->second.more_clients.size() >= more_clients_max())
    send(cancellations_.extract(batch).mapped(), where);
}

void blocked_clients::put_back(vnode_id where, arguments command, monotonic now) {
  auto place = out_.place_of(where, command.at(1));
  put_backs_.add(place, std::move(command));
  send_put_backs(now);
}

void blocked_clients::send_put_backs(monotonic now) {
  for (auto& [where, encoded] : put_backs_.take_due(now)) {
    requests_[next_request_] = {std::nullopt, where, 0};
    out_.send(next_request_++, {where, std::move(encoded), false, true});
  }
}

void blocked_clients::attempt(uint64_t client) {
  auto& x = clients_.at(client);
  x.offered = x.attempting;
  if (x.attempting)
    return;
  if (out_.has_left(client))
    return end(client, reply::nil_array(), true);
  x.attempting = true;
  send({wait_kind::attempt, {x.order, id_, client}}, x.where, x.command);
}

/// The client's bucket has been sharded, and no attempt of it is open.
void blocked_clients::move(uint64_t client, monotonic now) {
  constexpr std::chrono::milliseconds look_again{10};
  auto& x = clients_.at(client);
  for (const auto& [place, generation] : std::exchange(x.generations, {}))
    lines_.at(place).clients.erase(client);
  if (x.last)
    return end(client, *x.last, false);
  auto next = out_.place_of(x.where, first_key_of(x.command));
  if (std::exchange(x.where, next).bucket == next.bucket)
    moves_.emplace(now + look_again, client);
  else
    attempt(client);
}

vnode_id blocked_clients::forget(uint64_t client) {
  auto x = std::move(clients_.extract(client).mapped());
  if (x.deadline)
    deadlines_.erase({*x.deadline, client});
  for (const auto& [place, generation] : x.generations) {
    lines_.at(place).clients.erase(client);
    if (place.partition != x.where.partition)
      cancel(client, place);
  }
  return x.where;
}

bool blocked_clients::pass_on(uint64_t client, std::string_view encoded) {
  byte_reader in{encoded};
  auto head = read_reply_head(in, 0);
  if (head.what != reply::kind::array || head.items != 1 ||
      (encoded.size() <= decoded_bytes_max && out_.has_left(client)))
    return false;
  forget(client);
  out_.end_encoded(client, in.rest());
  return true;
}

void blocked_clients::end(uint64_t client, result<reply> outcome, bool is_registered) {
  auto where = forget(client);
  if (is_registered)
    cancel(client, where);
  out_.end(client, std::move(outcome));
}

void blocked_clients::unblock(uint64_t client, reply last) {
  auto found = clients_.find(client);
  if (found == clients_.end())
    return;
  if (found->second.attempting && !planted(bug::timeout_ignores_claim))
    found->second.last = std::move(last);
  else
    end(client, std::move(last), true);
}

void blocked_clients::on_reply(uint32_t request, const result<std::string>& encoded, monotonic now) {
  auto found = requests_.extract(request);
  if (!found)
    return;
  if (const auto& x = found.mapped(); !x.what) {
    if (auto told = decoded(encoded); has_moved(told) && !planted(bug::put_back_not_moved))
      put_backs_.move(x.where, [&](const arguments& command) { return out_.place_of(x.where, command.at(1)); }, now);
    else if (auto why = put_backs_.on_reply(x.where, told, now))
      out_.lost(x.where, *why);
    send_put_backs(now);
  } else if (x.what == wait_kind::poll) {
    on_poll(x.where, decoded(encoded), now);
  } else if (clients_.contains(x.client) && !(encoded && pass_on(x.client, *encoded))) {
    on_attempt(x.client, decoded(encoded), now);
  }
}

void blocked_clients::on_attempt(uint64_t client, result<reply> told, monotonic now) {
  auto& x = clients_.at(client);
  x.attempting = false;
  auto has_blocked = x.order != wait_ticket::newcomer;
  if (has_moved(told))
    return move(client, now);
  if (!told && has_blocked && has_done_nothing(told.error())) {
    x.generations[x.where].clear(); // It tries again after the next poll that succeeds.
    lines_[x.where].generation.clear();
    lines_[x.where].clients.insert(client);
    poll(x.where);
    return x.last ? end(client, *x.last, true) : void();
  }
  if (!told || told->what != reply::kind::array)
    return end(client, std::move(told), has_blocked);
  if (auto registration = wait_registration::from_reply(*told))
    return on_registered(client, std::move(*registration), now);
  auto served = told->items.empty() ? reply{} : std::move(told->items.front());
  if (auto back = commands::put_back_command(x.command, served); !back.empty() && out_.has_left(client)) {
    put_back(x.where, std::move(back), now);
    served = reply::nil_array();
  }
  end(client, std::move(served), false);
}

void blocked_clients::on_registered(uint64_t client, wait_registration told, monotonic now) {
  constexpr uint64_t endless_ms = uint64_t{1} << 42; // More than a century, and far from overflowing a deadline.
  auto& x = clients_.at(client);
  std::map<vnode_id, std::string> places{{x.where, std::move(told.generation)}};
  for (auto& [partition, generation] : told.elsewhere)
    places[{x.where.bucket, partition}] = std::move(generation);
  for (const auto& [place, generation] : places) {
    x.generations[place] = generation;
    lines_[place].clients.insert(client);
  }
  if (x.last)
    return end(client, *x.last, true);
  if (std::exchange(x.order, told.order) == wait_ticket::newcomer) {
    if (told.timeout_ms > 0 && told.timeout_ms < endless_ms)
      deadlines_.emplace(x.deadline.emplace(deadline_of(told, x.began, now)), client);
    out_.blocked(client);
  }
  x.command = std::move(told.command);
  if (x.offered)
    attempt(client);
  for (const auto& [place, generation] : places) {
    adopt(place, generation);
    poll(place);
  }
  on_time(now);
}

/// Clients that are registered in another generation have been forgotten by the primary.
void blocked_clients::adopt(vnode_id where, const std::string& generation) {
  auto& own = lines_.at(where);
  if (std::exchange(own.generation, generation) == generation || planted(bug::waiters_forgotten))
    return;
  std::set<std::pair<uint64_t, uint64_t>> by_order; // Different primaries can give the same order.
  for (auto client : own.clients)
    if (const auto& x = clients_.at(client); x.generations.at(where) != generation)
      by_order.emplace(x.order, client);
  for (auto [order, client] : by_order)
    attempt(client);
}

void blocked_clients::poll(vnode_id where) {
  auto& own = lines_.at(where);
  if (own.polls)
    return;
  own.polls = !own.clients.empty();
  if (own.polls)
    send({wait_kind::poll, {0, id_, 0}, own.generation}, where);
  else
    lines_.erase(where);
}

void blocked_clients::on_poll(vnode_id where, const result<reply>& told, monotonic now) {
  auto& own = lines_.at(where);
  if (!told && may_pass(told.error())) {
    retries_.emplace(now + poll_again, where);
    return;
  }
  if (has_moved(told)) {
    std::set<std::pair<uint64_t, uint64_t>> by_order;
    for (auto client : own.clients)
      if (const auto& x = clients_.at(client); !x.attempting)
        by_order.emplace(x.order, client);
    for (auto [order, client] : by_order)
      move(client, now);
    retries_.emplace(now + poll_again, where); // An open attempt may yet register its client here.
    return;
  }
  if (!told || told->items.empty()) {
    for (auto client : std::set<uint64_t>{own.clients})
      if (!clients_.at(client).attempting)
        end(client, told, false);
  } else {
    adopt(where, told->items.front().text);
    for (auto x = told->items.begin() + 1; x != told->items.end(); ++x)
      if (auto client = static_cast<uint64_t>(x->number); clients_.contains(client))
        attempt(client);
      else
        cancel(client, where);
  }
  own.polls = false;
  poll(where);
}

void blocked_clients::time_out(monotonic now) {
  collects_cancellations_ = out_.can_cancel_many();
  while (!deadlines_.empty() && deadlines_.begin()->first <= now)
    unblock(deadlines_.extract(deadlines_.begin()).value().second, reply::nil_array());
  collects_cancellations_ = false;
  for (const auto& [where, order] : std::exchange(cancellations_, {}))
    send(order, where);
}

void blocked_clients::on_time(monotonic now) {
  send_put_backs(now);
  time_out(now);
  while (!retries_.empty() && retries_.begin()->first <= now) {
    auto where = retries_.extract(retries_.begin()).mapped();
    lines_.at(where).polls = false;
    poll(where);
  }
  while (!moves_.empty() && moves_.begin()->first <= now)
    if (auto client = moves_.extract(moves_.begin()).mapped();
        clients_.contains(client) && !clients_.at(client).attempting && clients_.at(client).generations.empty())
      move(client, now);
}

std::optional<blocked_clients::monotonic> blocked_clients::next_due() const {
  auto due = std::min({deadlines_.empty() ? monotonic::max() : deadlines_.begin()->first,
                       retries_.empty() ? monotonic::max() : retries_.begin()->first,
                       moves_.empty() ? monotonic::max() : moves_.begin()->first,
                       put_backs_.next_due().value_or(monotonic::max())});
  return due != monotonic::max() ? std::optional{due} : std::nullopt;
}

} // namespace crema::protocol::strong
