// The scans of one node go wrong until it is refilled. Requests succeed meanwhile, and no other node loses a key.
#include "apps/simulation/checkers/stored_vnodes.hpp"
#include "tests/simulation/small_worlds.hpp"

namespace crema::simulation::bad_scans_test {

using std::chrono::seconds;

constexpr size_t key_count = 40;
std::string key(size_t i) { return "k" + std::to_string(10 + i); }

void damage(world& w, size_t node, bad_scan::kind how) {
  for (partition_id p = 0; std::cmp_less(p, w.cluster().partitions); ++p)
    for (auto place : {vnode_id{0, p}, other_place({0, p})})
      w.damage_scans(node, place, {how, [](std::string_view name) { return name.starts_with("k3"); }});
}

void scrub(world& w) {
  for (auto n : w.members())
    w.begin_scrub(n);
}

class ShortScans : public testing::TestWithParam<bad_scan::kind> {
protected:
  ShortScans() {
    for (size_t i = 0; i < key_count; ++i)
      w.ask(0, {"SET", key(i), "v"});
    w.run(seconds{40}); // The log is trimmed, so a new disk needs a full copy.
  }
  static world::options with_short_log() {
    auto o = strong_world::with_one_partition();
    o.logs.trim_entries_min = 1;
    return o;
  }
  const protocol::strong::partition_roles& roles() const { return w.newest_ring().roles.begin()->second; }
  void expect_service_and_healing(size_t through) {
    for (size_t i = 0; i < key_count; ++i) {
      auto read = w.ask(through, {"GET", key(i)}), written = w.ask(through, {"SET", key(0), "v"});
      ASSERT_TRUE(w.await_answers());
      w.run(std::chrono::milliseconds{200});
      EXPECT_EQ(*read, "v") << i;
      EXPECT_EQ(*written, "OK") << i;
    }
    EXPECT_EQ(roles().in_sync.size(), 3U);
    for (auto n : w.members())
      EXPECT_EQ(keys_of(w, n), key_count) << n;
  }

  strong_world w{with_short_log()};
  size_t primary = w.index_of(roles().primary), second = (primary + 1) % 3, third = (primary + 2) % 3;
};

TEST_P(ShortScans, OfAPrimaryReachNoNewDisk) {
  damage(w, primary, GetParam());
  w.lose_disk(second);
  w.start(second);
  expect_service_and_healing(third);
  EXPECT_GT(w.counters(primary)["strong_damage_findings"], 0U);
}

TEST_P(ShortScans, OfTwoReplicasLoseAScrub) {
  damage(w, primary, GetParam());
  damage(w, second, GetParam());
  scrub(w);
  expect_service_and_healing(third);
  EXPECT_EQ(w.counters(primary)["scrub_differences"], 2U);
}

INSTANTIATE_TEST_SUITE_P(Silent, ShortScans, testing::Values(bad_scan::kind::ends, bad_scan::kind::skips));

size_t keys_in_use(const world& w, size_t node) {
  size_t count = 0;
  for (const auto& x : vnodes_of(*w.store(node)))
    EXPECT_TRUE(w.store(node)->scan(x.place, {}, [&count](auto, auto) { return ++count > 0; }).ok());
  return count;
}

void put_all(small_world& w, size_t node) {
  size_t acknowledged = 0;
  for (size_t i = 0; i < key_count; ++i) {
    client_request r;
    r.what = client_request::kind::put;
    r.key = r.value = key(i);
    w.submit(node, r, [&](const client_reply& x) { acknowledged += x.status == errc::ok ? 1 : 0; }, [] {});
  }
  ASSERT_TRUE(w.await_answers());
  EXPECT_EQ(acknowledged, key_count);
}

TEST(FailingScans, CompleteNoRefillAndRemoveNothing) {
  for (auto o : {three_nodes(conflict_rule::lww), three_nodes(conflict_rule::siblings), three_causal_nodes()})
    for (auto loses_disk : {true, false}) {
      SCOPED_TRACE(loses_disk ? "a new disk" : "behind the logs");
      o.cluster.sync.log_entries_max = 1;
      o.trims = {1, 1};
      small_world w{o};
      w.run(seconds{6});
      damage(w, 2, bad_scan::kind::fails);
      loses_disk ? w.lose_disk(0) : w.crash_process(0);
      w.run(seconds{3});
      put_all(w, 2);
      w.run(seconds{90});
      w.start(0);
      w.run(seconds{20});
      EXPECT_GT(w.counters(0)["refills"], 0U);
      EXPECT_EQ(keys_in_use(w, 0), key_count);
      scrub(w);
      w.run(seconds{10});
      for (auto n : w.members())
        EXPECT_EQ(keys_in_use(w, n), key_count) << n;
    }
}

} // namespace crema::simulation::bad_scans_test
