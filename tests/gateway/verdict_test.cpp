#include "gateway/context/verdict.hpp"

#include <gtest/gtest.h>
#include <nlohmann/json.hpp>

namespace crema::gateway::verdict_test {
namespace {

using nlohmann::json;

/// Six members in three zones, with an eventual and a strong bucket.
class Verdict : public testing::Test {
protected:
  Verdict() {
    for (const char* zone : {"west", "west", "north", "north", "east", "east"})
      status["members"].push_back(
          {{"name", "n" + std::to_string(status["members"].size() + 1)}, {"state", "up"}, {"zone", zone}});
  }
  void take_down(size_t index) {
    status["members"][index].update({{"state", "down"}, {"why", "connection refused"}, {"down_ms", 4000}});
    for (auto& b : status["buckets"])
      b["copies_live"] = 2;
  }
  std::string first_line() const {
    auto found = verdict_of(status);
    return found["level"].get<std::string>() + ": " + found["summary"].get<std::string>();
  }
  json findings() const { return verdict_of(status)["findings"]; }

  json status = json::parse(R"({"node": "n1", "members": [],
      "buckets": [{"name": "carts", "copies_live": 3, "copies_wanted": 3}, {"name": "shop", "copies_live": 3, "copies_wanted": 3}],
      "strong": [{"bucket": "shop", "partitions": 8, "without_quorum": "", "read_only": "", "waits_for": ""}]})");
};

TEST_F(Verdict, SaysThatAllIsWellBesideNotes) {
  status["zone_risks"] = {"the loss of a zone would stop something"};
  EXPECT_EQ(first_line(), "ok: all 6 nodes are up, and all buckets serve");
  EXPECT_EQ(findings().at(0)["level"], "note");
}

TEST_F(Verdict, NamesARebuiltMemberAsACauseOfAnOutage) {
  take_down(2);
  status["members"][1]["copies_to_fill"] = 1024;
  EXPECT_FALSE(findings().dump().contains("n2"));
  status["buckets"][0]["unserved"] = true;
  EXPECT_TRUE(findings().dump().contains("do not count for a quorum; n2 has at least 1024 left to fill"));
}

TEST_F(Verdict, WarnsOfTheEndOfACertificate) {
  status["members"][1]["certificate_left_ms"] = 3 * 86'400'000;
  EXPECT_EQ(first_line(), "warning: the certificate of n2 expires in 3 d 0 h; all buckets still serve");
  status["members"][1]["certificate_left_ms"] = 0;
  EXPECT_EQ(first_line(), "warning: the certificate of n2 has expired; all buckets still serve");
}

TEST_F(Verdict, NamesASlowLinkBetweenTwoOthersUnlessOneOfThemIsTheCause) {
  status["members"][1]["slow_peers"] = {"n3"};
  EXPECT_EQ(verdict_of(status)["level"], "ok") << "n2 may only be the last to end the probation of n3";
  status["members"][2]["slow_peers"] = {"n2"};
  EXPECT_EQ(first_line(), "warning: the link between n2 and n3 is slow; all buckets still serve");
  status["members"][2]["slow"] = "its disk";
  EXPECT_EQ(first_line(), "warning: n3 is slow; all buckets still serve");
}

TEST_F(Verdict, DoesNotCallAMemberDownThatRequestsReach) {
  take_down(1);
  status["members"][1]["why"] = "no heartbeat; requests go through n3";
  status["members"][1]["via"] = "n3";
  EXPECT_EQ(first_line(), "warning: the link to n2 is broken; all buckets still serve");
}

TEST_F(Verdict, OfAnUnfitNodeSpeaksOnlyForThatNode) {
  status["members"][0]["unfit"] = "its disk hangs";
  status["strong"][0]["without_quorum"] = "0-7";
  EXPECT_TRUE(first_line().ends_with("requests at this node fail in bucket shop")) << first_line();
  EXPECT_FALSE(findings().dump().contains("no quorum"));
}

TEST_F(Verdict, FailsIfOnlyDrainedMembersAreUp) {
  for (auto& m : status["members"])
    m["drained"] = true;
  EXPECT_EQ(verdict_of(status)["level"], "failing");
}

TEST_F(Verdict, GivesALostZoneOneLine) {
  take_down(4);
  EXPECT_EQ(first_line(), "warning: n5 is down; all buckets still serve");
  take_down(5);
  EXPECT_EQ(first_line(), "warning: east is down; all buckets still serve");
  EXPECT_EQ(
      findings(),
      json::parse(
          R"([{"level": "warning", "age_ms": 4000, "text": "zone east (n5 and n6) is down: connection refused"}])"));
}

TEST_F(Verdict, GivesASlowMemberOneCauseAndItsAge) {
  take_down(2);
  status["members"][2].update({{"slow", "its process stalls"}, {"slow_ms", 9000}});
  status["strong"][0]["waits_for"] = "n3 to be quick again";
  EXPECT_EQ(findings(),
            json::parse(R"([{"level": "warning", "age_ms": 9000, "text": "n3 is slow: its process stalls"}])"));
}

TEST_F(Verdict, NamesASlowDiskInItsFirstLine) {
  status["strong"][0]["waits_for"] =
      "the disk of n2 to be quick again (a sync took 233 ms), or the node to be replaced";
  status["members"][1]["slow_sync_ms"] = 233;
  EXPECT_EQ(first_line(), "warning: the disk of n2 is slow; all buckets still serve");
  status["members"][1]["disk_on_probation"] = true;
  EXPECT_EQ(first_line(), "warning: the disk of n2 was slow; all buckets still serve");
}

TEST_F(Verdict, DoesNotVouchForThePartitionsOfADamagedMember) {
  status["incidents"] = json::parse(R"([{"name": "n2", "damage": "it has lost keys of partition 7 of bucket carts"}])");
  EXPECT_EQ(first_line(), "warning: n2 is damaged; only partitions with enough sound replicas serve");
}

TEST_F(Verdict, NeverSaysThatBucketsServeWhileRequestsFail) {
  auto well = status;
  for (const auto& [field, value] : std::vector<std::pair<const char*, json>>{{"/strong/0/read_only", "3"},
                                                                              {"/strong/0/without_quorum", "0-7"},
                                                                              {"/buckets/0/unserved", true},
                                                                              {"/out_of_memory", "writes get OOM"},
                                                                              {"/cause", "no majority"}}) {
    status = well;
    status[json::json_pointer{field}] = value;
    EXPECT_EQ(first_line().rfind("failing: ", 0), 0U) << first_line();
    EXPECT_EQ(first_line().find("serve"), std::string::npos) << first_line();
    EXPECT_EQ(findings().size(), 1U) << field;
  }
}

TEST_F(Verdict, SaysThatRequestsWaitOnlyWhileAFailoverCanStillServeThem) {
  take_down(1);
  status["strong"][0].update({{"without_quorum", "0-7"}, {"fails_over", true}});
  EXPECT_EQ(first_line(), "warning: n2 is down; requests wait for a failover in bucket shop");
  status["members"][1]["down_ms"] = 6000;
  EXPECT_EQ(first_line(), "failing: n2 is down; requests fail in bucket shop");
}

TEST_F(Verdict, CallsNoMemberDownThatIsBeingDialledOrLeavesThisNodeOut) {
  take_down(1);
  status["members"][1]["awaited"] = true;
  EXPECT_EQ(first_line(), "warning: n2 is not linked yet; all buckets still serve");
  status["members"][1].erase("awaited");
  status["members"][1]["avoids_this_node"] = true;
  status["members"][0]["slow"] = "this node is left out by n2";
  EXPECT_EQ(first_line(), "warning: n1 is slow; all buckets still serve");
}

TEST_F(Verdict, AdvisesNoForceWhileThePeersAreBeingDialled) {
  status["cause"] = "no majority: start them, or force an epoch";
  for (size_t i = 1; i < 6; ++i) {
    take_down(i);
    status["members"][i]["awaited"] = true;
  }
  EXPECT_EQ(findings().at(0)["text"], "no majority yet: this node is still dialling its peers");
}

TEST_F(Verdict, GivesSeveralMembersTheTimeForWhichAllHaveBeenDown) {
  take_down(0);
  take_down(2);
  status["members"][2]["down_ms"] = 1000;
  EXPECT_EQ(findings().at(0)["age_ms"], 1000);
}

TEST_F(Verdict, FailsABucketOfWhichOnePartitionHasTooFewOwners) {
  take_down(1);
  EXPECT_EQ(first_line(), "warning: n2 is down; all buckets still serve");
  status["buckets"][0]["zones_without_quorum"] = {"west", "east"};
  EXPECT_EQ(first_line(), "failing: n2 is down; requests fail in bucket carts");
}

TEST_F(Verdict, TellsOfAnotherZoneWhoseLastNodeLacksALocalQuorum) {
  take_down(4);
  status["buckets"][0]["zones_without_quorum"] = {"east"};
  EXPECT_EQ(first_line(), "failing: east lacks a local quorum, and 1 more problem; some requests may be refused");
}

TEST_F(Verdict, DoesNotCallMissingCopiesWell) {
  status["buckets"][1]["copies_live"] = 2;
  EXPECT_EQ(first_line(), "warning: some replicas are behind; all buckets still serve");
}

TEST_F(Verdict, TakesAnyJson) {
  for (const auto* text :
       {"null", "[1]", R"({"members": [1, {}], "buckets": [{"name": 3}], "strong": {}, "backup": {}})"})
    EXPECT_TRUE(verdict_of(json::parse(text))["summary"].is_string());
}

TEST_F(Verdict, OfANodeThatStepsAsideNamesNoBucket) {
  status["members"][0]["unfit"] = "its disk hangs";
  status["steps_aside"] = true;
  EXPECT_EQ(first_line(), "failing: n1 is unfit; this node sends its clients to the others");
}

} // namespace
} // namespace crema::gateway::verdict_test
