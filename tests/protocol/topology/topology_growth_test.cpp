#include "protocol/topology/change_wait.hpp"
#include "protocol/topology/topology_growth.hpp"
#include "protocol/topology/topology_roles.hpp"
#include "tests/protocol/topology_life.hpp"

#include <gtest/gtest.h>

namespace crema::protocol::topology_growth_test {
namespace {

constexpr const char* survives = "the cluster survives the loss of any one node";

/// One node with a strong bucket and an eventual one.
ring founded() {
  auto x = first_ring(members(1), 1, 8);
  x.origin = 4711;
  x.buckets.resize(2);
  x.buckets[0].name = "default";
  x.buckets[0].mode = bucket_mode::strong;
  x.buckets[0].in_one_partition = true;
  x.buckets[1].name = "plain";
  x.buckets[1].id = x.buckets[1].db = 1;
  for (auto& b : x.buckets)
    b.set({1, 1, 1});
  return deal_roles(x).value();
}

ring admitted(const ring& now, uint32_t number) { return allowed(plan_admission(now, node_named(number), {})).after; }

ring completed(const ring& before) {
  auto joint = before;
  for (const auto& [vnode, roles] : before.roles) {
    auto owners = owners_to_be(before, vnode);
    joint.roles[vnode].in_sync = {owners.begin(), owners.end()};
    joint.roles[vnode].primary = owners.front();
  }
  return allowed(complete_change(joint));
}

ring finished(const ring& joint) { return allowed(settle_change(completed(joint))); }
ring three() { return finished(admitted(admitted(founded(), 11), 12)); }

std::map<node_id, uint64_t> directories_in(const ring& now) {
  std::map<node_id, uint64_t> directories;
  for (const auto& m : now.members)
    directories[m.id] = m.directory;
  return directories;
}

std::string safety(const ring& now, const std::string& down = "") {
  auto is_up = [&](node_id id) { return now.find(id)->name != down; };
  auto stalls = !down.empty() && !members_stalling_jobs(now, {}, {{now.find(down)->id}, {}, {}}).empty();
  return safety_of(now, is_up, directories_in(now), stalls ? start_or_remove(now, {down}) : "");
}

TEST(TopologyGrowth, AMemberWithANewOrUnknownDirectoryIsNotCountedOn) {
  auto now = three();
  auto directories = directories_in(now);
  auto waits = [&] {
    return safety_of(now, [](node_id) { return true; }, directories).find("waiting for n0 to catch up");
  };
  ++directories.begin()->second;
  EXPECT_NE(waits(), std::string::npos);
  directories.erase(directories.begin());
  EXPECT_NE(waits(), std::string::npos);
}
bool says(const std::string& text, const std::string& part) { return text.contains(part); }

TEST(TopologyGrowth, CopiesRiseWithTheMembersUpToThree) {
  auto x = founded();
  for (uint32_t count = 2; count <= 5; ++count) {
    x = finished(admitted(x, 10 + count));
    auto n = std::min(count, 3U);
    EXPECT_EQ(x.members.size(), count);
    EXPECT_EQ(x.buckets[0].n, n);
    EXPECT_EQ(x.buckets[1].present(), (quorums{n, 2, 2}));
    EXPECT_EQ(x.owners.front().size(), n);
  }
}

TEST(TopologyGrowth, ANodeThatArrivesDuringAJoinSharesItsJob) {
  auto joint = admitted(admitted(founded(), 11), 12);
  ASSERT_TRUE(joint.job);
  EXPECT_EQ(joint.job->changes, (std::vector<std::string>{"join n11", "join n12"}));
  EXPECT_EQ(joint.buckets[0].n, 1U) << "reads use the old copies until the new ones are complete";
  EXPECT_EQ(finished(joint).buckets[0].n, 3U);
}

TEST(TopologyGrowth, ABucketThatWasGivenFewerCopiesKeepsThem) {
  auto two = finished(admitted(founded(), 11));
  two.buckets[1].set({1, 1, 1});
  auto x = finished(admitted(two, 12));
  EXPECT_EQ(x.buckets[0].n, 3U);
  EXPECT_EQ(x.buckets[1].n, 1U);
  EXPECT_TRUE(says(safety(x), "need all of their copies: plain")) << safety(x);
}

TEST(TopologyGrowth, AMemberIsNotAdmittedTwice) {
  EXPECT_TRUE(says(why_refused(plan_admission(admitted(founded(), 11), node_named(11), {})), "a node of that name"));
}

TEST(TopologyGrowth, SurvivalIsPromisedOnlyWhenThreeCopiesHaveSettled) {
  auto one = founded(), joint = admitted(one, 11), two = finished(joint), third = admitted(two, 12);
  for (const auto& early : {one, joint, two, third, completed(third)})
    EXPECT_FALSE(says(safety(early), survives)) << safety(early);
  EXPECT_TRUE(says(safety(joint), "1 node, 1 copy: copying the data to n11")) << safety(joint);
  EXPECT_TRUE(says(safety(two), "2 nodes, 2 copies: two nodes do not yet survive the loss of one")) << safety(two);
  EXPECT_EQ(safety(finished(third)), std::string{"3 nodes, 3 copies: "} + survives);
}

TEST(TopologyGrowth, AMemberThatIsDownOrBehindWithdrawsThePromise) {
  auto x = three();
  EXPECT_TRUE(says(safety(x, "n12"), "cannot reach n12")) << safety(x, "n12");
  x.roles.begin()->second.in_sync.erase(x.find("n12")->id);
  EXPECT_TRUE(says(safety(x), "waiting for n12 to catch up")) << safety(x);
  EXPECT_TRUE(says(safety(finished(admitted(founded(), 11)), "n11"), "waits for a majority"));
  EXPECT_TRUE(says(safety(admitted(founded(), 11), "n11"), "waits for n11 to be started"));
}

} // namespace
} // namespace crema::protocol::topology_growth_test
