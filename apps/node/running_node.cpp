#include "apps/node/running_node.hpp"

#include "actors/node/node_setup.hpp"
#include "apps/node/damaged_node.hpp"
#include "apps/node/private_port.hpp"
#include "apps/transfer/interrupt.hpp"
#include "config/share_of_cores.hpp"
#include "protocol/health/node_condition.hpp"
#include "protocol/ring/ring_names.hpp"
#include "storage/damage.hpp"
#include "storage/damaged_files.hpp"

#include <fmt/format.h>

#include <thread>

namespace crema {

namespace {

std::shared_ptr<gateway::event_log> attach_event_log(node_env& env) {
  auto events = std::make_shared<gateway::event_log>(env.name, env.log, env.wall_micros);
  env.on_event = [events](protocol::event x) { events->record(std::move(x)); };
  return events;
}

} // namespace

running_node::running_node(const process& self, const config::node_config& me, storage::data_directory& directory,
                           history_keeper& history, std::shared_ptr<storage::store> store,
                           std::shared_ptr<node_env> env, vnode_clocks clocks)
    : self_(self), me_(me), directory_(directory), history_(history), store_(std::move(store)),
      events_(attach_event_log(*env)), env_(std::move(env)),
      first_ring_(std::make_shared<const protocol::ring>(env_->shared->addresses.in(*env_->first_ring))),
      facts_(std::make_shared<process_facts>(env_, store_, self.own_tls, self.secret_file)), probe_(me.data_dir),
      caf_settings_(env_->config), threads_(system_, config::lanes_of(env_->config)),
      links_(
          system_, env_, [this](const std::string& why) { on_fatal_error(why); },
          [this](const std::string& why) { on_left(why); }, {self.own_tls, self.secret}, threads_.for_actors()),
      root_(spawn_node(system_, env_, options_of_actors(std::move(clocks)))),
      backend_(root_, coordinators_.get_future().get(), env_->config.partitions),
      clients_(options_of_gateway(), backend_) {
  watch_credentials();
  note_agreement(*first_ring_);
  env_->shared.write().gateway = &clients_.exchange();
  built_.set_value();
}

node_options running_node::options_of_actors(vnode_clocks clocks) {
  node_options options;
  options.store = store_;
  options.id = directory_.replica();
  options.shards = env_->config.storage.shards;
  options.coordinators = env_->config.limits.coordinators;
  options.will_admit = self_.hooks != nullptr && self_.hooks->loads_data();
  options.lanes = threads_.for_actors();
  options.clocks = std::make_shared<const vnode_clocks>(std::move(clocks));
  options.spawned = [this](const node_children& all) { coordinators_.set_value(all.coordinators); };
  options.fatal = [this](const std::string& why) { on_fatal_error(why); };
  options.removed = [this](const std::string& why) { on_removed(why); };
  options.ready = [this] { on_ready(); };
  options.ring_changed = [this](const protocol::ring_ptr& newest) { on_ring(newest); };
  options.await_clients = [this](const std::function<void()>& then) { clients_.await_revoked_writes(then); };
  options.condition = [this](const protocol::node_condition& x) { on_condition(x); };
  options.up = [this](std::set<std::string> names) { facts_->set_members_up(std::move(names)); };
  options.oldest_version = [this](uint16_t version) {
    facts_->set_oldest_version(version);
    links_.set_oldest_version(version);
  };
  options.probe_disk = [this](std::function<void(std::string)> done) { probe_.start(std::move(done)); };
  options.sample_sizes = [this](auto buckets, auto done) {
    facts_->keys().sample(std::move(buckets), std::move(done));
  };
  options.peer_said_hello = [this](node_id peer) { links_.nudge(peer); };
  options.dial = [this](node_id peer, const protocol::address& at) { links_.move(peer, at.host, at.peer_port); };
  return options;
}

gateway::options running_node::options_of_gateway() {
  auto options = gateway::make_options(env_->config, me_);
  options.self = env_->self;
  options.origin = env_->origin;
  options.version = CREMA_VERSION;
  options.cluster_now = gateway::view_of(*first_ring_);
  options.starting = true;
  options.facts = facts_;
  options.scripts = env_->shared.pointer_to(env_->shared.write().scripts);
  if (auto& sentinel = env_->shared.write().sentinel)
    options.sentinel = env_->shared.pointer_to(*sentinel);
  options.log = self_.log;
  options.events = events_;
  options.tls = self_.tls_for_clients();
  options.cursor_file = me_.data_dir + "/cursors";
  options.acl_file = self_.acl_file;
  options.recovery_password = self_.recovery_password;
  if (!options.recovery_password.empty())
    self_.log->warn("the user {} has all rights at this node, until it is restarted without --recovery-password-file",
                    gateway::acl::user_table::recovery_name);
  if (env_->config.limits.gateway_threads == 0)
    options.loops = threads_.for_clients();
  if (self_.hooks != nullptr)
    self_.hooks->adjust(options);
  return options;
}

void running_node::on_fatal_error(const std::string& why) {
  std::lock_guard lock{ending_};
  auto health = store_->health();
  record_damage(self_, directory_, storage::is_damage(health.error) ? health.error : why,
                !stopping_ && env_->config.storage.on_damage != config::on_damage::salvage);
  self_.log->flush();
  std::_Exit(node_failed);
}

/// May be called repeatedly, also while the node stops.
void running_node::on_removed(const std::string& why) {
  if (stopping_.exchange(true))
    return;
  self_.log->warn("{}: stopping", why);
  facts_->shut_down();
}

/// A majority of the members knows that this node has been removed.
void running_node::on_left(const std::string& why) {
  if (stopping_)
    return;
  if (auto noted = note_left(*store_); !noted.ok())
    self_.log->error("{}", noted.error);
  on_removed(why);
}

void running_node::on_ready() {
  ready_ = true;
  if (!loads_data_)
    announce_ready();
}

void running_node::announce_ready() const {
  self_.manager.ready("serving");
  self_.log->info("ready");
}

void running_node::on_ring(const protocol::ring_ptr& newest) {
  is_built_.wait();
  note_agreement(*newest);
  links_.follow(root_, *newest);
  const std::lock_guard lock{view_mutex_};
  show_to_clients(*newest);
  ring_.set(newest);
}

void running_node::apply_user_edits(node_hooks::user_edits edits) {
  const std::lock_guard lock{view_mutex_};
  if (edits == user_edits_)
    return;
  user_edits_ = std::move(edits);
  show_to_clients(*ring_.get());
}

/// @pre view_mutex_ is held.
void running_node::show_to_clients(const protocol::ring& ring) {
  auto view = gateway::view_of(ring);
  for (const auto& [user, words] : user_edits_)
    if (words.empty())
      view.stored.erase(user);
    else
      view.stored[user] = words;
  clients_.set_view(std::move(view));
}

void running_node::on_condition(const protocol::node_condition& condition) {
  *self_.is_live = !condition.fault.needs_restart;
  is_built_.wait();
  clients_.set_condition(condition);
}

/// Records in the data directory that the members have agreed on a ring.
void running_node::note_agreement(const protocol::ring& ring) {
  if (ring.epoch == 1)
    return;
  if (auto noted = directory_.note_members_agreed(); !noted.ok())
    self_.log->error("{}", noted.error);
}

void running_node::publish_incidents() const {
  auto own = history_.recent();
  own.damage = self_.salvaged_damage.empty() ? losses_.value_or("") : self_.salvaged_damage;
  if (self_.hooks != nullptr)
    own.differing_settings = self_.hooks->differing_settings();
  env_->shared.write().condition.set_incidents(env_->self, own);
}

/// Only a start brings new losses.
void running_node::watch_losses() {
  auto damaged = storage::damaged_vnodes(*store_);
  if (!damaged)
    return self_.log->error("{}", damaged.error().text);
  auto before = std::exchange(losses_, describe_losses(*ring_.get(), *damaged, env_->shared->disks.own()));
  if (!before && !damaged->empty())
    env_->record({protocol::event_kind::repair, me_.name + " runs on the sound part of its data: " + *losses_});
  if (!damaged->empty() || env_->config.storage.on_damage == config::on_damage::salvage)
    return;
  if (before)
    env_->record({protocol::event_kind::repair, me_.name + " has got its lost keys back"});
  if (auto noted = storage::note_losses_repaired(me_.data_dir); !noted)
    self_.log->error("{}", noted.error().text);
}

/// Every way to add a name ends in a ring. All names are new to a node that has just got its data directory.
void running_node::watch_names() {
  auto ring = ring_.get();
  if (auto before = std::exchange(named_ring_, ring); before != ring)
    for (const auto& warning : protocol::name_warnings(*before, *ring))
      self_.log->warn("{}", warning);
}

/// Reads the certificate again when its files change, and warns before it expires. A new secret is only noted.
void running_node::watch_credentials() {
  if (self_.own_tls || self_.secret_file->has_file())
    credentials_watch_.start("crema-tls", {}, std::chrono::seconds{2}, [this] {
      if (auto news = self_.own_tls ? self_.own_tls->refresh() : std::nullopt)
        self_.log->log(news->bad ? spdlog::level::warn : spdlog::level::info, "{}", news->text);
      if (auto warning = self_.secret_file->has_file() ? self_.secret_file->look() : ""; !warning.empty())
        self_.log->warn("{}", warning);
      return true;
    });
}

/// A client for Redis Cluster may keep its slots through a restart of all nodes.
file_keeper::content running_node::kept_cluster_clients() {
  auto load = [this](const std::string& bytes) {
    clients_.cluster_clients().learn(bytes);
    return result<void>{};
  };
  return {"cluster clients", load, [this] { return clients_.cluster_clients().encoded(); }};
}

/// A compaction can find damage while no actor uses the store.
void running_node::watch_data() {
  if (auto health = store_->health(); storage::is_damage(health.error)) {
    self_.log->critical("the store failed: {}", health.error);
    on_fatal_error(health.error);
  }
  if (losses_ != "")
    watch_losses();
  publish_incidents();
  watch_names();
  if (auto added = clients_.cluster_clients().additions(); std::exchange(cluster_clients_saved_, added) != added)
    cluster_clients_file_.note_change();
  if (auto noted = history_.note_ring(*ring_.get(), env_->origin, env_->self); !noted)
    self_.log->error("{}", noted.error().text);
}

void running_node::record_start() const {
  env_->record({protocol::event_kind::node,
                fmt::format("{} has started{}", me_.name, history_.has_crashed() ? " after a crash or a kill" : "")});
  if (history_.rejoins())
    env_->record({protocol::event_kind::repair, me_.name + " has given up its damaged data, and takes a new copy"});
  if (env_->restored)
    env_->record({protocol::event_kind::restore, me_.name + " runs on a restored data directory"});
}

int running_node::run() {
  record_start();
  watch_data();
  auto signal = self_.hooks == nullptr ? serve() : serve_with_hooks();
  stopping_ = true;
  if (signal) {
    const auto* cause = facts_->has_shut_down() ? "" : *signal == SIGTERM ? "SIGTERM: " : "SIGINT: ";
    env_->record({protocol::event_kind::node, std::string{cause} + "stopping"});
  } else {
    self_.log->critical("{}", signal.error().text);
  }
  if (signal && ring_.get()->find(env_->self) == nullptr && clients_.cluster_clients().additions() > 0)
    redirect_last_clients();
  stop(signal.has_value());
  watch_data();
  return signal ? node_ok : node_failed;
}

result<int> running_node::serve() {
  CREMA_CHECK(listen_for_clients());
  CREMA_CHECK(listen_for_peers());
  auto bound = me_.listening();
  self_.log->info("node {} of cluster {}: clients on {}:{} (RESP) and {}:{} (HTTP), peers on {}:{}, data in {}",
                  me_.name, env_->config.cluster, bound.host, bound.resp_port, me_.http_host, me_.http_port, bound.host,
                  bound.peer_port, me_.data_dir);
  return self_.poll_until(watch_interval, [this] {
    watch_data();
    return false;
  });
}

/// `crema serve` prepares the cluster before clients can connect.
result<int> running_node::serve_with_hooks() {
  auto& hooks = *self_.hooks;
  CREMA_CHECK(listen_for_peers());
  if (auto signal = loads_data_ ? load_data() : 0; signal != 0)
    return signal;
  if (auto signal = prepare_and_listen(); signal != 0)
    return signal;
  auto is_ready = [this] {
    dial_moved(view_for_hooks({}));
    return ready_.load();
  };
  if (auto signal = self_.poll_until(start_poll_interval, is_ready))
    return signal;
  if (loads_data_)
    announce_ready();
  result<void> watched;
  auto signal = self_.poll_until(watch_interval, [&] {
    watch_data();
    auto view = view_for_hooks(links_.take_calls());
    dial_moved(view);
    watched = hooks.watch(view);
    return !watched;
  });
  CREMA_CHECK(watched);
  return signal;
}

/// Invariant: no port is open with a user or a password that this start removes.
result<int> running_node::prepare_and_listen() {
  auto& hooks = *self_.hooks;
  auto is_prepared = false;
  auto prepare = [&] {
    auto view = view_for_hooks({});
    dial_moved(view);
    is_prepared = hooks.create_buckets(*view.ring, backend_) &&
                  hooks.prepare(view, backend_, [this](protocol::event x) { env_->record(std::move(x)); });
    apply_user_edits(hooks.waiting_edits().value_or(node_hooks::user_edits{}));
    publish_incidents();
    return is_prepared;
  };
  { // This can take long, and a supervisor must not restart the node for it.
    gateway::http::waiting_server probes{"waiting for its cluster", self_.tls_for_clients(), self_.log};
    if (auto failure = probes.start(me_.http_host, me_.http_port))
      return fail("HTTP: " + *failure);
    if (auto signal = self_.poll_until(start_poll_interval, [&] { return prepare() || hooks.waiting_edits(); }))
      return signal;
  }
  CREMA_CHECK(listen_for_clients());
  return is_prepared ? 0 : self_.poll_until(start_poll_interval, prepare);
}

node_hooks::node_view running_node::view_for_hooks(std::set<peer_call> calls) const {
  auto is_up = [this, up = facts_->members_up()](node_id x) { return up.contains(env_->name_of(x)); };
  auto board = env_->shared->condition.get();
  return {ring_.get(),     env_->origin,     is_up,       board.directories,
          board.rejecting, std::move(calls), board.stall, board.filling};
}

void running_node::dial_moved(const node_hooks::node_view& view) {
  for (const auto& [name, where] : self_.hooks->find_moved(view))
    links_.move(view.ring->find(name)->id, where.host, where.peer_port);
}

/// Supervisors see a node that is live and not ready meanwhile.
result<int> running_node::load_data() {
  constexpr std::chrono::milliseconds poll_interval{20};
  constexpr std::chrono::seconds report_interval{10};
  constexpr auto why = "loading the data of Redis";
  gateway::http::waiting_server probes{why, self_.tls_for_clients(), self_.log};
  if (auto failure = probes.start(me_.http_host, me_.http_port))
    return fail("HTTP: " + *failure);
  if (auto signal = self_.poll_until(poll_interval,
                                     [this] { return ready_ && self_.hooks->create_buckets(*ring_.get(), backend_); }))
    return signal;
  private_port port{options_of_gateway(), backend_};
  port.follow(*ring_.get());
  CREMA_TRY(auto url, port.open());
  auto loaded = std::async(std::launch::async, [this, &url] { return self_.hooks->load_data(url); });
  auto next_report = std::chrono::steady_clock::now() + report_interval;
  auto signal = self_.poll_until(poll_interval, [&] {
    port.follow(*ring_.get());
    if (auto now = std::chrono::steady_clock::now(); now >= next_report) {
      next_report = now + report_interval;
      self_.manager.still_starting(why);
      self_.log->info("still {}", why);
    }
    return loaded.wait_for(std::chrono::seconds{0}) == std::future_status::ready;
  });
  if (signal != 0) {
    cli::interrupt();
    return signal;
  }
  return loaded.get().transform([] { return 0; });
}

result<void> running_node::listen_for_clients() {
  if (auto error = clients_.start())
    return fail(std::move(*error));
  return {};
}

result<void> running_node::listen_for_peers() {
  links_.follow(root_, *first_ring_); // First, so that a peer that says hello at once finds its dialer.
  auto bound = me_.listening();
  if (auto error = links_.publish(root_); !error.empty())
    return fail(fmt::format("cannot listen for peers on {}:{}: {}", bound.host, bound.peer_port, error));
  return {};
}

/// Some clients for Redis Cluster reconnect to a node that has left for ever, unless it redirects them before it stops.
/// A signal ends the wait.
void running_node::redirect_last_clients() {
  constexpr std::chrono::seconds wait_min{3}, wait_max{20};
  self_.log->info("redirecting clients for Redis Cluster for up to {} s before the stop", wait_max.count());
  auto begun = std::chrono::steady_clock::now();
  self_.poll_until(watch_interval, [&] {
    return std::chrono::steady_clock::now() - begun >= (clients_.clients() > 0 ? wait_max : wait_min);
  });
}

/// Gives clients time to move to other nodes, and peers time to finish their requests here.
void running_node::send_clients_away() {
  constexpr std::chrono::milliseconds clients_leave{1000}, requests_end{300}, poll_interval{5};
  auto has_peers = ring_.get()->members.size() > 1;
  caf::anon_send(root_, stop_soon{});
  auto begun = std::chrono::steady_clock::now();
  auto passed = [&] { return std::chrono::steady_clock::now() - begun; };
  // A cluster client that was disconnected comes back to be redirected.
  auto expects_clients = [&] {
    return clients_.clients() > 0 || (has_peers && clients_.cluster_clients().additions() > 0);
  };
  while ((expects_clients() && passed() < clients_leave) || (has_peers && passed() < requests_end))
    std::this_thread::sleep_for(poll_interval);
}

void running_node::stop(bool has_served) {
  self_.manager.stopping();
  auto end_stage = watch_stop(
      self_.signals, self_.log, [env = env_, peers_until = env_->own_time() + std::chrono::minutes{1}]() mutable {
        auto awaited = env->shared->awaited.locked();
        auto now = env->own_time();
        if (!awaited->is_busy(now)) // A peer keeps asking until this node is back, so it loses nothing.
          return awaited->is_needed_by_peer() && now < peers_until;
        peers_until = now + std::chrono::minutes{1};
        return true;
      });
  env_->shared.write().awaited.locked()->begin_stop(env_->own_time());
  if (has_served)
    send_clients_away();
  clients_.stop();
  end_stage();
  // The pops that other nodes have in flight may need this one for their commit.
  auto end = std::chrono::steady_clock::now() + std::chrono::seconds{30};
  while (env_->shared->awaited.locked()->is_needed_by_peer() && std::chrono::steady_clock::now() < end)
    std::this_thread::sleep_for(std::chrono::milliseconds{5});
  {
    caf::scoped_actor waiting{system_};
    waiting->send(root_, stop_request{});
    waiting->wait_for(root_);
  }
  end_stage();
  links_.stop();
}

} // namespace crema
