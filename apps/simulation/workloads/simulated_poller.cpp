#include "apps/simulation/workloads/simulated_poller.hpp"

#include "commands/pops.hpp"

namespace crema::simulation {

namespace {

result<std::string> encoded_in(const client_reply& told) {
  if (told.status != errc::ok)
    return unexpected{told.to_failure()};
  return told.values.empty() ? "" : told.values.front().value;
}

std::optional<commands::reply> reply_in(const client_reply& told) {
  return protocol::strong::decode_reply(encoded_in(told).value_or(""));
}

} // namespace

simulated_poller::simulated_poller(world& w, size_t node, uint64_t id, observer& out)
    : w_(w), node_(node), life_(w.life(node)), out_(out), poller_(id, *this) {}

bool simulated_poller::check_process() {
  if (w_.life(node_) != life_)
    close();
  return !closed_;
}

void simulated_poller::close() {
  closed_ = true;
  for (auto client : std::exchange(popping_, {}))
    if (has_crashed())
      out_.attempted(client, nullptr);
  for (auto client : std::exchange(clients_, {}))
    out_.ended(client, fail("the connection was lost"));
}

void simulated_poller::run(uint64_t client, vnode_id where, commands::arguments command) {
  clients_.insert(client);
  poller_.run(client, where, std::move(command), w_.now());
}

void simulated_poller::unblock(uint64_t client) {
  if (check_process())
    poller_.unblock(client, commands::reply::nil_array());
}

void simulated_poller::pop(uint64_t client, vnode_id where, commands::arguments command) {
  clients_.insert(client);
  begin_pop(client);
  ++plain_pops_;
  auto encoded = protocol::strong::encode(protocol::strong::request{{command}, false, {}});
  auto key = command.at(1);
  submit({where, std::move(encoded), false, true}, key,
         [this, client, where, command = std::move(command)](const auto& told) {
           --plain_pops_;
           auto popped = reply_in(told);
           on_popped(client, popped ? &*popped : nullptr);
           if (!popped)
             return end(client, unexpected{told.to_failure()});
           if (auto back = commands::put_back_command(command, *popped); !back.empty() && out_.has_left(client))
             poller_.put_back(where, std::move(back), w_.now());
           end(client, *popped);
         });
}

void simulated_poller::linger(vnode_id where, commands::arguments put_back, sim_time time) {
  lingering_.emplace_back(where, std::move(put_back));
  hold_ = w_.hold_for_pops(node_);
  w_.after(time, [this] { end_lingering(); });
}

void simulated_poller::end_lingering() {
  if (check_process())
    for (auto& [where, command] : std::exchange(lingering_, {}))
      poller_.put_back(where, std::move(command), w_.now());
}

void simulated_poller::begin_pop(uint64_t client) {
  popping_.insert(client);
  out_.begins_pop(client);
}

void simulated_poller::on_popped(uint64_t client, const commands::reply* told) {
  popping_.erase(client);
  if (told != nullptr)
    out_.attempted(client, told);
}

void simulated_poller::send(uint32_t request, protocol::strong::blocked_clients::outgoing what) {
  auto sent = protocol::strong::decode_request(what.encoded).value();
  auto order = protocol::strong::decode_wait_order(sent);
  auto client = order && order->what == protocol::strong::wait_order::kind::attempt ? order->ticket.client : 0;
  if (client != 0)
    begin_pop(client);
  submit(std::move(what), {}, [this, request, client, sent = std::move(sent)](const client_reply& told) {
    auto answer = reply_in(told);
    if (client != 0)
      on_popped(client, answer ? &*answer : nullptr);
    for (size_t i = 1; is_put_back(sent) && answer && i < answer->items.size(); ++i)
      out_.has_put_back(*this, sent.commands.at(i));
    poller_.on_reply(request, encoded_in(told), w_.now());
  });
}

void simulated_poller::submit(protocol::strong::blocked_clients::outgoing what, const std::string& key,
                              const world::reply_fn& done) {
  client_request r;
  r.what = client_request::kind::run;
  r.bucket = what.to.bucket;
  r.partition = key.empty() ? std::optional{what.to.partition} : std::nullopt;
  r.key = key.empty() ? "-" : key;
  r.value = std::move(what.encoded);
  r.is_poll = what.is_poll;
  r.needs_outcome = what.needs_outcome;
  auto answered = [this, done](const client_reply& told) {
    w_.after({}, [this, done, told] {
      if (!check_process())
        return;
      done(told);
      if (lingering_.empty() && !poller_.has_put_backs())
        hold_.reset();
      set_timer();
    });
  };
  auto gone = [this] { w_.after({}, [this] { close(); }); };
  if (!w_.submit(node_, std::move(r), answered, gone))
    gone(); // A node that stops closes its connections.
}

void simulated_poller::end(uint64_t client, result<commands::reply> outcome) {
  if (clients_.erase(client) == 0)
    w_.report({"one reply per request", "a poller has ended client " + std::to_string(client) + " twice", w_.now()});
  else
    out_.ended(client, outcome);
}

void simulated_poller::set_timer() {
  auto due = poller_.next_due();
  if (!due || !timers_.insert(*due).second)
    return;
  w_.after(std::max(*due - w_.now(), sim_time{}), [this, at = *due] {
    timers_.erase(at);
    if (!check_process())
      return;
    poller_.on_time(w_.now());
    set_timer();
  });
}

} // namespace crema::simulation
