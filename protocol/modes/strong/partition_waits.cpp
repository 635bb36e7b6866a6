// How the primary serves blocking commands (wait_queues.hpp).
#include "protocol/modes/strong/partition.hpp"

namespace crema::protocol::strong {

bool partition::run_wait_order(const wait_order& order, const kept_request& x, wall_time wall, monotonic now,
                               const read_hook& before_read) {
  if (order.what == wait_order::kind::poll) {
    waits_.poll(order, x.from, now);
  } else if (order.what == wait_order::kind::cancel) {
    waits_.leave(order.ticket);
    at_once_.push_back({x.from, encode(reply::ok())});
  } else if (!waits_.park(order.ticket, x)) {
    const auto& command = x.what.commands.back();
    outcome done;
    done.was_blocked = order.ticket.order != wait_ticket::newcomer;
    auto result = reply::array_of(execute({{command}, false, {}}, wall, now, before_read, done));
    if (done.blocked && done.refusal.empty())
      result = waits_.enter(order.ticket, command, std::move(*done.blocked), x.from.node, now).to_reply();
    else if (done.refusal.empty())
      waits_.leave(order.ticket);
    return conclude(x.from, x.client, x.number, result, done, wall, now);
  }
  make_offers(nullptr, wall, now);
  return false;
}

/// @returns whether the answer is held.
bool partition::make_offers(answer* writer, wall_time wall, monotonic now) {
  if (waits_.empty())
    return false;
  wall_ = wall;
  before_read_ = nullptr;
  return waits_.make_offers([&] { return keyspace{*this, wall.ms, next_options()}; }, writer, now);
}

void partition::run_released(wall_time wall, monotonic now) {
  if (waits_.empty())
    return;
  while (auto x = waits_.take_released())
    if (now < x->came + early_kept())
      run_request(x->from, x->client, x->number, x->what, x->came, wall, now, {});
    else
      at_once_.push_back({x->from, "older blocked clients are still being served", true});
  for (auto& x : waits_.take_writers(now))
    writes_.push_back({collected_position(), std::move(x)});
}

void partition::serve_waiters(wall_time wall, monotonic now) {
  if (!leader_ || waits_.empty())
    return;
  waits_.on_time(now);
  if (!runs_at_once(now))
    return;
  make_offers(nullptr, wall, now);
  run_released(wall, now);
}

} // namespace crema::protocol::strong
