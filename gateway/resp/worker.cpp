#include "gateway/resp/worker.hpp"

#include "base/text.hpp"
#include "gateway/resp/client_socket.hpp"
#include "gateway/resp/node_requests.hpp"
#include "gateway/wire/sockets.hpp"

namespace crema::gateway::resp {

using boost::asio::ip::tcp;

namespace {

/// Between two steps the thread serves its sockets, and other threads take the messages of the last step.
constexpr std::chrono::milliseconds step_pause{1};

} // namespace

void inbox::deliver(std::vector<client_reply> replies) {
  if (replies.empty())
    return;
  std::lock_guard lock(mutex_);
  if (owner_ == nullptr)
    return;
  arrived_.push_back(std::move(replies));
  if (arrived_.size() == 1) // Else the worker has been told already.
    owner_->post([owner = owner_] { owner->on_arrived(); });
}

void inbox::check_client(uint64_t request, const std::function<void()>& on_gone) {
  std::lock_guard lock(mutex_);
  if (owner_ != nullptr)
    owner_->post([owner = owner_, request, on_gone] {
      if (const auto* s = owner->client_of(request); s != nullptr && s->is_gone())
        on_gone();
    });
}

void inbox::detach() {
  std::lock_guard lock(mutex_);
  owner_ = nullptr;
  arrived_.clear();
}

void inbox::take(std::vector<std::vector<client_reply>>& batches) {
  std::lock_guard lock(mutex_);
  batches.swap(arrived_);
}

worker::worker(environment& env, client_backend& backend, size_t index, boost::asio::io_context& clock)
    : env_(env), backend_(backend), stats_(env.stats.of_thread(index)), clock_(clock),
      loop_(env.opts().loops.empty() ? own_.emplace() : *env.opts().loops[index]) {}

worker::~worker() {
  inbox_->detach();
  join();
}

void worker::start() {
  ended_ = end_.get_future();
  if (own_)
    own_->start();
}

void worker::stop(std::chrono::milliseconds grace) {
  post([this, grace] { begin_drain(grace); });
}

void worker::join() {
  if (ended_.valid())
    ended_.wait();
  if (own_)
    own_->stop();
}

void worker::post(std::function<void()> what) {
  loop_.post([this, stopped = stopped_, what = std::move(what)]() mutable {
    if (!*stopped)
      !held_.empty() || env_.doubts_users() ? held_.push_back(std::move(what)) : what();
  });
}

bool worker::probe() {
  if (is_probed_.exchange(true))
    return false;
  post([this] { is_probed_ = false; });
  return true;
}

void worker::adopt_later(tcp::socket socket, client_info info) {
  boost::system::error_code e;
  socket.non_blocking(true, e); // For TLS, which is not told with each call. Fails if the client has left.
  sockets_.add(socket.native_handle());
  post([this, owned = std::make_shared<tcp::socket>(std::move(socket)), info = std::move(info)]() mutable {
    if (info.beyond && (draining_ || !seats_.make_room())) {
      env_.counters.rejected.fetch_add(1, std::memory_order_relaxed);
      sockets_.remove(owned->native_handle());
      return crema::gateway::send_away(*owned, "-" + std::string(environment::full_text) + "\r\n");
    }
    adopt(owned->release(), std::move(info));
  });
}

/// One that waits for nothing, and has no place of a client.
void worker::send_away(client_socket& s) {
  env_.counters.rejected.fetch_add(1, std::memory_order_relaxed);
  s.send_away(environment::full_text);
  if (s.finished())
    destroy(s);
}

void worker::adopt(int socket, client_info info) {
  ++open_;
  info.id = env_.clients.next_id();
  info.descriptor = socket;
  info.connected_at_ms = env_.now_ms();
  info.late = env_.drained();
  auto beyond = info.beyond;
  auto owned = std::make_unique<client_socket>(*this, std::move(info));
  auto& s = *owned;
  sessions_.emplace(&s, std::move(owned));
  tracking_.add(s);
  if (beyond)
    seats_.take(s);
  s.start();
  if (draining_)
    s.drain();
  if (s.finished())
    destroy(s);
}

void worker::destroy(client_socket& s) {
  poller_.put_back(s);
  revoked_.erase(&s);
  sessions_.erase(&s);
  if (draining_ && open_ == 0)
    post([this] { end_if_settled(); });
}

void worker::closed(client_socket& s) {
  seats_.leave(s);
  tracking_.remove(s);
  if (!s.info().beyond)
    env_.counters.connected.fetch_sub(1, std::memory_order_relaxed);
  if (--open_ == 0 && draining_)
    post([this] { end_if_settled(); });
}

uint64_t worker::new_id(reply_address from) {
  if (free_slot_ == no_slot) {
    free_slot_ = static_cast<uint32_t>(slots_.size());
    slots_.push_back({{}, 0, no_slot});
  }
  auto index = free_slot_;
  auto& s = slots_[index];
  free_slot_ = s.next_free;
  s.from = from;
  ++in_flight_;
  return uint64_t{s.generation} << 32 | index;
}

void worker::submit(reply_address from, client_request&& request) {
  request.id = new_id(from);
  send(std::move(request));
}

void worker::deliver(client_reply reply) {
  std::vector<client_reply> one;
  one.push_back(std::move(reply));
  inbox_->deliver(std::move(one));
}

void worker::send(client_request&& request) {
  if (outgoing_.empty())
    outgoing_.reserve(last_batch_);
  add_to_batch(outgoing_, std::move(request));
  stats_.requests.add(1);
  if (flush_posted_)
    return;
  // Runs behind the sockets that are ready in this turn already: their commands join the batch.
  flush_posted_ = true;
  post([this] { flush(); });
}

void worker::flush() {
  flush_posted_ = false;
  last_batch_ = outgoing_.size();
  stats_.batches.add(1);
  std::vector<client_request> requests;
  requests.swap(outgoing_);
  backend_.submit({inbox_, std::move(requests)});
}

void worker::ask(reply_address from, node_request request) {
  auto id = from.to != nullptr ? new_id(from) : uint64_t{no_slot};
  if (std::holds_alternative<delay_request>(request))
    return remind(id);
  if (auto* blocking = std::get_if<blocking_request>(&request); blocking != nullptr && from.to != nullptr)
    return poller_.run(*static_cast<client_socket*>(from.to), id, std::move(*blocking));
  if (auto* work = std::get_if<stepped_work>(&request)) {
    if (stepped_.empty())
      step_timer_.start(step_pause, [this] { run_step(); });
    stepped_.emplace_back(id, std::move(*work));
    return;
  }
  if (auto* read = std::get_if<long_read>(&request))
    read->check_client = [sink = inbox_, id](const auto& on_gone) { sink->check_client(id, on_gone); };
  ask_node(env_, backend_, std::move(request), [sink = inbox_, id](client_reply reply) {
    reply.id = id;
    sink->deliver({std::move(reply)});
  });
}

void worker::run_step() {
  constexpr uint64_t turn_us = 1000;
  auto until_us = env_.steady_us() + turn_us;
  for (auto has_time = true; has_time && !stepped_.empty() && stepped_.front().second.step();
       has_time = env_.steady_us() < until_us) {
    client_reply reply;
    reply.id = stepped_.front().first;
    stepped_.pop_front();
    deliver(std::move(reply));
  }
  if (!stepped_.empty())
    step_timer_.start(step_pause, [this] { run_step(); });
}

void worker::remind(uint64_t id) {
  constexpr std::chrono::milliseconds delay{10};
  reminders_.push_back(id);
  if (reminders_.size() > 1)
    return;
  reminder_timer_.start(delay, [this] {
    std::vector<client_reply> replies;
    for (auto due : std::exchange(reminders_, {})) {
      auto& reply = replies.emplace_back();
      reply.id = due;
      if (static_cast<client_socket*>(slots_[static_cast<uint32_t>(due)].from.to)->has_hung_up())
        reply.status = errc::timeout;
    }
    inbox_->deliver(std::move(replies));
  });
}

void worker::on_arrived() {
  look_at_clock();
  inbox_->take(batches_);
  follow_users(); // One of the replies may offer an element to a blocked client that has lost its right.
  for (auto& batch : batches_)
    for (auto& reply : batch)
      pass_reply(std::move(reply));
  batches_.clear();
  for (auto* s : touched_) {
    s->touched = false;
    s->pump();
    if (s->finished())
      destroy(*s);
  }
  touched_.clear();
  end_if_settled();
}

client_socket* worker::client_of(uint64_t request) const {
  auto index = static_cast<uint32_t>(request);
  auto is_open = index < slots_.size() && slots_[index].generation == request >> 32;
  return is_open ? static_cast<client_socket*>(slots_[index].from.to) : nullptr;
}

void worker::pass_reply(client_reply&& reply) {
  auto index = static_cast<uint32_t>(reply.id);
  if (index == blocking_adapter::own_slot)
    return poller_.on_reply(std::move(reply));
  auto* s = client_of(reply.id);
  if (s == nullptr)
    return;
  auto& free = slots_[index];
  auto taken = free;
  free.from.to = nullptr;
  ++free.generation;
  free.next_free = free_slot_;
  free_slot_ = index;
  --in_flight_;
  try {
    s->on_reply(taken.from.sequence, taken.from.part, std::move(reply)); // May ask for more: `free` is void then.
  } catch (const std::exception& e) {
    s->fail(e);
  }
  if (!s->touched) {
    s->touched = true;
    touched_.push_back(s);
  }
}

} // namespace crema::gateway::resp
