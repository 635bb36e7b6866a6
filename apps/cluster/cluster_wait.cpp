#include "apps/cluster/cluster_wait.hpp"

#include "apps/commands.hpp"
#include "apps/ctl/ctl_client.hpp"
#include "apps/ctl/status_table.hpp"
#include "apps/node/membership.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <deque>
#include <fstream>
#include <iostream>
#include <thread>

#include <sys/wait.h>

namespace crema::cli {

namespace {

using std::chrono::milliseconds;
using std::chrono::steady_clock;

constexpr std::string_view advice_before_stop = "ask 'crema ctl ok-to-stop' before you stop a node";

struct ended_node {
  starting_node node;
  std::string how;
  bool by_itself = false; ///< As a node does that is not to run: not killed, and no failure of the machine.
  int code = exit_failure;
};

/// The last lines that a node has logged in this run.
void show_log_end(const fs::path& dir, const starting_node& node) {
  constexpr size_t lines_max = 20;
  constexpr std::uintmax_t bytes_max = std::uintmax_t{64} * 1024;
  auto path = log_file(dir, node.config->name);
  std::error_code error;
  auto size = fs::file_size(path, error);
  std::ifstream in{path, std::ios::binary};
  if (error || !in)
    return;
  in.seekg(static_cast<std::streamoff>(std::max(node.log_before, size > bytes_max ? size - bytes_max : 0)));
  std::deque<std::string> lines;
  for (std::string line; std::getline(in, line);) {
    lines.push_back(line);
    if (lines.size() > lines_max)
      lines.pop_front();
  }
  std::cerr << "the end of " << path.string() << ":\n";
  for (const auto& line : lines)
    std::cerr << "  " << line << "\n";
}

/// Reaps a node that has ended. @returns nothing while it lives.
std::optional<ended_node> find_end(const fs::path& dir, const starting_node& node) {
  ended_node result{node, "has ended", true};
  if (node.ours) {
    int status = 0;
    if (::waitpid(node.process.pid, &status, WNOHANG) != node.process.pid)
      return std::nullopt;
    if (WIFSIGNALED(status)) {
      result.how = fmt::format("was killed by signal {}", WTERMSIG(status));
      result.by_itself = false;
    } else {
      result.how = fmt::format("ended with exit code {}", WEXITSTATUS(status));
      result.by_itself = WEXITSTATUS(status) != exit_failure;
      result.code = WEXITSTATUS(status) == exit_usage ? exit_usage : exit_failure;
    }
  } else if (find_running(dir, node.config->name)) {
    return std::nullopt;
  }
  std::error_code ignored;
  fs::remove(pid_file(dir, node.config->name), ignored);
  return result;
}

/// False, with a warning, if the node does not tell, as when it wants a password.
bool is_being_filled(const config::node_config& node) {
  std::string why;
  auto status = ask_at({{node.host, node.resp_port}}, {"KV.STATUS"}, why, std::chrono::seconds{5});
  if (!status) {
    std::cout << fmt::format("{}: may still be copying data, because its status is unavailable ({}); {}\n", node.name,
                             why, advice_before_stop);
    return false;
  }
  const auto& counters = field_in(status->tree, "counters");
  return number_in(counters, "vnodes_incomplete") + number_in(counters, "status_unanswered") > 0;
}

/// Watches all nodes until each is ready, has ended, or has had its time.
class watch {
public:
  watch(const cluster_options& options, const config::cluster_config& config, std::vector<starting_node>& nodes)
      : options_(options), config_(config), nodes_(nodes) {}

  int run() {
    waiting_ = nodes_;
    const auto deadline = start_ + std::chrono::seconds{options_.timeout_s};
    for (milliseconds pause{20};; pause = std::min(pause * 3 / 2, milliseconds{250})) {
      look_at_waiting();
      auto failure = std::find_if(ended_.begin(), ended_.end(), [](const auto& e) { return !e.by_itself; });
      if (failure != ended_.end())
        return report(*failure);
      if (waiting_.empty() || steady_clock::now() >= deadline || only_non_members_wait())
        break;
      std::this_thread::sleep_for(pause);
    }
    for (const auto& node : nodes_) // The first may have ended while the last were waited for.
      if (auto end = has_ended(node) ? std::nullopt : find_end(options_.dir, node))
        ended_.push_back(std::move(*end));
    leave_out_non_members();
    if (!ended_.empty())
      return report(ended_.front());
    for (const auto& node : waiting_) {
      failed(fmt::format("{} is not ready after {} s: {}", node.config->name, options_.timeout_s, node.last_answer));
      show_log_end(options_.dir, node);
    }
    if (!waiting_.empty())
      say_how_to_stop();
    return waiting_.empty() ? exit_ok : exit_failure;
  }

private:
  void look_at_waiting() {
    for (auto it = waiting_.begin(); it != waiting_.end();) {
      auto ready = is_ready(*it->config, it->last_answer);
      // After the question: a node that ended may have left its port to another program.
      if (auto end = find_end(options_.dir, *it)) {
        ended_.push_back(std::move(*end));
      } else if (ready) {
        auto took = std::chrono::duration_cast<milliseconds>(steady_clock::now() - start_);
        std::cout << fmt::format("{}: ready after {:.1f} s\n", it->config->name,
                                 static_cast<double>(took.count()) / 1000)
                  << std::flush;
      } else {
        ++it;
        continue;
      }
      it = waiting_.erase(it);
    }
  }

  /// They may wait for long: until somebody lets them in. Looked at now and then.
  bool only_non_members_wait() {
    constexpr std::chrono::seconds every{2}; // Long enough for a removed node to be told so, and to end.
    if (steady_clock::now() < last_look_ + every)
      return false;
    last_look_ = steady_clock::now();
    auto now = membership_now(config_);
    return now && none_of(waiting_, [&](const starting_node& node) { return now->has(node.config->name); });
  }

  /// Asked when all others are up: before, none may know the newest epoch.
  void leave_out_non_members() {
    auto members = membership_now(config_);
    if (!members)
      return;
    auto is_non_member = [&](const starting_node& node) { return !members->has(node.config->name); };
    for (const auto& node : nodes_)
      if (is_non_member(node))
        std::cout << members->explain(node.config->name, !has_ended(node)) << "\n";
    std::erase_if(ended_, [&](const ended_node& end) { return is_non_member(end.node); });
    for (auto* list : {&waiting_, &nodes_})
      std::erase_if(*list, is_non_member);
  }

  bool has_ended(const starting_node& node) const {
    return any_of(ended_, [&](const auto& e) { return e.node.config == node.config; });
  }

  int report(const ended_node& end) const {
    std::cerr << fmt::format("crema: {} {} before the cluster was up\n", end.node.config->name, end.how);
    show_log_end(options_.dir, end.node);
    say_how_to_stop();
    return end.code;
  }

  void say_how_to_stop() const {
    std::cerr << fmt::format("the other nodes are still running; 'crema cluster down --dir {}' stops them\n",
                             options_.dir);
  }

  const cluster_options& options_;
  const config::cluster_config& config_;
  std::vector<starting_node>& nodes_;
  std::vector<starting_node> waiting_;
  std::vector<ended_node> ended_;
  steady_clock::time_point start_ = steady_clock::now(), last_look_ = start_;
};

} // namespace

int wait_until_ready(const cluster_options& options, const config::cluster_config& config,
                     std::vector<starting_node>& nodes) {
  return watch{options, config, nodes}.run();
}

void wait_until_complete(const std::vector<starting_node>& nodes) {
  const auto deadline = steady_clock::now() + std::chrono::seconds{20};
  for (const auto& node : nodes)
    while (is_being_filled(*node.config)) {
      if (steady_clock::now() >= deadline) {
        std::cout << node.config->name << ": still copying data; " << advice_before_stop << "\n";
        break;
      }
      std::this_thread::sleep_for(milliseconds{100});
    }
}

} // namespace crema::cli
