// crema serve --nodes: one `crema serve` process per node, in DIR/n1, DIR/n2 and so on. This process only watches them.
#include "apps/commands.hpp"
#include "apps/ctl/status_table.hpp"
#include "apps/node/stop_signals.hpp"
#include "apps/serve/data_choice.hpp"
#include "apps/serve/serve_config.hpp"
#include "apps/serve/serve_directory.hpp"
#include "apps/serve/serve_network.hpp"
#include "apps/transfer/options.hpp"
#include "base/text.hpp"
#include "protocol/ring/cluster_clients.hpp"
#include "storage/identity_file.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <cstring>
#include <filesystem>
#include <fstream>

#include <fcntl.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

namespace crema::cli::serving {

namespace {

struct child_node {
  serve_options options;
  pid_t pid = 0; ///< 0: the process is not running.
  std::streamoff log_start = 0;
  std::string page{}; ///< The URL of its status page.

  std::string log() const { return options.dir + ".log"; }
  config::address local_address(uint16_t port) const {
    return {is_any_address(options.bind.front()) ? "127.0.0.1" : options.bind.front(), port};
  }

  /// The command that starts the node again. The secret, the password and the members are in its directory by then.
  std::vector<std::string> command() const {
    std::vector<std::string> words{"crema", "serve",     "--port", std::to_string(options.port),
                                   "--dir", options.dir, "--bind", joined(options.bind, ",")};
    if (options.advertise)
      words.insert(words.end(), {"--advertise", config::to_string(*options.advertise)});
    if (options.http_bind != serve_options{}.http_bind)
      words.insert(words.end(), {"--http-bind", options.http_bind});
    if (options.sentinel_port)
      words.insert(words.end(), {"--sentinel-port", std::to_string(*options.sentinel_port)});
    if (options.protected_mode)
      words.insert(words.end(), {"--protected-mode", *options.protected_mode ? "yes" : "no"});
    if (options.cluster_enabled)
      words.insert(words.end(), {"--cluster-enabled", *options.cluster_enabled ? "yes" : "no"});
    if (options.slots_by_owner)
      words.insert(words.end(), {"--cluster-clients", protocol::cluster_clients_word(*options.slots_by_owner)});
    if (!options.zone.empty())
      words.insert(words.end(), {"--zone", options.zone});
    if (options.vacate_after)
      words.insert(words.end(), {"--vacate-after-s", std::to_string(options.vacate_after->count())});
    if (!options.config_file.empty())
      words.insert(words.end(), {"--config", options.config_file});
    if (!options.recovery_file.empty())
      words.insert(words.end(), {"--recovery-password-file", options.recovery_file});
    if (options.sharded)
      words.emplace_back("--sharded");
    if (options.skip_unsupported)
      words.insert(words.end(), {"--skip-unsupported", "yes"});
    words.insert(words.end(), options.redis.arguments.begin(), options.redis.arguments.end());
    return words;
  }
};

/// The first node that has data, or else n1, is the one that the others join.
result<std::vector<child_node>> plan_children(const serve_options& options) {
  std::vector<child_node> nodes;
  for (uint16_t i = 0; i < options.nodes; ++i) {
    auto& own = nodes.emplace_back(child_node{options}).options;
    own.name = fmt::format("n{}", i + 1);
    own.dir = (std::filesystem::path{options.dir} / own.name).string();
    own.port = static_cast<uint16_t>(options.port + i);
    if (own.advertise)
      own.advertise->port = static_cast<uint16_t>(own.advertise->port + i);
    if (auto first = options.sentinel_port.value_or(0); first + i > UINT16_MAX)
      return fail("--sentinel-port: the last node would need a port above 65535");
    else if (first != 0)
      own.sentinel_port = static_cast<uint16_t>(first + i);
    CREMA_CHECK(check_own_ports(own));
  }
  auto has_data = [](const child_node& x) { return storage::read_identity(data_dir_in(x.options.dir)).record; };
  auto found = std::find_if(nodes.begin(), nodes.end(), has_data);
  const auto& first = found != nodes.end() ? *found : nodes.front();
  for (auto& node : nodes)
    if (&node != &first)
      node.options.join = {first.local_address(first.options.own_peer_port())};
  return nodes;
}

/// The child has a process group of its own, so Ctrl-C reaches it once, through this process. It stops if this one
/// dies.
result<void> start_child(child_node& node) {
  CREMA_TRY(auto http_port, choose_http_port(node.options)); // The child makes the same choice.
  const auto& http_host = node.options.http_bind;
  node.page = "http://" + address_text(is_any_address(http_host) ? "127.0.0.1" : http_host, http_port) + "/";
  auto words = node.command();
  words.insert(words.end(), {"--name", node.options.name, "--local-nodes", std::to_string(node.options.nodes)});
  if (!node.options.join.empty())
    words.insert(words.end(), {"--join", config::to_string(node.options.join.front())});
  std::vector<char*> arguments(words.size() + 1, nullptr);
  std::transform(words.begin(), words.end(), arguments.begin(), [](std::string& word) { return word.data(); });
  storage::descriptor log{::open(node.log().c_str(), O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0644)};
  if (!log.valid())
    return fail(storage::system_error(node.log(), "write").error);
  node.log_start = ::lseek(log.get(), 0, SEEK_END);
  std::error_code error;
  auto program = std::filesystem::read_symlink("/proc/self/exe", error);
  auto parent = ::getpid();
  auto pid = ::fork();
  if (pid < 0)
    return fail(std::string{"cannot start a process: "} + std::strerror(errno));
  if (pid == 0) {
    if (::setpgid(0, 0) == 0 && ::prctl(PR_SET_PDEATHSIG, SIGTERM) == 0 && ::getppid() == parent &&
        ::dup2(log.get(), STDOUT_FILENO) >= 0 && ::dup2(log.get(), STDERR_FILENO) >= 0) {
      ::execv(program.c_str(), arguments.data());
      ::execv("/proc/self/exe", arguments.data()); // The file was replaced or deleted.
    }
    ::_exit(exit_failure);
  }
  node.pid = pid;
  return {};
}

/// @returns how the process has ended, or nothing if it still runs.
std::optional<std::string> reap(child_node& node) {
  int status = 0;
  if (node.pid == 0 || ::waitpid(node.pid, &status, WNOHANG) != node.pid)
    return std::nullopt;
  return fmt::format("{} (pid {}) {} {}", node.options.name, std::exchange(node.pid, 0),
                     WIFSIGNALED(status) ? "was killed by signal" : "has exited with code",
                     WIFSIGNALED(status) ? WTERMSIG(status) : WEXITSTATUS(status));
}

/// @returns false if a signal has come first.
result<bool> wait_until_serving(std::vector<child_node>& nodes, const sigset_t& signals) {
  auto serves = [](const child_node& x) { return probe_port(x.local_address(x.options.port)) == port_kind::clients; };
  while (!std::all_of(nodes.begin(), nodes.end(), serves)) {
    if (wait_for_signal(signals, std::chrono::milliseconds{50}) != 0)
      return false;
    for (auto& node : nodes)
      if (auto end = reap(node)) {
        std::ifstream log{node.log()};
        log.seekg(node.log_start);
        return fail(*end + ". Its log says:\n" + std::string{std::istreambuf_iterator<char>{log}, {}});
      }
  }
  return true;
}

void show_children(const std::vector<child_node>& nodes) {
  std::vector<std::vector<std::string>> rows{{"node", "port", "pid", "status page", "log"}};
  for (const auto& x : nodes)
    rows.push_back({x.options.name, std::to_string(x.options.port), std::to_string(x.pid), x.page, x.log()});
  std::cout << format_table(rows) << "\nReady to accept connections. ";
  auto next = std::filesystem::path{nodes.front().options.dir}.replace_filename(fmt::format("n{}", nodes.size() + 1));
  if (storage::read_identity(data_dir_in(next.string())).record)
    std::cout << fmt::format(
        "But {} was not started, and requests can fail if it is still a member: see `crema status`.\n", next.string());
  else if (nodes.size() < 3)
    std::cout << "Fewer than three nodes do not survive the loss of one.\n";
  else
    std::cout << fmt::format(
        "A db with three copies survives the loss of any one node. Try it:\n  redis-cli -p {} INCR visits\n  "
        "kill -9 {}\n  redis-cli -p {} INCR visits\n",
        nodes[0].options.port, nodes[0].pid, nodes[1].options.port);
  std::cout << "Ctrl-C stops all nodes.\n" << std::flush;
}

result<void> run_children(std::vector<child_node>& nodes, const sigset_t& signals) {
  for (auto& node : nodes)
    CREMA_CHECK(start_child(node));
  CREMA_TRY(auto serving, wait_until_serving(nodes, signals));
  if (!serving)
    return {};
  show_children(nodes);
  while (wait_for_signal(signals, std::chrono::milliseconds{200}) == 0) {
    for (auto& node : nodes)
      if (auto end = reap(node))
        std::cout << *end << ". To start it again: " << joined(node.command(), " ", shell_word) << "\n" << std::flush;
    if (std::all_of(nodes.begin(), nodes.end(), [](const child_node& x) { return x.pid == 0; }))
      return fail("all nodes that this command has started have ended");
  }
  return {};
}

/// A node ends itself if its stop hangs, unless it waits for pops. A second signal kills all nodes.
void stop_children(std::vector<child_node>& nodes, const sigset_t& signals) {
  auto signal_all = [&nodes](int number) {
    for (const auto& node : nodes)
      if (node.pid != 0)
        ::kill(node.pid, number);
  };
  signal_all(SIGTERM);
  signal_all(SIGCONT); // A node may have been paused to try a failover.
  for (auto& node : nodes)
    while (node.pid != 0 && !reap(node))
      if (wait_for_signal(signals, std::chrono::milliseconds{20}) != 0)
        signal_all(SIGKILL);
}

int check_children(std::vector<child_node>& nodes, const serve_directory& directory) {
  auto secret = directory.keep_secret(nodes.front().options.secret);
  if (!secret)
    return misused(secret.error().text);
  auto code = exit_ok;
  for (auto& node : nodes) {
    node.options.secret = *secret;
    node.options.local_nodes = std::exchange(node.options.nodes, 0);
    code = std::max(code, serve_node(node.options));
  }
  return code;
}

/// The secret and the password travel in the environment, where other users cannot read them.
result<void> export_secrets(const serve_options& options, const serve_directory& directory) {
  CREMA_TRY(auto secret, directory.keep_secret(options.secret));
  if (::setenv("CREMA_SECRET", secret.c_str(), 1) != 0 || ::unsetenv("CREMA_SECRET_FILE") != 0 ||
      (!options.password_is_literal && ::setenv("CREMA_REQUIREPASS", options.password.c_str(), 1) != 0))
    return fail(std::string{"cannot set the environment: "} + std::strerror(errno));
  return {};
}

} // namespace

int serve_local_cluster(const serve_options& options) {
  auto signals = block_signals();
  auto nodes = plan_children(options);
  if (!nodes)
    return misused(nodes.error().text);
  auto warnings = check_other_directories(options);
  if (!warnings)
    return misused(warnings.error().text);
  for (const auto& warning : *warnings)
    fmt::print(stderr, "warning: {}\n", warning);
  auto directory = serve_directory::open(options.dir, options.check_only);
  if (!directory)
    return misused(directory.error().text);
  if (options.check_only)
    return check_children(*nodes, *directory);
  auto ran = export_secrets(options, *directory).and_then([&] { return run_children(*nodes, signals); });
  stop_children(*nodes, signals);
  return ran ? exit_ok : failed(ran.error().text);
}

} // namespace crema::cli::serving
