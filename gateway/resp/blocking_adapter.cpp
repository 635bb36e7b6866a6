#include "gateway/resp/blocking_adapter.hpp"

#include "gateway/resp/client_socket.hpp"
#include "gateway/resp/worker.hpp"
#include "protocol/message_version.hpp"

#include <spdlog/logger.h>

#include <random>

namespace crema::gateway::resp {

namespace {

uint64_t random_poller_id() {
  std::random_device device;
  return uint64_t{device()} << 32 | device();
}

} // namespace

blocking_adapter::blocking_adapter(worker& home)
    : home_(home), clients_(random_poller_id(), *this), timer_(home.clock(), home.loop()) {}

std::chrono::nanoseconds blocking_adapter::now() const { return std::chrono::microseconds{home_.env().steady_us()}; }

void blocking_adapter::run(client_socket& socket, uint64_t id, blocking_request request) {
  by_id_[id] = &socket;
  ids_[&socket] = id;
  if (!hot_keys_.empty()) {
    protocol::strong::request what{{request.command}, false, {}};
    if (const auto* key = hot_keys_.choose(what, now(), true))
      request.where = place_of(request.where, *key);
  }
  clients_.run(id, request.where, std::move(request.command), now());
}

void blocking_adapter::unblock(client_socket& socket, const commands::reply& last) {
  if (auto found = ids_.find(&socket); found != ids_.end())
    clients_.unblock(found->second, last);
}

void blocking_adapter::put_back(client_socket& socket) {
  if (socket.pops().empty())
    return;
  auto hold = home_.env().facts().hold_for_pops();
  auto pops = std::make_shared<unsent_pops>(std::exchange(socket.pops(), {}));
  auto decode = [this, pops, hold] {
    home_.post([this, hold, all = pops->take_put_backs()]() mutable {
      --decoding_;
      start_put_backs(std::move(all));
      home_.end_if_settled();
    });
  };
  if (pops->reply_bytes() > protocol::strong::blocked_clients::decoded_bytes_max && decoder_.later(decode))
    ++decoding_;
  else
    start_put_backs(pops->take_put_backs());
}

void blocking_adapter::start_put_backs(std::vector<std::pair<vnode_id, commands::arguments>> all) {
  auto at = now();
  for (auto& x : all)
    clients_.put_back(x.first, std::move(x.second), at);
  if (clients_.has_put_backs())
    hold_ = home_.env().facts().hold_for_pops();
}

void blocking_adapter::on_reply(client_reply&& reply) {
  auto request = static_cast<uint32_t>(reply.id >> 32);
  if (reply.hot_key != 0)
    hot_keys_.add(reply.hot_key, now());
  if (reply.status != errc::ok)
    clients_.on_reply(request, unexpected{reply.to_failure()}, now());
  else
    clients_.on_reply(request, reply.values.empty() ? "" : std::move(reply.values.front().value), now());
  hold_ = clients_.has_put_backs() ? home_.env().facts().hold_for_pops() : nullptr;
  set_timer();
}

void blocking_adapter::set_timer() {
  auto due = clients_.next_due();
  if (!due || (timer_due_ && *timer_due_ <= *due))
    return;
  timer_due_ = due;
  timer_.start(std::chrono::ceil<std::chrono::milliseconds>(*due - now()), [this] {
    timer_due_.reset();
    clients_.on_time(now());
    set_timer();
  });
}

void blocking_adapter::send(uint32_t request, protocol::strong::blocked_clients::outgoing what) {
  client_request x;
  x.id = uint64_t{request} << 32 | own_slot;
  x.what = client_request::kind::run;
  x.bucket = what.to.bucket;
  x.partition = what.to.partition;
  x.key = "-";
  x.value = std::move(what.encoded);
  x.is_poll = what.is_poll;
  x.may_block = true;
  x.needs_outcome = what.needs_outcome;
  home_.send(std::move(x));
}

bool blocking_adapter::has_left(uint64_t client) { return by_id_.at(client)->is_gone(); }

vnode_id blocking_adapter::place_of(vnode_id home, std::string_view key) {
  const auto* bucket = home_.env().view().find_or_follow(home.bucket);
  return bucket != nullptr ? vnode_id{bucket->id, bucket->partition_of(key, home_.env().opts().partitions)} : home;
}

bool blocking_adapter::can_cancel_many() { return home_.env().facts().all_speak(first_with_lock_modes); }

void blocking_adapter::lost(vnode_id where, const std::string& why) {
  home_.env().opts().log->error(
      "elements of bucket {} that a closed connection had popped could not be pushed back: {}", where.bucket, why);
}

void blocking_adapter::blocked(uint64_t client) { by_id_.at(client)->on_blocked(); }

void blocking_adapter::end(uint64_t client, result<commands::reply> outcome) {
  if (outcome)
    return end_encoded(client, protocol::strong::encode(*outcome));
  client_reply reply;
  reply.set_failure(std::move(outcome.error()));
  deliver(client, std::move(reply));
}

void blocking_adapter::end_encoded(uint64_t client, std::string_view encoded) {
  client_reply reply;
  reply.values.push_back({std::string{encoded}});
  deliver(client, std::move(reply));
}

void blocking_adapter::deliver(uint64_t client, client_reply reply) {
  ids_.erase(by_id_.extract(client).mapped());
  reply.id = client;
  home_.deliver(std::move(reply));
}

} // namespace crema::gateway::resp
