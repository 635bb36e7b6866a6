// One node of `crema serve`: decides whether it founds a cluster or belongs to one, and runs it.
#include "apps/cluster/local_node.hpp"
#include "apps/commands.hpp"
#include "apps/node/join.hpp"
#include "apps/serve/serve_config.hpp"
#include "apps/serve/serve_hooks.hpp"
#include "apps/serve/serve_network.hpp"
#include "config/listen.hpp"
#include "storage/identity_file.hpp"

#include <fmt/format.h>

#include <algorithm>

namespace crema::cli::serving {

namespace {

/// A node that has lost its disk gets its old name again, and so is refilled as the member that it was.
std::string name_for(const config::address& advertised) {
  constexpr size_t host_bytes_max = 58;
  auto name = advertised.host.substr(0, host_bytes_max);
  std::replace_if(
      name.begin(), name.end(), [](char c) { return c == ':' || c == '%'; }, '_');
  return name + "-" + std::to_string(advertised.port);
}

result<void> check_join(const serve_options& options, const config::address& advertised) {
  const auto& member = *options.join;
  auto is_own_port = member.port == options.port || member.port == options.own_peer_port();
  auto is_bound = std::any_of(options.bind.begin(), options.bind.end(), [&member](const std::string& host) {
    return is_any_address(host) || host == member.host;
  });
  if (member == advertised || (is_own_port && is_bound && is_this_machine(member.host)))
    return fail(fmt::format("--join: {} is this node itself. Start the first node without --join, and give further "
                            "nodes on one machine their own --port and --dir",
                            config::to_string(member)));
  if (config::is_local_only(advertised.host) && !is_this_machine(member.host))
    return fail(fmt::format("--join: {} cannot reach this node at {}. Set --bind and --advertise to a network address",
                            member.host, advertised.host));
  return {};
}

/// The first node of a cluster has no --join. If it loses its directory, only the calls of the other members show that
/// it must not found a second cluster.
result<void> look_for_own_cluster(const serve_options& options, const config::address& advertised, bool has_secret,
                                  serve_record& record) {
  auto caller = listen_for_members(options);
  if (!caller)
    return {};
  if (!has_secret || is_this_machine(*caller))
    return fail(fmt::format("a node at {0} expects a member of its cluster here, but {1} is empty. To take that place "
                            "again, start with --join {0}:PORT and the cluster's --secret. To found a new cluster, "
                            "stop the old one or choose another --port",
                            *caller, options.dir));
  record.joins = true;
  record.join = config::address{*caller, advertised.port};
  return {};
}

/// A changed --join is taken as the new address of the member that has answered at the old one (serve_hooks::on_start),
/// unless it is a name for a known member.
void note_join(const config::address& join, serve_record& record) {
  auto is_named = [&join](const config::address& member) { return resolves_to(join.host, member.host); };
  if (record.join && record.join->host != join.host &&
      std::any_of(record.members.begin(), record.members.end(), is_named))
    record.contact.clear();
  record.join = join;
}

/// Invariant: a node founds a cluster only if nothing says that it has belonged to one or has tried to join one.
/// @param warnings gets what the user should know about the decision.
result<void> settle_role(const serve_options& options, const config::address& advertised, bool is_new,
                         serve_directory& directory, std::vector<std::string>& warnings) {
  auto& record = directory.record;
  CREMA_TRY(auto kept, directory.kept_secret());
  auto has_secret = !options.secret.empty() || !kept.empty();
  if (options.join && is_new)
    CREMA_CHECK(check_join(options, advertised));
  record.joins = record.joins || kept_shape(data_dir_in(directory.path())).shape.has_value() ||
                 (is_new && (options.join || !record.members.empty()));
  if (options.join && record.joins)
    note_join(*options.join, record);
  if (is_new && !record.joins && options.local_nodes == 0)
    CREMA_CHECK(look_for_own_cluster(options, advertised, has_secret, record));
  if (!has_secret && (record.joins || !record.members.empty()))
    return fail("the cluster secret is missing. Pass it with --secret, --secret-file or CREMA_SECRET: every member has "
                "it in the file cluster-secret in its --dir");
  if (is_new && record.joins && !options.join)
    warnings.push_back(fmt::format("this node belongs to an existing cluster, and joins it. To found a new cluster "
                                   "instead, stop the old one and start with an empty --dir in place of {}",
                                   options.dir));
  CREMA_TRY(auto secret, directory.keep_secret(options.secret));
  if (!kept.empty() && secret != kept && !record.members.empty())
    warnings.emplace_back("the cluster secret has changed since the last start, so the other nodes must accept it too");
  return directory.save();
}

result<int> start_and_run(const serve_options& options) {
  CREMA_CHECK(check_own_ports(options));
  CREMA_TRY(auto directory, serve_directory::open(options.dir));
  auto& record = directory.record;
  auto identity = storage::read_identity(data_dir_in(directory.path()));
  if (!identity.what.ok())
    return fail(identity.what.error);
  auto is_new = !identity.record;

  record.host = options.advertise ? "" : own_host(options, record.host);
  auto advertised = options.advertise.value_or(config::address{record.host, options.port});
  if (!is_new)
    record.name = identity.record->who.node;
  else if (!options.name.empty() || record.members.empty())
    record.name = options.name.empty() ? name_for(advertised) : options.name;
  if (!options.name.empty() && options.name != record.name)
    return fail(fmt::format("--name: the node in {} is called {}, and cannot be renamed", options.dir, record.name));

  CREMA_TRY(auto config, serve_config(options, directory, advertised));
  std::vector<std::string> warnings;
  CREMA_CHECK(settle_role(options, advertised, is_new, directory, warnings));
  serve_hooks hooks{options, config, directory, is_new, std::move(warnings)};
  start_options start;
  start.hooks = &hooks;
  if (record.joins)
    start.join.emplace();
  return run_node(config, config.nodes.front().name, start);
}

} // namespace

int serve_node(const serve_options& options) {
  auto code = start_and_run(options);
  return code ? *code : misused(code.error().text);
}

} // namespace crema::cli::serving
