// Wires one node together and runs it until it is told to stop: checks, data directory, store, actors, links, gateway.
#include "apps/node/run_node.hpp"

#include "actors/awaited_replies.hpp"
#include "actors/backend.hpp"
#include "actors/crash_report.hpp"
#include "actors/interfaces.hpp"
#include "actors/link/caf_links.hpp"
#include "actors/loop/lanes.hpp"
#include "actors/modes/factory.hpp"
#include "actors/node_setup.hpp"
#include "apps/node/certificate_watch.hpp"
#include "apps/node/disk_probe.hpp"
#include "apps/node/file_limit.hpp"
#include "apps/node/join.hpp"
#include "apps/node/logging.hpp"
#include "apps/node/process.hpp"
#include "apps/node/scheduling.hpp"
#include "apps/node/start_checks.hpp"
#include "commands/scripting/script_runner.hpp"
#include "config/founding.hpp"
#include "config/host_check.hpp"
#include "config/share_of_cores.hpp"
#include "config/share_of_memory.hpp"
#include "gateway/gateway.hpp"
#include "gateway/wire/command_table.hpp"
#include "protocol/health/node_condition.hpp"
#include "storage/data_directory.hpp"
#include "storage/identity_file.hpp"
#include "storage/keyspace_counter.hpp"
#include "storage/rocksdb_store.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <atomic>
#include <csignal>
#include <cstdio>
#include <filesystem>
#include <future>
#include <map>
#include <random>
#include <thread>

#include <sys/resource.h>

namespace crema {

namespace {

constexpr int exit_ok = 0, exit_failure = 1, exit_configuration = 2;

int refuse(const config::cluster_config& config, const std::vector<config::problem>& problems) {
  for (const auto& p : problems)
    fmt::print(stderr, "{}\n", config::to_string(config.file, p));
  return exit_configuration;
}

class caf_config : public caf::actor_system_config {
public:
  explicit caf_config(const config::cluster_config& x) { configure_caf(*this, x.peers.transport, x.storage.shards); }
};

uint64_t random_u64() {
  std::random_device random;
  return uint64_t{random()} << 32 | random();
}

/// Before it stops: clients go to other nodes, and other nodes stop counting on this one; what is under way is
/// finished.
void leave_orderly(const caf::actor& root, gateway::gateway& clients, bool has_peers) {
  constexpr std::chrono::milliseconds clients_leave{1000}, requests_end{300}, look_every{5};
  caf::anon_send(root, stop_soon{});
  auto begun = std::chrono::steady_clock::now();
  auto passed = [&] { return std::chrono::steady_clock::now() - begun; };
  while ((clients.clients() > 0 && passed() < clients_leave) || (has_peers && passed() < requests_end))
    std::this_thread::sleep_for(look_every);
}

/// The pops that other nodes have in flight may need this one for their commit.
void wait_for_stopping_peers(const node_env& env) {
  auto end = std::chrono::steady_clock::now() + std::chrono::seconds{30};
  while (env.awaited->locked()->is_needed_by_peer() && std::chrono::steady_clock::now() < end)
    std::this_thread::sleep_for(std::chrono::milliseconds{5});
}

/// Everything between an open store and its end. @returns the exit code.
/// @param file the configuration as it was read; `config` is what the cluster began with.
int serve(const config::cluster_config& file, const config::cluster_config& config, const config::node_config& me,
          const std::shared_ptr<storage::store>& store, storage::data_directory& directory, const process& self,
          join_client* joining, const std::optional<running_cluster>& running, std::shared_ptr<disk_levels> disks) {
  const auto& log = self.log;
  const auto& own_tls = self.own_tls;
  auto incarnation = random_u64();
  auto own = own_directory(*store, incarnation, directory.copied());
  if (!own.error.empty()) {
    log->critical("{}", own.error);
    return exit_failure;
  }
  if (auto known = load_ring_record(*store); joining != nullptr && known.error.empty() && !known.record) {
    if (auto end = self.wait_for_cluster(me, [&] { return joining->become_member(*store, own.id); });
        end != join_end::done)
      return end == join_end::stopped ? exit_ok : exit_configuration;
  }
  if (running && running->ring)
    if (auto failed = adopt_ring(*store, *running->ring); !failed.empty()) {
      log->critical("{}", failed);
      return exit_failure;
    }
  // Two clusters that one `crema serve` command line founds must not take each other's nodes for their own.
  auto ring = load_or_claim_ring(*store, config, self.hooks != nullptr ? random_u64() : 0);
  if (!ring.ring) {
    log->critical("{}", ring.error);
    return ring.misconfigured ? exit_configuration : exit_failure;
  }
  if (has_left(*store, *ring.ring, me.name, own.id)) {
    log->critical("{} is no member of cluster {} any more, as of epoch {}: to let it in again, give it an empty "
                  "data_dir (now {}) and start it with --join",
                  me.name, config.cluster, ring.ring->epoch, me.data_dir);
    return exit_configuration;
  }
  auto note_change = [&directory, log](const protocol::ring& newest) {
    if (newest.epoch == 1)
      return;
    if (auto noted = directory.note_members_agreed(); !noted.ok())
      log->error("{}", noted.error);
  };
  note_change(*ring.ring);
  if (self.hooks == nullptr)
    for (const auto& p : config::differences(file, me.name, *ring.ring))
      log->warn("{}", config::to_string(file.file, p));
  auto places = self.hooks != nullptr ? self.hooks->on_start(*ring.ring) : node_hooks::addresses{};
  if (!places) {
    log->critical("{}", places.error().text);
    return exit_configuration;
  }
  auto clocks = store->load_clocks();
  if (!clocks.what.ok()) {
    log->critical("{}", clocks.what.error);
    return exit_failure;
  }
  auto env = make_env(config, me.name, ring.ring, ring.origin);
  if (ring.ring->epoch > 1) // Before that, who has other buckets might lose what is written to them.
    for (const auto& buckets : config::buckets_once_filed(file.buckets, config.buckets, *ring.ring))
      env->known_as.insert(fingerprint_with(*env, buckets));
  env->disks = std::move(disks);
  env->disks->set_self(env->self);
  env->incarnation = incarnation;
  env->release = CREMA_VERSION;
  env->restored = directory.copied();
  env->copy_id = directory.copy_id();
  env->clean_copy = directory.clean_copy();
  env->log = log;
  env->clock = make_node_clock();
  env->wall_micros = [clock = env->clock] { return clock->now(); };

  auto filed = std::move(*places);
  for (const auto& n : file.nodes)
    filed[n.name] = {n.host, n.peer_port, n.resp_port};
  if (auto failed = env->addresses->begin(*store, *ring.ring, env->self, filed[me.name], filed); !failed.empty()) {
    log->critical("{}", failed);
    return exit_failure;
  }
  auto first_ring = env->addresses->in(*ring.ring);

  disk_probe probe{me.data_dir};
  caf_config caf_settings{config};
  caf::actor_system system{caf_settings};
  lanes threads{system, config::lanes_of(config)};
  auto ready = std::make_shared<std::atomic<bool>>(false);
  node_options options;
  options.store = store;
  options.id = directory.replica();
  options.shards = config.storage.shards;
  options.coordinators = config.limits.coordinators;
  options.lanes = threads.for_actors();
  options.clocks =
      std::make_shared<const std::vector<std::pair<vnode_id, protocol::dot_clock>>>(std::move(clocks.clocks));
  options.fatal = [log](const std::string&) {
    log->flush();
    std::_Exit(exit_failure);
  };
  // Told from any thread, perhaps again and again, also while it stops: the process is to stop in good order.
  auto stopping = std::make_shared<std::atomic<bool>>(false);
  auto removed = [log, stopping](const std::string& why) {
    if (stopping->exchange(true))
      return;
    log->warn("{}: stopping", why);
    ::kill(::getpid(), SIGTERM);
  };
  options.removed = removed;
  auto serving = std::make_shared<std::promise<gateway::gateway*>>();
  auto clients_of_node = serving->get_future().share();
  env->published = [clients_of_node](const std::string& channel, const std::string& text, bool sharded) {
    clients_of_node.get()->published(channel, text, sharded);
  };
  env->publish = [clients_of_node](std::string channel, std::string text) {
    clients_of_node.get()->publish(std::move(channel), std::move(text));
  };
  env->loaded_scripts = [clients_of_node] { return clients_of_node.get()->loaded_scripts(); };
  env->is_client_command = [clients_of_node](std::string_view name, bool is_called) {
    if (is_called)
      clients_of_node.get()->note_refused_in_script(name);
    return gateway::resp::find_command(name) != nullptr;
  };
  env->sentinel = std::make_shared<sentinel_board>(env->self);
  env->learn_script = [clients_of_node](const script_news& x) { return clients_of_node.get()->learn_script(x); };
  options.condition = [clients_of_node, &self](const protocol::node_condition& x) {
    *self.is_live = !x.fault.needs_restart;
    clients_of_node.get()->set_condition(x);
  };
  options.probe_disk = [&probe](std::function<void(std::string)> done) { probe.start(std::move(done)); };
  auto may_stop = [log, store, stopping, removed](const std::string& why) {
    if (*stopping)
      return;
    if (auto noted = note_left(*store); !noted.ok())
      log->error("{}", noted.error);
    removed(why);
  };
  caf_links links{system, env, options.fatal, may_stop, {own_tls, self.secret}, threads.for_actors()};
  options.peer_said_hello = [&links](node_id peer) { links.nudge(peer); };
  options.dial = [&links](node_id peer, const protocol::address& at) { links.move(peer, at.host, at.peer_port); };
  auto up = std::make_shared<shared_value<std::set<std::string>>>();
  options.up = [up](std::set<std::string> names) { up->set(std::move(names)); };
  auto coordinators = std::make_shared<std::promise<std::vector<caf::actor>>>();
  options.spawned = [coordinators](const node_children& all) { coordinators->set_value(all.coordinators); };
  options.ready = [ready, log, &self] {
    *ready = true;
    self.manager.ready("serving");
    log->info("ready");
  };
  auto followed = std::make_shared<std::promise<caf::actor>>();
  auto published = std::make_shared<shared_value<protocol::ring_ptr>>();
  published->set(std::make_shared<const protocol::ring>(first_ring));
  options.ring_changed = [&links, note_change, published, root = followed->get_future().share(),
                          clients_of_node](const protocol::ring_ptr& newest) {
    note_change(*newest);
    links.follow(root.get(), *newest);
    clients_of_node.get()->set_view(gateway::view_of(*newest));
    published->set(newest);
  };
  auto root = spawn_node(system, env, std::move(options));
  followed->set_value(root);
  auto backend = std::make_unique<actor_backend>(root, coordinators->get_future().get(), config.partitions);

  auto gateway_options = gateway::make_options(config, me);
  gateway_options.cluster_now = gateway::view_of(first_ring);
  gateway_options.starting = true;
  gateway_options.up = [up] { return up->get(); };
  gateway_options.version = CREMA_VERSION;
  gateway_options.set_log_level = [log](const std::string& level) { return set_log_level(*log, level); };
  gateway_options.get_log_level = [log] { return log_level(*log); };
  gateway_options.log = log;
  gateway_options.tls = self.tls_for_clients();
  if (!self.recovery_password.empty()) {
    log->warn("the user {} has all rights at this node, until it is restarted without --recovery-password-file",
              gateway::acl::user_table::recovery_name);
    gateway_options.recovery_password = self.recovery_password;
  }
  if (own_tls)
    gateway_options.certificate_ends = [own_tls] { return own_tls->ends_at(); };
  certificate_watch certificates{own_tls, log};
  storage::keyspace_counter keys{store, config.partitions, [env] { return env->wall_ms(); }};
  gateway_options.count_keys = [&keys](bucket_keys_answer answer) { keys.ask(std::move(answer)); };
  gateway_options.expired_keys = [env] { return env->expired->own + env->expired->of_peers; };
  gateway_options.sentinel = env->sentinel;
  gateway_options.shut_down = [] { ::kill(::getpid(), SIGTERM); };
  gateway_options.hold_for_pops = [env] { return env->awaited->locked()->hold(); };
  gateway_options.origin = env->origin;
  gateway_options.self = env->self;
  gateway_options.fault_of_script = fault_of_script;
  gateway_options.compile_library = compile_library;
  gateway_options.has_older_members = [env] {
    return env->collections->support == commands::collection_support::refused;
  };
  gateway_options.cluster_ms = [env] { return env->wall_ms(); };
  gateway_options.settle = [env](protocol::past& seen) { env->settled->settle(seen); };
  gateway_options.founding = [env] { return env->founding->load(); };
  gateway_options.restored = [env] { return env->settled->get().restored; };
  if (config.limits.gateway_threads == 0)
    gateway_options.loops = threads.for_clients();
  gateway::gateway clients{gateway_options, *backend};
  *env->gateway = &clients.exchange();
  serving->set_value(&clients);

  auto code = exit_ok;
  auto error = self.hooks == nullptr ? clients.start().value_or("") : "";
  auto bound = me.listening();
  if (error.empty()) {
    links.follow(root, first_ring); // Before publish: a peer that says hello at once finds the dialers complete.
    error = links.publish(root);
    if (!error.empty())
      error = fmt::format("cannot listen for peers on {}:{}: {}", bound.host, bound.peer_port, error);
  }
  constexpr std::chrono::milliseconds start_looks_every{20}, hooks_watch_every{250};
  int signal = 0;
  if (error.empty() && self.hooks != nullptr) {
    signal = self.poll_until(start_looks_every, [&] { return self.hooks->prepare(*published->get(), *backend); });
    error = signal == 0 ? clients.start().value_or("") : "";
  }
  if (error.empty() && self.hooks == nullptr) {
    log->info("node {} of cluster {}: clients on {}:{} (RESP) and {}:{} (HTTP), peers on {}:{}, data in {}", me.name,
              config.cluster, bound.host, bound.resp_port, me.http_host, me.http_port, bound.host, bound.peer_port,
              me.data_dir);
    sigwait(&self.signals, &signal);
  }
  if (error.empty() && signal == 0)
    signal = self.poll_until(start_looks_every, [&] { return ready->load(); });
  if (error.empty() && signal == 0)
    signal = self.poll_until(hooks_watch_every, [&] {
      self.hooks->watch(*published->get(), up->get());
      return false;
    });
  if (error.empty()) {
    *stopping = true;
    log->info("{}: stopping", signal == SIGTERM ? "SIGTERM" : "SIGINT");
  } else {
    log->critical("{}", error);
    code = exit_failure;
  }
  self.manager.stopping();
  watch_stop(self.signals, log, [env] {
    auto awaited = env->awaited->locked();
    return awaited->is_busy(env->own_time()) || awaited->is_needed_by_peer();
  });
  env->awaited->locked()->begin_stop();
  if (code == exit_ok)
    leave_orderly(root, clients, published->get()->members.size() > 1);
  clients.stop();
  wait_for_stopping_peers(*env);
  {
    caf::scoped_actor waiting{system};
    waiting->send(root, stop_request{});
    waiting->wait_for(root);
  }
  links.stop();
  backend.reset();
  root = nullptr;
  return code;
}

} // namespace

int run_node(const config::cluster_config& file, const std::string& node_name, const start_options& start) {
  auto config = file;
  const auto* me = config.find_node(node_name);
  auto signals = block_signals();
  std::string error;
  auto log = make_log(config, node_name, error);
  if (!log)
    return refuse(config, {{"logging.file", error, "a file that can be written, or null"}});
  report_crashes(log);
  auto own_tls = tls::credentials::open(config, node_name);
  if (!own_tls.problems.empty())
    return refuse(config, own_tls.problems);
  auto secret = config::peer_secret::open(config);
  if (!secret.problems.empty())
    return refuse(config, secret.problems);
  const process self{log, signals, own_tls.made, secret.made, start.recovery_password, start.hooks};
  if (start.hooks != nullptr)
    start.hooks->use_log(log);
  std::optional<join_client> joining;
  if (start.join)
    joining.emplace(config, *me, *start.join, log, signals, start.hooks);
  auto shape = kept_shape(me->data_dir);
  if (!shape.error.empty())
    return refuse(config, check_start(config, node_name));
  auto empty = storage::read_identity(me->data_dir);
  std::optional<running_cluster> running;
  if (!joining && !shape.shape && !empty.record && empty.what.ok() && config.nodes.size() > 1 &&
      check_host(config, node_name).empty())
    running = find_running_cluster(config, *me);
  if (running && running->ring) {
    log->info("{} is a member of cluster {}, which runs, and begins with an empty data_dir", me->name, config.cluster);
    if (auto parsed = config::parse_shape(running->shape, "what the cluster says"); parsed.config) {
      config.partitions = parsed.config->partitions;
      config.buckets = parsed.config->buckets;
    }
  } else if (running) {
    log->warn("cluster {} runs at {}:{}, and {} is no member of it: it waits to become one, as with --join",
              config.cluster, running->member.host, running->member.port, me->name);
    joining.emplace(config, *me, running->member, log, signals);
  }
  auto is_new = !shape.shape;
  auto path = config::node_path(config, node_name);
  if (auto problems = joining ? config::check_ports(*me, path) : std::vector<config::problem>{}; !problems.empty())
    return refuse(config, problems);
  if (joining && is_new)
    if (auto end = self.wait_for_cluster(*me, [&] { return joining->fetch_shape(shape.shape.emplace()); });
        end != join_end::done)
      return end == join_end::stopped ? exit_ok : exit_configuration;
  if (shape.shape)
    shape.error = take_shape(config, *shape.shape, is_new ? "what the cluster says" : me->data_dir + "/joined.json");
  if (!shape.error.empty()) {
    fmt::print(stderr, "{}\n", shape.error);
    return exit_configuration;
  }
  take_recorded(config, me->data_dir);
  auto identity = identity_of(config, node_name);
  auto problems = check_host(config, node_name);
  if (!problems.empty())
    return refuse(config, problems);

  prefer_batches(*log);
  config::share_memory(config, me->host, config::usable_memory());
  config::share_cores(config, me->host, config::usable_cores());
  raise_file_limit(config, *log);
  auto directory = storage::open_data_directory(me->data_dir, identity, storage::current_boot_id());
  if (!directory.opened)
    return refuse(
        config, {{path + ".data_dir", directory.what.error, "a directory of this node of this cluster, or a new one"}});
  if (directory.opened->created())
    log->info("{} begins with an empty database in {}", me->name, std::filesystem::absolute(me->data_dir).string());
  if (directory.opened->copied())
    log->warn(
        "{} is a copy of the directory that was used last: this node goes on under a new replica id, and is refilled "
        "from its peers before it answers reads",
        me->data_dir);
  storage::rocksdb_options options;
  options.cache_bytes = size_t{*config.storage.cache_mb} << 20;
  options.memtable_bytes = size_t{config.storage.memtable_mb} << 20;
  options.background_threads = static_cast<int>(config.storage.background_threads);
  if (rlimit files{}; ::getrlimit(RLIMIT_NOFILE, &files) == 0)
    options.table_files_max = storage::table_files_for(files.rlim_cur);
  options.warn = [&log](const std::string& what) { log->warn("{}", what); };
  auto disks = std::make_shared<disk_levels>();
  options.reserve_bytes = uint64_t{config.storage.reserve_mb} << 20;
  options.tell_space = [disks](const protocol::disk_state& state) { disks->set_own(state); };
  auto store = storage::open_rocksdb(directory.opened->database_path(), options, directory.opened->created());
  if (!store.opened) {
    log->critical("{}", store.what.error);
    return exit_failure;
  }
  auto was_let_in = [&store] { // Or it cannot be told: the node finds out what is wrong.
    auto agreed = load_ring_record(*store.opened);
    return agreed.record || !agreed.error.empty();
  };
  if (!joining && !is_new && !was_let_in()) {
    running_cluster found;
    if (auto end =
            self.wait_for_cluster(*me, [&] { return wait_for_running_cluster(config, *me, *log, signals, found); });
        end != join_end::done)
      return end == join_end::stopped ? exit_ok : exit_configuration;
    joining.emplace(config, *me, found.member, log, signals);
  }
  if (joining && is_new)
    if (auto failed = keep_shape(me->data_dir, *shape.shape); !failed.empty()) {
      log->critical("{}", failed);
      return exit_failure;
    }
  auto code = serve(file, config, *me, std::move(store.opened), *directory.opened, self, joining ? &*joining : nullptr,
                    running, disks);
  if (code == exit_ok) {
    auto marked = directory.opened->mark_clean();
    if (!marked.ok()) {
      log->error("{}", marked.error);
      code = exit_failure;
    }
  }
  return code;
}

} // namespace crema
