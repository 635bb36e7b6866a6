// A request request table with its peers in the test's hands.
#pragma once

#include "actors/coordinator/request_table.hpp"

#include <gtest/gtest.h>
#include <spdlog/sinks/null_sink.h>

#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

namespace crema {

struct recorder final : request_port {
  void note_everywhere(vnode_id /*vnode*/, const dot& /*write*/) override {}
  void send(node_id to, replica_op op) override { sent.emplace_back(to, std::move(op)); }
  void reply(const std::shared_ptr<reply_sink>&, client_reply r) override { replies[r.id].push_back(std::move(r)); }
  void repair(repair_wanted wanted) override { repairs.push_back(std::move(wanted)); }
  void want_ring() override { ++rings_wanted; }
  size_t request_group(node_id, partition_id) const override { return 0; }
  int rings_wanted = 0;
  std::vector<std::pair<node_id, replica_op>> sent;
  std::map<uint64_t, std::vector<client_reply>> replies;
  std::vector<repair_wanted> repairs;
};

/// n3, n1 and n2 own everything, what is more are fallbacks; this node is n1.
inline env_ptr make_env(uint32_t nodes = 3, bool sloppy = false) {
  auto env = std::make_shared<node_env>();
  env->name = "n1";
  env->self = node_id{0};
  config::bucket_config b;
  b.name = "default";
  b.sloppy = sloppy;
  env->config.buckets = {b};
  auto ring = std::make_shared<protocol::ring>();
  ring->epoch = 1;
  ring->buckets = env->config.buckets;
  for (uint32_t i = 0; i < nodes; ++i)
    ring->members.push_back({node_id{i}, "n" + std::to_string(i + 1), "h" + std::to_string(i), "", 1});
  ring->owners.assign(8, {node_id{2}, node_id{0}, node_id{1}});
  env->first_ring = ring;
  env->own_time = [] { return lease_instant{}; };
  env->wall_micros = [] { return uint64_t{1'700'000'000'000'000}; };
  env->log = std::make_shared<spdlog::logger>("test", std::make_shared<spdlog::sinks::null_sink_mt>());
  return env;
}

class RequestTable : public testing::Test {
protected:
  explicit RequestTable(env_ptr e = make_env()) : env(std::move(e)) {}
  void up(uint32_t node) { table.on_node(node_id{node}, true, "heard"); }
  void down(uint32_t node) { table.on_node(node_id{node}, false, "gone"); }
  void ask(uint64_t id, client_request::kind what, std::string value = {}) {
    client_request r;
    r.id = id;
    r.what = what;
    r.key = "k";
    r.value = std::move(value);
    table.on_request(nullptr, std::move(r), now);
  }
  /// A plain SET in a siblings bucket, or one that says what existed.
  void ask_reading_first(uint64_t id, protocol::quorum_level read = {}) {
    client_request r;
    r.id = id;
    r.what = client_request::kind::put;
    r.key = "k";
    r.value = "v";
    r.read_first = true;
    r.read = read;
    table.on_request(nullptr, std::move(r), now);
  }
  void answer(size_t sent, replica_answer::kind what, errc status = errc::ok) {
    auto [to, op] = port.sent.at(sent);
    replica_answer a;
    a.request = op.request;
    a.what = what;
    a.status = status;
    a.durable = true;
    a.dot_replica = 7;
    a.dot_counter = 1;
    a.time = what == replica_answer::kind::given ? 5 : 0;
    if (what == replica_answer::kind::given)
      a.data = protocol::encode_lww({5, {7, 1}, 0, false, "v"});
    table.on_answer(to, std::move(a), now);
  }
  void give(size_t sent, uint64_t counter, std::string delta) {
    replica_answer a;
    a.request = port.sent.at(sent).second.request;
    a.what = replica_answer::kind::given;
    a.durable = true;
    a.dot_replica = 7;
    a.dot_counter = counter;
    a.data = std::move(delta);
    table.on_answer(port.sent.at(sent).first, std::move(a), now);
  }
  size_t bytes_sent_to(uint32_t node) const {
    size_t bytes = 0;
    for (const auto& [to, op] : port.sent)
      bytes += to == node_id{node} ? op.data.size() : 0;
    return bytes;
  }
  const client_reply& only_reply(uint64_t id) {
    static const client_reply none;
    auto& all = port.replies[id];
    EXPECT_EQ(all.size(), 1U) << "replies to request " << id;
    return all.empty() ? none : all.front();
  }

  recorder port;
  env_ptr env;
  request_table table{env, port};
  protocol::monotonic now{0};
};

} // namespace crema
