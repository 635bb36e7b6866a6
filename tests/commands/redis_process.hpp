// A redis-server of the test's own, spoken to over a socket in its own folder: what would Redis answer?
#pragma once

#include "base/types.hpp"
#include "commands/table.hpp"
#include "tests/support/source_file.hpp"

#include <gtest/gtest.h>

#include <chrono>
#include <cstdlib>
#include <filesystem>
#include <optional>
#include <string>
#include <thread>

#include <csignal>
#include <sys/socket.h>
#include <sys/un.h>
#include <sys/wait.h>
#include <unistd.h>

namespace crema::commands {

/// For GoogleTest.
inline void PrintTo(const reply& x, std::ostream* out) {
  *out << static_cast<int>(x.what) << " " << x.number << " " << testing::PrintToString(x.text) << " "
       << testing::PrintToString(x.items);
}

/// The program of "redis74", "redis8" or "valkey", if scripts/deps has installed it.
inline std::optional<std::string> newer_server(const std::string& name) {
  const auto* folder = std::getenv("CREMA_PEERS");
  auto path = (folder != nullptr ? folder : source_file("build/peers")) + "/" + name + "/bin/redis-server";
  return std::filesystem::exists(path) ? std::optional{path} : std::nullopt;
}

class redis_process {
public:
  explicit redis_process(const std::string& program = "redis-server") {
    char name[] = "/tmp/crema-redis-XXXXXX";
    folder_ = mkdtemp(name);
    auto path = folder_ + "/socket";
    process_ = fork();
    if (process_ == 0) {
      auto log = folder_ + "/log";
      auto longest = std::to_string(value_bytes_max);
      execlp(program.c_str(), "redis-server", "--port", "0", "--unixsocket", path.c_str(), "--save", "", "--dir",
             folder_.c_str(), "--logfile", log.c_str(), "--proto-max-bulk-len", longest.c_str(), nullptr);
      _exit(127);
    }
    sockaddr_un address{};
    address.sun_family = AF_UNIX;
    path.copy(address.sun_path, sizeof(address.sun_path) - 1);
    auto deadline = std::chrono::steady_clock::now() + std::chrono::seconds{30};
    socket_ = socket(AF_UNIX, SOCK_STREAM, 0);
    while (connect(socket_, reinterpret_cast<sockaddr*>(&address), sizeof(address)) != 0) {
      if (std::chrono::steady_clock::now() > deadline || waitpid(process_, nullptr, WNOHANG) == process_) {
        ADD_FAILURE() << "no redis-server answers (scripts/deps test installs it)";
        return;
      }
      std::this_thread::sleep_for(std::chrono::milliseconds{5});
    }
    timeval patience{60, 0};
    setsockopt(socket_, SOL_SOCKET, SO_RCVTIMEO, &patience, sizeof(patience));
    connected_ = true;
  }
  redis_process(const redis_process&) = delete;
  redis_process& operator=(const redis_process&) = delete;
  ~redis_process() {
    close(socket_);
    kill(process_, SIGKILL);
    waitpid(process_, nullptr, 0);
    std::filesystem::remove_all(folder_);
  }

  bool connected() const { return connected_; }
  bool is_7_0() { return ask({"info", "server"}).text.contains("redis_version:7.0."); }

  reply ask(const arguments& args) {
    auto text = "*" + std::to_string(args.size()) + "\r\n";
    for (const auto& a : args)
      text.append("$").append(std::to_string(a.size())).append("\r\n").append(a).append("\r\n");
    EXPECT_EQ(send(socket_, text.data(), text.size(), MSG_NOSIGNAL), static_cast<ssize_t>(text.size()));
    return read();
  }

private:
  void receive() {
    char buffer[65536];
    auto got = recv(socket_, buffer, sizeof(buffer), 0);
    if (got <= 0)
      throw std::runtime_error{"redis-server does not answer"};
    input_.append(buffer, static_cast<size_t>(got));
  }
  std::string take(size_t size) {
    while (input_.size() < size)
      receive();
    auto text = input_.substr(0, size);
    input_.erase(0, size);
    return text;
  }
  std::string line() {
    size_t end = 0;
    while ((end = input_.find("\r\n")) == std::string::npos)
      receive();
    auto text = take(end + 2);
    return text.substr(0, end);
  }
  reply read() {
    auto head = line();
    auto rest = head.substr(1);
    switch (head.front()) {
    case '+':
      return reply::status(rest);
    case '-':
      return reply::error(rest);
    case ':':
      return reply::integer(std::stoll(rest));
    case '$': {
      if (rest == "-1")
        return {};
      auto text = take(std::stoul(rest) + 2);
      return reply::bulk(text.substr(0, text.size() - 2));
    }
    case '_':
      return {};
    case ',':
      return {reply::kind::real, 0, rest, {}};
    default: {
      auto what = head.front() == '%' ? reply::kind::map : head.front() == '~' ? reply::kind::set : reply::kind::array;
      reply all{rest == "-1" ? reply::kind::nil_array : what, 0, {}, {}};
      for (auto i = std::stoll(rest) * (what == reply::kind::map ? 2 : 1); i > 0; --i)
        all.items.push_back(read());
      return all;
    }
    }
  }

  std::string folder_, input_;
  pid_t process_ = 0;
  int socket_ = -1;
  bool connected_ = false;
};

} // namespace crema::commands
