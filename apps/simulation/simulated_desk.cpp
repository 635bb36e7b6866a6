#include "apps/simulation/simulated_desk.hpp"

namespace crema::simulation {

simulated_desk::simulated_desk(world& w, size_t node, uint64_t id, observer& out)
    : w_(w), node_(node), life_(w.life(node)), out_(out), desk_(id, *this) {}

bool simulated_desk::check_process() {
  if (w_.life(node_) != life_)
    close();
  return !closed_;
}

void simulated_desk::close() {
  closed_ = true;
  for (auto [request, client] : std::exchange(attempts_, {}))
    out_.attempted(client, nullptr);
  for (auto client : std::exchange(clients_, {}))
    out_.ended(client, fail("the connection was lost"));
}

void simulated_desk::run(uint64_t client, vnode_id where, commands::arguments command) {
  clients_.insert(client);
  desk_.run(client, where, std::move(command), w_.now());
}

void simulated_desk::unblock(uint64_t client) {
  if (check_process())
    desk_.unblock(client, commands::reply::nil_array());
}

void simulated_desk::send(uint32_t request, vnode_id to, std::string encoded, bool is_poll) {
  auto what = protocol::strong::decode_request(encoded).value();
  auto order = protocol::strong::decode_wait_order(what);
  if (!order)
    out_.puts_back(put_backs_[request] = what.commands.front(), false);
  client_request r;
  r.what = client_request::kind::run;
  r.bucket = to.bucket;
  r.partition = to.partition;
  r.key = "-";
  r.value = std::move(encoded);
  r.is_poll = is_poll;
  auto answered = [this, request](const client_reply& told) {
    w_.after({}, [this, request, told] { on_reply(request, told); });
  };
  auto lost = [this] { w_.after({}, [this] { close(); }); };
  if (!w_.submit(node_, std::move(r), answered, lost))
    lost(); // A node that stops closes its connections.
  else if (order && order->what == protocol::strong::wait_order::kind::attempt)
    attempts_[request] = order->ticket.client;
}

void simulated_desk::on_reply(uint32_t request, const client_reply& told) {
  if (!check_process())
    return;
  auto encoded = told.values.empty() ? "" : told.values.front().value;
  auto decoded = told.status == errc::ok ? protocol::strong::decode_reply(encoded) : std::nullopt;
  auto was_not_sent = told.status == errc::busy || told.error.find("nothing was done") != std::string::npos;
  if (auto attempt = attempts_.extract(request); attempt && !was_not_sent)
    out_.attempted(attempt.mapped(), decoded ? &*decoded : nullptr);
  if (auto back = put_backs_.extract(request); back && decoded && decoded->what == commands::reply::kind::integer)
    out_.puts_back(back.mapped(), true);
  desk_.on_reply(request, told.status == errc::ok ? result<std::string>{encoded} : fail(told.status, told.error),
                 w_.now());
  set_timer();
}

void simulated_desk::end(uint64_t client, result<commands::reply> outcome) {
  if (clients_.erase(client) == 0)
    w_.report({"one reply per request", "a desk has ended client " + std::to_string(client) + " twice", w_.now()});
  else
    out_.ended(client, outcome);
}

void simulated_desk::set_timer() {
  auto due = desk_.next_due();
  if (!due || !timers_.insert(*due).second)
    return;
  w_.after(std::max(*due - w_.now(), sim_time{}), [this, at = *due] {
    timers_.erase(at);
    if (!check_process())
      return;
    desk_.on_time(w_.now());
    set_timer();
  });
}

} // namespace crema::simulation
