// A few simulated nodes with one bucket, for tests that make their faults by hand.
#pragma once

#include "apps/simulation/world/world.hpp"
#include "commands/table.hpp"
#include "protocol/modes/strong/request.hpp"

#include <gtest/gtest.h>

#include <memory>
#include <string>
#include <vector>

namespace crema::simulation {

inline world::options three_nodes(conflict_rule rule) {
  world::options o;
  o.cluster.cluster = "test";
  o.cluster.partitions = 8;
  for (const auto* name : {"n1", "n2", "n3"}) {
    config::node_config n;
    n.name = n.host = name;
    o.cluster.nodes.push_back(n);
  }
  config::bucket_config b;
  b.name = "default";
  b.n = 3;
  b.r = b.w = 2;
  b.conflict = rule;
  o.cluster.buckets = {b};
  return o;
}

inline world::options three_causal_nodes() {
  auto o = three_nodes(conflict_rule::lww);
  auto& bucket = o.cluster.buckets.front();
  bucket.mode = *protocol::mode_named("causal");
  bucket.r = bucket.w = 1;
  bucket.sloppy = false;
  return o;
}

/// Those of the first bucket in a node's store.
inline size_t keys_of(const world& w, size_t node) {
  size_t count = 0;
  auto one_more = [&count](std::string_view, std::string_view) { return ++count > 0; };
  for (partition_id p = 0; std::cmp_less(p, w.cluster().partitions); ++p)
    EXPECT_TRUE(w.store(node)->scan({0, p}, {}, one_more).ok());
  return count;
}

struct small_world : world {
  using world::world;
  void run(sim_time time) { EXPECT_TRUE(run_until(now() + time)); }

  /// @returns what the node says, or said: it may die meanwhile.
  std::string order(size_t node, topology_order what) {
    auto told = std::make_shared<std::string>();
    world::order(node, std::move(what), [told](const std::string& json) { *told = json; });
    run_until(now() + std::chrono::seconds{1});
    return *told;
  }
  void commit(size_t node, protocol::topology_change change) {
    using kind = topology_order::kind;
    EXPECT_EQ(order(node, {kind::plan, {std::move(change)}, {}}).find("error"), std::string::npos);
    EXPECT_EQ(order(node, {kind::commit, {}, {}}).find("error"), std::string::npos);
  }
  bool settled() const {
    const auto& ring = newest_ring();
    return !ring.job && !ring.joint() && ring.former.empty();
  }
  void wait_until_settled() {
    for (int i = 0; i < 60 && !settled(); ++i)
      run(std::chrono::seconds{1});
    ASSERT_TRUE(settled());
    run(std::chrono::seconds{2});
    for (size_t n = 0; n < nodes(); ++n)
      EXPECT_TRUE(!member(n) || epoch(n) == newest_ring().epoch) << n;
  }
};

struct strong_world : small_world {
  static options with_one_partition() {
    auto o = three_nodes(conflict_rule::lww);
    auto& bucket = o.cluster.buckets.front();
    bucket.mode = *protocol::mode_named("strong");
    bucket.sloppy = false;
    bucket.in_one_partition = true;
    o.cluster.storage.object_cache_mb = 0;
    o.coordinators = 1; // Each has permissions to read of its own.
    return o;
  }
  explicit strong_world(options o = with_one_partition()) : small_world(std::move(o)) { run(std::chrono::seconds{6}); }
  /// The text of the reply, once it has come.
  std::shared_ptr<std::string> ask(size_t node, const std::vector<std::string_view>& args) {
    client_request r;
    r.what = client_request::kind::run;
    r.read_only = commands::allows_follower_read(*commands::data_commands().find(args[0]));
    r.key = args[1];
    r.value = protocol::strong::encode_command(args);
    auto got = std::make_shared<std::string>();
    auto keep = [got](const client_reply& x) {
      *got = x.status == errc::ok ? protocol::strong::decode_reply(x.values.at(0).value)->text : x.error;
    };
    EXPECT_TRUE(submit(node, r, keep, [] {}));
    return got;
  }
  /// The text of the reply, or nothing if it takes more than a second.
  std::string reply_to(size_t node, const std::vector<std::string_view>& args) {
    auto reply = ask(node, args);
    run(std::chrono::seconds{1});
    return *reply;
  }
};

} // namespace crema::simulation
