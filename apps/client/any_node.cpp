#include "apps/client/any_node.hpp"

#include "apps/client/client_tls.hpp"
#include "apps/client/redis_url.hpp"
#include "apps/client/socket_address.hpp"
#include "apps/cluster/cluster_command.hpp"
#include "apps/ctl/ctl_client.hpp"
#include "apps/serve/serve_network.hpp"
#include "base/containers.hpp"
#include "base/text.hpp"
#include "config/loose_json.hpp"
#include "config/schema.hpp"

#include <CLI/CLI.hpp>

#include <algorithm>
#include <iostream>
#include <mutex>
#include <tuple>

namespace crema::cli {

namespace {

result<void> read_url(std::string_view text, std::vector<address>& nodes) {
  CREMA_TRY(auto url, parse_node_url(text));
  auto settings = [](const redis_url& x) { return std::tie(x.tls, x.user, x.password, x.db); };
  if (url_of_cluster() && settings(*url_of_cluster()) != settings(url))
    return fail("the URLs differ in more than their hosts and ports (allowed: nodes of one cluster, with one login)");
  if (std::find(nodes.begin(), nodes.end(), url.where) == nodes.end())
    nodes.push_back(url.where);
  url_of_cluster() = std::move(url);
  return {};
}

/// The path of a socket has a slash, and the name of a host has none.
result<void> read_node(std::string_view text, std::vector<address>& nodes) {
  if (!text.contains('/')) {
    auto why = config::read_addresses(std::string{text}, nodes);
    return why.empty() ? result<void>{} : fail(why);
  }
  CREMA_TRY(auto socket, socket_at(text));
  if (std::find(nodes.begin(), nodes.end(), socket) == nodes.end())
    nodes.push_back(std::move(socket));
  return {};
}

/// A password may contain commas, so in a list of URLs only the last comma before each "://" separates two of them.
result<void> read_nodes(std::string_view text, std::vector<address>& nodes) {
  while (is_url(text)) {
    auto comma = text.substr(0, text.rfind("://")).rfind(',');
    if (comma == std::string_view::npos)
      return read_url(text, nodes);
    CREMA_CHECK(read_nodes(text.substr(0, comma), nodes));
    text.remove_prefix(text.find_first_not_of(' ', comma + 1));
  }
  if (!text.contains('/'))
    return read_node(text, nodes);
  for (auto word : split(text, ',')) {
    word.remove_prefix(std::min(word.find_first_not_of(' '), word.size()));
    CREMA_CHECK(read_node(word, nodes));
  }
  return {};
}

/// The files of the nodes that `crema cluster` runs from its default directory.
std::vector<config::cluster_config> configs_of_running_nodes() {
  std::vector<config::cluster_config> configs;
  const auto dir = cluster_options{}.dir;
  for (const auto& name : nodes_with_pid_file(dir))
    if (auto process = find_running(dir, name))
      if (auto loaded = config::load_config(process->config_file); loaded.config) // It may have been edited since.
        configs.push_back(std::move(*loaded.config));
  return configs;
}

/// Says once which of two local clusters a command uses.
void note_choice(const address& used, const address& other) {
  static std::once_flag once;
  std::call_once(once, [&] {
    std::cerr << "note: this goes to the cluster at " << to_string(used)
              << ", not to the other one on this machine (--address " << to_string(other) << ")\n";
  });
}

/// Empty unless SELECT has failed for an unknown bucket, and the user may see the status.
std::string advice_on_bucket(resp_client& client, const std::string& wanted, const std::string& error) {
  std::string ignored; // The error of SELECT stands without advice.
  auto is_unknown = error.contains("no such bucket") || error.contains("out of range");
  auto status = is_unknown ? ask(client, {"KV.STATUS"}, ignored) : std::nullopt;
  if (!status)
    return {};
  std::vector<std::string> names;
  for (const auto& b : config::list_in(status->tree, "buckets"))
    names.push_back(config::text_in(b, "name"));
  auto guess = error.contains("no such bucket") ? config::nearest(wanted, names) : "";
  return (guess.empty() ? "" : ", did you mean \"" + guess + "\"?") + " (`crema ctl bucket list` shows the buckets)";
}

} // namespace

void add_address_option(CLI::App& command, std::vector<address>& nodes, const std::string& name) {
  auto* option = command.add_option(
      name,
      [&nodes, name](const CLI::results_t& given) {
        nodes.clear();
        for (const auto& text : given)
          if (auto read = read_nodes(text, nodes); !read)
            throw CLI::ValidationError(name, read.error().text);
        return true;
      },
      "Nodes to try in order until one answers, also as redis:// or rediss:// URLs, or the path of a Unix socket "
      "(default: " +
          to_string(address{}) + ", then either a local `crema serve` or the cluster that runs from ./" +
          cluster_options{}.dir + ")");
  option->type_name("HOST:PORT[,...]")->type_size(1)->expected(1)->multi_option_policy(CLI::MultiOptionPolicy::TakeAll);
  add_tls_options(command);
}

/// The nodes are those of one cluster, so that a command never goes on to another cluster when a node is down.
std::vector<address> nodes_to_ask(const std::vector<address>& given) {
  if (!given.empty())
    return given;
  const address usual;
  auto served = serving::nodes_served_here();
  std::vector<address> launched;
  auto configs = configs_of_running_nodes();
  for (const auto& config : configs)
    for (const auto& node : config.nodes)
      if (address where{node.host, node.resp_port}; !contains(launched, where))
        launched.push_back(std::move(where));
  auto usual_is_in_use = contains(launched, usual) ||
                         (!contains(served, usual) && serving::bind_error({usual.host}, usual.port) == EADDRINUSE);
  if (usual_is_in_use && !served.empty())
    note_choice(usual, served.front());
  else if (!served.empty() && !launched.empty())
    note_choice(served.front(), launched.front());
  if (usual_is_in_use && !contains(launched, usual))
    return {usual};
  if (!usual_is_in_use && !served.empty())
    return served;
  for (const auto& config : configs)
    use_tls_of(config);
  std::erase(launched, usual);
  launched.insert(launched.begin(), usual);
  return launched;
}

bool may_do_elsewhere(const std::string& error) {
  return error.starts_with("NOQUORUM ") || error.starts_with("DRAINED ") || error.starts_with("MOVED ") ||
         error.starts_with("BUSY ");
}

node_search::node_search(const std::vector<address>& given, std::chrono::milliseconds timeout)
    : nodes_(nodes_to_ask(given)), by_default_(given.empty()), timeout_(timeout), end_(clock::now() + timeout) {}

std::unique_ptr<resp_client> node_search::next(const std::vector<std::string>& first) {
  constexpr std::chrono::milliseconds part_min{100}; // For those that are asked when the time is up.
  while (asked_ < nodes_.size()) {
    // Each has an equal part of the time that is left: one that hangs must not use up that of the others.
    auto left = std::chrono::duration_cast<std::chrono::milliseconds>(end_ - clock::now());
    auto part = std::max(left / static_cast<int>(nodes_.size() - asked_), std::min(part_min, timeout_));
    auto client = std::make_unique<resp_client>(part);
    if (const auto& where = nodes_[asked_++]; client->connect(where)) {
      found_ = true;
      auto reply = client->call(first);
      // CONFIG only shows that a node answers, so it may be renamed or forbidden to this user.
      auto is_barred = reply && first.front() == "CONFIG" &&
                       (reply->text.starts_with("ERR unknown command") || reply->text.starts_with("NOPERM"));
      if (is_barred || (reply && !reply->is_error())) {
        client->set_timeout(timeout_);
        return client;
      }
      auto why = reply ? without_code(reply->text) : client->error();
      if (reply && first.front() == "KV.READY")
        why.insert(0, to_string(where) + " is not ready: ");
      if (reply && first.front() == "SELECT")
        why += advice_on_bucket(*client, first.back(), reply->text);
      give_up(why);
    } else {
      found_ = found_ || !client->error().starts_with("cannot connect"); // TLS or the login has failed.
      give_up(client->error());
    }
  }
  if (by_default_ && !found_)
    why_ = "found no node on this machine: " + why_ + " (--address HOST:PORT asks another node)";
  return nullptr;
}

void node_search::give_up(const std::string& refusal) {
  auto why = without_code(refusal);
  auto login = why.find(" does not take the password"); // All nodes have the same users, so one of them says it.
  if (!why_.contains(why.substr(login == std::string::npos ? 0 : login)))
    why_ += (why_.empty() ? "" : "; ") + why;
}

void node_search::also(const std::vector<address>& nodes) {
  for (const auto& where : nodes)
    if (std::find(nodes_.begin(), nodes_.end(), where) == nodes_.end())
      nodes_.push_back(where);
}

} // namespace crema::cli
