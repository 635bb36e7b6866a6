#include "apps/simulation/world/world_impl.hpp"

#include "actors/node/node_setup.hpp"
#include "apps/simulation/world/watched_store.hpp"
#include "base/bytes.hpp"

#include <fmt/format.h>
#include <spdlog/sinks/base_sink.h>

namespace crema::simulation {

namespace {

/// Each node's clock has its own origin. @param rate in thousandths.
lease_instant own_time_of_node(size_t n, int64_t rate, sim_time now) {
  return lease_instant{std::chrono::hours{n}} + sim_time{now.count() / 1000 * rate};
}

/// Who was removed starts once more if too few of the others may know that.
std::optional<node_id> id_in(const protocol::ring& ring, const std::string& name) {
  if (const auto* member = ring.find(name))
    return member->id;
  const auto* removed = ring.find_removed(name);
  return removed != nullptr ? std::optional{removed->id} : std::nullopt;
}

constexpr uint64_t wall_start_micros = 1'700'000'000'000'000;

/// Passes the nodes' log lines on, each with whether it is shown at the default level.
class log_sink final : public spdlog::sinks::base_sink<spdlog::details::null_mutex> {
public:
  explicit log_sink(std::function<void(const std::string&, bool)> out) : out_(std::move(out)) {}

protected:
  void sink_it_(const spdlog::details::log_msg& msg) override {
    out_(std::string{msg.logger_name.data(), msg.logger_name.size()} +
             " log: " + std::string{msg.payload.data(), msg.payload.size()},
         msg.level >= spdlog::level::info);
  }
  void flush_() override {}

private:
  std::function<void(const std::string&, bool)> out_;
};

} // namespace

/// Replies of one life of one node.
class world::impl::sink final : public reply_sink {
public:
  sink(impl& w, size_t n) : world_(w), node_(n), life_(w.nodes[n].life) {}
  void deliver(std::vector<client_reply> replies) override {
    if (world_.nodes[node_].life != life_)
      return; // The process died with them.
    for (const auto& r : replies) {
      auto found = world_.requests.find(r.id);
      if (found == world_.requests.end()) {
        world_.report({"one reply per request", fmt::format("{} replied twice to request {}", world_.name(node_), r.id),
                       world_.now()});
        return;
      }
      auto done = std::move(found->second.done);
      world_.requests.erase(found);
      done(r);
    }
  }

private:
  impl& world_;
  size_t node_;
  uint64_t life_;
};

class world::impl::watcher final : public store_watcher {
public:
  watcher(impl& w, size_t n) : world_(w), node_(n), life_(w.nodes[n].life) {}
  bool alive() const override { return world_.nodes[node_].life == life_; }
  bad_scans& scans() override { return world_.nodes[node_].scans; }
  void named(const dot& id, vnode_id vnode, const std::string& key, const std::string& delta) override {
    auto [found, fresh] = world_.writes.emplace(std::pair{vnode, id}, named_write{key, delta, node_, world_.now()});
    auto& w = found->second;
    if (fresh && world_.traced.to_file())
      world_.traced.line(world_.now(), fmt::format("{} names {:016x}:{} for {}/{}", world_.name(node_), id.replica,
                                                   id.counter, world_.bucket_name(vnode.bucket), key));
    if (!fresh && (w.key != key || w.delta != delta))
      world_.report({"no dot given twice",
                     fmt::format("{} named two writes ({:016x}, {}): one of key {} and one of key {}",
                                 world_.name(node_), id.replica, id.counter, w.key, key),
                     world_.now()});
  }
  void removed_ahead(const std::string& key) override { world_.removed_ahead_at[key] = world_.now(); }
  void closed(const dot& id, vnode_id vnode) override { world_.note_closed(node_, id, vnode); }
  void lost_in_refill(const dot& id, vnode_id vnode) override {
    world_.report({"refills keep stored writes",
                   fmt::format("{} had write {:016x}:{} in {}/{}, and lacks it after a refill", world_.name(node_),
                               id.replica, id.counter, world_.bucket_name(vnode.bucket), vnode.partition),
                   world_.now()});
  }
  void agreed(const std::string& record) override { world_.on_record(node_, record); }
  void synced() override { world_.on_sync(node_); }
  void block_in_sync() override {
    if (auto time = sync_time(); time.count() > 0)
      world_.loop.block(time);
  }
  bool has_room() const override { return world_.now() >= world_.nodes[node_].room_at; }
  void block_for_room() override { world_.loop.block(world_.nodes[node_].room_at - world_.now()); }
  void write_later(std::function<void()> write) override { world_.write_later(node_, life_, std::move(write)); }
  void sync_later(std::function<void()> sync) override {
    auto time = sync_time();
    if (time.count() == 0)
      return sync();
    world_.after(time, [this_world = &world_, node = node_, life = life_, sync = std::move(sync)] {
      if (this_world->nodes[node].life == life)
        sync();
    });
  }

private:
  sim_time sync_time() const {
    const auto& x = world_.nodes[node_];
    return std::max<sim_time>(x.sync_time, x.disk_hangs_until - world_.now());
  }

  impl& world_;
  size_t node_;
  uint64_t life_;
};

void world::impl::on_log(const std::string& line, bool shown) {
  constexpr size_t repeats_max = 10; // In one second.
  if (traced.to_file())
    traced.line(now(), line);
  if (auto second = now() / std::chrono::seconds{1}; std::exchange(log_second, second) != second)
    logged.clear();
  if (shown && ++logged[line] == repeats_max)
    report({"logs are calm", "ten times in one second: " + line, now()});
}

void world::impl::write_later(size_t n, uint64_t life, std::function<void()> write) {
  if (nodes[n].life != life)
    return;
  if (now() >= nodes[n].room_at)
    return write();
  after(nodes[n].room_at - now(), [this, n, life, write = std::move(write)] { write_later(n, life, write); });
}

void world::impl::note_closed(size_t closer, const dot& id, vnode_id vnode) {
  if (!closed.emplace(vnode, id).second)
    return; // Others learn of it.
  if (auto named = writes.find({vnode, id}); named != writes.end())
    named->second.closed_at = now();
  for (size_t n = 0; n < nodes.size(); ++n)
    for (const auto& [place, clock] : storage::open_memory(nodes[n].disk)->load_clocks().clocks)
      if (vnode_at(place) == vnode && n != closer && clock.contains(id))
        report({"nothing that exists is closed",
                fmt::format("{} takes {:016x}:{} of {} partition {} for lost, and {} has it", name(closer), id.replica,
                            id.counter, bucket_name(vnode.bucket), vnode.partition, name(n)),
                now()});
}

std::shared_ptr<reply_sink> world::impl::make_sink(size_t n) { return std::make_shared<sink>(*this, n); }

void world::impl::start(size_t n) {
  auto& x = nodes[n];
  if (x.running)
    return;
  if (storage::is_full(*x.disk))
    return note(name(n) + " fails to start: no space left");
  auto opened = storage::open_memory(x.disk);
  // As RocksDB: what it has replayed it flushes to synced files.
  if (auto synced = opened->sync(); !synced.ok())
    return note(name(n) + " fails to start: " + synced.error);
  if ((x.member_by_order || knows_nobody(n)) && !adopt(n, *opened))
    return;
  ++x.life;
  x.stopped_cleanly = false;
  if (x.new_id_due)
    x.id = random.next() | 1;
  x.new_id_due = false;
  auto disk = std::make_shared<watcher>(*this, n);
  auto store = watch_store(std::move(opened), x.id, disk);
  x.running = true; // From here on the store serves.
  auto loaded = load_or_claim_ring(*store, opts.cluster);
  auto clocks = store->load_clocks();
  auto self = loaded.ring ? id_in(*loaded.ring, name(n)) : std::nullopt;
  if (!self || has_left(n) || !clocks.what.ok()) {
    note(name(n) + " fails to start: " + (loaded.ring ? "it is no member" : loaded.error) + clocks.what.error);
    ++x.life;
    x.running = false;
    return;
  }
  note(name(n) + " starts");
  x.store = store;
  if (loaded.ring->epoch < x.epoch_synced)
    report({"epochs never go back",
            fmt::format("{} starts with epoch {}, and had {}", name(n), loaded.ring->epoch, x.epoch_synced), now()});
  has_ring(n, loaded.ring);
  x.self = *self;
  auto env = make_env(opts.cluster, name(n), loaded.ring);
  env->incarnation = random.next();
  env->restored = x.restored;
  env->copy_id = x.copy_id;
  env->clean_copy = x.clean_copy;
  env->pages = opts.pages;
  env->trims = opts.trims;
  env->logs = opts.logs;
  env->release = "simulated";
  if (random_stream dice{~((opts.seed * 1000 + n) * 1000 + x.life)}; !dice.one_in(4)) // Each start has its own leases.
    env->config.peers.failover = std::chrono::milliseconds{dice.between(600, 2600)};
  if (opts.mixed_versions) { // Dice of their own: all else goes on as it would.
    random_stream dice{(opts.seed * 1000 + n) * 1000 + x.life};
    env->speaks.newest = static_cast<uint16_t>(dice.between(env->speaks.oldest, message_version_newest));
  }
  if (opts.adjust)
    opts.adjust(n, *env);
  // With a crdt bucket, members agree on expiry periods by themselves, which rules out a downgrade.
  if (const auto& all = opts.cluster.buckets;
      any_of(all, [](const auto& b) { return b.is_convergent(); }) &&
      ((x.clock && x.speaks.newest >= first_with_periods) || (!rings.empty() && rings.back().ring->uses_periods())))
    env->speaks.newest = std::max(env->speaks.newest, first_with_periods);
  // So does each format that the ring has recorded: an older release would refuse to start.
  for (const auto& format : protocol::stored_formats)
    if (!rings.empty() && rings.back().ring->stores(format))
      env->speaks.newest = std::max(env->speaks.newest, format.first_version);
  x.speaks = env->speaks;
  auto steady = [this] {
    return static_cast<uint64_t>(std::chrono::duration_cast<std::chrono::microseconds>(now()).count());
  };
  auto& shared = env->shared.write();
  x.clock = env->shared.pointer_to(shared.clock.emplace([this, n] { return wall_micros(n); }, steady));
  x.settled = env->shared.pointer_to(shared.settled);
  x.awaited = env->shared.pointer_to(shared.awaited);
  x.founding = env->shared.pointer_to(shared.founding);
  shared.disks.set_own(x.disks->own_state());
  x.disks = env->shared.pointer_to(shared.disks);
  env->wall_micros = [clock = x.clock] { return clock->now(); };
  // The host has been suspended, so code that compares this clock with that of the actors fails in a short run.
  env->own_time = [this, n, rate = own_rate(n)] { return own_time_of_node(n, rate, now()); };
  auto log = [this, n, life = x.life](const std::string& text, bool shown) {
    on_log(text, shown && nodes[n].life == life);
  };
  env->log = std::make_shared<spdlog::logger>(name(n), std::make_shared<log_sink>(log));
  env->log->set_level(traced.to_file() ? spdlog::level::debug : spdlog::level::info);
  node_options o;
  o.store = store;
  o.id = x.id;
  o.shards = opts.shards;
  o.coordinators = opts.coordinators;
  if (opts.has_lanes)
    o.lanes.assign(std::max(o.shards, o.coordinators), &lane);
  o.clocks = std::make_shared<const std::vector<std::pair<vnode_id, protocol::dot_clock>>>(std::move(clocks.clocks));
  o.probe_disk = [disk](const std::function<void(std::string)>& done) { disk->sync_later([done] { done({}); }); };
  o.spawned = [&x](const node_children& children) { x.children = children; };
  o.fatal = [this, n, life = x.life](const std::string& why) {
    note(name(n) + " fails: " + why);
    if (why.contains("died: runtime error")) // All that CAF says of an exception.
      report({"no exception", name(n) + ": " + why, {}});
    after({}, [this, n, life] { // Not from within one of its own actors.
      if (nodes[n].life == life)
        die(n);
    });
  };
  x.root = loop.start(n, [&] { return spawn_node(loop.system(), env, std::move(o)); });
  net.node_started(n);
}

/// Are all that its configuration file names no members by now? Then a node with an empty disk is started as one that
/// joins, although it is a member already.
bool world::impl::knows_nobody(size_t n) const {
  if (rings.empty() || rings.back().ring->epoch == 1)
    return false;
  const auto& first = rings.front().ring->members;
  return none_of(
      first, [&](const protocol::member& m) { return m.name != name(n) && rings.back().ring->find(m.id) != nullptr; });
}

bool world::impl::adopt(size_t n, storage::store& store) {
  auto& x = nodes[n];
  auto record = load_ring_record(store);
  if (!record.error.empty() || record.record)
    return true; // It has begun before.
  const auto* wanted = rings.back().ring->find(name(n));
  if (wanted == nullptr)
    return false;
  const protocol::ring* told = nullptr;
  for (const auto& other : nodes)
    if (other.running && other.ring->find(wanted->id) != nullptr &&
        (told == nullptr || told->epoch < other.ring->epoch))
      told = other.ring.get();
  if (told == nullptr)
    return false;
  if (x.directory == 0)
    x.directory = random.next() | 1;
  std::string bytes;
  protocol::byte_writer{bytes}.u64(x.directory);
  auto batch = store.make_batch();
  batch->put_meta("directory", bytes);
  auto written = store.write(*batch);
  auto error = written.ok() ? adopt_ring(store, *told) : written.error;
  note(fmt::format("{} is given epoch {} to begin with {}", name(n), told->epoch, error));
  return error.empty();
}

uint64_t world::life(size_t node) const { return impl_->nodes[node].life; }

void world::impl::die(size_t n) {
  auto& x = nodes[n];
  if (!x.running)
    return;
  note(name(n) + " dies");
  x.running = false;
  x.paused = x.stopping = x.drained = x.told_to_stop = false;
  ++x.life; // Nothing that its actors still do has an effect.
  net.node_died(n);
  auto dying = x.children.coordinators;
  dying.insert(dying.end(), x.children.replicas.begin(), x.children.replicas.end());
  dying.insert(dying.end(), {x.children.gossiper, x.children.handoff, x.children.ring_manager, x.root});
  x.children = {};
  x.open_listings = 0;
  x.root = nullptr;
  x.store = nullptr;
  loop.kill(n, std::move(dying));
  std::vector<lost_fn> lost;
  for (auto i = requests.begin(); i != requests.end();) {
    if (i->second.node != n) {
      ++i;
      continue;
    }
    lost.push_back(std::move(i->second.lost));
    i = requests.erase(i);
  }
  for (auto& f : lost)
    after(std::chrono::microseconds{100}, std::move(f));
}

void world::impl::stop(size_t n, std::optional<sim_time> drains_for) {
  auto& x = nodes[n];
  if (!x.running || std::exchange(x.told_to_stop, true))
    return;
  note(name(n) + " is told to stop");
  x.drained = true;
  x.awaited->locked()->begin_stop(own_time_of_node(n, own_rate(n), now()));
  caf::anon_send(x.root, stop_soon{});
  after(drains_for ? *drains_for : std::chrono::milliseconds{random.one_in(2) ? 0 : random.below(1000)},
        [this, n, life = x.life, since = now()] { dismiss_clients(n, life, since); });
}

void world::impl::dismiss_clients(size_t n, uint64_t life, std::optional<sim_time> since) {
  if (nodes[n].life != life || !nodes[n].drained)
    return;
  auto is_needed =
      since && now() < *since + std::chrono::seconds{30} && nodes[n].awaited->locked()->is_needed_by_peer();
  if (dismiss(n) && since && !is_needed)
    return stop_actors(n);
  if (since && now() > *since + std::chrono::minutes{1}) // Its supervisor kills it.
    return die(n);
  after(std::chrono::milliseconds{since ? 20 : 1000}, [this, n, life, since] { dismiss_clients(n, life, since); });
}

void world::drain(size_t node, bool drained) {
  auto& x = impl_->nodes[node];
  if (!x.running || x.told_to_stop || std::exchange(x.drained, drained) == drained)
    return;
  impl_->note(impl_->name(node) + (drained ? " is drained" : " is undrained"));
  topology_order order;
  order.what = drained ? topology_order::kind::drain : topology_order::kind::undrain;
  caf::anon_send(x.root, topology_query{std::move(order), [](const std::string& /*json*/) {}});
  impl_->dismiss_clients(node, x.life, std::nullopt);
}

bool world::sends_clients_away(size_t node) const { return impl_->nodes[node].drained; }
void world::on_dismissal(std::function<bool(size_t)> dismiss) { impl_->dismiss = std::move(dismiss); }
void world::at_next_pop(std::function<void(size_t)> what) { impl_->at_next_pop = std::move(what); }

std::shared_ptr<void> world::hold_for_pops(size_t node) const { return impl_->nodes[node].awaited->locked()->hold(); }

bool world::has_crashed(size_t node, uint64_t life) const {
  const auto& x = impl_->nodes[node];
  return x.life != life && !x.lives_ended_cleanly.contains(life);
}

void world::impl::stop_actors(size_t n) {
  auto& x = nodes[n];
  x.stopping = true;
  x.root->attach_functor([this, n, life = x.life](const caf::error& why) {
    if (why == caf::exit_reason::user_shutdown)
      after({}, [this, n, life] { // Not from within one of its own actors.
        if (nodes[n].life != life)
          return;
        die(n);
        nodes[n].stopped_cleanly = true;
        nodes[n].lives_ended_cleanly.insert(life);
        nodes[n].restored = false;
      });
  });
  caf::anon_send(x.root, stop_request{});
}

/// How many nanoseconds the host's own clock counts in a microsecond: leases must hold although clocks run 15 % apart.
int64_t world::impl::own_rate(size_t n) const {
  return static_cast<int64_t>(random_stream{opts.seed * 1000 + n}.between(935, 1070));
}

// -- Wall clocks ------------------------------------------------------------------------------------------------------

uint64_t world::impl::wall_micros(size_t n) const {
  const auto& x = nodes[n];
  auto micros = std::chrono::duration_cast<std::chrono::microseconds>(now()).count();
  auto drifted = std::chrono::duration_cast<std::chrono::microseconds>(now() - x.drift_since).count();
  return wall_start_micros + static_cast<uint64_t>(micros + x.wall_offset_micros + drifted * x.drift_ppm / 1'000'000);
}

void world::impl::set_drift(size_t n, int64_t ppm) {
  auto& x = nodes[n];
  auto before = wall_micros(n);
  x.drift_since = now();
  x.drift_ppm = ppm;
  x.wall_offset_micros += static_cast<int64_t>(before - wall_micros(n));
}

} // namespace crema::simulation
