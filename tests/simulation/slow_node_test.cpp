// One slow node, and links that are all slow, in virtual time.
#include "apps/simulation/checkers/slow_service.hpp"
#include "tests/simulation/small_worlds.hpp"

namespace crema::simulation::slow_node_test {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;
using cause = slowness::cause;

struct default_world : strong_world {
  explicit default_world(bool in_one_partition = true) : strong_world(settings(in_one_partition)) {}
  static options settings(bool in_one_partition) {
    auto o = with_one_partition();
    o.cluster.buckets.front().in_one_partition = in_one_partition;
    o.adjust = [](size_t, node_env& env) { env.config.peers.failover = milliseconds{900}; };
    return o;
  }
  const protocol::strong::partition_roles& roles() const { return newest_ring().roles.begin()->second; }
  size_t primary() const { return index_of(roles().primary); }
  void set_round_trip(size_t node, milliseconds time) {
    for (auto other : {(node + 1) % 3, (node + 2) % 3}) {
      slow_link(node, other, time / 2);
      slow_link(other, node, time / 2);
    }
  }
};

void expect_service(world& w, const slowness& how, const slow_load& load = {}) {
  check_service_beside(w, how, load);
  for (const auto& x : w.violations())
    ADD_FAILURE() << x.checker << ": " << x.what;
}

TEST(SlowNode, APrimaryOrBackupMayBeLateByAnyTimeInAnyDirection) {
  for (uint64_t ms : {150, 200, 260, 350, 450, 650, 750, 850, 1300, 5000, 12'000})
    for (int directions = 1; directions <= 3; ++directions)
      for (size_t offset : {0, 1}) {
        default_world w;
        expect_service(w, {(w.primary() + offset) % 3, cause::delay, ms, directions != 1, directions != 2});
      }
}

TEST(SlowNode, StallsOfItsLinksOrItsProcessMakeNoRoleFlap) {
  for (auto by : {cause::loss, cause::cpu})
    for (uint64_t ms : {300, 600, 1000, 3000})
      for (size_t node : {0, 2}) {
        default_world w{false};
        expect_service(w, {node, by, ms}, {seconds{60}});
      }
}

TEST(SlowNode, ItsLinksMayCarryLessThanClientsWrite) {
  for (size_t offset : {0, 1}) {
    default_world small, large;
    expect_service(small, {(small.primary() + offset) % 3, cause::bandwidth, 20'000},
                   {seconds{60}, milliseconds{100}, 10'000});
    // Heartbeats overtake the pieces of these values.
    expect_service(large, {(large.primary() + offset) % 3, cause::bandwidth, 1'200'000},
                   {seconds{18}, milliseconds{200}, 1'500'000});
  }
}

TEST(SlowNode, ANodeWithOneCongestedAndOneIdleLinkDoesNotBlameTheSender) {
  for (size_t value_bytes : {30'000, 60'000, 200'000})
    for (size_t offset : {0, 1}) {
      SCOPED_TRACE(value_bytes + offset);
      default_world w;
      auto slow = (w.primary() + offset) % 3;
      slow_down(w, {slow, cause::bandwidth, 100'000, true, false}, {});
      std::string value(value_bytes, 'v');
      auto reply = std::make_shared<std::string>("none yet");
      size_t led = 0, failed = 0;
      for (int step = 0; step < 300; ++step) {
        failed += step > 50 && *reply != "OK" ? 1 : 0;
        led += step > 50 && w.primary() == slow ? 1 : 0;
        reply = w.ask((slow + 2) % 3, {"SET", "k", value});
        w.run(milliseconds{200});
      }
      EXPECT_EQ(led, 0U);
      EXPECT_LT(failed, 25U) << "these writes have waited for the slow node";
    }
}

TEST(SlowNode, APrimaryReturnsToItsNodeOnlyWhenThatNodeNoLongerLags) {
  default_world w;
  auto home = w.primary();
  w.crash_process(home);
  w.run(seconds{5});
  w.set_round_trip(home, milliseconds{200});
  w.start(home);
  w.run(seconds{60});
  EXPECT_EQ(w.roles().in_sync.size(), 3U);
  EXPECT_NE(w.primary(), home);
  w.set_round_trip(home, {});
  w.run(seconds{60});
  EXPECT_EQ(w.primary(), home);
}

TEST(SlowNode, RequestsGoAroundOneSlowLink) {
  default_world w{false};
  w.slow_link(0, 1, milliseconds{600});
  w.run(seconds{10});
  std::vector<std::shared_ptr<std::string>> replies(40);
  for (size_t i = 0; i < replies.size(); ++i)
    replies[i] = w.ask(i % 2, {"SET", std::to_string(i), "v"});
  w.run(milliseconds{500});
  for (const auto& reply : replies)
    EXPECT_EQ(*reply, "OK");
}

TEST(SlowNode, LeaderlessRequestsDoNotGoThroughIt) {
  for (auto o : {three_nodes(conflict_rule::siblings), three_causal_nodes()})
    for (uint64_t ms : {280, 350, 2000}) {
      o.cluster.nodes.resize(4);
      o.cluster.nodes[3].name = o.cluster.nodes[3].host = "n4";
      small_world w{o};
      w.run(seconds{6});
      expect_service(w, {0, cause::delay, ms});
    }
}

TEST(SlowNode, AListingDoesNotWaitForIt) {
  small_world w{three_nodes(conflict_rule::lww)};
  w.run(seconds{6});
  slow_down(w, {0, cause::delay, 280}, {});
  w.run(seconds{10});
  auto pages = std::make_shared<size_t>();
  for (key_query query; std::cmp_less(query.partition, w.cluster().partitions); ++query.partition)
    w.list(1, query, [pages](const key_page& page) { *pages += page.status == errc::ok ? 1 : 0; });
  w.run(milliseconds{200});
  EXPECT_EQ(*pages, w.cluster().partitions);
}

TEST(SlowNode, TheCheckFailsIfTheOthersCannotServe) {
  default_world w;
  w.cut(1, 2);
  check_service_beside(w, {0, cause::delay, 2000});
  ASSERT_FALSE(w.violations().empty());
  EXPECT_EQ(w.violations().front().checker, "serves beside a slow node");
}

TEST(SlowNode, ASlowPrimaryThatAloneIsInSyncIsReplaced) {
  default_world w;
  auto slow = w.primary();
  ASSERT_EQ(w.reply_to(slow, {"SET", "k", "v"}), "OK");
  w.crash_process((slow + 1) % 3);
  w.run(seconds{3});
  w.slow_link(slow, (slow + 1) % 3, milliseconds{550}); // It votes, but grants no lease.
  w.start((slow + 1) % 3);
  w.crash_process((slow + 2) % 3);
  w.run_until([&w] { return w.roles().in_sync.size() == 1; }, seconds{10});
  ASSERT_EQ(w.roles().in_sync.size(), 1U);
  w.set_round_trip(slow, milliseconds{1000});
  w.start((slow + 2) % 3);
  w.run(seconds{20});
  EXPECT_NE(w.primary(), slow);
  EXPECT_EQ(w.reply_to((slow + 1) % 3, {"GETSET", "k", "w"}), "v");
}

TEST(SlowNode, APrimaryWhoseLinksAllStallDoesNotDropBothBackupsAtOnce) {
  auto o = default_world::settings(true);
  o.cluster.nodes.resize(5);
  o.cluster.nodes[3].name = o.cluster.nodes[3].host = "n4";
  o.cluster.nodes[4].name = o.cluster.nodes[4].host = "n5";
  for (int ms = 600; ms < 1200; ms += 50) {
    strong_world w{o};
    auto before = w.newest_ring().roles.begin()->second;
    auto stalled = w.index_of(before.primary);
    for (const auto& m : w.newest_ring().members)
      if (auto other = w.index_of(m.id); other != stalled) {
        w.cut(other, stalled);
        w.after(milliseconds{before.in_sync.contains(m.id) ? ms + 400 : ms},
                [&w, other, stalled] { w.heal(other, stalled); });
      }
    auto is_alone = [&] { return w.newest_ring().roles.begin()->second.in_sync == std::set{before.primary}; };
    w.run_until(is_alone, seconds{3});
    EXPECT_FALSE(is_alone()) << ms;
  }
}

TEST(SlowNode, ARequestFromAStalledLinkDoesNotLeaveItsSenderAloneInSync) {
  auto o = default_world::settings(true);
  for (const auto* name : {"n4", "n5"}) {
    auto& node = o.cluster.nodes.emplace_back();
    node.name = node.host = name;
  }
  o.cluster.buckets.front().n = 2;
  o.cluster.buckets.front().min_in_sync = 1;
  auto roles_in = [](const world& w) { return w.newest_ring().roles.begin()->second; };
  strong_world first{o};
  auto before = roles_in(first);
  before.in_sync.erase(before.primary);
  auto primary = first.index_of(before.primary), backup = first.index_of(*before.in_sync.begin());
  o.adjust = [primary](size_t n, node_env& env) {
    env.config.peers.failover = milliseconds{n == primary ? 900 : 2600};
  };
  for (int ms = 700; ms < 1000; ms += 100) { // The primary asks to drop its backup after about a second.
    strong_world w{o};
    auto set_links = [&w, primary](auto change) {
      for (size_t other = 0; other < w.nodes(); ++other)
        if (other != primary)
          (w.*change)(primary, other);
    };
    w.cut(backup, primary);
    w.run(milliseconds{ms});
    set_links(&world::cut);
    w.run(milliseconds{1200});
    set_links(&world::heal);
    w.run(milliseconds{400});
    set_links(&world::cut);
    w.run(seconds{10});
    EXPECT_EQ(w.reply_to(backup, {"SET", "k", "v"}), "OK") << ms;
  }
}

TEST(SlowNode, NobodyLosesARoleIfAllLinksAreSlow) {
  default_world w{false};
  auto epoch = w.newest_ring().epoch;
  for (int ms = 50; ms <= 1300; ms += 50) {
    w.set_round_trip(0, milliseconds{ms});
    w.set_round_trip(1, milliseconds{ms});
    w.run(seconds{4});
  }
  w.heal_all();
  w.run(seconds{2});
  EXPECT_EQ(w.reply_to(0, {"SET", "k", "v"}), "OK");
  EXPECT_EQ(w.newest_ring().epoch, epoch);
}

TEST(SlowNode, ANodeOnProbationRejoinsAsSoonAsItIsNeeded) {
  default_world w;
  auto primary = w.primary();
  w.set_round_trip((primary + 1) % 3, milliseconds{520});
  w.run(seconds{8});
  w.heal_all();
  w.run(seconds{4});
  ASSERT_EQ(w.roles().in_sync.size(), 2U);
  w.crash_process((primary + 2) % 3);
  w.run(seconds{2});
  EXPECT_EQ(w.reply_to(primary, {"SET", "k", "v"}), "OK");
}

} // namespace
} // namespace crema::simulation::slow_node_test
