// A disk that hangs for longer than any deadline, and then recovers.
#include "tests/simulation/small_worlds.hpp"

#include <gtest/gtest.h>

namespace crema::simulation::hung_disk_test {

using std::chrono::seconds;

TEST(HungDisk, OnlyItsNodeIsUnfitAndOnlyWhileItHangs) {
  for (size_t hung = 0; hung < 3; ++hung) {
    SCOPED_TRACE(hung);
    strong_world w;
    w.hang_disk(hung, seconds{40});
    w.run(seconds{7});
    for (size_t n = 0; n < 3; ++n)
      EXPECT_EQ(w.counters(n)["unfit"], n == hung ? 1U : 0U) << n;
    auto elsewhere = w.ask((hung + 1) % 3, {"SET", "k", "v"});
    w.run(seconds{3});
    EXPECT_EQ(*elsewhere, "OK");
    w.run(seconds{40});
    EXPECT_EQ(w.counters(hung)["unfit"], 0U);
    auto here = w.ask(hung, {"GET", "k"});
    w.run(seconds{1});
    EXPECT_EQ(*here, "v");
  }
}

TEST(HungDisk, EventualWritesAtOtherNodesGoAroundIt) {
  auto o = three_nodes(conflict_rule::lww);
  o.cluster.nodes.emplace_back().name = "n4";
  o.cluster.nodes.back().host = "n4";
  small_world w{o};
  w.run(seconds{6});
  w.hang_disk(0, seconds{60});
  w.commit(1, protocol::set_weight{"n2", 2}); // The node cannot store this epoch, so it delays requests that have it.
  w.run(seconds{7});
  auto acknowledged = std::make_shared<size_t>();
  for (size_t i = 0; i < 120; ++i) { // Each node asks the owners of the partitions that it lacks.
    client_request write;
    write.what = client_request::kind::put;
    write.key = write.value = std::to_string(i);
    auto count = [acknowledged](const client_reply& x) { *acknowledged += x.status == errc::ok ? 1 : 0; };
    EXPECT_TRUE(w.submit(1 + i % 3, write, count, [] {}));
    w.run(std::chrono::milliseconds{20});
  }
  w.run(seconds{3});
  EXPECT_EQ(*acknowledged, 120U);
}

TEST(HungDisk, AWriteThatWaitsForTheStoreDoesNotCountAsRepaired) {
  small_world w{three_nodes(conflict_rule::siblings)};
  w.run(seconds{6});
  auto values_in_reply = [&w](size_t node, client_request r) {
    r.key = "k";
    auto values = std::make_shared<size_t>();
    EXPECT_TRUE(w.submit(node, std::move(r), [values](const client_reply& x) { *values = x.values.size(); }, [] {}));
    w.run(std::chrono::milliseconds{100});
    return *values;
  };
  client_request write, read_all, read_one;
  write.what = client_request::kind::put;
  write.value = "v";
  read_all.read = {protocol::quorum_level::kind::all};
  read_all.repair = protocol::read_repair::foreground;
  read_one.read = {protocol::quorum_level::kind::one};
  w.stall_writes(0, seconds{3});
  values_in_reply(1, write);
  auto shown = values_in_reply(1, read_all);
  EXPECT_GE(values_in_reply(0, read_one), shown);
  w.run(seconds{5});
  EXPECT_EQ(values_in_reply(1, read_all), 1U);
}

TEST(HungDisk, AnIdleClusterGoesOnWithoutTheNodeAndComesToRest) {
  for (size_t hung = 0; hung < 3; ++hung) {
    SCOPED_TRACE(hung);
    strong_world w;
    w.run(seconds{30});
    w.hang_disk(hung, seconds{90});
    w.run(seconds{30});
    EXPECT_EQ(w.newest_ring().roles.begin()->second.in_sync.size(), 2U);
    auto epoch = w.newest_ring().epoch;
    w.run(seconds{30});
    EXPECT_EQ(w.newest_ring().epoch, epoch);
  }
}

} // namespace crema::simulation::hung_disk_test
