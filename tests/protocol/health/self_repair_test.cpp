#include "protocol/health/self_repair.hpp"

#include "protocol/health/incidents.hpp"

#include <gtest/gtest.h>

namespace crema::protocol::self_repair_test {
namespace {

using kind = repair_decision::kind;
constexpr node_id a{0}, b{1}, c{2}, d{3};
constexpr vnode_id only{0, 0};

/// Node a of five is damaged. It owns the only partition of a strong bucket with b and c, which have failed over.
class SelfRepair : public testing::Test {
protected:
  SelfRepair() {
    cluster.epoch = 5;
    cluster.origin = facts.origin = 77;
    for (uint32_t i = 0; i < 5; ++i)
      cluster.members.push_back({node_id{i}, std::string(1, static_cast<char>('a' + i)), "h", "", 1, 0, 0, 100 + i});
    cluster.owners = {{a, b, c}};
    cluster.buckets.emplace_back().mode = bucket_mode::strong;
    cluster.roles[only] = {5, 5, b, {b, c}};
    facts.self = "a";
  }

  void use_mode(bucket_mode mode, quorums numbers) {
    cluster.roles.clear();
    cluster.buckets[0].mode = mode;
    cluster.buckets[0].set(numbers);
  }

  static member_copies copies_of(char name) { return {static_cast<uint64_t>(100 + name - 'a'), true, {only}}; }

  /// Only these members answer, each with a complete copy.
  kind hear(std::string_view names) {
    facts.answers.clear();
    for (auto name : names)
      facts.answers[std::string(1, name)] = {cluster, copies_of(name)};
    return decide_repair(facts).what;
  }

  testing::AssertionResult waits(const char* words) const {
    auto decision = decide_repair(facts);
    return testing::AssertionResult{decision.what == kind::wait && decision.obstacle.contains(words)}
           << decision.obstacle;
  }

  ring cluster;
  repair_facts facts;
};

} // namespace

TEST_F(SelfRepair, FilesAreRedundantOnlyBesideTwoReplicasInSync) {
  EXPECT_EQ(hear("bcd"), kind::keep_redundant);
  EXPECT_EQ(hear("bde"), kind::keep);
}

TEST_F(SelfRepair, AReplicaThatIsNotInSyncIsNoCopy) {
  cluster.roles[only].in_sync = {b};
  hear("cde");
  EXPECT_TRUE(waits("no sound replica in sync: waiting for b"));
}

TEST_F(SelfRepair, WaitsForTheFailoverAndForTheSearchOfTheLongestLog) {
  cluster.roles[only].in_sync = {a, b, c};
  hear("bcde");
  EXPECT_TRUE(waits("has not failed over"));
  cluster.roles[only] = {5, 5, b, {b}, {b}};
  hear("bcde");
  EXPECT_TRUE(waits("only here"));
}

TEST_F(SelfRepair, TheNewestRingDecides) {
  hear("bcde");
  auto& newer = facts.answers["d"].ring;
  newer.epoch = 9;
  newer.roles[only] = {9, 9, a, {a}};
  EXPECT_TRUE(waits("only here"));
}

TEST_F(SelfRepair, AMemberWithANewDiskOrWithoutAVoucherDoesNotCount) {
  hear("bcd");
  facts.answers["b"].copies = member_copies{999, true, {only}};
  EXPECT_TRUE(waits("a majority of the members"));
  facts.answers["b"].copies.reset();
  EXPECT_TRUE(waits("a majority of the members"));
}

TEST_F(SelfRepair, AnotherClusterDoesNotCount) {
  cluster.origin = 78;
  hear("bcde");
  EXPECT_TRUE(waits("no node of its cluster"));
}

TEST_F(SelfRepair, OneOfTwoVotersCannotAdmitANewDisk) {
  cluster.members.resize(2);
  hear("b");
  EXPECT_TRUE(waits("force-epoch new-disks"));
}

TEST_F(SelfRepair, OnlySealedMembersVoteInTheFirstEpoch) {
  use_mode(bucket_mode::eventual, {3, 2, 2});
  cluster.epoch = 1;
  cluster.members.resize(3);
  for (auto& m : cluster.members)
    m.directory = 0;
  EXPECT_EQ(hear("bc"), kind::keep);
  facts.answers["b"].copies = member_copies{101, false, {only}};
  EXPECT_TRUE(waits("too few votes"));
}

TEST_F(SelfRepair, ANodeWithItsOwnRecordsNeedsNobody) {
  facts.may_have_own_records = true;
  facts.recent_repairs = recent_repairs_max;
  EXPECT_EQ(hear(""), kind::copy);
}

TEST_F(SelfRepair, OneCompleteOwnerIsASourceForAnEmptyNode) {
  for (auto mode : {bucket_mode::eventual, bucket_mode::causal}) {
    use_mode(mode, {3, 2, 2});
    EXPECT_EQ(hear("bde"), kind::keep);
    facts.answers["b"].copies = member_copies{101, true, {}};
    EXPECT_TRUE(waits("has no complete replica: waiting for b, c"));
  }
}

TEST_F(SelfRepair, AReplicaInSyncThatHasLostRecordsIsNoSource) {
  hear("bde");
  facts.answers["b"].copies = member_copies{101, true, {}};
  EXPECT_TRUE(waits("no sound replica in sync"));
}

TEST_F(SelfRepair, TheOnlyReplicaIsNeverGivenUp) {
  for (auto mode : bucket_modes) {
    use_mode(mode, {1, 1, 1});
    hear("bcde");
    EXPECT_TRUE(waits("has no other replica"));
  }
}

TEST_F(SelfRepair, PartitionsOfOthersMatterOnlyToAFormerOwner) {
  use_mode(bucket_mode::eventual, {1, 1, 1});
  cluster.owners = {{d}};
  EXPECT_EQ(hear("bce"), kind::keep) << "it may hold hints";
  cluster.former = {{a}};
  EXPECT_EQ(hear("bce"), kind::wait);
  EXPECT_EQ(hear("bcd"), kind::keep);
}

TEST_F(SelfRepair, OnlyRedundantFilesAreDeletedForRoom) {
  facts.has_room = false;
  EXPECT_EQ(hear("bcd"), kind::discard);
  hear("bde");
  EXPECT_TRUE(waits("no room"));
}

TEST_F(SelfRepair, KeptDatabasesAndRepairsAreBounded) {
  facts.kept_databases = kept_databases_max;
  hear("bde");
  EXPECT_TRUE(waits("remove the folders"));
  EXPECT_EQ(hear("bcd"), kind::keep_redundant);
  facts.recent_repairs = recent_repairs_max;
  EXPECT_TRUE(waits("replace the disk"));
}

TEST(MemberCopies, SurviveTheWireAndRefuseMalformedBytes) {
  member_copies sent{7, true, {{1, 2}, {1024, 300}}};
  auto bytes = encode(sent);
  auto got = decode_member_copies(bytes).value_or(member_copies{});
  EXPECT_EQ(std::tie(got.directory, got.is_sealed, got.complete),
            std::tie(sent.directory, sent.is_sealed, sent.complete));
  for (const auto& wrong : {std::string{}, bytes.substr(0, bytes.size() - 1), bytes + "\x01\x02"})
    EXPECT_FALSE(decode_member_copies(wrong));
}

TEST(Incidents, CountWithinTheirWindowOnBothSidesOfNow) {
  EXPECT_EQ(count_recent({900, 901, 1099, 1100}, 1000, std::chrono::milliseconds{100}), 2U);
}

} // namespace crema::protocol::self_repair_test
