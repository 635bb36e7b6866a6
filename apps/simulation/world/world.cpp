#include "apps/simulation/faults/full_disks.hpp"
#include "apps/simulation/world/world_impl.hpp"

#include "actors/node/node_setup.hpp"
#include "messages/register.hpp"
#include "protocol/topology/pending_plans.hpp"

#include <fmt/format.h>
#include <nlohmann/json.hpp>

namespace crema::simulation {

namespace {

config::cluster_config with_spares(config::cluster_config cluster, size_t spares) {
  for (size_t i = 0; i < spares; ++i) {
    config::node_config n;
    auto number = cluster.nodes.size() + 1;
    n.name = fmt::format("n{}", number);
    n.host = fmt::format("10.0.0.{}", number);
    n.zone = cluster.nodes[i].zone;
    cluster.nodes.push_back(std::move(n));
  }
  return cluster;
}

} // namespace

const config::bucket_config* find_bucket(const config::cluster_config& cluster, bucket_id id) {
  return first_where(cluster.buckets, [id](const auto& b) { return b.id == id; });
}

world::impl::impl(options o)
    : opts(std::move(o)), cluster(with_spares(opts.cluster, opts.spares)), traced(opts.trace_file), random(opts.seed),
      loop(random, cluster.nodes.size()), net(*this, loop.system(), random.split(), cluster.nodes.size()),
      nodes(cluster.nodes.size()) {
  for (size_t n = opts.cluster.nodes.size(); n < nodes.size(); ++n)
    nodes[n].member_by_order = true;
  for (size_t a = 0; a < nodes.size(); ++a)
    for (size_t b = 0; b < nodes.size(); ++b)
      if (cluster.nodes[a].zone != cluster.nodes[b].zone)
        net.set_distance(a, b, opts.zone_delay);
  net.sample_wire(opts.samples_wire);
  note_ring(claim_ring(opts.cluster));
}

world::impl::~impl() {
  for (size_t n = 0; n < nodes.size(); ++n)
    die(n);
  loop.wind_up();
}

void world::impl::on_link(size_t viewer, size_t peer) {
  const auto& there = nodes[peer].children;
  auto seen = [&](const caf::actor& real) {
    return caf::actor_cast<caf::actor>(net.view(viewer, peer, caf::actor_cast<caf::strong_actor_ptr>(real)));
  };
  peer_handles handles{seen(there.gossiper), seen(there.handoff), seen(there.ring_manager), {}};
  for (const auto& r : there.replicas)
    handles.replicas.push_back(seen(r));
  nodes[viewer].linked[peer] = nodes[peer].self;
  auto version = common_version(nodes[viewer].speaks, nodes[peer].speaks).value();
  caf::anon_send(nodes[viewer].root, peer_linked{nodes[peer].self, std::move(handles), version, nodes[peer].life});
}

void world::impl::on_unlink(size_t viewer, size_t peer, const std::string& why, link_loss loss) {
  caf::anon_send(nodes[viewer].root, peer_unlinked{nodes[viewer].linked[peer], why, loss});
}

/// Nodes refuse a peer that is no member by the ring they know.
bool world::impl::acquainted(size_t a, size_t b) const {
  auto knows = [this](size_t x, size_t y) { return nodes[x].ring && nodes[x].ring->find(nodes[y].self) != nullptr; };
  return knows(a, b) && knows(b, a);
}

void world::impl::on_malformed(size_t from, size_t to, const caf::message& what, const std::string& why) {
  report({"messages survive the wire",
          fmt::format("{} -> {} {}: {}", name(from), name(to), caf::deep_to_string(what), why), now()});
}

void world::impl::on_delivery(size_t from, size_t to, const caf::strong_actor_ptr& receiver, const caf::message& what) {
  traced.mix(static_cast<uint64_t>(now().count()));
  traced.mix(from << 32 | to);
  traced.mix(receiver->id());
  ++nodes[from].messages;
  ++nodes[to].messages;
  auto ended = receiver->get()->getf(caf::abstract_actor::is_terminated_flag); // It was of the node's life before.
  if (auto version = version_of(what); version && !ended && !nodes[to].speaks.include(*version))
    report({"peers are spoken to in a version they know",
            fmt::format("{} -> {} {}: version {}", name(from), name(to), caf::deep_to_string(what), *version), now()});
  if (page_delivered && what.match_elements<page_message>())
    page_delivered(to, what.get_as<page_message>(0));
  if (traced.to_file())
    traced.line(now(), fmt::format("{} -> {} {}", name(from), name(to), caf::deep_to_string(what)));
}

std::string world::impl::bucket_name(bucket_id id) const {
  const auto* b = find_bucket(cluster, id);
  return b != nullptr ? b->name : "?";
}

void world::impl::report(violation v) {
  note("VIOLATION " + v.checker + ": " + v.what);
  violations.push_back(std::move(v));
}

bool world::impl::run_until(sim_time until) {
  return loop.run_until(until, [this] {
    if (loop.livelock())
      report({"livelock", "the cluster works on and on without time passing", now()});
    return !violations.empty();
  });
}

// -- The interface ----------------------------------------------------------------------------------------------------

world::world(options opts) : impl_(std::make_unique<impl>(std::move(opts))) {
  for (size_t n = 0; n < impl_->opts.cluster.nodes.size(); ++n)
    start(n);
}
world::~world() = default;

sim_time world::now() const { return impl_->now(); }
void world::after(sim_time delay, std::function<void()> what) { impl_->after(delay, std::move(what)); }
bool world::run_until(sim_time until) { return impl_->run_until(until); }

bool world::run_until(const std::function<bool()>& holds, sim_time time_max) {
  auto until = now() + time_max;
  while (run_until(now() + std::chrono::milliseconds{100}))
    if (now() >= until || holds())
      return true;
  return false;
}

bool world::await_answers() {
  auto answered = [&x = *impl_] {
    return all_of(x.requests, [](const auto& r) { return r.second.is_poll; }) &&
           all_of(x.nodes, [](const auto& n) { return n.open_listings == 0; });
  };
  return run_until(answered, std::chrono::seconds{10});
}

size_t world::nodes() const { return impl_->nodes.size(); }
uint64_t world::starts_and_deaths() const {
  uint64_t count = 0;
  for (const auto& n : impl_->nodes)
    count += n.life;
  return count;
}
uint16_t world::message_version(size_t node) const { return impl_->nodes[node].speaks.newest; }
bool world::mixes_versions() const { return impl_->opts.mixed_versions; }
bool world::may_lack_newest_version() const { return mixes_versions() || impl_->opts.adjust; }
bool world::running(size_t node) const { return impl_->running(node); }

bool world::submit(size_t node, client_request request, reply_fn done, lost_fn connection_lost) {
  std::vector<submission> one;
  one.push_back({std::move(request), std::move(done), std::move(connection_lost)});
  return submit_together(node, std::move(one));
}

bool world::submit_together(size_t node, std::vector<submission> requests) {
  auto& x = impl_->nodes[node];
  if (!x.running || x.stopping)
    return false;
  const auto& all = x.children.coordinators;
  client_batch batch{impl_->make_sink(node), {}};
  for (auto& s : requests) {
    s.request.id = impl_->next_request++;
    if (s.request.needs_outcome && impl_->at_next_pop)
      after(std::chrono::microseconds{impl_->random.below(3000)},
            [node, what = std::exchange(impl_->at_next_pop, nullptr)] { what(node); });
    s.done = with_reserve_check(*this, s.request, std::move(s.done));
    impl_->requests[s.request.id] = {node, std::move(s.done), std::move(s.connection_lost), s.request.is_poll};
    impl_->commands += s.request.what == client_request::kind::run && !s.request.is_poll ? 1 : 0;
    add_to_batch(batch.requests, std::move(s.request));
  }
  caf::anon_send(all[impl_->random.below(all.size())], std::move(batch));
  return true;
}

void world::crash_process(size_t node) { impl_->die(node); }
void world::amid_work(size_t node, uint64_t steps, std::function<void()> crash) {
  impl_->loop.after_steps(node, steps, std::move(crash));
}
void world::stop(size_t node, std::optional<sim_time> drains_for) { impl_->stop(node, drains_for); }
void world::start(size_t node) { impl_->start(node); }

void world::pause(size_t node, sim_time duration) {
  auto& x = impl_->nodes[node];
  if (!x.running || x.paused)
    return;
  impl_->note(impl_->name(node) + " is stopped");
  x.paused = true;
  impl_->loop.stop(node);
  impl_->after(duration, [this, node, life = x.life] {
    auto& y = impl_->nodes[node];
    if (y.life != life)
      return;
    impl_->note(impl_->name(node) + " goes on");
    y.paused = false;
    impl_->loop.go_on(node);
  });
}

void world::cut(size_t from, size_t to) {
  impl_->note("cut " + impl_->name(from) + " -> " + impl_->name(to));
  impl_->net.cut(from, to);
}
void world::heal(size_t from, size_t to) {
  impl_->note("heal " + impl_->name(from) + " -> " + impl_->name(to));
  impl_->net.heal(from, to);
}
void world::busy(size_t node, uint64_t one_in, std::chrono::microseconds up_to) {
  impl_->note(
      fmt::format("{} is busy with one message in {}, for up to {} us", impl_->name(node), one_in, up_to.count()));
  impl_->loop.busy(node, one_in, up_to);
}
void world::hold_ring(size_t node, std::chrono::milliseconds time) {
  if (!running(node))
    return;
  impl_->note(fmt::format("{} learns of no ring for {} ms", impl_->name(node), time.count()));
  impl_->loop.block(impl_->nodes[node].children.ring_manager.id(), time);
}
bool world::stopped_cleanly(size_t node) const { return impl_->nodes[node].stopped_cleanly && !running(node); }
void world::heal_all() {
  impl_->note("heal all");
  impl_->net.heal_all();
}
void world::break_connection(size_t a, size_t b) {
  impl_->note("break " + impl_->name(a) + " - " + impl_->name(b));
  impl_->net.break_connection(a, b, "connection lost", link_loss::broken);
}
void world::break_for_one(size_t node, size_t peer) {
  impl_->note(fmt::format("{} loses its connection to {} and makes a new one", impl_->name(node), impl_->name(peer)));
  impl_->net.break_for_one(node, peer);
}
void world::stall_lane(size_t from, size_t to, size_t lane, std::chrono::milliseconds duration, bool lost) {
  impl_->note(fmt::format("batches of lane {} from {} to {} are {} for {} ms", lane, impl_->name(from), impl_->name(to),
                          lost ? "lost" : "held up", duration.count()));
  impl_->net.stall_lane(from, to, lane, duration, lost);
}
void world::hold_messages(hold_fn hold) { impl_->net.hold_messages(std::move(hold)); }
void world::set_network(const network_profile& profile) { impl_->net.set_profile(profile); }
void world::lose_words(size_t node, bool lost) {
  impl_->note(fmt::format("every second message of {} is {}", impl_->name(node), lost ? "lost" : "delivered again"));
  impl_->net.lose_words(node, lost);
}
void world::slow_link(size_t from, size_t to, std::chrono::milliseconds extra) {
  impl_->note(fmt::format("{} -> {} takes {} ms more", impl_->name(from), impl_->name(to), extra.count()));
  impl_->net.slow_link(from, to, extra);
}
void world::narrow_link(size_t from, size_t to, uint64_t bytes_per_s) {
  impl_->note(fmt::format("{} -> {} is limited to {} bytes/s", impl_->name(from), impl_->name(to), bytes_per_s));
  impl_->net.narrow_link(from, to, bytes_per_s);
}
sim_time world::backlog_of(size_t node) const {
  sim_time longest{};
  for (size_t other = 0; other < nodes(); ++other)
    if (other != node)
      longest = std::max({longest, impl_->net.backlog(node, other), impl_->net.backlog(other, node)});
  return longest;
}
void world::jump_clock(size_t node, std::chrono::milliseconds by) {
  impl_->note(fmt::format("clock of {} jumps by {} ms", impl_->name(node), by.count()));
  impl_->nodes[node].wall_offset_micros += by.count() * 1000;
}
void world::drift_clock(size_t node, int64_t parts_per_million) {
  impl_->note(fmt::format("clock of {} drifts by {} ppm", impl_->name(node), parts_per_million));
  impl_->set_drift(node, parts_per_million);
}

const config::cluster_config& world::cluster() const { return impl_->cluster; }

// -- Topology -----------------------------------------------------------------------------------------------------

std::vector<size_t> world::nodes_where(const std::function<bool(size_t)>& holds) const {
  std::vector<size_t> result;
  for (size_t n = 0; n < nodes(); ++n)
    if (holds(n))
      result.push_back(n);
  return result;
}
void world::on_page(std::function<void(size_t node, const page_message&)> what) {
  impl_->page_delivered = std::move(what);
}

void world::order(size_t node, topology_order what, std::function<void(const std::string& json)> answer) {
  auto& x = impl_->nodes[node];
  if (!x.running)
    return;
  std::string words;
  for (const auto& change : what.changes)
    words += " " + protocol::to_words(change);
  what.plan = protocol::pending_plans::newest; // The simulated operators share their plans.
  constexpr std::array kinds{"show",   "plan",  "commit", "cancel",  "pause",
                             "resume", "force", "drain",  "undrain", "users"};
  impl_->note(
      fmt::format("{} is given an order: {}{}", impl_->name(node), kinds[static_cast<size_t>(what.what)], words));
  // Not from within one of its actors.
  auto told = [this, node, life = x.life, answer = std::move(answer)](const std::string& json) {
    impl_->after({}, [this, node, life, answer, json] {
      if (impl_->nodes[node].life != life)
        return;
      impl_->note(fmt::format("{} says {}", impl_->name(node), json.substr(0, 300)));
      answer(json);
    });
  };
  caf::anon_send(x.root, topology_query{std::move(what), std::move(told)});
}

void world::list(size_t node, key_query what, std::function<void(key_page)> answer) {
  auto& x = impl_->nodes[node];
  if (!x.running || x.stopping)
    return;
  auto told = [this, node, life = x.life, answer = std::move(answer)](key_page page) {
    impl_->after({}, [this, node, life, answer, page = std::move(page)]() mutable {
      if (impl_->nodes[node].life != life)
        return;
      --impl_->nodes[node].open_listings;
      answer(std::move(page));
    });
  };
  ++x.open_listings;
  caf::anon_send(x.children.coordinators.front(), list_query{std::move(what), std::move(told)});
}

void world::read_changes(size_t node, protocol::feed_query what, std::function<void(protocol::feed_result)> answer) {
  auto told = [this, node, life = life(node), answer = std::move(answer)](protocol::feed_result found) {
    impl_->after({}, [this, node, life, answer, found = std::move(found)]() mutable {
      if (impl_->nodes[node].life == life)
        answer(std::move(found));
    });
  };
  if (auto& x = impl_->nodes[node]; !x.stopping)
    caf::anon_send(x.children.coordinators.front(), changes_query{std::move(what), std::move(told)});
}

protocol::new_node world::newcomer(size_t node) {
  auto& x = impl_->nodes[node];
  if (x.directory == 0)
    x.directory = impl_->random.next() | 1;
  protocol::new_node n;
  n.name = impl_->name(node);
  n.host = impl_->cluster.nodes[node].host;
  n.zone = impl_->cluster.nodes[node].zone;
  n.peer_port = 7000;
  n.resp_port = 6379;
  n.directory = x.directory;
  return n;
}

void world::retire(size_t node) {
  impl_->die(node);
  impl_->note(impl_->name(node) + " is retired");
  auto& x = impl_->nodes[node];
  x.disk = storage::make_memory_disk();
  x.backup = nullptr;
  x.restored = x.stopped_cleanly = false;
  x.new_id_due = true;
  x.member_by_order = true;
  x.directory = x.copy_id = 0;
  x.clean_copy = false;
  impl_->has_ring(node, nullptr);
  x.epoch_synced = 0;
}

sim_time world::removed_ahead_at(const std::string& key) const { return impl_->removed_ahead_at[key]; }
const std::map<std::pair<vnode_id, dot>, named_write>& world::writes() const { return impl_->writes; }
const std::set<std::pair<vnode_id, dot>>& world::closed() const { return impl_->closed; }
std::shared_ptr<storage::store> world::store(size_t node) const {
  const auto& x = impl_->nodes[node];
  return x.store && x.scans.empty() ? x.store : std::shared_ptr<storage::store>{storage::open_memory(x.disk)};
}
size_t world::met_by(size_t node) const {
  size_t count = 0;
  const auto* self = newest_ring().find(impl_->name(node));
  for (size_t n = 0; n < nodes() && self != nullptr; ++n)
    if (n != node)
      count += load_handoff_memory(*store(n), newest_ring()).directories.first.count(self->id);
  return count;
}
uint64_t world::wall_ms(size_t node) const { return impl_->wall_micros(node) / 1000; }
uint64_t world::time_ms(size_t node) const {
  return running(node) ? impl_->nodes[node].clock->now() / 1000 : wall_ms(node);
}
void world::settle(size_t node, protocol::past& seen) const {
  if (const auto& x = impl_->nodes[node]; x.running)
    x.settled->settle(seen);
}

uint64_t world::founding(size_t node) const { return running(node) ? impl_->nodes[node].founding->load() : 0; }
bool world::time_is_agreed(size_t node) const { return running(node) && impl_->nodes[node].clock->is_agreed(); }

std::string world::impl::ask(size_t n,
                             const std::function<void(const caf::actor&, std::function<void(std::string)>)>& send) {
  if (!running(n))
    return {};
  auto text = std::make_shared<std::string>();
  send(nodes[n].root, [text](std::string json) { *text = std::move(json); });
  for (int i = 0; i < 300 && text->empty() && violations.empty(); ++i)
    run_until(now() + std::chrono::milliseconds{10});
  return *text;
}

std::map<std::string, uint64_t> world::counters(size_t node) {
  auto json = nlohmann::json::parse(
      impl_->ask(node,
                 [](const caf::actor& root, auto answer) { caf::anon_send(root, status_query{std::move(answer)}); }),
      nullptr, false);
  if (json.is_discarded() || !json.contains("counters"))
    return {};
  return json["counters"].get<std::map<std::string, uint64_t>>();
}

void world::begin_scrub(size_t node) {
  if (running(node))
    caf::anon_send(impl_->nodes[node].root,
                   repair_query{{repair_order::kind::start, {}, {}}, [](const std::string&) {}});
}

std::string world::repair(size_t node, repair_order order) {
  return impl_->ask(node, [&order](const caf::actor& root, auto answer) {
    caf::anon_send(root, repair_query{order, std::move(answer)});
  });
}

const std::vector<violation>& world::violations() const { return impl_->violations; }
void world::report(violation v) { impl_->report(std::move(v)); }
random_stream& world::random() { return impl_->random; }
void world::trace(const std::string& line) { impl_->note(line); }
uint64_t world::trace_hash() const { return impl_->traced.hash(); }
uint64_t world::messages() const { return impl_->net.delivered(); }
uint64_t world::messages_of(size_t node) const { return impl_->nodes[node].messages; }
uint64_t world::commands() const { return impl_->commands; }
uint64_t world::bytes() const { return impl_->net.sent_bytes(); }
uint64_t world::steps() const { return impl_->loop.steps(); }

} // namespace crema::simulation
