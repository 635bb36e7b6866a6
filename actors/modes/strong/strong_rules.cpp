#include "actors/modes/strong/strong_rules.hpp"

#include "actors/replica/doubt_report.hpp"
#include "base/pause_point.hpp"
#include "base/prefetch.hpp"
#include "protocol/sizes/bucket_budget.hpp"

#include <algorithm>
#include <iterator>

namespace crema {

namespace {

/// The changes of this much work are sealed in slices.
constexpr protocol::tunable<uint64_t> many_units{10'000'000, 1000, 20'000};

std::set<node_id> holders_of(const protocol::ring& ring, vnode_id id) {
  std::set<node_id> holders;
  for (auto node : ring.holders_of(id.partition, *ring.find_bucket(id.bucket)))
    if (const auto* m = ring.find(node); m != nullptr && m->state != protocol::member_state::gone)
      holders.insert(node);
  return holders;
}

std::set<node_id> new_owners_of(const protocol::ring& ring, vnode_id id) {
  std::set<node_id> added;
  for (auto node : ring.joint() ? protocol::owners_to_be(ring, id) : std::vector<node_id>{})
    if (!ring.owns(node, id.partition, *ring.find_bucket(id.bucket)))
      added.insert(node);
  return added;
}

} // namespace

using protocol::strong::log_message;

strong_rules::strong_rules(shard_context context) : context_(context) { options_.seed = context_.env().incarnation; }

held_partition& strong_rules::add(vnode_id id, std::string_view saved, bool has_all,
                                  const protocol::dot_clock& logged) {
  auto& x = *(held_.all[id] = std::make_unique<held_partition>(context_, id));
  held_.by_id[id] = &x;
  held_.note_event(x);
  x.partition.emplace(context_.env().self, context_.env().shared->leases, x.store, saved, has_all, logged.ranges());
  const auto& config = context_.env().config;
  auto& settings = x.partition->settings();
  settings.limits = context_.env().logs;
  settings.disks = &context_.env().shared->disks;
  settings.options = &options_;
  settings.formats = &formats_;
  const auto& bucket = *context_.ring().find_bucket(id.bucket);
  settings.db = bucket.db;
  settings.partition = id.partition;
  settings.partitions = bucket.partition_count(context_.ring().partitions());
  settings.copy_bytes_per_s = uint64_t{config.sync.mb_per_s_max} << 20;
  settings.is_salvaged = config.storage.on_damage == config::on_damage::salvage;
  settings.replies_kept =
      (primary_timeout(config) + late_after(config) + protocol::strong::waiting_requests::wait_max()) * 5 / 4;
  // A library's variables last for one term of one primary. A sharded bucket has several, and runs on guessed values.
  settings.run_script = [this, &x, is_whole = bucket.in_one_partition](const auto& args, auto& keys) {
    auto term = x.partition->roles().term << std::numeric_limits<bucket_id>::digits | x.id.bucket;
    return requests_.run_script(args, keys, is_whole ? std::optional{term} : std::nullopt);
  };
  if (!bucket.in_one_partition)
    settings.has_key = [id, partitions = settings.partitions](const std::string& key) {
      return protocol::partition_of(key, partitions) == id.partition;
    };
  settings.is_settled = [this](uint64_t client, uint64_t number, lease_instant known_since) {
    return context_.ring().find(protocol::strong::awaiting_node(client)) == nullptr ||
           context_.env().shared->awaited.locked()->is_settled(client, number, known_since);
  };
  settings.wants_changes = [this] { return announcer_.is_wanted(); };
  settings.cursor_after = [this, id](const scan_place& place, uint64_t previous) {
    auto* gateway = context_.env().shared->gateway.load();
    // A plain SCAN that goes on from this cursor must not skip a partition.
    auto first = held_.find(id)->partition->settings().is_whole_bucket() ? id : vnode_id{id.bucket, 0};
    return gateway != nullptr ? gateway->cursor_after(first, place, previous) : 0;
  };
  settings.place_of_cursor = [this, id](uint64_t cursor) {
    auto* gateway = context_.env().shared->gateway.load();
    return gateway != nullptr ? gateway->place_of_cursor(id.bucket, cursor) : scan_place{};
  };
  return x;
}

void strong_rules::load(vnode_id id, const protocol::vnode_record& record, const protocol::dot_clock& logged,
                        bool is_salvaged) {
  auto& x = add(id, record.copied, false, logged);
  x.on_disk = true;
  x.store.load_uses(x.partition->uses());
  if (record.self != context_.self() &&
      context_.ring().find_bucket(id.bucket)->durability !=
          durability::fsync) { // A node takes a new replica id after a crash of its machine.
    x.store.keep_writer(record.self);
    x.partition->doubt();
  }
  if (record.losses.due_entries)
    x.store.restore_due_entries();
  if (!record.losses.empty())
    x.partition->take_losses(record.losses);
  if (is_salvaged)
    x.partition->note_repair();
  x.report_fitness(context_.env());
}

/// The use tables are not worth the reserve of a full disk.
void strong_rules::close() {
  if (context_.env().shared->disks.own() < protocol::disk_level::full)
    for (auto& [id, x] : held_.all)
      x->store.save_uses(x->partition->uses());
}

void strong_rules::cancel_for(const protocol::ring& next) {
  auto is_named = context_.env().shared->leases.is_named(next, context_.env().self);
  requests_.cancel_if([&](vnode_id id) {
    auto roles = next.roles.find(id);
    const auto& partition = *held_.find(id)->partition;
    return !is_named || roles == next.roles.end() || !partition.keeps_primary(roles->second) ||
           next.find_bucket(id.bucket)->stage != partition.stage();
  });
}

void strong_rules::on_ring() {
  const auto& ring = context_.ring();
  const auto& env = context_.env();
  if (ring.roles.empty() && held_.all.empty())
    return;
  follow_settings();
  auto now = env.own_time();
  env.shared.write().leases.with([&](protocol::strong::node_leases& x) { x.on_epoch(ring.epoch); });
  named_ = env.shared->leases.is_named(ring, env.self);
  env.shared.write().budgets.on_ring(ring, env.self);
  held_.spread.on_ring(ring, env.config.slots_by_owner, now);
  announcer_.before_ring(held_);
  cancel_for(ring);
  auto drop = [this](auto x) {
    held_.busy.erase(std::remove(held_.busy.begin(), held_.busy.end(), x->second.get()), held_.busy.end());
    with_waiters_ -= x->second->has_waiters ? 1 : 0;
    x->second->store.drop();
    context_.env().shared.write().leases.set_unable_to_lead(x->first, false);
    held_.by_id.erase(x->first);
    held_.ticks.remove(x->first, x->second->ticks);
    return held_.all.erase(x);
  };
  for (auto x = held_.all.begin(); x != held_.all.end();)
    x = ring.roles.contains(x->first) ? std::next(x) : drop(x);
  place_new_disks();
  for (const auto& [id, roles] : ring.roles) {
    if (!context_.has_partition(id.partition) || !named_)
      continue;
    auto owners = protocol::owners_to_be(ring, id);
    auto in_sync = roles.in_sync.contains(env.self);
    auto is_owner = contains(owners, env.self);
    auto found = held_.all.find(id);
    // While the longest log is looked for, each holder has to answer, also one that has nothing.
    if (!in_sync && !is_owner && found == held_.all.end() && !roles.unsure())
      continue;
    auto holders = holders_of(ring, id);
    if (in_sync || is_owner || holders.contains(env.self)) {
      // The primary began after this disk was named, and the node was never left out: if it holds nothing, nothing was
      // ever there.
      auto is_new = in_sync && ring.find(env.self)->named <= roles.term;
      auto& x = found != held_.all.end() ? *found->second : add(id, {}, is_new, {});
      x.store.set_primary(roles.primary == env.self);
      const auto& bucket = *ring.find_bucket(id.bucket);
      if (bucket.stage != protocol::bucket_stage::serving) // It has no budget, but keeps the uses of its keys.
        x.partition->settings().budget = {0, 0, protocol::budget_of(bucket, ring.settings).policy};
      auto kept_s = bucket.stage == protocol::bucket_stage::serving ? bucket.keep_changes_s : 0;
      x.partition->keep_changes({std::chrono::seconds{kept_s}, bucket.kept_bytes()}, now); // Until limit_changes().
      if (x.primary() != nullptr &&
          roles.primary != env.self) // Else it would hand over again whenever the role returns.
        held_.origins[id.bucket].forget();
      if (const auto& before = x.partition->roles();
          before.since != 0 && before.primary != env.self && roles.primary == env.self)
        held_.client_zones[id.bucket].on_promotion(ring, id, before.primary, now);
      x.partition->on_ring({roles,
                            {owners.begin(), owners.end()},
                            std::move(holders),
                            owners.front(),
                            is_new && roles.in_sync.size() == 1,
                            protocol::min_in_sync(ring, id),
                            bucket.durability == durability::fsync, // Other writes wait for no sync.
                            bucket.stage,
                            sharding_.order_for(id.bucket),
                            new_owners_of(ring, id)},
                           now);
      x.report_size(env);
      x.partition->on_time(now, sender(x)); // A new primary asks the others where they are.
      taken_over_ += roles.primary == env.self && roles.term == ring.epoch && !roles.deposed.empty() ? 1 : 0;
      held_.wake(x);
    } else if (found != held_.all.end()) {
      drop(found);
    }
  }
  sharding_.on_ring();
  find_partners();
  env.shared.write().leases.with([&](protocol::strong::node_leases& x) { x.on_adopting(env.own_time()); });
}

void strong_rules::follow_settings() {
  const auto& ring = context_.ring();
  // The shard's own ring decides, because its backups get the same ring before the first entry in a new format.
  for (const auto& format : protocol::stored_formats) {
    auto& state = formats_[format.id] = context_.env().shared->formats.at(format.id).state();
    state.support = ring.stores(format) ? commands::collection_support::enabled
                                        : std::min(state.support, commands::collection_support::ready);
  }
  options_.collections = formats_[protocol::stored_format::collections].support;
  auto classes = commands::parse_event_classes(ring.settings.text_of(protocol::setting::events)).value_or(0);
  options_.events = (classes & (commands::event_class::by_key | commands::event_class::by_event)) != 0 ? classes : 0;
}

/// What a node has said counts for the disk that it had then.
void strong_rules::place_new_disks() {
  for (const auto& m : context_.ring().members) {
    auto& known = disks_[m.id];
    if (std::exchange(known, m.directory) != m.directory)
      on_link(m.id, true);
  }
}

void strong_rules::expect(const replica_op& op) const {
  if (auto found = held_.by_id.find(op.vnode()); found != held_.by_id.end())
    protocol::prefetch_whole(*found->second);
}

std::optional<lease_instant> strong_rules::flush_due() const {
  auto due = rounds_.next_due();
  for (auto poll : {requests_.poll_due(), announcer_.poll_due(), eviction_polls_.due(), round_reads_.poll_due()})
    if (poll && (!due || poll < due))
      due = poll;
  return due;
}

bool strong_rules::has_long_work() const {
  constexpr size_t many_events = 5000;
  auto has_many_events = [](const held_partition* x) {
    return x->primary() != nullptr && x->primary()->untaken_events() >= many_events;
  };
  return held_.unsealed_units >= many_units() || (options_.events != 0 && any_of(held_.busy, has_many_events));
}

/// A purge goes first, because requests wait for it.
void strong_rules::note_chores(held_partition& x) {
  if (x.partition->has_chores() && !requests_.is_occupied(x.id) && !std::exchange(x.has_chores, true))
    x.partition->copy().has_flush_mark() ? chores_.push_front(x.id) : chores_.push_back(x.id);
}

void strong_rules::go_on() {
  catch_ups_.go_on();
  sharding_.go_on();
  constexpr size_t steps_max = 8;
  for (size_t steps = 0; steps < steps_max && !chores_.empty(); ++steps, chores_.pop_front()) {
    auto* x = held_.find(chores_.front());
    if (x == nullptr)
      continue;
    x->has_chores = false;
    x->follow_budget(context_.env());
    if (x->partition->has_chores() && !requests_.is_occupied(x->id) && !x->store.has_unwritten())
      x->partition->do_chores(wall_time_of(context_.env()));
    x->follow_budget(context_.env());
    held_.unsealed_units += x->primary() != nullptr && x->primary()->open().is_large() ? many_units() : 0;
    held_.wake(*x);
  }
  requests_.go_on();
}

/// A message reaches another node if its sender's ring is old, or if its link to the primary is broken.
void strong_rules::on_message_of_primary(const log_message& m) {
  constexpr uint64_t hops_max = 2;
  if (auto* x = held_.find(m.vnode); x != nullptr && x->primary() != nullptr) {
    held_.wake(*x);
    m.what == log_message::kind::transaction ? requests_.on_transaction(*x, m) : sharding_.on_message(*x, m);
  } else if (m.round < hops_max) {
    auto next = m;
    ++next.round;
    send_to_primary(context_, m.vnode, next);
  }
}

void strong_rules::on_message(node_id from, const log_message& m, const answer_fn& answer) {
  if (is_between_primaries(m))
    return on_message_of_primary(m);
  auto found = held_.by_id.find(m.vnode);
  if (found == held_.by_id.end() || !named_)
    return;
  protocol::prefetch_whole(*found->second);
  // Only for this partition's sake: to write for each of thousands would take the square of their number.
  if (found->second->store.has_unwritten() && protocol::strong::partition::reads_for(m))
    context_.write_now(answer);
  auto now = context_.env().own_time();
  rounds_.on_entries(from, m, *found->second, now);
  found->second->partition->on_message(from, m, now, sender(*found->second));
  catch_ups_.look_at(*found->second);
  held_.wake(*found->second);
}

void strong_rules::on_link(node_id node, bool linked) {
  if (held_.all.empty())
    return;
  auto now = context_.env().own_time();
  for (auto& [id, x] : held_.all) {
    x->partition->on_link(node, linked, now);
    held_.note_event(*x);
  }
}

void strong_rules::answer(const answer_fn& answer) {
  requests_.on_flush(answer);
  round_reads_.on_flush(answer);
  auto is_poll = eviction_polls_.due() && eviction_polls_.take(context_.env().own_time());
  if (context_.is_between_slices())
    return;
  announcer_.on_flush(held_, answer);
  sharding_.on_flush();
  for (auto* x : eviction_polls_.urgent_partitions(context_.env(), held_, is_poll))
    note_chores(*x);
  if (held_.busy.empty())
    return;
  auto now = context_.env().own_time();
  rounds_.on_flush(now);
  for (auto* x : held_.busy) {
    if (auto* primary = x->primary(); primary != nullptr && !x->store.has_failed()) {
      publish_events(x->id, *primary);
      requests_.transactions().send(*x);
      for (auto& y : primary->take_answers(now)) {
        auto source = y.to.source;
        announcer_.answer(source, answer_of(*primary, std::move(y), now), answer);
      }
    }
    auto counted = x->partition->take_tally();
    changes_ += counted.changes;
    requests_.transactions().add(counted);
    if (counted.expired > 0)
      context_.env().shared.write().removals.expired.own += counted.expired;
    if (counted.evicted > 0)
      context_.env().shared.write().removals.evicted.own += counted.evicted;
    if (counted.expired_fields > 0)
      context_.env().shared.write().removals.expired_fields.own += counted.expired_fields;
    lease_waits_ += counted.lease_waits;
    for (const auto& format : protocol::stored_formats)
      if (counted.wants_format[format.id])
        context_.env().shared.write().formats.at(format.id).wanted = true;
    note_chores(*x);
    x->report_fitness(context_.env());
    if (!counted.damage.empty()) {
      ++damage_findings_;
      context_.env().log->error("partition {} of bucket {}: {}", x->id.partition, x->id.bucket, counted.damage);
      context_.env().record({protocol::event_kind::repair, "a strong partition is damaged: " + counted.damage});
    }
    if (!counted.accepted_in_doubt.empty())
      report_doubts(context_.env(), context_.ring(), x->id, pooled_source,
                    protocol::keys_in_words(counted.accepted_in_doubt));
    if (counted.leaks > 0)
      context_.env().log->error(
          "partition {} of bucket {} has a damaged page, so the space of a deleted collection cannot be freed",
          x->id.partition, x->id.bucket);
    if (auto has_waiters = x->has_blocked_clients(); std::exchange(x->has_waiters, has_waiters) != has_waiters)
      has_waiters ? ++with_waiters_ : --with_waiters_;
    x->busy = x->partition->is_busy();
  }
  std::erase_if(held_.busy, [](const held_partition* x) { return !x->busy; });
}

void strong_rules::publish_events(vnode_id id, protocol::strong::primary& primary) {
  auto* gateway = context_.env().shared->gateway.load();
  for (const auto& event : primary.take_events()) {
    pause_point();
    for (auto& [channel, text] :
         commands::event_messages(event, options_.events, context_.ring().find_bucket(id.bucket)->db))
      if (gateway != nullptr)
        gateway->publish(std::move(channel), std::move(text));
  }
}

bool strong_rules::owes_answers() const {
  return with_waiters_ > 0 || requests_.owes_answers() || announcer_.owes_answers() || round_reads_.owes_answers() ||
         any_of(held_.busy,
                [](const held_partition* x) { return x->primary() != nullptr && x->primary()->owes_answers(); });
}

void strong_rules::compare(vnode_id id, const std::string& after, const std::function<void(partition_compared)>& done) {
  partition_compared result;
  auto found = held_.all.find(id);
  if (found == held_.all.end()) { // It has another primary by now.
    result.busy = true;
    return done(std::move(result));
  }
  auto tell = [done](const protocol::strong::comparison& x) {
    partition_compared told;
    told.keys = x.keys;
    told.bytes = x.bytes;
    told.to = x.last ? "" : x.to;
    told.busy = x.busy;
    told.partial = x.partial || x.undecided;
    told.wrong = {x.wrong.begin(), x.wrong.end()};
    done(std::move(told));
  };
  held_.note_event(*found->second);
  found->second->partition->compare(after, context_.env().own_time(), sender(*found->second), tell);
}

protocol::feed_mark strong_rules::mark_of(vnode_id id) {
  auto* x = held_.find(id);
  return x != nullptr && x->primary() != nullptr ? x->primary()->mark(context_.env().own_time())
                                                 : protocol::feed_mark{protocol::feed_mark::kind::unreadable};
}

void strong_rules::add_sizes(protocol::size_report& report) const {
  for (const auto& [id, x] : held_.all)
    if (auto counts = x->partition->counts())
      report.vnodes.push_back({id, counts->keys, counts->bytes});
}

void strong_rules::count(std::map<std::string, uint64_t>& counters) const {
  if (held_.all.empty())
    return;
  uint64_t primaries = 0, lagging = 0;
  for (const auto& [id, x] : held_.all) {
    if (x->primary() == nullptr)
      continue;
    ++primaries;
    const auto& in_sync = x->partition->roles().in_sync;
    for (auto node : protocol::owners_to_be(context_.ring(), id))
      lagging += in_sync.count(node) == 0 ? 1 : 0;
  }
  counters["strong_partitions"] += held_.all.size();
  counters["strong_primaries"] += primaries;
  counters["strong_owners_lagging"] += lagging; // Of partitions that this node is the primary of.
  counters["strong_requests"] += requests_.requests();
  counters["strong_changes"] += changes_;
  counters["strong_looks"] += requests_.follower_reads();
  counters["strong_rounds"] += rounds_.count();
  counters["strong_partitions_taken_over"] += taken_over_;
  counters["strong_partitions_with_waiters"] += with_waiters_;
  counters["strong_lease_waits"] += lease_waits_;
  counters["strong_damage_findings"] += damage_findings_;
  requests_.transactions().count(counters);
}

} // namespace crema
