// Starts a node: checks the host, opens the data directory and the store, finds the ring, and hands over to
// running_node.
#include "apps/node/run_node.hpp"

#include "actors/crash_report.hpp"
#include "actors/node/node_setup.hpp"
#include "apps/node/damaged_node.hpp"
#include "apps/node/file_limit.hpp"
#include "apps/node/join.hpp"
#include "apps/node/logging.hpp"
#include "apps/node/process.hpp"
#include "apps/node/running_node.hpp"
#include "apps/node/scheduling.hpp"
#include "apps/node/start_checks.hpp"
#include "config/founding.hpp"
#include "config/host_check.hpp"
#include "config/share_of_cores.hpp"
#include "config/share_of_memory.hpp"
#include "storage/data_directory.hpp"
#include "storage/identity_file.hpp"
#include "storage/rocksdb_store.hpp"

#include <fmt/format.h>

#include <cstdio>
#include <filesystem>
#include <random>

namespace crema {

namespace {

int refuse(const config::cluster_config& config, const std::vector<config::problem>& problems) {
  for (const auto& p : problems)
    fmt::print(stderr, "{}\n", config::to_string(config.file, p));
  return node_misconfigured;
}

uint64_t random_u64() {
  std::random_device random;
  return uint64_t{random()} << 32 | random();
}

/// Ends a start at an error of the store. @returns the exit code.
int end_start(const process& self, const config::cluster_config& config, storage::data_directory& directory,
              const std::string& error) {
  self.log->critical("{}", damage_summary(error));
  record_damage(self, directory, error, config.storage.on_damage != config::on_damage::salvage);
  return node_failed;
}

std::vector<peer_address> configured_peers(const config::cluster_config& config, const std::string& node_name,
                                           const start_options& start) {
  auto peers = start.members;
  for (const auto& n : config.nodes)
    if (n.name != node_name)
      peers.push_back({n.host, n.peer_port});
  if (start.join && start.hooks == nullptr)
    peers.push_back(*start.join);
  return peers;
}

/// Finds the ring in the store or gets one, and runs the node with it. @returns the exit code.
/// @param file the configuration as it was read; `config` is what the cluster began with.
int run_on_store(const config::cluster_config& file, const config::cluster_config& config,
                 const config::node_config& me, const std::shared_ptr<storage::store>& store,
                 storage::data_directory& directory, history_keeper& history, const process& self, join_client* joining,
                 const std::optional<running_cluster>& running, shared_handle shared) {
  const auto& log = self.log;
  auto incarnation = random_u64();
  auto own = own_directory(*store, incarnation, directory.copied());
  if (!own.error.empty())
    return end_start(self, config, directory, own.error);
  auto known = load_ring_record(*store);
  if (!known.error.empty())
    return end_start(self, config, directory, known.error);
  if (joining != nullptr && !known.record) {
    if (auto end = self.wait_for_cluster(me, [&] { return joining->become_member(*store, own.id); });
        end != join_end::done)
      return end == join_end::stopped ? node_ok : node_misconfigured;
  } else if (running && running->ring && !known.record) {
    if (auto failed = adopt_ring(*store, *running->ring); !failed.empty())
      return end_start(self, config, directory, failed);
  }
  // Two clusters that one `crema serve` command line founds must not take each other's nodes for their own.
  auto ring = load_or_claim_ring(*store, config, self.hooks != nullptr ? random_u64() : 0);
  if (!ring.ring) {
    auto code = end_start(self, config, directory, ring.error);
    return ring.misconfigured ? node_misconfigured : code;
  }
  if (has_left(*store, *ring.ring, me.name, own.id)) {
    log->critical("{}", former_member_text(config, me, *ring.ring));
    return node_misconfigured;
  }
  if (self.hooks == nullptr)
    for (const auto& p : config::differences(file, me.name, *ring.ring))
      log->warn("{}", config::to_string(file.file, p));
  auto places = self.hooks != nullptr ? self.hooks->on_start(*ring.ring) : node_hooks::addresses{};
  if (!places) {
    log->critical("{}", places.error().text);
    return node_misconfigured;
  }
  auto clocks = store->load_clocks();
  if (!clocks.what.ok())
    return end_start(self, config, directory, clocks.what.error);
  auto founded = config;
  founded.buckets = config::before_sharding(config.buckets, *ring.ring);
  auto env = make_env(std::move(founded), me.name, ring.ring, ring.origin, std::move(shared));
  if (ring.ring->epoch > 1) // Before that, who has other buckets might lose what is written to them.
    for (const auto& buckets : config::buckets_once_filed(file.buckets, env->config.buckets, *ring.ring))
      env->known_as.insert(fingerprint_with(*env, buckets));
  env->incarnation = incarnation;
  env->release = CREMA_VERSION;
  env->restored = directory.copied();
  env->copy_id = directory.copy_id();
  env->clean_copy = directory.clean_copy();
  env->log = log;
  env->shared.write().sentinel.emplace(env->self);
  auto clock = env->shared.pointer_to(env->shared.write().clock.emplace());
  env->wall_micros = [clock] { return clock->now(); };

  auto filed = std::move(*places);
  for (const auto& n : file.nodes)
    filed[n.name] = {n.host, n.peer_port, n.resp_port};
  if (auto failed = env->shared.write().addresses.begin(*store, *ring.ring, env->self, filed[me.name], filed);
      !failed.empty())
    return end_start(self, config, directory, failed);
  auto code = running_node{self, me, directory, history, store, std::move(env), std::move(clocks.clocks)}.run();
  if (self.hooks != nullptr)
    self.hooks->on_stop(*store);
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
  auto uses_tls = config.tls && config.tls->peers != tls::use::off;
  auto watch =
      std::make_shared<secret_watch>(secret.made && secret.made->required() && !uses_tls ? secret.made.get() : nullptr,
                                     start.secret_file.value_or(config::peer_secret::file_of(config)));
  process self{log, signals, own_tls.made, secret.made, watch, start.recovery_password, start.acl_file, start.hooks};
  if (start.hooks != nullptr)
    start.hooks->use_log(log);
  history_keeper history{me->data_dir, configured_peers(config, node_name, start), *log};
  auto last_run = storage::read_identity(me->data_dir);
  if (last_run.record && !last_run.record->damage.empty()) {
    if (config.storage.on_damage != config::on_damage::salvage)
      return repair_node(self, config, *me, history, last_run.record->damage);
    self.salvaged_damage = last_run.record->damage;
    if (auto code = salvage_node(self, config, *me, history))
      return *code;
  }
  std::optional<join_client> joining;
  if (start.join)
    joining.emplace(config, *me, *start.join, log, signals, start.hooks);
  auto shape = kept_shape(me->data_dir);
  if (!shape.error.empty())
    return refuse(config, check_start(config, node_name));
  std::optional<running_cluster> running;
  if (!joining && history.rejoins()) {
    auto end =
        self.wait_for_cluster(*me, [&] { return find_cluster_again(self, config, *me, history, running.emplace()); });
    if (end != join_end::done)
      return end == join_end::stopped ? node_ok : node_misconfigured;
    if (running && kept_shape(me->data_dir + "/damaged").shape) // It has joined once, so its file may lack the shape.
      joining.emplace(config, *me, running->member, log, signals);
  } else if (!joining && !shape.shape && !last_run.record && last_run.what.ok() && config.nodes.size() > 1 &&
             check_host(config, node_name).empty()) {
    running = find_running_cluster(config, *me);
  }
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
  if (joining && is_new) {
    auto end = self.wait_for_cluster(*me, [&] { return joining->fetch_shape(shape.shape.emplace()); });
    if (end == join_end::stopped || end == join_end::refused)
      return end == join_end::stopped ? node_ok : node_misconfigured;
    if (end == join_end::founds) {
      joining.reset();
      shape.shape.reset();
    }
  }
  if (shape.shape)
    shape.error = take_shape(config, *shape.shape, is_new ? "what the cluster says" : me->data_dir + "/joined.json");
  if (!shape.error.empty()) {
    fmt::print(stderr, "{}\n", shape.error);
    return node_misconfigured;
  }
  take_recorded(config, me->data_dir);
  auto identity = identity_of(config, node_name);
  auto problems = check_host(config, node_name);
  if (!problems.empty())
    return refuse(config, problems);

  prefer_batches(*log);
  config::share_memory(config, me->host, config::usable_memory());
  config::share_cores(config, me->host, config::usable_cores());
  auto table_files = share_file_limit(config, *log);
  auto directory = storage::open_data_directory(me->data_dir, identity, storage::current_boot_id());
  if (!directory.opened)
    return refuse(
        config, {{path + ".data_dir", directory.what.error, "a directory of this node of this cluster, or a new one"}});
  if (last_run.record && !last_run.record->clean)
    if (auto noted = history.note_restart(); !noted)
      log->error("{}", noted.error().text);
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
  options.table_files_max = table_files;
  options.warn = [&log](const std::string& what) { log->warn("{}", what); };
  shared_handle shared;
  options.reserve_bytes = uint64_t{config.storage.reserve_mb} << 20;
  options.tell_space = [shared](const protocol::disk_state& state) { shared.write().disks.set_own(state); };
  auto store = directory.opened->open_store(options);
  if (!store.opened)
    return end_start(self, config, *directory.opened, store.what.error);
  auto was_let_in = [&store] { // Or it cannot be told: the node finds out what is wrong.
    auto agreed = load_ring_record(*store.opened);
    return agreed.record || !agreed.error.empty();
  };
  if (!joining && !is_new && !was_let_in()) {
    running_cluster found;
    if (auto end =
            self.wait_for_cluster(*me, [&] { return wait_for_running_cluster(config, *me, *log, signals, found); });
        end != join_end::done)
      return end == join_end::stopped ? node_ok : node_misconfigured;
    joining.emplace(config, *me, found.member, log, signals);
  }
  if (joining && is_new)
    if (auto failed = keep_shape(me->data_dir, *shape.shape); !failed.empty()) {
      log->critical("{}", failed);
      return node_failed;
    }
  auto code = run_on_store(file, config, *me, std::move(store.opened), *directory.opened, history, self,
                           joining ? &*joining : nullptr, running, shared);
  if (code == node_ok) {
    auto marked = directory.opened->mark_clean();
    if (!marked.ok()) {
      log->error("{}", marked.error);
      code = node_failed;
    }
  }
  return code;
}

} // namespace crema
