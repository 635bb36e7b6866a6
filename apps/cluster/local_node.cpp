#include "apps/cluster/local_node.hpp"

#include "apps/client/resp_client.hpp"
#include "base/text.hpp"
#include "base/whole_number.hpp"
#include "config/resolve.hpp"
#include "storage/files.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <cerrno>
#include <csignal>
#include <cstring>
#include <ctime>
#include <fstream>
#include <iostream>
#include <iterator>
#include <memory>
#include <sstream>

#include <arpa/inet.h>
#include <fcntl.h>
#include <ifaddrs.h>
#include <netdb.h>
#include <netinet/in.h>
#include <spawn.h>
#include <sys/socket.h>
#include <unistd.h>

namespace crema::cli {

namespace {

std::string read_all(const fs::path& file) {
  std::ifstream in{file, std::ios::binary};
  return {std::istreambuf_iterator<char>{in}, {}};
}

std::optional<pid_t> read_pid(const fs::path& file) {
  auto text = read_all(file);
  auto pid = protocol::parse_whole<pid_t>(text.substr(0, text.find_last_not_of("\n ") + 1));
  return pid > 1 ? pid : std::nullopt; // kill() gives 0, 1 and negative numbers other meanings.
}

fs::path config_link(const fs::path& dir, const std::string& node) { return dir / (node + ".config"); }

bool write_config_link(const fs::path& link, const std::string& config_file) {
  std::error_code error;
  if (fs::is_symlink(link, error)) // Anything else is not ours.
    fs::remove(link, error);
  fs::create_symlink(config_file, link, error);
  return !error;
}

/// Sorted, without the extension.
std::vector<std::string> names_of_files(const fs::path& dir, const char* extension) {
  std::vector<std::string> names;
  std::error_code error;
  for (fs::directory_iterator it{dir, error}, end; !error && it != end; it.increment(error))
    if (it->path().extension() == extension)
      names.push_back(it->path().stem().string());
  std::sort(names.begin(), names.end());
  return names;
}

/// @returns the value behind an option of a command line, or nothing.
std::optional<std::string> option_value(const std::vector<std::string_view>& words, const std::string& option) {
  auto found = std::find(words.begin(), words.end(), option);
  if (found == words.end() || std::next(found) == words.end())
    return std::nullopt;
  return std::string{*std::next(found)};
}

/// Starts this program in a session of its own, with its output going to `log`. @returns 0 or an errno.
int spawn_self(pid_t& pid, int log, const char* const* arguments) {
  posix_spawnattr_t attributes;
  ::posix_spawnattr_init(&attributes);
  ::posix_spawnattr_setflags(&attributes, POSIX_SPAWN_SETSID);
  posix_spawn_file_actions_t files;
  ::posix_spawn_file_actions_init(&files);
  ::posix_spawn_file_actions_adddup2(&files, log, STDOUT_FILENO);
  ::posix_spawn_file_actions_adddup2(&files, log, STDERR_FILENO);
  ::posix_spawn_file_actions_addopen(&files, STDIN_FILENO, "/dev/null", O_RDONLY, 0);
  // This very binary, even if its file has been replaced since.
  int error = ::posix_spawn(&pid, "/proc/self/exe", &files, &attributes, const_cast<char* const*>(arguments), environ);
  ::posix_spawn_file_actions_destroy(&files);
  ::posix_spawnattr_destroy(&attributes);
  return error;
}

bool same_address(const sockaddr* a, const sockaddr* b) {
  if (a->sa_family != b->sa_family)
    return false;
  if (a->sa_family == AF_INET)
    return reinterpret_cast<const sockaddr_in*>(a)->sin_addr.s_addr ==
           reinterpret_cast<const sockaddr_in*>(b)->sin_addr.s_addr;
  return a->sa_family == AF_INET6 &&
         std::memcmp(&reinterpret_cast<const sockaddr_in6*>(a)->sin6_addr,
                     &reinterpret_cast<const sockaddr_in6*>(b)->sin6_addr, sizeof(in6_addr)) == 0;
}

/// Loopback, or "any address".
bool is_always_here(const sockaddr* address) {
  if (address->sa_family == AF_INET) {
    auto ip = ntohl(reinterpret_cast<const sockaddr_in*>(address)->sin_addr.s_addr);
    return ip == INADDR_ANY || ip >> 24 == 127;
  }
  if (address->sa_family != AF_INET6)
    return false;
  const auto& ip = reinterpret_cast<const sockaddr_in6*>(address)->sin6_addr;
  return IN6_IS_ADDR_UNSPECIFIED(&ip) || IN6_IS_ADDR_LOOPBACK(&ip);
}

} // namespace

fs::path pid_file(const fs::path& dir, const std::string& node) { return dir / (node + ".pid"); }
fs::path log_file(const fs::path& dir, const std::string& node) { return dir / (node + ".log"); }

std::optional<node_process> find_running(const fs::path& dir, const std::string& node) {
  auto pid = read_pid(pid_file(dir, node));
  if (!pid)
    return std::nullopt;
  // Empty for a process that has ended and is not reaped yet.
  auto text = read_all("/proc/" + std::to_string(*pid) + "/cmdline");
  auto words = split(text, '\0');
  auto file = option_value(words, "--config");
  if (words.size() < 2 || words[1] != "node" || option_value(words, "--node") != node || !file)
    return std::nullopt;
  return node_process{*pid, *file};
}

std::vector<std::string> nodes_with_pid_file(const fs::path& dir) { return names_of_files(dir, ".pid"); }
std::vector<std::string> nodes_ever_started(const fs::path& dir) { return names_of_files(dir, ".config"); }

std::string last_config_file(const fs::path& dir, const std::string& node) {
  if (auto running = find_running(dir, node))
    return running->config_file;
  std::error_code error;
  auto file = fs::read_symlink(config_link(dir, node), error);
  return error ? std::string() : file.string();
}

std::optional<std::chrono::milliseconds> uptime(pid_t pid) {
  auto text = read_all("/proc/" + std::to_string(pid) + "/stat");
  // The name in parentheses may hold anything; the start time is the 20th word after it (proc(5)), in clock ticks.
  auto close = text.rfind(')');
  if (close == std::string::npos)
    return std::nullopt;
  std::istringstream in{text.substr(close + 1)};
  std::string word;
  for (int i = 0; i < 20; ++i)
    in >> word;
  auto ticks = protocol::parse_whole<int64_t>(word);
  timespec now{};
  if (!ticks || ::clock_gettime(CLOCK_BOOTTIME, &now) != 0)
    return std::nullopt;
  auto started_ms = *ticks * 1000 / ::sysconf(_SC_CLK_TCK);
  return std::chrono::milliseconds{std::max<int64_t>(0, now.tv_sec * 1000 + now.tv_nsec / 1000000 - started_ms)};
}

result<node_process> spawn_node(const fs::path& dir, const std::string& config_file, const std::string& node) {
  if (auto link = config_link(dir, node); !write_config_link(link, config_file))
    return fail("cannot write the link " + link.string());
  auto log_path = log_file(dir, node);
  storage::descriptor log{::open(log_path.c_str(), O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0644)};
  if (!log.valid())
    return fail("cannot write " + log_path.string() + ": " + std::strerror(errno));
  std::error_code unknown;
  auto self = fs::read_symlink("/proc/self/exe", unknown);
  const char* program = unknown ? "crema" : self.c_str();
  const char* arguments[] = {program, "node", "--config", config_file.c_str(), "--node", node.c_str(), nullptr};
  pid_t pid = 0;
  if (int error = spawn_self(pid, log.get(), arguments); error != 0)
    return fail(fmt::format("cannot execute {}: {}", program, std::strerror(error)));
  if (!storage::write_file_atomically(pid_file(dir, node).string(), std::to_string(pid) + "\n").ok()) {
    // A node that nobody could stop later must not stay.
    ::kill(pid, SIGTERM);
    return fail("cannot write " + pid_file(dir, node).string());
  }
  return node_process{pid, config_file};
}

bool is_this_machine(const std::string& host) {
  char own_name[256] = {};
  if (::gethostname(own_name, sizeof own_name - 1) == 0 && host == own_name)
    return true;
  auto found = config::resolve(host, "", 0, config::lookup_limit);
  if (found.error != 0)
    std::cerr << fmt::format("crema: {} cannot be looked up ({}), and counts as another machine\n", host,
                             ::gai_strerror(found.error));
  ifaddrs* list = nullptr;
  if (::getifaddrs(&list) != 0)
    list = nullptr;
  std::unique_ptr<ifaddrs, decltype(&::freeifaddrs)> interfaces{list, &::freeifaddrs};
  for (const auto* a = found.list.get(); a != nullptr; a = a->ai_next) {
    if (is_always_here(a->ai_addr))
      return true;
    for (const auto* i = list; i != nullptr; i = i->ifa_next)
      if (i->ifa_addr != nullptr && same_address(a->ai_addr, i->ifa_addr))
        return true;
  }
  return false;
}

bool is_ready(const config::node_config& node, std::string& answer) {
  resp_client client{std::chrono::seconds{1}};
  std::optional<resp_reply> reply;
  if (client.connect({node.host, node.resp_port}))
    reply = client.call({"KV.READY"});
  answer = reply ? without_code(reply->text) : client.error();
  return reply && reply->what == resp_reply::kind::text && reply->text == "OK";
}

} // namespace crema::cli
