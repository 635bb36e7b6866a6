// Requests across zones. Nodes 0, 1, 2 and 6 are in zone a, and 3, 4, 5 and 7 in zone b. Node 0 coordinates, and 6 and
// 7 own nothing.
#include "tests/actors/coordinator/request_table_fixture.hpp"

#include <set>

namespace crema::local_quorum_test {
namespace {

using kind = client_request::kind;
using level = protocol::quorum_level::kind;
using nodes = std::set<uint32_t>;
using std::chrono::milliseconds;

std::vector<node_id> row_of(std::initializer_list<uint32_t> numbers) {
  std::vector<node_id> row;
  row.reserve(numbers.size());
  for (auto x : numbers)
    row.push_back(node_id{x});
  return row;
}

class LocalQuorum : public RequestTable {
protected:
  LocalQuorum() : RequestTable(make_env(8)), ring(*env->first_ring) {
    for (uint32_t i = 0; i < 8; ++i) {
      ring.members[i].zone = i < 3 || i == 6 ? "a" : "b";
      up(i);
    }
    ring.owners.assign(8, row_of({3, 0, 4, 1, 5, 2}));
    bucket().set({6, 2, 2, {3, true, true}});
  }
  protocol::bucket& bucket() { return ring.buckets.front(); }
  void begin(kind what, client_request r = {}) {
    table.on_ring(std::make_shared<const protocol::ring>(ring));
    port.sent.clear();
    answered.clear();
    r.id = ++last;
    r.what = what;
    r.key = "k";
    table.on_request(nullptr, std::move(r), now);
  }
  /// The nodes in `live` answer all that they are asked. Those that are also in `behind` refuse.
  void run(const nodes& live, const nodes& behind = {}) {
    using told = replica_answer::kind;
    for (size_t i = 0; i < port.sent.size(); ++i) {
      auto to = to_index(port.sent[i].first);
      auto what = port.sent[i].second.what;
      if (!live.contains(to) || !answered.insert(i).second)
        continue;
      if (behind.contains(to))
        answer(i, told::refused, errc::behind);
      else if (what == replica_op::kind::put || what == replica_op::kind::apply)
        answer(i, what == replica_op::kind::put ? told::given : told::written);
      else
        answer(i, what == replica_op::kind::digest ? told::digest : told::object);
    }
  }
  void pass(milliseconds time) {
    for (auto end = now + time; now < end;)
      table.on_time(now += milliseconds{5});
  }
  nodes asked() const {
    nodes all;
    for (const auto& x : port.sent)
      all.insert(to_index(x.first));
    return all;
  }
  bool succeeded() { return !port.replies[last].empty() && only_reply(last).status == errc::ok; }

  protocol::ring ring;
  std::set<size_t> answered;
  uint64_t last = 0;
  const nodes owners{0, 1, 2, 3, 4, 5};
};

TEST_F(LocalQuorum, AWriteGoesToAllOwnersAndCountsTheLocalOnes) {
  begin(kind::put);
  run({0, 3, 4, 5});
  EXPECT_EQ(asked(), owners);
  EXPECT_FALSE(succeeded());
  run({2});
  EXPECT_TRUE(succeeded());
}

TEST_F(LocalQuorum, NoReadOrHedgeLeavesTheZone) {
  for (int i = 0; i < 16; ++i) {
    begin(kind::get);
    run({0});
    pass(env->config.read_timeout);
    EXPECT_EQ(asked(), (nodes{0, 1, 2}));
    EXPECT_EQ(only_reply(last).status, errc::timeout);
  }
}

TEST_F(LocalQuorum, WithoutALocalMajorityOnlyOtherLevelsAreServed) {
  down(1);
  down(2);
  for (auto what : {kind::get, kind::put}) {
    begin(what);
    EXPECT_EQ(only_reply(last).error, "needed 2 owners in this zone, reachable 1: n2 down, n3 down");
    EXPECT_EQ(asked(), nodes{});
    client_request wide;
    wide.read = wide.write = {level::quorum};
    begin(what, wide);
    run(owners);
    EXPECT_TRUE(succeeded());
  }
}

TEST_F(LocalQuorum, ASloppyBucketUsesLocalFallbacksAndThenRemoteOwners) {
  bucket().sloppy = true;
  down(5);
  begin(kind::put);
  run(owners);
  EXPECT_EQ(asked(), (nodes{0, 1, 2, 3, 4})) << "a remote owner has no fallback";
  down(1);
  down(2);
  for (auto what : {kind::get, kind::put}) {
    up(6);
    begin(what);
    run({0, 3, 7});
    EXPECT_FALSE(succeeded());
    run({6});
    EXPECT_TRUE(succeeded());
    begin(what);
    down(6);
    run({0, 3});
    EXPECT_TRUE(succeeded());
  }
}

TEST_F(LocalQuorum, ALocalWriteOfOneRequestAlsoReadsLocally) {
  bucket().set({6, 4, 4, {3, false, false}});
  client_request r;
  r.read_first = true;
  r.write = {level::local};
  begin(kind::put, r);
  run({0, 1});
  EXPECT_TRUE(succeeded());
}

TEST_F(LocalQuorum, ALargerPwAddsToTheLocalMajority) {
  client_request r;
  r.write_owners = {level::quorum};
  for (const auto& too_few : {nodes{0, 3, 4, 5}, nodes{0, 1, 2}}) {
    begin(kind::put, r);
    run(too_few);
    EXPECT_FALSE(succeeded());
    run({1, 3});
    EXPECT_TRUE(succeeded());
  }
}

TEST_F(LocalQuorum, EachTableCountsByItsOwnZones) {
  ring.job = protocol::topology_job{2, {}, false, ring.members};
  ring.members[1].zone = "b";
  ring.next.assign(8, row_of({3, 0, 4, 6, 1, 2}));
  for (const auto& too_few : {nodes{0, 1, 3, 4, 5}, nodes{0, 6, 3, 4, 5}}) {
    begin(kind::put);
    run(too_few);
    EXPECT_FALSE(succeeded());
    run({1, 6});
    EXPECT_TRUE(succeeded());
  }
}

TEST_F(LocalQuorum, AZoneWithoutOwnersNeedsAMajorityOfAll) {
  ring.members[0].zone = "c";
  ring.owners.assign(8, row_of({3, 6, 4, 1, 5, 2}));
  begin(kind::put);
  run({3, 4, 5});
  EXPECT_FALSE(succeeded());
  run({1});
  EXPECT_TRUE(succeeded());
}

TEST_F(LocalQuorum, DeltasDoNotPileUpBehindASilentLink) {
  begin(kind::put);
  run({0, 1, 2});
  pass(env->config.write_timeout);
  begin(kind::put);
  run({0, 1, 2});
  EXPECT_EQ(asked(), owners) << "one delta probes the link";
  begin(kind::put);
  run({0, 1, 2});
  EXPECT_EQ(asked(), (nodes{0, 1, 2}));
  EXPECT_TRUE(succeeded());
  pass(protocol::delta_window::probe_interval);
  for (int i = 0; i < 2; ++i) {
    begin(kind::put);
    run(owners);
    EXPECT_EQ(asked(), owners);
  }
}

TEST_F(LocalQuorum, ACausalWriteDoesNotLingerForRemoteOwners) {
  bucket().mode = protocol::bucket_mode::causal;
  begin(kind::put);
  run({0, 1, 2});
  EXPECT_TRUE(succeeded());
}

TEST_F(LocalQuorum, ACausalReadLeavesTheZoneIfAllItsOwnersAreBehind) {
  bucket().mode = protocol::bucket_mode::causal;
  for (const auto& behind : {nodes{0, 1}, nodes{0, 1, 2}}) {
    begin(kind::get);
    run(owners, behind);
    pass(milliseconds{5});
    run(owners, behind);
    EXPECT_EQ(succeeded(), behind.size() == 3);
    pass(env->config.read_timeout);
  }
}

TEST_F(LocalQuorum, OtherBucketsAskTheNearestOwnerByZoneAndThenByRoundTrip) {
  bucket().set({3, 2, 2});
  ring.owners.assign(8, row_of({3, 1, 2}));
  for (auto owner : {node_id{1}, node_id{2}}) // They need no probe.
    table.on_answer(owner, {}, now);
  begin(kind::put);
  EXPECT_EQ(asked(), nodes{1});
  table.on_round_trip(node_id{1}, milliseconds{40});
  begin(kind::put);
  EXPECT_EQ(asked(), nodes{2});
  table.on_round_trip(node_id{2}, milliseconds{35});
  begin(kind::put);
  EXPECT_EQ(asked(), nodes{1}) << "similar distances count as equal";
}

} // namespace
} // namespace crema::local_quorum_test
