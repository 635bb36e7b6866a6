#include "actors/coordinator/request_table.hpp"

#include "actors/coordinator/explain.hpp"
#include "actors/modes/factory.hpp"
#include "base/error_words.hpp"
#include "base/large_buffer.hpp"
#include "protocol/planted.hpp"
#include "protocol/ring/slot.hpp"

#include <fmt/format.h>

#include <algorithm>

namespace crema {

using protocol::monotonic;

namespace {

constexpr std::chrono::milliseconds compared_every{10};
constexpr size_t read_bytes_first = size_t{1} << 20; // Before anything is known of a bucket: few at a time.

size_t bytes_of(const client_request& x) { return request_overhead + x.key.size() + x.value.size(); }

} // namespace

request_table::request_table(const env_ptr& e, request_port& p, monotonic t)
    : operation_context(e, p, t), patience_(e->config.read_timeout / 4) {
  for (auto mode : protocol::bucket_modes)
    modes_[static_cast<size_t>(mode)] = make_request_mode(mode, *this);
}

request_table::~request_table() = default;

void request_table::on_ring(protocol::ring_ptr ring) {
  peers.on_ring(std::move(ring), now);
  std::vector<uint64_t> changed, dropped;
  for (auto& [id, x] : pending_) {
    x->bucket = peers.ring().find_bucket(x->request.bucket);
    if (x->bucket == nullptr)
      dropped.push_back(id);
    else if (x->started && !x->answered && x->is_outdated(peers.ring()))
      changed.push_back(id);
  }
  std::sort(changed.begin(), changed.end()); // The same order whatever the hash table's.
  std::sort(dropped.begin(), dropped.end());
  for (auto id : dropped) {
    auto& x = *pending_.at(id);
    if (!x.answered && x.outlives_bucket() && peers.ring().successor_of(x.request.bucket) != nullptr)
      move_to_successor(x);
    end(id, x.has_begun_to_write() ? errc::unknown_outcome : errc::not_owner, "the bucket was dropped meanwhile");
  }
  for (auto id : changed)
    if (auto found = pending_.find(id); found != pending_.end()) {
      found->second->on_ring();
      settle(id);
    }
}

/// The request cannot go on.
void request_table::end(uint64_t id, errc why, std::string text) {
  auto& x = *pending_.at(id);
  if (!x.answered)
    refuse(x, why, std::move(text));
  x.settle_with_all();
  pending_.erase(id);
}

void request_table::on_node(node_id node, bool usable, std::string why, link_loss loss) {
  auto change = peers.on_node(node, usable, std::move(why), loss);
  if (change == request_peers::change::arrived)
    tell_operations_of(node, [node](operation& x) { x.on_arrived(node); });
  else if (change == request_peers::change::lost)
    lose(node);
}

template <class Tell>
void request_table::tell_operations_of(node_id node, Tell tell) {
  std::vector<uint64_t> concerned; // They wait for its answer, or to ask it.
  for (auto& [id, x] : pending_)
    if (x->started && x->may_ask(node))
      concerned.push_back(id);
  std::sort(concerned.begin(), concerned.end()); // The same order whatever the hash table's.
  for (auto id : concerned) {
    auto found = pending_.find(id);
    if (found == pending_.end())
      continue;
    tell(*found->second);
    settle(id);
  }
}

/// What was asked of the node is lost, and it will not be asked.
void request_table::lose(node_id node) {
  tell_operations_of(node, [this, node](operation& x) {
    x.settle_with(node);
    if (x.log)
      x.log->lost(env->name_of(node), now);
    x.exchanges().lost(node, now - x.began);
    x.on_lost(node);
  });
}

void request_table::turn_away(const std::shared_ptr<reply_sink>& sink, const client_request& request,
                              const chain_link& link, errc why, std::string text) {
  ++failures_;
  client_reply r;
  r.id = request.id;
  r.status = why;
  r.error = std::move(text);
  const auto* bucket = peers.ring().find_bucket(request.bucket);
  if (bucket != nullptr && request.explain_after_us > 0 && explains_.take(why, {}, now))
    r.explained = explain_place(*bucket, request.key, partition_of(request, *bucket), mode_of(*bucket), true);
  tell_chain(link, r);
  port.reply(sink, std::move(r));
}

partition_id request_table::partition_of(const client_request& request, const protocol::bucket& bucket) const {
  return request.partition.value_or(bucket.partition_of(request.key, peers.ring().partitions()));
}

/// A strong bucket carries out commands: only whether they change something is known here.
void request_table::count(const client_request& request) {
  using kind = client_request::kind;
  if (request.what == kind::explain || request.is_poll)
    return;
  ++requests_;
  if (!request.partition || request.may_block) // Monitoring and backups visit the partitions of unused buckets too.
    rates_.count(request.bucket, request.pipelined, now);
  auto& counted = request.what == kind::get                                  ? gets
                  : request.what == kind::put || request.what == kind::amend ? puts_
                  : request.what == kind::remove                             ? removes_
                  : request.read_only                                        ? strong_reads_
                                                                             : strong_writes_;
  ++counted;
}

void request_table::on_request(const std::shared_ptr<reply_sink>& sink, client_request request, monotonic at) {
  now = at;
  count(request);
  if (request.followers.empty())
    return admit(sink, std::move(request), {});
  for (const auto& x : request.followers)
    count(x);
  chains_.push_back(std::make_shared<write_chain>(sink, std::move(request), now));
  start_chains();
}

void request_table::start_chains() {
  for (; !chains_.empty(); chains_.pop_front()) {
    auto chain = chains_.front();
    if (!chain->is_due())
      continue;
    auto replica_of_next = [&] {
      const auto* next = chain->next();
      return next != nullptr ? replica_that_suffices(*next, peers, env->self, port.replicas_here()) : std::nullopt;
    };
    auto replica = replica_of_next();
    chain_link link{chain};
    do {
      link.index = chain->next_index();
      link.after = std::exchange(link.name, replica ? new_moment() : 0);
      admit(chain->sink(), chain->take_next(peers.ring().partitions(), link.after != 0), link);
    } while (replica && chain->next_index() > link.index && replica_of_next() == replica);
  }
}

void request_table::tell_chain(const chain_link& link, const client_reply& r) {
  if (link.chain == nullptr)
    return;
  link.chain->on_reply(link.index, r, now);
  if (link.chain->is_due())
    chains_.push_back(link.chain);
}

void request_table::withdraw(operation& pipelined_write) {
  leave(pipelined_write);
  pipelined_write.withdrawn = true;
  pipelined_write.link.chain->put_back(pipelined_write.link.index, std::move(pipelined_write.request));
  chains_.push_back(pipelined_write.link.chain);
}

void request_table::move_to_successor(operation& from) {
  leave(from);
  from.withdrawn = true;
  admit(from.sink, std::move(from.request), {});
}

void request_table::admit(const std::shared_ptr<reply_sink>& sink, client_request request, const chain_link& link) {
  const auto* bucket = peers.ring().find_bucket(request.bucket);
  if (bucket == nullptr || bucket->stage == protocol::bucket_stage::retired) {
    bucket = peers.ring().successor_of(request.bucket);
    if (bucket != nullptr && request.partition) // Only its sender knows which partitions it needs now.
      return turn_away(sink, request, link, errc::moved, std::string{in_words(errc::moved)});
    request.bucket = bucket != nullptr ? bucket->id : request.bucket;
    request.crosses = true;
  }
  if (bucket == nullptr) // It was dropped, or has only just been created.
    return turn_away(sink, request, link, errc::not_owner, fmt::format("{} knows no such bucket", env->name));
  auto& mode = mode_of(*bucket);
  auto partition = partition_of(request, *bucket);
  if (request.what == client_request::kind::explain) {
    client_reply r;
    r.id = request.id;
    r.explained = explain_place(*bucket, request.key, partition, mode);
    return port.reply(sink, std::move(r));
  }
  if (pending_.size() >= requests_max())
    return turn_away(sink, request, link, errc::busy,
                     fmt::format("{} requests are in flight on {}", pending_.size(), env->name));
  request_state t;
  t.id = next_id_++;
  t.sink = sink;
  t.bucket = bucket;
  t.partition = partition;
  t.link = link;
  t.began = now;
  t.weight = bytes_of(request);
  if (request.explain)
    t.log = std::make_unique<exchange_log>(now);
  t.request = std::move(request);
  auto x = mode.begin(std::move(t));
  auto wait = !waiting_.empty() || (active_bytes_ > 0 && active_bytes_ + weight_of(*x) > active_bytes_max());
  if (wait && waiting_bytes_ + x->weight > waiting_bytes_max())
    return turn_away(sink, x->request, link, errc::busy,
                     fmt::format("requests of {} MiB wait for their turn on {}", waiting_bytes_ >> 20, env->name));
  if (x->has_primary())
    primary_deadlines_.push_back({now + primary_timeout(env->config), x->id});
  else if (x->has_deadline_of_write())
    add_write_deadline(x->id, link.chain != nullptr ? link.chain->timeout_start(link.index) : now);
  else
    read_deadlines_.push_back({now + env->config.read_timeout, x->id});
  auto& started = *pending_.emplace(x->id, std::move(x)).first->second;
  if (!wait)
    return start(started);
  waiting_bytes_ += started.weight;
  waiting_.push_back(started.id);
}

/// Only a read of values returns much. A pop or push-back can outlast an outage, and must not keep others waiting for
/// it.
size_t request_table::weight_of(const operation& x) const {
  if (x.request.needs_outcome)
    return request_overhead;
  if (!x.request.reads_values())
    return bytes_of(x.request);
  return bytes_of(x.request) + value_or(read_bytes_expected_, x.bucket->id, read_bytes_first);
}

void request_table::note_read(bucket_id bucket, size_t bytes) {
  auto& expected = read_bytes_expected_.emplace(bucket, read_bytes_first).first->second;
  expected = std::max(bytes, expected - expected / 16);
}

void request_table::start(operation& x) {
  x.started = true;
  x.weight = weight_of(x); // By what is known now.
  active_bytes_ += x.weight;
  x.start();
  settle(x.id);
}

void request_table::start_waiting() {
  start_chains();
  while (!waiting_.empty()) {
    auto id = waiting_.front();
    auto found = pending_.find(id);
    if (found == pending_.end()) { // Its deadline has passed.
      waiting_.pop_front();
      continue;
    }
    auto& x = *found->second;
    if (active_bytes_ > 0 && active_bytes_ + weight_of(x) > active_bytes_max())
      return;
    waiting_.pop_front();
    waiting_bytes_ -= x.weight;
    start(x);
  }
}

void request_table::leave(operation& x) {
  if (!x.request.is_poll)
    load_.took.add(std::chrono::duration_cast<std::chrono::microseconds>(now - x.began));
  x.answered = true;
  (x.started ? active_bytes_ : waiting_bytes_) -= x.weight;
  x.weight = 0;
}

void request_table::reply(operation& from, client_reply r) {
  leave(from);
  r.id = from.request.id;
  r.explained = explain(from, r.status);
  tell_chain(from.link, r);
  port.reply(from.sink, std::move(r));
}

void request_table::reply_failure(operation& from, failure what) {
  ++failures_;
  if (from.has_removed_part())
    what =
        with_unknown_outcome({errc::unknown_outcome, "only some members of the key were removed: repeat the command"});
  client_reply r;
  r.set_failure(std::move(what));
  r.latest = from.latest(); // It may have been written.
  reply(from, std::move(r));
}

void request_table::begin_write(const operation& from) { add_write_deadline(from.id, now); }

void request_table::add_write_deadline(uint64_t id, monotonic start) {
  auto at = start + env->config.write_timeout;
  auto is_earlier = [at](const due& x) { return x.at <= at; };
  auto place = start == now ? write_deadlines_.end()
                            : std::partition_point(write_deadlines_.begin(), write_deadlines_.end(), is_earlier);
  write_deadlines_.insert(place, {at, id});
}

void request_table::hedge_later(const operation& from, monotonic since, bool soon) {
  constexpr std::chrono::seconds late_max{1}; // Probes must reach a primary before it gives up a waiting request.
  if (soon)
    hedges_.push_back({since + patience_, from.id});
  else
    late_hedges_.push_back({since + std::min<monotonic>(monotonic{env->config.read_timeout} / 4, late_max), from.id});
}

void request_table::remind(const operation& from) { reminders_.push_back({now + reminder_delay, from.id}); }

/// Most have been answered by then, and need none.
std::optional<monotonic> request_table::next_reminder() {
  while (!reminders_.empty()) {
    auto found = pending_.find(reminders_.front().id);
    if (found != pending_.end() && !found->second->answered)
      return reminders_.front().at;
    reminders_.pop_front();
  }
  return std::nullopt;
}

void request_table::on_answer(node_id from, replica_answer answer, monotonic at) {
  now = at;
  peers.heard(from, now);
  auto id = answer.request >> 8;
  auto found = pending_.find(id);
  if (found == pending_.end() || (answer.request & 0xff) != found->second->round()) {
    ++stray_answers_; // It came after the deadline, or twice, or belongs to an earlier round.
    return;
  }
  auto& x = *found->second;
  auto is_queued = answer.what == replica_answer::kind::progress && !x.has_primary();
  if (!is_queued && (answer.what != replica_answer::kind::given || answer.durable)) // Else it owes another one.
    x.settle_with(from);
  if (x.log)
    x.log->answered(env->name_of(from), answer, now);
  x.exchanges().answered(from, answer, now - x.began);
  x.on_answer(from, std::move(answer));
  settle(id);
  start_waiting();
}

bool request_table::has_large_request() const {
  return any_of(pending_, [](const auto& x) { return x.second->request.value.size() >= off_lane_bytes(); });
}

bool request_table::on_sending(uint64_t request) {
  auto found = pending_.find(request >> 8);
  return found != pending_.end() && found->second->on_sending();
}

void request_table::on_repaired(const repair_done& ended, monotonic at) {
  now = at;
  auto found = pending_.find(ended.request);
  if (found == pending_.end())
    return;
  found->second->on_repaired(ended);
  settle(ended.request);
  start_waiting();
}

void request_table::on_time(monotonic at) {
  now = at;
  for (auto node : peers.give_up(now))
    lose(node);
  if (now >= compared_at_ + compared_every) {
    compared_at_ = now;
    auto longest = std::max<monotonic>(env->config.read_timeout / 4, patience_min);
    auto usual = peers.compare_paces();
    patience_ = usual.count() == 0 ? longest : std::clamp<monotonic>(usual, patience_min, longest);
  }
  pass_hedges(hedges_, true);
  pass_hedges(late_hedges_, false);
  pass_reminders();
  pass_deadlines();
  start_waiting();
}

void request_table::pass_hedges(std::deque<due>& queue, bool soon) {
  while (!queue.empty() && queue.front().at <= now) {
    auto id = queue.front().id;
    queue.pop_front();
    auto found = pending_.find(id);
    if (found == pending_.end() || !found->second->started || found->second->answered)
      continue;
    auto& x = *found->second;
    // If everything is slow, asking more of it helps nobody. One large read is no sign of that.
    auto calm = active_bytes_ - x.weight <= active_bytes_max() / 2 && waiting_.empty();
    if (!x.has_primary() && (x.writing() || !calm)) {
      if (!x.writing()) // The load may be a short burst.
        hedge_later(x, now, false);
      continue;
    }
    x.hedge(soon);
    settle(id); // With one owner more to wait for, what has been answered may be enough.
  }
}

void request_table::pass_reminders() {
  while (!reminders_.empty() && reminders_.front().at <= now) {
    auto id = reminders_.front().id;
    reminders_.pop_front();
    auto found = pending_.find(id);
    if (found == pending_.end() || found->second->answered)
      continue;
    found->second->on_reminder();
    settle(id);
  }
}

void request_table::pass_deadlines() {
  for (auto* queue : {&read_deadlines_, &write_deadlines_, &primary_deadlines_}) {
    while (!queue->empty() && queue->front().at <= now) {
      auto id = queue->front().id;
      queue->pop_front();
      auto found = pending_.find(id);
      if (found == pending_.end())
        continue;
      auto& x = *found->second;
      // The read's deadline does not end the write that followed it.
      if (!x.has_primary() && x.has_deadline_of_write() != (queue == &write_deadlines_))
        continue;
      if (x.has_begun_to_write() && protocol::planted(protocol::bug::deadline_forgotten))
        continue;
      if (queue != &primary_deadlines_ && x.take_more_time()) {
        queue->push_back(
            {now + (queue == &read_deadlines_ ? env->config.read_timeout : env->config.write_timeout), id});
        continue;
      }
      if (x.started)
        x.on_deadline();
      else
        refuse(x, errc::busy, fmt::format("no turn on {} before the deadline; nothing was written", env->name));
      if (x.has_primary() && !x.answered) {
        primary_deadlines_.push_back({now + primary_timeout(env->config), id});
        continue;
      }
      x.settle_overdue();
      pending_.erase(id);
    }
  }
}

void request_table::settle(uint64_t id) {
  auto found = pending_.find(id);
  if (found == pending_.end() || !found->second->answered || !(found->second->withdrawn || found->second->done()))
    return;
  found->second->settle_with_all();
  pending_.erase(found);
}

std::shared_ptr<const explanation> request_table::explain(const operation& x, errc status) {
  if (x.bucket == nullptr) // It was dropped.
    return nullptr;
  auto limit = x.request.explain_after_us;
  auto took = now - x.began;
  auto micros = static_cast<uint64_t>(std::chrono::duration_cast<std::chrono::microseconds>(took).count());
  auto for_trace = limit > 0 && (status != errc::ok || micros >= limit);
  if (!x.log && !(for_trace && explains_.take(status, took, now)))
    return nullptr;
  return explain_request(x, *env, now, mode_of(*x.bucket));
}

std::vector<stats::waiting_request> request_table::oldest_waiting() const {
  constexpr size_t shown_max = 5;
  std::map<uint64_t, const operation*> oldest;
  for (const auto& [id, x] : pending_) {
    if (!x->waits_for().empty())
      oldest.emplace(id, x.get());
    if (oldest.size() > shown_max)
      oldest.erase(std::prev(oldest.end()));
  }
  std::vector<stats::waiting_request> all;
  all.reserve(oldest.size());
  for (const auto& [id, x] : oldest)
    all.push_back({{x->request.bucket, x->partition}, now - x->began, std::string{x->waits_for()}});
  return all;
}

std::map<std::string, uint64_t> request_table::counters() const {
  std::map<std::string, uint64_t> all{{"gets", gets},
                                      {"puts", puts_},
                                      {"requests", requests_},
                                      {"removes", removes_},
                                      {"strong_reads", strong_reads_},
                                      {"strong_writes", strong_writes_},
                                      {"failures", failures_},
                                      {"in_flight", pending_.size()},
                                      {"waiting", waiting_.size()},
                                      {"stray_answers", stray_answers_}};
  for (const auto& mode : modes_)
    mode->count(all);
  return all;
}

} // namespace crema
