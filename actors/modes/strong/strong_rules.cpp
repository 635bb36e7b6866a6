#include "actors/modes/strong/strong_rules.hpp"

#include "actors/crash_report.hpp"
#include "base/prefetch.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <iterator>

namespace crema {

namespace {

std::set<node_id> holders_of(const protocol::ring& ring, vnode_id id) {
  std::set<node_id> holders;
  for (auto node : ring.holders_of(id.partition, *ring.find_bucket(id.bucket)))
    if (const auto* m = ring.find(node); m != nullptr && m->state != protocol::member_state::gone)
      holders.insert(node);
  return holders;
}

/// Only writes that wait for a sync are slowed down. A change of members ends only when all owners are in sync.
bool drops_slow_disks(const protocol::ring& ring, vnode_id id) {
  return ring.find_bucket(id.bucket)->durability == durability::fsync && !ring.joint();
}

protocol::strong::wall_time wall_time_of(const node_env& env) {
  auto confirmed = env.time_is_confirmed();
  return {env.wall_ms(), confirmed};
}

/// A read that would take long is left to the primary's ordinary path.
template <class Read>
std::optional<protocol::strong::reply> unless_long(const Read& read) {
  try {
    return read();
  } catch (const script_runner::too_long&) {
    return std::nullopt;
  } catch (const cold_reads::not_loaded&) {
    return std::nullopt;
  }
}

/// With the permission for its node to read by itself, if it may.
replica_answer answer_of(protocol::strong::partition& primary, protocol::strong::partition::answer x,
                         protocol::monotonic now) {
  replica_answer a;
  a.request = x.to.request;
  a.data = std::move(x.reply);
  if (x.refused) {
    a.status = errc::late; // Coordinators of all releases ask again after this one, until their deadline.
    return a;
  }
  a.what = replica_answer::kind::ran;
  if (auto committed = primary.let_read(x.to.node, now)) {
    a.time = protocol::strong::log_leader::reads_for.count();
    a.dot_replica = committed->reign;
    a.dot_counter = committed->index;
  }
  return a;
}

} // namespace

using protocol::strong::log_message;
using protocol::strong::partition;

strong_rules::strong_rules(shard_room room) : room_(room) {
  options_.seed = room_.env().incarnation;
  scripts_.know_client_commands(room_.env().is_client_command);
  scripts_.on_log([this](int level, const std::string& text) {
    constexpr int warning = 3; // redis.LOG_WARNING; the others are for who looks closely.
    room_.env().log->log(level >= warning ? spdlog::level::warn : spdlog::level::debug, "a script says: {}",
                         printable(text));
  });
}

strong_rules::held& strong_rules::add(vnode_id id, std::string_view saved, bool has_all,
                                      const protocol::dot_clock& logged) {
  auto& x = *(held_[id] = std::make_unique<held>(room_, id, cold_));
  by_id_[id] = &x;
  x.partition.emplace(room_.env().self, *room_.env().leases, x.store, saved, has_all, logged.ranges());
  const auto& config = room_.env().config;
  x.partition->keep_replies(primary_timeout(config) + late_after(config));
  x.partition->set_options(options_);
  x.partition->set_limits(room_.env().logs);
  const auto& ring = room_.ring();
  std::function<bool(const std::string&)> has;
  if (!ring.find_bucket(id.bucket)->in_one_partition)
    has = [id, partitions = ring.partitions()](const std::string& key) {
      return protocol::partition_of(key, partitions) == id.partition;
    };
  x.partition->set_scripts([this](const auto& args, auto& keys) { return run_script(args, keys); }, has);
  return x;
}

protocol::strong::reply strong_rules::run_script(const protocol::strong::arguments& args,
                                                 protocol::strong::keyspace& keys) {
  if (in_passing_ && room_.env().own_time() > *in_passing_ + script_limits{}.in_passing_max)
    throw script_runner::too_long{}; // Those before it, in the same request.
  auto result = scripts_.run(args, keys, in_passing_.has_value());
  if (sliced_thread::is_cancelled())
    throw sliced_thread::cancelled{};
  return result;
}

void strong_rules::load(vnode_id id, const protocol::vnode_record& record, const protocol::dot_clock& logged) {
  auto& x = add(id, record.copied, false, logged);
  x.on_disk = true;
  if (record.self != room_.self() && !needs_fsync(x)) { // A node takes a new replica id after a crash of its machine.
    x.store.keep_writer(record.self);
    x.partition->doubt();
  }
}

void strong_rules::on_ring() {
  const auto& ring = room_.ring();
  const auto& env = room_.env();
  if (ring.roles.empty() && held_.empty())
    return;
  follow_settings();
  auto now = env.own_time();
  env.leases->with([&](protocol::strong::node_leases& x) { x.on_epoch(ring.epoch); });
  named_ = env.leases->is_named(ring, env.self);
  for (const auto& [id, x] : held_)
    if (auto roles = ring.roles.find(id);
        lines_.has(id) && (!named_ || roles == ring.roles.end() || !(roles->second == x->partition->roles())))
      cancel_line(id);
  auto drop = [this](auto x) {
    busy_.erase(std::remove(busy_.begin(), busy_.end(), x->second.get()), busy_.end());
    with_waiters_ -= x->second->has_waiters ? 1 : 0;
    x->second->store.drop();
    by_id_.erase(x->first);
    return held_.erase(x);
  };
  for (auto x = held_.begin(); x != held_.end();)
    x = ring.roles.count(x->first) > 0 ? std::next(x) : drop(x);
  place_new_disks();
  for (const auto& [id, roles] : ring.roles) {
    if (!room_.has_partition(id.partition) || !named_)
      continue;
    auto owners = protocol::owners_to_be(ring, id);
    auto in_sync = roles.in_sync.count(env.self) > 0;
    auto is_owner = std::find(owners.begin(), owners.end(), env.self) != owners.end();
    auto found = held_.find(id);
    // While the longest log is looked for, each holder has to answer, also one that has nothing.
    if (!in_sync && !is_owner && found == held_.end() && !roles.unsure())
      continue;
    auto holders = holders_of(ring, id);
    if (in_sync || is_owner || holders.count(env.self) > 0) {
      // The primary began after this disk was named, and the node was never left out: if it holds nothing, nothing was
      // ever there.
      auto is_new = in_sync && ring.find(env.self)->named <= roles.reign;
      auto& x = found != held_.end() ? *found->second : add(id, {}, is_new, {});
      x.partition->on_ring({roles,
                            {owners.begin(), owners.end()},
                            std::move(holders),
                            owners.front(),
                            is_new && roles.in_sync.size() == 1,
                            protocol::min_in_sync(ring, id),
                            drops_slow_disks(ring, id)},
                           now);
      x.partition->on_time(wall_time_of(env), now, sender(x)); // A new primary asks the others where they are.
      taken_over_ += roles.primary == env.self && roles.reign == ring.epoch && !roles.deposed.empty() ? 1 : 0;
      wake(x);
    } else if (found != held_.end()) {
      drop(found);
    }
  }
}

void strong_rules::follow_settings() {
  const auto& ring = room_.ring();
  using commands::collection_support;
  // The shard's own ring decides, because its backups get the same ring before the first entry that has a collection.
  options_.collections = ring.stores_collections()
                             ? collection_support::enabled
                             : std::min(room_.env().collections->support.load(), collection_support::ready);
  auto letters = ring.settings.find(protocol::setting::events);
  auto classes = letters != ring.settings.end() ? commands::parse_event_classes(letters->second).value_or(0) : 0;
  options_.events = (classes & (commands::event_class::by_key | commands::event_class::by_event)) != 0 ? classes : 0;
}

/// What a node has said counts for the disk that it had then.
void strong_rules::place_new_disks() {
  for (const auto& m : room_.ring().members) {
    auto& known = disks_[m.id];
    if (std::exchange(known, m.directory) != m.directory)
      on_link(m.id, true);
  }
}

void strong_rules::wake(held& x) {
  if (!std::exchange(x.busy, true))
    busy_.push_back(&x);
}

protocol::strong::log_leader::send_fn strong_rules::sender(const held& x) const {
  return [room = room_, &x](node_id to, const log_message& m) {
    if (!x.store.has_failed())
      room.send(to, x.id, m);
  };
}

/// A new partition always does: if a crash took its record, the node would take it for new and empty once more.
bool strong_rules::needs_fsync(const held& x) const {
  return !x.on_disk || room_.ring().find_bucket(x.id.bucket)->durability == durability::fsync;
}

void strong_rules::expect(const replica_op& op) const {
  if (auto found = by_id_.find(op.vnode()); found != by_id_.end())
    protocol::prefetch_whole(*found->second);
}

void strong_rules::handle(size_t source, replica_op& op, held_vnode* /*at*/, const answer_fn& answer) {
  auto now = room_.env().own_time();
  if (op.what == replica_op::kind::run && !resent_.admit(op.dot_replica, op.dot_counter, op.time, now))
    return room_.refuse(source, op, errc::late, "the request has been sent again", answer);
  if (!cold_.empty() && op.what == replica_op::kind::run)
    cold_.forget(op);
  serve({source, std::move(op), now}, room_.hurried(), answer);
}

void strong_rules::serve(cold_reads::put_aside request, bool hurried, const answer_fn& answer) {
  auto source = request.source;
  auto& op = request.op;
  auto found = by_id_.find(op.vnode());
  if (op.what == replica_op::kind::look && found != by_id_.end())
    return look(source, op, *found->second, answer);
  if (found == by_id_.end() || !found->second->partition->leads())
    return room_.refuse(source, op, errc::not_owner,
                        fmt::format("{} is not the primary of partition {}", room_.env().name, op.partition), answer);
  protocol::prefetch_whole(*found->second->partition->leader());
  if (op.what != replica_op::kind::run)
    return room_.refuse(source, op, errc::unknown_version, "strong buckets know no such operation", answer);
  auto what = protocol::strong::decode_request(op.data);
  if (!what)
    return room_.refuse(source, op, errc::unknown_version, "the commands do not decode", answer);
  if (look_as_primary(source, op, *what, *found->second, answer))
    return;
  if (lines_.has(op.vnode()) || (!lines_.may_start() && !hurried && has_script(*what)))
    return lines_.wait({source, std::move(op), request.came});
  run(std::move(request), std::move(*what), *found->second, hurried, answer);
}

/// A request is first tried in passing. If it takes long, it leaves the lane and then runs in slices.
void strong_rules::run(cold_reads::put_aside request, protocol::strong::request what, held& x, bool hurried,
                       const answer_fn& answer) {
  auto now = room_.env().own_time();
  auto source = request.source;
  auto& op = request.op;
  auto scripted = has_script(what);
  // What is kept for later is carried out by a flush, where nothing may take long.
  if (scripted && !x.partition->runs_at_once(now))
    return room_.refuse(source, op, errc::late, "it does not reach all owners that are in sync", answer);
  if ((!scripted || hurried || what.together) && run_in_passing(request, what, x))
    return;
  partition::asker from{source, op.request, op.from};
  if (what.together) // One by one: each has a deadline and a moment of its own then.
    return answer(source, answer_of(*x.partition, {from, protocol::strong::encode(protocol::strong::reply{})}, now));
  if (hurried)
    return room_.put_off(source, std::move(op));
  if (!lines_.may_start())
    return lines_.wait({source, std::move(op), request.came});
  auto job = [this, from, client = op.dot_replica, number = op.dot_counter, what = std::move(what), &x, now] {
    carry_out(from, client, number, what, x, now, [](const std::string& /*name*/, bool /*is_page*/) {
      sliced_thread::pause_if_due(sliced_thread::clock::now());
      if (sliced_thread::is_cancelled())
        throw sliced_thread::cancelled{};
    });
  };
  lines_.start({source, std::move(op), now}, std::move(job));
}

bool strong_rules::run_in_passing(cold_reads::put_aside& request, const protocol::strong::request& what, held& x) {
  const auto& op = request.op;
  auto is_done = true;
  in_passing_ = room_.env().own_time();
  try {
    carry_out({request.source, op.request, op.from}, op.dot_replica, op.dot_counter, what, x, *in_passing_,
              short_reads(x, request.loads < cold_reads::loads_per_request_max));
  } catch (const script_runner::too_long&) {
    is_done = false;
  } catch (const cold_reads::not_loaded& record) {
    cold_.load(record, std::move(request), room_.store());
  }
  in_passing_.reset();
  return is_done;
}

strong_rules::read_hook strong_rules::short_reads(held& x, bool may_wait) {
  constexpr size_t pages_max = 1000;
  pages_left_ = pages_max;
  if (!may_wait)
    return [](const std::string& /*name*/, bool /*is_page*/) { throw script_runner::too_long{}; };
  return [this, &x](const std::string& name, bool is_page) {
    if (is_page && pages_left_-- == 0)
      throw script_runner::too_long{};
    if (!name.empty())
      x.store.require_loaded(name, is_page);
  };
}

void strong_rules::carry_out(partition::asker from, uint64_t client, uint64_t number,
                             const protocol::strong::request& what, held& x, protocol::monotonic now,
                             const read_hook& before_read) {
  running_request running{x.id.bucket, what};
  wake(x); // Even a request that is given up may have removed an expired key.
  auto changed = x.partition->run(from, client, number, what, wall_time_of(room_.env()), now, before_read);
  if (changed)
    pace_.on_write();
  ++ran_;
  // Idle blocked clients must not attract the primary. They poll for ever, and each move makes them register again.
  if (changed || !protocol::strong::decode_wait_order(what))
    origins_[x.id.bucket].count(from.node, now);
  wake(x);
}

/// A request ends only in a slice in which it could also begin, so it is as if all of it happened then.
void strong_rules::go_on(const answer_fn& answer) {
  auto now = room_.env().own_time();
  for (auto& x : cold_.take_ready())
    if (now < x.came + partition::early_kept())
      serve(std::move(x), false, answer);
    else
      room_.refuse(x.source, x.op, errc::late, "its disk is slow", answer);
  cold_.end_turn();
  if (lines_.empty())
    return;
  auto& x = *held_.at(lines_.next_turn());
  if (lines_.is_paused(x.id))
    return x.partition->runs_at_once(now) ? lines_.resume(x.id) : cancel_line(x.id);
  while (room_.env().own_time() < now + sliced_thread::slice) {
    auto next = lines_.take(x.id);
    if (!next)
      return;
    if (now >= next->came + partition::early_kept()) { // Its reply might be forgotten before it is asked for.
      cancelled_.push_back(std::move(*next));
      continue;
    }
    auto what = protocol::strong::decode_request(next->op.data).value();
    cold_.forget(next->op);
    run({next->source, std::move(next->op), next->came}, std::move(what), x, false, answer);
  }
}

/// The thread that loads records does not wake the shard, which looks again soon instead.
std::optional<protocol::monotonic> strong_rules::flush_due() const {
  if (cold_.has_ready())
    return protocol::monotonic{};
  if (!cold_.empty())
    return std::min(room_.env().own_time() + std::chrono::microseconds{250},
                    pace_.waits_until().value_or(protocol::monotonic::max()));
  return busy_.empty() ? std::nullopt : pace_.waits_until();
}

void strong_rules::cancel_line(vnode_id id) {
  for (auto& x : lines_.cancel(id))
    cancelled_.push_back(std::move(x));
}

bool strong_rules::answer_at_once(size_t source, const replica_op& op, const answer_fn& answer) {
  auto found = by_id_.find(op.vnode());
  if (found == by_id_.end() || op.what != replica_op::kind::run)
    return false;
  auto request = protocol::strong::decode_request(op.data);
  return request && look_as_primary(source, op, *request, *found->second, answer);
}

bool strong_rules::look_as_primary(size_t source, const replica_op& op, const protocol::strong::request& what, held& x,
                                   const answer_fn& answer) {
  if (!only_looks(what)) // Writes are spared two looks at clocks.
    return false;
  auto now = room_.env().own_time();
  auto reply = unless_long(
      [&] { return x.partition->look_as_primary(what, wall_time_of(room_.env()), now, short_reads(x, true)); });
  if (!reply || x.store.has_failed())
    return false;
  ++ran_;
  origins_[op.bucket].count(op.from, now);
  answer(source, answer_of(*x.partition, {{source, op.request, op.from}, protocol::strong::encode(*reply)}, now));
  return true;
}

void strong_rules::look(size_t source, const replica_op& op, held& x, const answer_fn& answer) {
  auto request = protocol::strong::decode_request(op.data);
  auto reply = unless_long([&] {
    return request ? x.partition->look(*request, {op.dot_replica, op.dot_counter}, wall_time_of(room_.env()),
                                       short_reads(x, true))
                   : std::nullopt;
  });
  if (!reply || x.store.has_failed())
    return room_.refuse(source, op, errc::behind, "only the primary can tell", answer);
  ++looks_;
  replica_answer a;
  a.request = op.request;
  a.what = replica_answer::kind::ran;
  a.data = protocol::strong::encode(*reply);
  answer(source, std::move(a));
}

bool strong_rules::round_is_under_way() const {
  return room_.env().own_time() < round_ + round_max && std::any_of(busy_.begin(), busy_.end(), [](const held* x) {
           return x->in_round && x->partition->awaits_others();
         });
}

/// What comes while the other owners write is collected next, all together: the more there is to do, the less each
/// request costs.
void strong_rules::collect() {
  if (busy_.empty() || round_is_under_way())
    return;
  auto now = room_.env().own_time();
  pace_.on_ended(now);
  if (now < pace_.waits_until().value_or(now))
    return;
  round_ = now;
  auto any = false;
  for (auto* x : busy_) {
    if (x->partition->has_early())
      x->partition->run_early(wall_time_of(room_.env()), round_);
    x->in_round = x->partition->collect();
    any = any || x->in_round;
  }
  rounds_ += any ? 1 : 0;
  if (any || pace_.waits_until()) // A primary that is one no more has dropped its writes.
    pace_.on_begun(now);
}

void strong_rules::on_written() {
  if (busy_.empty())
    return;
  auto now = room_.env().own_time();
  for (auto* x : busy_) {
    x->store.on_written();
    x->partition->on_written(now, sender(*x));
    if (x->partition->wants_disk() && !needs_fsync(*x)) {
      x->partition->on_sync();
      x->partition->on_disk(now, sender(*x));
    }
  }
}

bool strong_rules::wants_disk() const {
  return std::any_of(busy_.begin(), busy_.end(), [](const held* x) { return x->partition->wants_disk(); });
}

void strong_rules::on_sync() {
  for (auto* x : busy_)
    if (x->partition->wants_disk())
      x->partition->on_sync();
}

void strong_rules::on_disk() {
  if (busy_.empty())
    return;
  auto now = room_.env().own_time();
  for (auto* x : busy_)
    if (x->partition->syncs()) {
      x->on_disk = true;
      x->partition->on_disk(now, sender(*x));
    }
}

void strong_rules::on_message(node_id from, const log_message& m, const answer_fn& answer) {
  auto found = by_id_.find(m.vnode);
  if (found == by_id_.end() || !named_)
    return;
  protocol::prefetch_whole(*found->second);
  // Only for this partition's sake: to write for each of thousands would take the square of their number.
  if (found->second->store.has_unwritten() && found->second->partition->reads_for(from, m))
    room_.write_now(answer);
  found->second->partition->on_message(from, m, room_.env().own_time(), sender(*found->second));
  wake(*found->second);
}

void strong_rules::on_link(node_id node, bool linked) {
  if (held_.empty())
    return;
  auto now = room_.env().own_time();
  for (auto& [id, x] : held_)
    x->partition->on_link(node, linked, now);
}

protocol::roles_by_vnode strong_rules::on_time(bool leaves) {
  protocol::roles_by_vnode wanted;
  const auto& env = room_.env();
  auto now = env.own_time();
  resent_.forget(now - primary_timeout(env.config) - late_after(env.config));
  if (held_.empty())
    return wanted;
  auto wall = wall_time_of(env);
  follow_settings();
  for (auto& [id, x] : held_) {
    if (!lines_.is_paused(id)) {
      x->partition->clean(wall);
      x->partition->serve_waiters(wall, now);
    }
    x->partition->on_time(wall, now, sender(*x));
    if (auto roles = x->partition->wish(leaves, origins_[id.bucket].most_by(now), now))
      wanted.emplace(id, std::move(*roles));
    if (x->partition->is_busy() || x->has_waiters != x->partition->has_waiters())
      wake(*x);
  }
  return wanted;
}

void strong_rules::answer(const answer_fn& answer) {
  for (const auto& x : std::exchange(cancelled_, {}))
    room_.refuse(x.source, x.op, errc::late, "it is busy with a slow script or command", answer);
  if (busy_.empty())
    return;
  auto now = room_.env().own_time();
  if (!round_is_under_way())
    pace_.on_ended(now);
  for (auto* x : busy_) {
    publish_events(*x);
    for (auto& y : x->partition->take_answers(now)) {
      auto source = y.to.source;
      answer(source, answer_of(*x->partition, std::move(y), now));
    }
    auto counted = x->partition->take_tally();
    changes_ += counted.changes;
    lease_waits_ += counted.lease_waits;
    if (counted.wants_collections)
      room_.env().collections->wanted = true;
    if (counted.leaks > 0)
      room_.env().log->error(
          "partition {} of bucket {} has a damaged page, so the space of a deleted collection cannot be freed",
          x->id.partition, x->id.bucket);
    if (auto has_waiters = x->partition->has_waiters(); std::exchange(x->has_waiters, has_waiters) != has_waiters)
      has_waiters ? ++with_waiters_ : --with_waiters_;
    x->busy = x->partition->is_busy();
  }
  busy_.erase(std::remove_if(busy_.begin(), busy_.end(), [](const held* x) { return !x->busy; }), busy_.end());
}

void strong_rules::publish_events(held& x) {
  const auto& publish = room_.env().publish;
  for (const auto& event : x.partition->take_events())
    for (auto& [channel, text] :
         commands::event_messages(event, options_.events, room_.ring().find_bucket(x.id.bucket)->db))
      if (publish)
        publish(std::move(channel), std::move(text));
}

bool strong_rules::owes_answers() const {
  return with_waiters_ > 0 || !cold_.empty() || !lines_.empty() || !cancelled_.empty() ||
         std::any_of(busy_.begin(), busy_.end(), [](const held* x) { return x->partition->owes_answers(); });
}

void strong_rules::compare(vnode_id id, const std::string& after, const std::function<void(partition_compared)>& done) {
  partition_compared result;
  auto found = held_.find(id);
  if (found == held_.end()) { // It has another primary by now.
    result.busy = true;
    return done(std::move(result));
  }
  auto tell = [done](const partition::comparison& x) {
    partition_compared told;
    told.keys = x.keys;
    told.bytes = x.bytes;
    told.to = x.last ? "" : x.to;
    told.busy = x.busy;
    told.partial = x.partial || x.undecided;
    told.wrong = {x.wrong.begin(), x.wrong.end()};
    done(std::move(told));
  };
  found->second->partition->compare(after, room_.env().own_time(), sender(*found->second), tell);
}

void strong_rules::count(std::map<std::string, uint64_t>& counters) const {
  if (held_.empty())
    return;
  uint64_t primaries = 0, lagging = 0;
  for (const auto& [id, x] : held_) {
    if (!x->partition->leads())
      continue;
    ++primaries;
    const auto& in_sync = x->partition->roles().in_sync;
    for (auto node : protocol::owners_to_be(room_.ring(), id))
      lagging += in_sync.count(node) == 0 ? 1 : 0;
  }
  counters["strong_partitions"] += held_.size();
  counters["strong_primaries"] += primaries;
  counters["strong_owners_lagging"] += lagging; // Of partitions that this node is the primary of.
  counters["strong_requests"] += ran_;
  counters["strong_changes"] += changes_;
  counters["strong_looks"] += looks_;
  counters["strong_rounds"] += rounds_;
  counters["strong_partitions_taken_over"] += taken_over_;
  counters["strong_partitions_with_waiters"] += with_waiters_;
  counters["strong_lease_waits"] += lease_waits_;
}

} // namespace crema
