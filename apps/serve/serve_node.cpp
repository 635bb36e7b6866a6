// One node of `crema serve`: decides whether it founds a cluster or belongs to one, and runs it.
#include "apps/cluster/local_node.hpp"
#include "apps/commands.hpp"
#include "apps/node/join.hpp"
#include "apps/node/process.hpp"
#include "apps/node/start_checks.hpp"
#include "apps/serve/data_choice.hpp"
#include "apps/serve/named_node.hpp"
#include "apps/serve/serve_config.hpp"
#include "apps/serve/serve_hooks.hpp"
#include "apps/serve/serve_network.hpp"
#include "base/saved_text.hpp"
#include "base/text.hpp"
#include "gateway/acl/acl_file.hpp"
#include "gateway/acl/passwords.hpp"
#include "storage/identity_file.hpp"

#include <fmt/format.h>

#include <algorithm>

namespace crema::cli::serving {

namespace {

/// Empty unless --bind has named this machine, and /etc/hosts has made a loopback address of that.
std::string warning_of_own_name(const serve_options& options) {
  if (options.bind != std::vector<std::string>{own_name_address})
    return {};
  return fmt::format("this node listens only on {}, which /etc/hosts gives to this machine's own name, and which no "
                     "other machine reaches. Leave out --bind, or give it a network address",
                     own_name_address);
}

result<void> check_join(const serve_options& options, const config::address& advertised) {
  auto places = listed_places(options, options.join, advertised);
  auto is_own = [](const join_place& x) { return x.what == join_place::kind::own; };
  if (!options.founds_together() && std::all_of(places.begin(), places.end(), is_own))
    return fail(fmt::format("--join: {} is this node itself. List all nodes, or give their number with --nodes if the "
                            "name stands for several. Nodes on one machine need their own --port and --dir",
                            config::to_string(options.join.front())));
  auto cause = warning_of_own_name(options);
  if (cause.empty() && !is_unreachable(options, advertised.host))
    return {};
  for (const auto& x : places) // The other names of a list may get their addresses later.
    if ((x.what == join_place::kind::unresolved && !options.founds_together()) ||
        (x.what == join_place::kind::listed && !is_this_machine(x.where.host)))
      return fail(fmt::format("--join: {} cannot reach this node at {}{}", x.where.host, advertised.host,
                              cause.empty() ? ". Set --bind and --advertise to a network address" : ": " + cause));
  return {};
}

/// A first node may have no --join. If it loses its directory, only the calls of the other members show that it must
/// not found a second cluster. @returns true if a member calls.
result<bool> is_called_by_member(const serve_options& options, const config::cluster_config& config,
                                 const std::string& secret) {
  CREMA_TRY(auto call, listen_for_members(config, secret));
  if (call && call->node.empty())
    return fail(
        fmt::format("a node at {} expects a member of its cluster here, but {} is empty, and this node does not "
                    "have that cluster's secret or certificate. To take that place again, start with the "
                    "cluster's --secret. To found a new cluster, stop the old one or choose another --port",
                    call->host, options.dir));
  return call.has_value();
}

/// A changed --join is taken as the new address of the member that has answered at the old one (serve_hooks::on_start),
/// unless it is a name for a known member.
void note_join(const config::address& join, serve_record& record) {
  auto is_named = [hosts = numeric_hosts(join.host)](const config::address& member) {
    return std::find(hosts.begin(), hosts.end(), member.host) != hosts.end();
  };
  if (record.join && record.join->host != join.host &&
      std::any_of(record.members.begin(), record.members.end(), is_named))
    record.contact.clear();
  record.join = join;
}

/// True if nodes with the file `kept` would refuse a node with the file `given`.
bool is_new_secret(const std::string& given, const std::string& kept) {
  auto now = config::peer_secret::parse(given), before = config::peer_secret::parse(kept);
  return now && before && !contains(before->secrets, now->secrets.front());
}

/// A password in the environment or in a flag often comes from a file. If an older release has stored it with that
/// file's line end, it stays so, because clients use it.
result<std::string> password_of(const serve_options& options, const serve_record& record,
                                std::vector<std::string>& warnings) {
  const auto& given = options.password;
  if (given.empty() || options.password_is_literal)
    return given;
  auto read = read_password(given);
  auto is_changed = !read || read->text != given;
  if (auto last = record.password.value_or("");
      is_changed && !last.empty() && gateway::acl::fits(last, gateway::acl::digest_of(given))) {
    warnings.emplace_back("requirepass has a line end, a comment or a byte order mark, which an older release has "
                          "stored as a part of the password. Remove it here and at the clients");
    return given;
  }
  if (!read)
    return fail("requirepass " + read.error().text);
  if (!read->doubt.empty())
    warnings.push_back("requirepass " + read->doubt);
  else if (is_changed)
    warnings.emplace_back("requirepass has a line end, a comment or a byte order mark. Clients must leave that out");
  return read->text;
}

/// Invariant: a node founds a cluster alone only if nothing says that it has belonged to one or has tried to join one.
/// @param warnings gets what the user should know about the decision.
result<void> settle_role(const serve_options& options, const config::cluster_config& config, bool is_new,
                         serve_directory& directory, std::vector<std::string>& warnings) {
  auto& record = directory.record;
  CREMA_TRY(auto kept, directory.kept_secret());
  auto has_secret = !options.secret.empty() || !kept.empty();
  auto has_join = !options.join.empty();
  if (has_join && is_new)
    CREMA_CHECK(check_join(options, {config.nodes.front().host, config.nodes.front().resp_port}));
  if (auto warning = warning_of_own_name(options); !warning.empty())
    warnings.push_back(std::move(warning));
  record.joins = record.joins || kept_shape(data_dir_in(directory.path())).shape.has_value() ||
                 (is_new && (has_join || !record.members.empty()));
  if (options.founds_together())
    record.join.reset();
  else if (has_join && record.joins)
    note_join(options.join.front(), record);
  if (is_new && !record.joins && options.local_nodes == 0 && !options.check_only) {
    CREMA_TRY(record.joins, is_called_by_member(options, config, options.secret.empty() ? kept : options.secret));
  }
  if (!has_secret && (record.joins || !record.members.empty()))
    return fail("the cluster secret is missing. Pass it with --secret, --secret-file or CREMA_SECRET: every member has "
                "it in the file cluster-secret in its --dir");
  if (is_new && record.joins && !has_join)
    warnings.push_back(fmt::format("this node belongs to an existing cluster, and joins it. To found a new cluster "
                                   "instead, stop the old one and start with an empty --dir in place of {}",
                                   options.dir));
  CREMA_TRY(auto secret, directory.keep_secret(options.secret));
  if (!record.members.empty() && is_new_secret(secret, kept))
    warnings.emplace_back("the cluster secret has changed since the last start, so the other nodes must accept it too. "
                          "To rotate it, first give all nodes the old one and the new one, on two lines");
  return directory.save();
}

/// Chooses the name of the node, and makes its configuration. @param stored_name empty if the node has no data.
result<config::cluster_config> config_at(const serve_options& options, const std::string& host,
                                         const std::string& stored_name, serve_directory& directory) {
  auto& record = directory.record;
  record.host = options.advertise ? "" : host;
  auto advertised = options.advertise.value_or(config::address{host, options.port});
  if (!stored_name.empty())
    record.name = stored_name;
  else if (!options.name.empty() || record.members.empty())
    record.name = options.name.empty() ? name_for(advertised) : options.name;
  if (!options.name.empty() && options.name != record.name)
    return fail(fmt::format("--name: the node in {} is called {}, and cannot be renamed", options.dir, record.name));
  return serve_config(options, directory, advertised);
}

bool is_member_as(const serve_options& options, const config::cluster_config& config) {
  const auto& me = config.nodes.front();
  auto replies = ask_places(options, config, listed_places(options, options.join, {me.host, me.resp_port}));
  return std::any_of(replies.begin(), replies.end(), [&](const peer_reply& x) {
    return x.ring && x.ring->find(name_in(*x.ring, options, me)) != nullptr;
  });
}

result<int> check_node(const serve_options& options, config::cluster_config config, bool is_new, serve_hooks& hooks) {
  config.peers.secret_file.clear(); // The secret has been checked, and only a start writes its file.
  const auto& me = config.nodes.front();
  hooks.use_log(std::make_shared<spdlog::logger>(me.name)); // It has no sink, so the log file stays as it is.
  auto problems = check_start_and_data(config, me.name, &hooks);
  complain(config.file, problems);
  if (!problems.empty())
    return int{exit_usage};
  if (hooks.loads_data() || (is_new && options.founds_together()))
    CREMA_CHECK(check_files_to_load(options));
  std::cout << fmt::format("ok: {} can start, with its data in {}\n", me.name, me.data_dir);
  return int{exit_ok};
}

result<int> start_and_run(serve_options options) {
  start_options start;
  CREMA_TRY(start.recovery_password, read_recovery_password(options.recovery_file));
  CREMA_CHECK(check_own_ports(options));
  CREMA_TRY(auto warnings, check_other_directories(options));
  CREMA_TRY(auto directory, serve_directory::open(options.dir, options.check_only));
  CREMA_TRY(options.password, password_of(options, directory.record, warnings));
  auto identity = storage::read_identity(data_dir_in(directory.path()));
  if (!identity.what.ok())
    return fail(identity.what.error);
  auto is_new = !identity.record;
  CREMA_TRY(auto of_origin, check_origin(options, is_new, directory));
  warnings.insert(warnings.end(), of_origin.begin(), of_origin.end());
  auto stored_name = is_new ? "" : identity.record->who.node;
  if (is_new || !directory.record.has_served())
    directory.record.sharded = options.sharded;

  // The name in a list of --join still leads to the node when its address has changed.
  auto detected = options.advertise ? "" : own_host(options, directory.record.host);
  auto listed = options.advertise || detected == directory.record.host ? "" : own_host_in_list(options);
  CREMA_TRY(auto config, config_at(options, listed.empty() ? detected : listed, stored_name, directory));
  if (!gateway::acl::has_administrator(gateway::acl::user_table{options.redis.users.stored},
                                       config.tls && config.tls->certificates_log_in()))
    warnings.emplace_back(
        "no user of this node's configuration can log in and run ACL SETUSER, and `crema ctl` and the other "
        "tools may lack rights too. To get an administrator, add a user with +@all and restart");
  other_cluster other{options, config, directory};
  CREMA_CHECK(other.check_start(is_new));
  CREMA_CHECK(settle_role(options, config, is_new, directory, warnings));
  if (is_new && !listed.empty() && listed != detected &&
      !options.check_only) { // It may be a member from before the list.
    CREMA_TRY(auto by_address, config_at(options, detected, stored_name, directory));
    CREMA_TRY(config, config_at(options, is_member_as(options, by_address) ? detected : listed, "", directory));
    CREMA_CHECK(directory.save());
  }

  serve_hooks hooks{options, config, directory, other, is_new, std::move(warnings)};
  if (options.check_only)
    return check_node(options, config, is_new, hooks);
  start.hooks = &hooks;
  start.members = directory.record.members;
  start.acl_file = options.redis.acl_file;
  if (!options.secret.empty())
    start.secret_file = options.secret_file;
  if (directory.record.joins)
    start.join.emplace();
  auto of_node = config;
  // The hooks store these two in the ring, and only those values count.
  of_node.vacate_after = {};
  of_node.slots_by_owner = false;
  auto code = run_node(of_node, config.nodes.front().name, start);
  if (!other.is_found())
    return code;
  CREMA_CHECK(other.rejoin_if_empty());
  return node_misconfigured;
}

} // namespace

int serve_node(const serve_options& options) {
  auto code = start_and_run(options);
  return code ? *code : misused(code.error().text);
}

} // namespace crema::cli::serving
