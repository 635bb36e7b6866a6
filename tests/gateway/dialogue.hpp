// A connection without sockets, against a backend whose answers the test gives by hand.
#pragma once

#include "gateway/connection/connection.hpp"
#include "tests/gateway/test_facts.hpp"

#include <map>
#include <optional>
#include <string>
#include <vector>

namespace crema::gateway::resp {

constexpr uint64_t test_now_ms = 1'700'000'000'000;

inline options test_options() {
  options opts;
  opts.cluster = "test";
  opts.node = "n1";
  opts.version = "1.2.3";
  opts.threads = 1;
  opts.partitions = 16;
  config::bucket_config plain, carts;
  plain.name = "default";
  carts.name = "carts";
  carts.id = carts.db = 1;
  carts.conflict = conflict_rule::siblings;
  opts.cluster_now.buckets = {plain, carts};
  opts.wall_clock_ms = [] { return test_now_ms; };
  opts.steady_us = [] { return uint64_t{0}; };
  return opts;
}

/// Keeps what was asked until the test answers.
class scripted_port : public request_port {
public:
  struct asked {
    connection* from;
    uint64_t sequence;
    uint32_t part;
    client_request request;
  };
  /// A request that is not about one key.
  struct question {
    connection* from;
    uint64_t sequence;
    node_request request;
    uint32_t part = 0;

    template <class Request>
    const Request& as() const {
      return std::get<Request>(request);
    }
  };

  void submit(reply_address from, client_request&& request) override {
    open.push_back({from.to, from.sequence, from.part, std::move(request)});
  }
  void ask(reply_address from, node_request request) override {
    if (from.to != nullptr)
      questions.push_back({from.to, from.sequence, std::move(request), from.part});
    else
      unawaited.push_back(std::move(request));
  }
  void send_to_channel(std::string name, std::string text, bool) override { messages.push_back(name + " " + text); }

  size_t window() const override { return allowed; }

  /// Answers the `i`th open request.
  void answer(size_t i, client_reply reply) {
    auto x = std::move(open.at(i));
    open.erase(open.begin() + static_cast<std::ptrdiff_t>(i));
    x.from->on_reply(x.sequence, x.part, std::move(reply));
  }

  /// Removes the newest question and returns it.
  question take_question() {
    auto newest = std::move(questions.at(questions.size() - 1));
    questions.pop_back();
    return newest;
  }

  std::vector<asked> open;
  std::vector<question> questions;
  std::vector<node_request> unawaited;
  std::vector<std::string> messages;
  size_t allowed = commands_in_flight_max;
};

inline client_reply value_reply(std::string value, protocol::expiry_ms expires_at = 0) {
  client_reply reply;
  reply.values.push_back({std::move(value), expires_at, 0});
  return reply;
}

inline client_reply count_reply(uint64_t count) {
  client_reply reply;
  reply.count = count;
  return reply;
}

inline std::string strong_bucket_needed(const std::string& what, const std::string& or_else = "") {
  return "-ERR " + what + " needs a strong bucket" + or_else +
         ": SELECT one, or create one with `crema ctl bucket create NAME mode=strong`\r\n";
}

inline client_reply error_reply(errc status, std::string why = "") {
  client_reply reply;
  reply.status = status;
  reply.error = std::move(why);
  return reply;
}

inline std::string encoded(const std::vector<std::string>& args) {
  std::string out = "*" + std::to_string(args.size()) + "\r\n";
  for (const auto& x : args)
    out += "$" + std::to_string(x.size()) + "\r\n" + x + "\r\n";
  return out;
}

inline client_info test_client(uint64_t id, std::string address = "1.2.3.4:5") {
  client_info info;
  info.id = id;
  info.address = std::move(address);
  info.local_address = "l";
  return info;
}

/// One client's side of a connection.
class dialogue {
public:
  explicit dialogue(options opts = test_options())
      : env(std::move(opts)), talk(env, env.stats.of_thread(0), port, test_client(env.clients.next_id())) {}

  void send(const std::vector<std::string>& args) { send_bytes(encoded(args)); }
  void send_bytes(std::string_view bytes) {
    input_ += bytes;
    go_on();
  }
  /// What a socket does after anything has changed: takes in what may be taken in.
  void go_on() {
    while (!input_.empty() && talk.wants_input()) {
      auto used = talk.consume(input_);
      input_.erase(0, used);
      if (used == 0)
        break;
    }
  }
  void answer(size_t i, client_reply reply) {
    port.answer(i, std::move(reply));
    go_on();
  }
  /// What the client has been told since the last call.
  std::string heard() {
    std::string text;
    for (; !talk.unsent().empty(); talk.sent(talk.unsent().size()))
      text += talk.unsent();
    go_on();
    return text;
  }
  /// Sends a command that is answered at once.
  std::string call(const std::vector<std::string>& args) {
    send(args);
    return heard();
  }
  /// Confirms the ring for a command that changes users or settings. @returns its next request, which has the change.
  scripted_port::question confirm_ring() {
    auto asked = port.take_question();
    talk.on_reply(asked.sequence, asked.part, {});
    return port.take_question();
  }
  /// Answers such a request, and the roll call after it.
  void store_change(const scripted_port::question& change) {
    talk.on_reply(change.sequence, change.part, {});
    auto spread = port.take_question();
    talk.on_reply(spread.sequence, spread.part, {});
    go_on();
  }
  size_t waiting() const { return input_.size(); }

  environment env;
  scripted_port port;
  connection talk;

private:
  std::string input_;
};

} // namespace crema::gateway::resp
