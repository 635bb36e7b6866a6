#include "apps/serve/serve_hooks.hpp"

#include "apps/node/restart.hpp"
#include "apps/serve/cluster_age.hpp"
#include "apps/serve/redis/redis_files.hpp"
#include "apps/serve/serve_network.hpp"
#include "base/text.hpp"
#include "config/listen.hpp"
#include "config/loose_json.hpp"
#include "protocol/ring/cluster_clients.hpp"
#include "protocol/topology/topology_growth.hpp"
#include "protocol/topology/topology_roles.hpp"
#include "storage/identity_file.hpp"

#include <fmt/format.h>

#include <algorithm>

namespace crema::cli::serving {

namespace {

given_settings settings_in(const serve_options& options, const config::cluster_config& config) {
  const auto& redis = options.redis;
  given_settings given{redis.cluster, redis.users, redis.user_rules, options.password};
  if (config.cluster_enabled)
    given.settings[protocol::setting::cluster_enabled] = *config.cluster_enabled ? "yes" : "no";
  if (options.slots_by_owner.has_value() || config.slots_by_owner)
    given.settings[protocol::setting::cluster_clients] = protocol::cluster_clients_word(config.slots_by_owner);
  if (options.vacate_after || config.vacate_after.count() != 0)
    given.settings[protocol::setting::vacate_after] = std::to_string(config.vacate_after.count());
  if (!redis.disabled.names.empty())
    given.settings[disabled_commands_setting] =
        joined(redis.disabled.names, " ", [](const auto& x) { return to_upper(x); });
  given.has_redis_conf = redis.has_file;
  given.has_acl_file = !redis.acl_file.empty();
  given.certificates_log_in = config.tls && config.tls->certificates_log_in();
  return given;
}

std::string change_in_words(const protocol::user_change& x) {
  if (x.is_setting)
    return x.name + " is " + (x.after.empty() ? "at its default" : x.after);
  return "user " + x.name + (x.after.empty() ? " is removed" : " is stored");
}

void record_changes(const std::vector<protocol::user_change>& changes, const node_hooks::record_fn& record) {
  std::map<protocol::event_kind, std::vector<std::string>> by_kind;
  for (const auto& x : changes)
    by_kind[x.is_setting ? protocol::event_kind::config : protocol::event_kind::user].push_back(change_in_words(x));
  for (const auto& [kind, words] : by_kind)
    record({kind, "the cluster follows this node's configuration: " + joined(words, ", ")});
}

/// Empty if the node has loaded no data of Redis.
std::string loaded_fingerprint(const serve_record& record) {
  auto origin = record.origin.value_or(data_origin{});
  if (origin.loaded.empty() || !glance_at_file(origin.loaded).has_data)
    return {};
  return state_of_file(origin.loaded, origin.files[origin.loaded]).content;
}

} // namespace

serve_hooks::serve_hooks(const serve_options& options, const config::cluster_config& config, serve_directory& directory,
                         other_cluster& other, bool is_new, std::vector<std::string> warnings)
    : options_(options), config_(config), directory_(directory), other_(other),
      search_(options, config, directory.record), is_new_(is_new), warnings_(std::move(warnings)) {}

void serve_hooks::use_log(std::shared_ptr<spdlog::logger> log) {
  log_ = std::move(log);
  if (!options_.check_only && options_.redis.config.contains("/logging/file"_json_pointer))
    fmt::print(stderr, "crema: running in the foreground, with the log in {}\n", config_.logging.file.value_or(""));
  for (const auto& warning : options_.redis.warnings)
    log_->warn("{}", warning);
  for (const auto& warning : warnings_)
    log_->warn("{}", warning);
}

result<std::optional<config::address>> serve_hooks::find_member() {
  if (options_.local_nodes > 0 && !options_.join.empty()) // --nodes passes the peer address.
    return options_.join.front();
  CREMA_TRY(auto member, search_.look(log_));
  if (const auto& ring = search_.ring(); member && ring)
    CREMA_CHECK(take_name_in(*ring));
  if (!member) {
    directory_.record.joins = false;
    CREMA_CHECK(directory_.save());
    log_->info("all {} nodes are new, so this one founds the cluster", search_.founders());
  }
  return member;
}

/// The name is a part of the node's configuration, so a node that takes another one starts again.
result<void> serve_hooks::take_name_in(const protocol::ring& ring) {
  auto& record = directory_.record;
  auto name = name_in(ring, options_, me());
  if (name == me().name || storage::read_identity(me().data_dir).record)
    return {};
  record.name = name;
  note_members(ring); // A node that remembers members keeps its name.
  CREMA_CHECK(directory_.save());
  log_->info("the member at this address is called {}, so this node starts again under that name", name);
  log_->flush();
  return start_program_again();
}

node_hooks::addresses serve_hooks::find_moved(const node_view& node) {
  join_check_.poll(node, *log_);
  return moved_.poll(node);
}

void serve_hooks::on_answer(const std::string& member) {
  auto& record = directory_.record;
  if (record.join && record.contact.empty() && (search_.is_found_at_join() || options_.local_nodes > 0))
    record.contact = member;
  save_record();
}

/// True if this node has run alone, and --join leads to a cluster.
bool serve_hooks::finds_another_cluster(const protocol::ring& ring) const {
  if (is_new_ || directory_.record.joins || ring.members.size() > 1)
    return false;
  if (!options_.founds_together())
    return !options_.join.empty();
  auto replies = ask_places(options_, config_, listed_places(options_, options_.join, {me().host, me().resp_port}));
  return std::any_of(replies.begin(), replies.end(), std::mem_fn(&peer_reply::is_of_cluster));
}

unexpected serve_hooks::refuse_merge() const {
  return fail(fmt::format("--join: {} holds a cluster of its own, and two clusters cannot be merged. To join, use an "
                          "empty --dir. To keep this data, start without --join",
                          options_.dir));
}

result<node_hooks::addresses> serve_hooks::on_start(const protocol::ring& ring) {
  const auto& record = directory_.record;
  if (finds_another_cluster(ring))
    return refuse_merge();
  if (!options_.redis.serves_tcp && ring.members.size() > 1)
    return fail(cluster_needs_port);
  settings_ = std::make_unique<settings_merge>(settings_in(options_, config_), record, ring);
  if (const auto* known = ring.find(me().name); known != nullptr && !me().zone.empty() && known->zone != me().zone)
    log_->warn("--zone is read only at the first start, so this node is not in zone {0}. To move it: crema ctl plan "
               "set-zone {1} {0}",
               me().zone, me().name);
  if (options_.sharded &&
      std::none_of(ring.buckets.begin(), ring.buckets.end(), std::mem_fn(&protocol::bucket::is_sharded))) {
    constexpr const char* why = "--sharded: this cluster was founded without it. Leave the option out, and shard "
                                "each db that needs it while the cluster runs: crema ctl bucket shard DB";
    if (!record.joins)
      return fail(why);
    log_->warn("{}", why); // The node is a member by now, and the cluster counts on it.
  }
  if (!is_new_ && !options_.check_only && !options_.join.empty() && options_.local_nodes == 0 &&
      ring.members.size() > 1)
    CREMA_CHECK(join_check_.begin(options_, config_, ring));
  started_ = std::chrono::steady_clock::now();
  CREMA_TRY(loads_data_, load_.plan(ring, is_new_, *log_));
  note_members(ring);
  // A host name still leads to its member after all nodes have got new addresses, as containers do.
  auto is_there = [&record](const protocol::member& m) {
    return m.host == record.join->host && (m.resp_port == record.join->port || m.peer_port == record.join->port);
  };
  const auto* contact = ring.find(record.contact);
  if (contact == nullptr || !record.join || std::any_of(ring.members.begin(), ring.members.end(), is_there))
    return addresses{};
  return addresses{{contact->name, {record.join->host, contact->peer_port, contact->resp_port}}};
}

void serve_hooks::adjust(gateway::options& clients) {
  const auto& given = options_.redis;
  clients.tls_port = given.tls_port;
  clients.unix_socket = given.unix_socket;
  clients.unix_socket_permissions = given.unix_socket_permissions;
  if (!given.serves_tcp) { // The permissions of the socket may be all that protects the data.
    clients.serves_tcp = false;
    clients.resp.port = 0;
    clients.serves_http = options_.http_port.has_value();
  }
  clients.disabled = given.disabled;
  clients.acl_file_has_all_channels = given.all_channels;
  clients.on_acl_load = [this](const auto& users) { note_acl_load(*users); };
  clients.slowlog_slower_than_us = given.slowlog_slower_than_us;
  clients.slowlog_entries_max = given.slowlog_entries_max;
  clients.latency_threshold_ms = given.latency_threshold_ms;
  clients.tracking_keys_max = given.tracking_keys_max;
  clients.idle_timeout_s = given.idle_timeout_s;
}

result<void> serve_hooks::load_data(const cli::redis_url& node) {
  CREMA_CHECK(load_.run(node, log_));
  started_ = std::chrono::steady_clock::now();
  return {};
}

void serve_hooks::take_outcome(const record_fn& record) {
  planned_epoch_ = 0;
  auto told = nlohmann::json::parse(outcome_.get(), nullptr, false);
  agreed_epoch_ = config::number_in(told, "epoch");
  auto why = config::text_in(told, "error");
  // A rolling upgrade goes on only when this node serves. The last node to be upgraded then stores the budget.
  if (told.contains("needs_upgrade") && settings_->postpone_budget())
    log_->warn("maxmemory and its policy have no effect yet: {}", why);
  else if (why.empty())
    record_changes(asked_changes_, record);
  else if (!told.contains("outdated") && std::exchange(refusal_, why) != why)
    log_->warn("this node waits until the cluster has agreed on its options: {}. To go on now, restart without these "
               "edits: {}",
               why, joined(asked_changes_, ", ", change_in_words));
}

/// Nothing is proposed without a majority, so that `force-epoch` finds no change in progress.
bool serve_hooks::waits_for_majority(const node_view& view) {
  constexpr std::chrono::seconds links_take{3};
  if (is_new_ || view.ring->members.size() == 1 || protocol::cure_of_minority(*view.ring, view.is_up).empty())
    return false;
  if (std::chrono::steady_clock::now() - started_ >= links_take && !std::exchange(serves_unprepared_, true))
    log_->warn("these edits wait for a majority of the members: {}. This node opens its ports meanwhile, with the "
               "edited users and the stored settings",
               joined(asked_changes_, ", ", change_in_words));
  return true;
}

std::optional<node_hooks::user_edits> serve_hooks::waiting_edits() const {
  if (!serves_unprepared_)
    return std::nullopt;
  user_edits edits;
  for (const auto& x : asked_changes_)
    if (!x.is_setting)
      edits[x.name] = x.after;
  return edits;
}

bool serve_hooks::prepare(const node_view& view, client_backend& node, const record_fn& record) {
  const auto& ring = *view.ring;
  const std::lock_guard lock{record_mutex_};
  if (outcome_.valid()) {
    if (outcome_.wait_for(std::chrono::seconds{0}) != std::future_status::ready)
      return false;
    take_outcome(record);
  }
  if (ring.epoch < agreed_epoch_)
    return false;
  if (prepared_epoch_ != ring.epoch) {
    topology_order order;
    order.what = topology_order::kind::users;
    if (agreed_epoch_ != 0) // Else two nodes that start with different options would undo each other's for ever.
      asked_changes_.clear();
    else if (std::exchange(planned_epoch_, ring.epoch) != ring.epoch)
      asked_changes_ = settings_->changes_for(ring);
    if (!asked_changes_.empty() && waits_for_majority(view))
      return false;
    order.users = asked_changes_;
    if (!directory_.record.joins && !protocol::is_served(ring)) {
      order.users.push_back({protocol::setting::served, "", "on", true});
      auto now_ms = std::chrono::system_clock::now().time_since_epoch() / std::chrono::milliseconds{1};
      order.users.push_back({founded_at_setting, "", std::to_string(now_ms), true});
      if (auto file = loaded_fingerprint(directory_.record); !file.empty())
        order.users.push_back({loaded_file_setting, "", std::move(file), true});
      if (load_.loaded_bytes() > 0)
        order.users.push_back({loaded_bytes_setting, "", std::to_string(load_.loaded_bytes()), true});
    }
    if (!order.users.empty()) {
      auto answer = std::make_shared<std::promise<std::string>>();
      outcome_ = answer->get_future();
      node.topology(std::move(order), [answer](std::string json) { answer->set_value(std::move(json)); });
      return false;
    }
    prepared_epoch_ = ring.epoch;
  }
  if (waits_for_members(ring))
    return false;
  serves_unprepared_ = false;
  compare_settings(ring);
  settings_->note_in(directory_.record);
  save_record();
  return true;
}

void serve_hooks::note_acl_load(const gateway::acl::defined_users& users) {
  const std::lock_guard lock{record_mutex_};
  settings_->on_acl_load(users);
  settings_->note_in(directory_.record);
  save_record();
  compared_epoch_ = 0;
}

/// Logs each difference when it appears.
void serve_hooks::compare_settings(const protocol::ring& ring) {
  if (std::exchange(compared_epoch_, ring.epoch) == ring.epoch)
    return;
  auto known = std::exchange(differences_, settings_->differences_from(ring));
  for (const auto& [name, warning] : differences_)
    if (known[name] != warning)
      log_->warn("{}", warning);
}

std::string serve_hooks::differing_settings() const {
  std::vector<std::string> names;
  for (const auto& text : {join_check_.difference(), other_.difference()})
    if (!text.empty())
      names.push_back(text);
  if (serves_unprepared_)
    names.emplace_back("edits that wait for a majority");
  for (const auto& [name, warning] : differences_)
    names.push_back(name);
  return joined(names, ", ");
}

/// A cluster that begins with several nodes opens its ports when its first write gets all copies. The parent of a local
/// cluster notices a node that has died; other founders stop waiting for it.
bool serve_hooks::waits_for_members(const protocol::ring& ring) const {
  constexpr std::chrono::seconds founders_take_max{30};
  auto has_all = [&ring](size_t nodes) { return nodes == 0 || (!ring.job && ring.members.size() >= nodes); };
  return is_new_ && (!has_all(options_.local_nodes) ||
                     (!has_all(search_.founders()) && std::chrono::steady_clock::now() - started_ < founders_take_max));
}

result<void> serve_hooks::watch(const node_view& node) {
  const auto& ring = *node.ring;
  CREMA_CHECK(other_.check_calls(node, *log_));
  // Nodes that start at once miss each other in on_start(), so each asks again now that it answers. The result counts
  // at the next call, whose ring shows whether the answer came from a node that has joined meanwhile.
  if (std::exchange(has_found_another_, false) && ring.members.size() == 1)
    return refuse_merge();
  if (!std::exchange(has_greeted_, true)) {
    greet(node);
    has_found_another_ = finds_another_cluster(ring);
  }
  const std::lock_guard lock{record_mutex_};
  note_members(ring);
  if (compared_epoch_ != ring.epoch && settings_->note_later_values(ring, directory_.record))
    save_record();
  compare_settings(ring);
  auto safety =
      protocol::with_rejections(protocol::safety_of(ring, node.is_up, node.directories, node.stall, node.filling), ring,
                                node.is_up, node.rejecting);
  constexpr std::chrono::seconds links_take{2}; // A link that is just being made is not reported as a failure.
  auto now = std::chrono::steady_clock::now();
  if (std::exchange(safety_seen_, safety) != safety)
    safety_since_ = now;
  auto is_known = [&node](const protocol::member& m) { return node.is_up(m.id) && node.directories.contains(m.id); };
  auto is_certain =
      std::all_of(ring.members.begin(), ring.members.end(), is_known) || now - safety_since_ >= links_take;
  if (is_certain && std::exchange(safety_told_, safety) != safety)
    log_->info("{}", safety);
  return {};
}

void serve_hooks::on_stop(const storage::store& store) {
  if (other_.is_found())
    other_.weigh_data(store, *log_);
}

void serve_hooks::note_members(const protocol::ring& ring) {
  std::vector<config::address> others;
  for (const auto& m : ring.members)
    if (m.name != directory_.record.name && !m.host.empty())
      others.push_back({m.host, m.peer_port});
  if (std::exchange(directory_.record.members, others) != others)
    save_record();
}

void serve_hooks::save_record() {
  if (auto saved = directory_.save(); !saved)
    log_->error("{}", saved.error().text);
}

void serve_hooks::greet(const node_view& node) const {
  const auto& ring = *node.ring;
  if (!options_.redis.serves_tcp) {
    log_->info("Ready to accept connections at {} only, and the data is in {}. `crema ctl`, `crema backup` and the "
               "other tools need a port, and HTTP needs --http-port",
               options_.redis.unix_socket, directory_.path());
    return;
  }
  auto advertised = config::to_string({me().host, me().resp_port});
  log_->info("Ready to accept connections on port {}, advertised as {}. Other nodes use port {}, HTTP is on {}, and "
             "the data is in {}",
             options_.port, advertised, me().peer_port, config::to_string({me().http_host, me().http_port}),
             directory_.path());
  log_->info("the id of the cluster is {}", protocol::cluster_id_of(node.origin));
  auto is_local = config::is_local_only(me().listen_host);
  if (!is_local && !needs_login(ring.users))
    log_->warn("{}", config_.protected_mode.value_or(false)
                         ? "without a password, only clients on this machine are served. Start with --requirepass"
                         : "there is no password and no protected mode, so anybody who reaches this port has all data");
  if (options_.password.empty() && options_.redis.users.stored.empty() && needs_login(ring.users))
    log_->info("clients need the password that is stored in the cluster, although this node has no --requirepass. "
               "`crema ctl password` changes it");
  if (ring.members.size() >= protocol::served_copies)
    return;
  if (is_unreachable(options_, me().host))
    log_->info("other machines cannot join, because this node is at {}. Set --bind and --advertise", me().host);
  auto port = options_.peer_port.value_or(me().resp_port);
  log_->info("to add a node, run: crema serve --join {} --secret SECRET (the secret is in {})",
             port == default_port ? me().host : config::to_string({me().host, port}), directory_.secret_file());
}

} // namespace crema::cli::serving
