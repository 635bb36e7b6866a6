// One command over and over, through connections that are spread over several servers: what scripts/bench compares
// systems with. Each connection sends when its last answers are there; or, with --rate, whenever it is time, and waits
// for nothing. Prints one line of JSON, and the first error of each kind on standard error.
// With --mix it sends both GETs and SETs, and ends at the first wrong reply.
#include "workload.hpp"

#include <CLI/CLI.hpp>
#include <nlohmann/json.hpp>

#include <arpa/inet.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <cstdint>
#include <cstdlib>
#include <cstring>
#include <deque>
#include <iostream>
#include <map>
#include <optional>
#include <random>
#include <stdexcept>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace {

using namespace crema::bench;
using monotonic = std::chrono::steady_clock;

struct settings {
  std::vector<std::string> servers; // PORT or PORT=PREFIX
  std::string host = "127.0.0.1", command = "SET", distribution = "uniform";
  std::vector<std::string> words; // In place of `command`, key and value.
  uint64_t requests = 100'000, rate = 0, keys = 100'000;
  double seconds = 0;
  size_t connections = 48, pipeline = 1, value_bytes = 100;
  uint32_t db = 0, replicas = 0;
  std::optional<uint32_t> reads_percent; // The share of reads, from --mix.
  bool in_order = false;
};

std::string bulk(const std::string& x) { return "$" + std::to_string(x.size()) + "\r\n" + x + "\r\n"; }

/// Where the reply ends that begins at `at`; 0 if it has not come in full.
size_t end_of_reply(const std::string& in, size_t at) {
  auto line = std::string_view{in}.find('\n', at);
  if (line == std::string::npos)
    return 0;
  if (in[at] != '$' || in[at + 1] == '-')
    return line + 1;
  auto end = line + 1 + std::strtoul(in.c_str() + at + 1, nullptr, 10) + 2;
  return end <= in.size() ? end : 0;
}

/// A histogram over the leading bits of a float, which keep three decimal digits. Its size is fixed.
class durations {
public:
  /// @pre `x` >= 0
  void add(float x) {
    uint32_t bits = 0;
    std::memcpy(&bits, &x, sizeof bits);
    ++counts_[bits >> dropped_bits];
    ++count_;
  }
  uint64_t count() const { return count_; }
  float quantile(double part) const {
    auto rank = static_cast<uint64_t>(part * (static_cast<double>(std::max<uint64_t>(count_, 1)) - 1));
    uint64_t passed = 0;
    for (uint32_t i = 0; i < counts_.size(); ++i)
      if ((passed += counts_[i]) > rank) {
        auto bits = i << dropped_bits;
        float x = 0;
        std::memcpy(&x, &bits, sizeof x);
        return x;
      }
    return 0;
  }

private:
  static constexpr unsigned dropped_bits = 13;
  std::vector<uint64_t> counts_ = std::vector<uint64_t>(size_t{1} << (31 - dropped_bits));
  uint64_t count_ = 0;
};

class load {
public:
  explicit load(settings s) : s_(std::move(s)), connections_(s_.connections) {
    std::mt19937_64 random{1};
    while (noise_.size() < 2 * s_.value_bytes + 4096)
      noise_.push_back(static_cast<char>('!' + random() % 90)); // So that values hardly compress.
    for (size_t i = 0; i < connections_.size(); ++i)
      dial(i);
  }

  nlohmann::json run() {
    begun_ = monotonic::now();
    auto paced = s_.rate > 0;
    if (!paced)
      for (auto& c : connections_)
        ask(c, s_.pipeline);
    for (auto last = begun_; paced ? !is_over() : answered_ < s_.requests; last = monotonic::now()) {
      auto wait_ms = paced ? ask_in_time() : 1000;
      epoll_event events[256];
      auto count = epoll_wait(epoll_, events, 256, wait_ms);
      for (int i = 0; i < count; ++i)
        serve(connections_[events[i].data.u64]);
      if (!paced && count == 0 && monotonic::now() - last > std::chrono::seconds{1} && ++silent_ > 30)
        throw std::runtime_error{"no answer for half a minute"};
    }
    return result();
  }

private:
  struct sending {
    monotonic::time_point at;
    size_t requests;
  };
  struct mixed_request {
    uint64_t key;
    bool reads;
  };
  struct connection {
    int socket = -1;
    std::string request, in, out;
    size_t key_end = 0, value_end = 0; // In `request`.
    std::deque<sending> sent;          // Of the requests that wait.
    uint32_t replies = 0;              // To the first of them.
    bool blocked = false;              // `out` waits for room.
    std::deque<mixed_request> unchecked;
    uint64_t served = 0;
  };
  static constexpr size_t digits = 12;
  static constexpr size_t unsent_max = size_t{256} << 10; // A paced connection gives up what does not fit.

  void dial(size_t number) {
    auto& c = connections_[number];
    const auto& server = s_.servers[number % s_.servers.size()];
    auto equals = server.find('=');
    if (s_.words.empty())
      make_request(c, equals == std::string::npos ? "key:" : server.substr(equals + 1));
    else
      make_request_of_words(c);
    c.socket = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    sockaddr_in address{};
    address.sin_family = AF_INET;
    address.sin_port = htons(static_cast<uint16_t>(std::strtoul(server.c_str(), nullptr, 10)));
    address.sin_addr.s_addr = inet_addr(s_.host.c_str());
    if (connect(c.socket, reinterpret_cast<const sockaddr*>(&address), sizeof address) != 0)
      throw std::runtime_error{"nobody answers at port " + server};
    int one = 1;
    setsockopt(c.socket, IPPROTO_TCP, TCP_NODELAY, &one, sizeof one);
    if (s_.db != 0) {
      auto select = "SELECT " + std::to_string(s_.db) + "\r\n";
      char reply[64];
      if (send(c.socket, select.data(), select.size(), 0) < 0 || recv(c.socket, reply, sizeof reply, 0) < 1 ||
          reply[0] != '+')
        throw std::runtime_error{"there is no database " + std::to_string(s_.db)};
    }
    watch(c, EPOLL_CTL_ADD);
  }

  void watch(const connection& c, int how) const {
    epoll_event event{};
    event.events = c.blocked ? EPOLLIN | EPOLLOUT : EPOLLIN;
    event.data.u64 = static_cast<uint64_t>(&c - connections_.data());
    epoll_ctl(epoll_, how, c.socket, &event);
  }

  /// With room for the number of the key, and for the value.
  void make_request(connection& c, const std::string& prefix) const {
    auto writes = s_.command == "SET";
    c.request = (writes ? "*3\r\n" : "*2\r\n") + bulk(s_.command) + bulk(prefix + std::string(digits, '0'));
    c.key_end = c.request.size() - 2;
    if (writes)
      c.request += bulk(std::string(s_.value_bytes, 'x'));
    c.value_end = c.request.size() - 2;
    if (waits())
      c.request += "*3\r\n$4\r\nWAIT\r\n" + bulk(std::to_string(s_.replicas)) + "$1\r\n0\r\n";
  }

  void make_request_of_words(connection& c) const {
    c.request = "*" + std::to_string(s_.words.size()) + "\r\n";
    for (const auto& word : s_.words)
      c.request += bulk(word);
    auto number = c.request.find("__rand_int__");
    if (number == std::string::npos)
      throw std::runtime_error{"one of --words needs __rand_int__, for the number of the key"};
    c.key_end = c.value_end = number + digits;
  }

  uint64_t next_key(uint64_t random) const {
    if (s_.distribution == "shuffled")
      return shuffled_key(asked_ % s_.keys, s_.keys);
    if (s_.distribution == "zipfian")
      return zipfian_key(random, s_.keys);
    return (s_.in_order ? asked_ : random / 4096) % s_.keys;
  }

  static std::string name_of(uint64_t key) {
    auto number = std::to_string(key);
    return "key:" + std::string(digits - std::min(digits, number.size()), '0') + number;
  }

  const std::string& next_request(connection& c) {
    auto random = random_();
    auto number = next_key(random);
    if (s_.reads_percent) {
      auto reads = random_() % 100 < *s_.reads_percent;
      c.unchecked.push_back({number, reads});
      c.request = (reads ? "*2\r\n$3\r\nGET\r\n" : "*3\r\n$3\r\nSET\r\n") + bulk(name_of(number));
      return reads ? c.request : c.request += bulk(value_of(number, random_(), s_.value_bytes));
    }
    for (size_t i = 1; i <= digits; ++i, number /= 10)
      c.request[c.key_end - i] = static_cast<char>('0' + number % 10);
    if (c.value_end > c.key_end)
      noise_.copy(&c.request[c.value_end - s_.value_bytes], s_.value_bytes, random % 4096);
    return c.request;
  }

  /// After each write it waits for replicas, and gets a second reply.
  bool waits() const { return s_.replicas > 0 && s_.command == "SET"; }

  void ask(connection& c, size_t count) {
    sending these{monotonic::now(), 0};
    for (; count > 0 && (s_.rate > 0 || asked_ < s_.requests); --count, ++asked_) {
      if (s_.rate > 0 && c.out.size() > unsent_max) {
        ++unsent_;
        continue;
      }
      c.out += next_request(c);
      ++these.requests;
    }
    if (these.requests > 0)
      c.sent.push_back(these);
    write(c);
  }

  /// @returns the milliseconds until more is due.
  int ask_in_time() {
    std::chrono::duration<double> since = monotonic::now() - begun_;
    auto due = static_cast<uint64_t>(since.count() * static_cast<double>(s_.rate));
    // Those of 20 ms together: the load shares its cores with the servers, and a send costs more than a request.
    auto each = std::max<uint64_t>(1, s_.rate / 50 / connections_.size());
    auto together = each > 1 ? each * connections_.size() : 1; // Each wake-up interrupts a server.
    while (asked_ < due - due % together)
      ask(connections_[asked_ / each % connections_.size()], each);
    return static_cast<int>(std::max<uint64_t>(1, (asked_ + together - due) * 1000 / s_.rate));
  }
  bool is_over() const { return std::chrono::duration<double>{monotonic::now() - begun_}.count() > s_.seconds; }

  void write(connection& c) {
    auto count = c.out.empty() ? 0 : send(c.socket, c.out.data(), c.out.size(), MSG_NOSIGNAL | MSG_DONTWAIT);
    if (count < 0 && errno != EAGAIN)
      throw std::runtime_error{"a connection was lost"};
    c.out.erase(0, static_cast<size_t>(std::max<ssize_t>(count, 0)));
    if (c.blocked != !c.out.empty()) {
      c.blocked = !c.out.empty();
      watch(c, EPOLL_CTL_MOD);
    }
  }

  void serve(connection& c) {
    if (c.blocked)
      write(c);
    char buffer[1 << 16];
    auto got = recv(c.socket, buffer, sizeof buffer, MSG_DONTWAIT);
    if (got == 0 || (got < 0 && errno != EAGAIN))
      throw std::runtime_error{"a connection was closed"};
    if (got < 0)
      return;
    silent_ = 0;
    c.in.append(buffer, static_cast<size_t>(got));
    auto now = monotonic::now();
    size_t at = 0;
    while (at < c.in.size()) {
      auto end = end_of_reply(c.in, at);
      if (end == 0)
        break;
      if (s_.reads_percent)
        check(c, std::string_view{c.in}.substr(at, end - at));
      on_reply(c, at, now);
      at = end;
    }
    c.in.erase(0, at);
    if (s_.rate == 0 && c.sent.empty())
      ask(c, s_.pipeline);
  }

  void check(connection& c, std::string_view reply) const {
    auto [key, reads] = c.unchecked.front();
    c.unchecked.pop_front();
    auto value = reply.substr(reply.find('\n') + 1);
    if (reads ? is_value_of(key, value.substr(0, value.size() - 2), s_.value_bytes) : reply == "+OK\r\n")
      return;
    throw std::runtime_error{(reads ? "wrong reply to GET " : "wrong reply to SET ") + name_of(key) + ": " +
                             std::string{reply.substr(0, reply.find('\r'))}};
  }

  void on_reply(connection& c, size_t at, monotonic::time_point now) {
    auto refused = c.in[at] == '-';
    if (refused)
      count_error(std::string_view{c.in}.substr(at + 1));
    if (waits() && ++c.replies < 2)
      return;
    c.replies = 0;
    ++answered_;
    c.served += refused ? 0 : 1;
    std::chrono::duration<float, std::milli> took = now - c.sent.front().at;
    if (--c.sent.front().requests == 0)
      c.sent.pop_front();
    (refused ? refused_ms_ : took_ms_).add(took.count());
  }

  void count_error(std::string_view text) {
    auto code = text.substr(0, text.find(' '));
    auto found = errors_.find(code);
    if (found == errors_.end()) {
      std::cerr << text.substr(0, text.find('\r')) << '\n';
      found = errors_.emplace(code, 0).first;
    }
    ++found->second;
  }

  /// What the connection got that was served least, beside the mean.
  double least_share() const {
    auto least = took_ms_.count();
    for (const auto& c : connections_)
      least = std::min(least, c.served);
    return least == 0 ? 0 : static_cast<double>(least * connections_.size()) / static_cast<double>(took_ms_.count());
  }

  nlohmann::json result() {
    std::chrono::duration<double> took = monotonic::now() - begun_;
    return {{"requests", answered_},
            {"throughput", static_cast<double>(took_ms_.count()) / took.count()},
            {"p50_ms", took_ms_.quantile(.5)},
            {"p99_ms", took_ms_.quantile(.99)},
            {"max_ms", took_ms_.quantile(1)},
            {"refused_p50_ms", refused_ms_.quantile(.5)},
            {"least_share", least_share()},
            {"errors", errors_},
            {"unsent", unsent_}};
  }

  settings s_;
  int epoll_ = epoll_create1(EPOLL_CLOEXEC);
  std::vector<connection> connections_;
  std::mt19937_64 random_{std::random_device{}()};
  std::string noise_;
  monotonic::time_point begun_;
  uint64_t asked_ = 0, answered_ = 0, unsent_ = 0, silent_ = 0;
  std::map<std::string, uint64_t, std::less<>> errors_; // By their first word.
  durations took_ms_, refused_ms_;
};

} // namespace

int main(int argc, char** argv) {
  settings s;
  CLI::App app{"One command over and over, through connections that are spread over several servers"};
  app.add_option("servers", s.servers, "PORT or PORT=PREFIX of the keys that are asked for there")->required();
  app.add_option("--host", s.host, "Of all servers")->capture_default_str()->check(CLI::ValidIPV4);
  app.add_option("--command", s.command, "SET, or one that takes a key")->capture_default_str();
  app.add_option("--words", s.words, "Any command, as for redis-benchmark: __rand_int__ is the number of the key");
  app.add_option("--requests", s.requests)->capture_default_str();
  app.add_option("--connections", s.connections)->capture_default_str()->check(CLI::PositiveNumber);
  app.add_option("--pipeline", s.pipeline)->capture_default_str()->check(CLI::PositiveNumber);
  app.add_option("--keys", s.keys)->capture_default_str()->check(CLI::PositiveNumber);
  app.add_option("--value-bytes", s.value_bytes)->capture_default_str();
  app.add_option("--db", s.db)->capture_default_str();
  app.add_option("--wait", s.replicas, "After each SET, WAIT for so many replicas of Redis");
  app.add_flag("--in-order", s.in_order, "One key after the other instead of random ones");
  app.add_option("--distribution", s.distribution, "Of keys. Shuffled: each once, in random order. Zipfian: as in YCSB")
      ->capture_default_str()
      ->check(CLI::IsMember({"uniform", "shuffled", "zipfian"}))
      ->excludes("--in-order");
  app.add_option("--mix", s.reads_percent, "Percentage of GETs among GETs and SETs. Every reply is checked")
      ->check(CLI::Range(0, 100))
      ->excludes("--command", "--words", "--wait");
  app.add_option("--rate", s.rate, "So many a second, without waiting for answers")
      ->needs(app.add_option("--seconds", s.seconds, "With --rate")->check(CLI::PositiveNumber));
  CLI11_PARSE(app, argc, argv);
  try {
    std::cout << load{s}.run() << '\n';
  } catch (const std::exception& e) {
    std::cerr << "steady_load: " << e.what() << '\n';
    return 1;
  }
  return 0;
}
