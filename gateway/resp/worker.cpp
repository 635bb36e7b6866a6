#include "gateway/resp/worker.hpp"

#include "gateway/resp/client_socket.hpp"
#include "gateway/resp/commands.hpp"
#include "gateway/resp/told.hpp"
#include "gateway/sockets.hpp"

#include <nlohmann/json.hpp>

namespace crema::gateway::resp {

using boost::asio::ip::tcp;

namespace {

std::string text_of(const tcp::endpoint& e) {
  auto address = e.address().to_string();
  return (e.address().is_v6() ? "[" + address + "]" : address) + ":" + std::to_string(e.port());
}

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
    : env_(env), backend_(backend), stats_(env.of_thread(index)), clock_(clock),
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
  loop_.post([stopped = stopped_, what = std::move(what)] {
    if (!*stopped)
      what();
  });
}

void worker::adopt_later(tcp::socket socket, const tcp::endpoint& peer, bool beyond) {
  client_info info;
  info.address = text_of(peer);
  boost::system::error_code e;
  auto local = socket.local_endpoint(e);
  info.local_address = e ? std::string() : text_of(local);
  info.beyond = beyond;
  socket.non_blocking(true, e); // For TLS, which is not told with each call. Fails if the client has left.
  post([this, owned = std::make_shared<tcp::socket>(std::move(socket)), info = std::move(info)]() mutable {
    if (info.beyond && (draining_ || !seats_.make_room())) {
      env_.rejected.fetch_add(1, std::memory_order_relaxed);
      return gateway::send_away(*owned, "-" + std::string(environment::full_text) + "\r\n");
    }
    adopt(owned->release(), std::move(info));
  });
}

/// One that waits for nothing, and has no place of a client.
void worker::send_away(session& s) {
  env_.rejected.fetch_add(1, std::memory_order_relaxed);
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
  auto owned = std::make_unique<session>(*this, std::move(info));
  auto& s = *owned;
  sessions_.emplace(&s, std::move(owned));
  if (beyond)
    seats_.take(s);
  s.start();
  if (draining_)
    s.drain();
  if (s.finished())
    destroy(s);
}

void worker::destroy(session& s) { sessions_.erase(&s); }

void worker::closed(session& s) {
  seats_.leave(s);
  if (!s.info().beyond)
    env_.connected.fetch_sub(1, std::memory_order_relaxed);
  if (--open_ == 0 && draining_)
    post([this] { end(); });
}

uint64_t worker::new_id(conversation& from, uint64_t sequence, uint32_t part) {
  if (free_slot_ == no_slot) {
    free_slot_ = static_cast<uint32_t>(slots_.size());
    slots_.push_back({nullptr, 0, 0, 0, no_slot});
  }
  auto index = free_slot_;
  auto& s = slots_[index];
  free_slot_ = s.next_free;
  s.owner = &from;
  s.sequence = sequence;
  s.part = part;
  ++in_flight_;
  return uint64_t{s.generation} << 32 | index;
}

void worker::submit(conversation& from, uint64_t sequence, uint32_t part, client_request&& request) {
  request.id = new_id(from, sequence, part);
  if (outgoing_.empty())
    outgoing_.reserve(last_batch_);
  outgoing_.push_back(std::move(request));
  if (flush_posted_)
    return;
  // Runs behind the sockets that are ready in this turn already: their commands join the batch.
  flush_posted_ = true;
  post([this] { flush(); });
}

void worker::flush() {
  flush_posted_ = false;
  last_batch_ = outgoing_.size();
  stats_.requests.add(outgoing_.size());
  stats_.batches.add(1);
  std::vector<client_request> requests;
  requests.swap(outgoing_);
  backend_.submit({inbox_, std::move(requests)});
}

std::function<void(std::string)> worker::text_to(conversation& from, uint64_t sequence) {
  return [sink = inbox_, id = new_id(from, sequence, 0)](std::string text) {
    client_reply reply;
    reply.id = id;
    reply.values.push_back({std::move(text), 0, 0});
    sink->deliver({std::move(reply)});
  };
}

void worker::ask_status(conversation& from, uint64_t sequence) { backend_.status(text_to(from, sequence)); }

void worker::share_script(conversation* from, uint64_t sequence, script_news news, std::string answer) {
  auto tell = from != nullptr ? text_to(*from, sequence) : [](const std::string&) {};
  backend_.share_script(std::move(news), [tell, answer = std::move(answer)] { tell(answer); });
}

void worker::sync_point(conversation& from, uint64_t sequence, uint64_t id) {
  backend_.sync_point(id, text_to(from, sequence));
}

void worker::repair(conversation& from, uint64_t sequence, const repair_order& order) {
  backend_.repair(order, text_to(from, sequence));
}

void worker::topology(conversation& from, uint64_t sequence, topology_order order) {
  backend_.topology(std::move(order), [sink = inbox_, id = new_id(from, sequence, 0)](std::string text) {
    client_reply reply;
    reply.id = id;
    if (auto why = error_in(text)) {
      reply.status = errc::storage_failure; // Shown as ERR and the cause.
      reply.error = std::move(*why);
    } else {
      reply.values.push_back({std::move(text), 0, 0});
    }
    sink->deliver({std::move(reply)});
  });
}

void worker::count_keys(conversation& from, uint64_t sequence, bucket_id bucket) {
  auto id = new_id(from, sequence, 0);
  backend_.count_keys(bucket, [sink = inbox_, id](std::optional<uint64_t> count, const std::string& error) {
    client_reply reply;
    reply.id = id;
    if (count) {
      reply.values.push_back({std::to_string(*count), 0, 0});
    } else {
      constexpr std::string_view code = "NOQUORUM ";
      auto has_code = error.compare(0, code.size(), code) == 0;
      reply.status = has_code ? errc::no_quorum : errc::storage_failure;
      reply.error = error.empty() ? "the keys cannot be counted" : error.substr(has_code ? code.size() : 0);
    }
    sink->deliver({std::move(reply)});
  });
}

void worker::list_keys(conversation& from, uint64_t sequence, key_query query) {
  backend_.list_keys(std::move(query), [sink = inbox_, id = new_id(from, sequence, 0)](key_page page) {
    auto reply = reply_of(std::move(page));
    reply.id = id;
    sink->deliver({std::move(reply)});
  });
}

void worker::info_with_keys(conversation& from, uint64_t sequence, std::string info) {
  // Perhaps called when the gateway is gone.
  auto answer = [view = env_.view(), tell = text_to(from, sequence), info = std::move(info),
                 partitions = env_.opts().partitions](std::vector<bucket_keys> counted) {
    for (auto& x : counted) // The estimates assume that all partitions hold as much as those that were counted.
      if (const auto* bucket = view.find_bucket(x.bucket); bucket != nullptr && bucket->in_one_partition) {
        x.keys /= partitions;
        x.expiring /= partitions;
      }
    tell(with_keyspace(info, view, counted));
  };
  if (!env_.opts().count_keys)
    return answer(std::vector<bucket_keys>());
  env_.opts().count_keys(std::move(answer));
}

void worker::remind(conversation& from, uint64_t sequence) {
  constexpr std::chrono::milliseconds delay{10};
  reminders_.push_back(new_id(from, sequence, 0));
  if (reminders_.size() > 1)
    return;
  reminder_timer_.start(delay, [this] {
    std::vector<client_reply> replies;
    for (auto id : std::exchange(reminders_, {})) {
      auto& reply = replies.emplace_back();
      reply.id = id;
      if (static_cast<session*>(slots_[static_cast<uint32_t>(id)].owner)->has_hung_up())
        reply.status = errc::timeout;
    }
    inbox_->deliver(std::move(replies));
  });
}

void worker::on_arrived() {
  look_at_clock();
  inbox_->take(batches_);
  for (auto& batch : batches_)
    for (auto& reply : batch)
      route(std::move(reply));
  batches_.clear();
  for (auto* s : touched_) {
    s->touched = false;
    s->pump();
    if (s->finished())
      destroy(*s);
  }
  touched_.clear();
}

void worker::route(client_reply&& reply) {
  auto index = static_cast<uint32_t>(reply.id);
  auto generation = static_cast<uint32_t>(reply.id >> 32);
  if (index >= slots_.size() || slots_[index].owner == nullptr || slots_[index].generation != generation)
    return;
  auto& free = slots_[index];
  auto taken = free;
  free.owner = nullptr;
  ++free.generation;
  free.next_free = free_slot_;
  free_slot_ = index;
  --in_flight_;
  auto* s = static_cast<session*>(taken.owner);
  try {
    s->on_reply(taken.sequence, taken.part, std::move(reply)); // May ask for more: `free` is void then.
  } catch (const std::exception& e) {
    s->fail(e);
  }
  if (!s->touched) {
    s->touched = true;
    touched_.push_back(s);
  }
}

} // namespace crema::gateway::resp
