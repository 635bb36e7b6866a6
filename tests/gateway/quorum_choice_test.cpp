#include "dialogue.hpp"

#include <gtest/gtest.h>

namespace crema::gateway::resp::quorum_choice_test {
namespace {

/// "R W PR PW"
template <class Request>
std::string levels_of(const Request& x) {
  return x.read.text() + " " + x.write.text() + " " + x.read_owners.text() + " " + x.write_owners.text();
}

const std::string ok = "+OK\r\n", of_bucket = "default default default default";

options with_more_buckets() {
  auto opts = test_options();
  for (const auto* name : {"strong", "crdt", "zoned"}) {
    auto& b = opts.cluster_now.buckets.emplace_back();
    b.name = name;
    b.id = b.db = static_cast<uint16_t>(opts.cluster_now.buckets.size() - 1);
  }
  opts.cluster_now.buckets[2].mode = protocol::bucket_mode::strong;
  opts.cluster_now.buckets[3].conflict = conflict_rule::crdt;
  opts.cluster_now.buckets[4].zones.n_per_zone = 3;
  return opts;
}

TEST(QuorumChoice, EveryRequestOfTheConnectionFollowsIt) {
  const std::vector<std::vector<std::string>> commands{{"GET", "a"},       {"SET", "a", "1"},    {"DEL", "a", "b"},
                                                       {"MGET", "a", "b"}, {"EXPIRE", "a", "9"}, {"KV.DEL", "a"}};
  for (const auto* bucket : {"default", "crdt"})
    for (const auto& command : commands) {
      dialogue d{with_more_buckets()};
      ASSERT_EQ(d.call({"KV.QUORUM", "R", "all", "w", "1", "PR", "quorum", "PW", "0"}), ok);
      d.call({"SELECT", bucket});
      d.send(command);
      ASSERT_FALSE(d.port.open.empty()) << command[0];
      for (const auto& x : d.port.open)
        EXPECT_EQ(levels_of(x.request), "all 1 quorum 0") << command[0] << " in " << bucket;
    }
}

TEST(QuorumChoice, ListingsFollowIt) {
  dialogue d;
  d.call({"KV.QUORUM", "R", "1", "W", "one"});
  d.send({"SCAN", "0"});
  EXPECT_EQ(levels_of(d.port.questions.at(0).as<key_query>()), "1 one default default");
}

TEST(QuorumChoice, TheOptionsOfACommandWin) {
  dialogue d;
  d.call({"KV.QUORUM", "R", "3", "W", "3", "PW", "2"});
  d.send({"KV.PUT", "a", "1", "W", "2", "R", "1", "PR", "1"});
  EXPECT_EQ(levels_of(d.port.open.at(0).request), "1 2 1 2");
}

TEST(QuorumChoice, ALaterStepOfACommandKeepsTheQuorumsOfItsStart) {
  for (const auto& change : {std::vector<std::string>{"KV.QUORUM", "R", "3"}, {"KV.QUORUM", "RESET"}, {"RESET"}}) {
    dialogue d;
    d.call({"KV.QUORUM", "R", "1"});
    std::vector<std::string> mget{"MGET"};
    while (mget.size() <= 5'000)
      mget.push_back(std::to_string(mget.size()));
    d.send(mget);
    d.send(change);
    size_t asked = 0;
    for (; !d.port.open.empty(); ++asked) {
      ASSERT_EQ(d.port.open.front().request.read.text(), "1") << asked;
      d.answer(0, {});
    }
    EXPECT_GT(asked, 1'000U);
  }
}

TEST(QuorumChoice, IsShownChangedInPartAndCleared) {
  dialogue d;
  d.call({"KV.QUORUM", "R", "2", "W", "all"});
  d.call({"KV.QUORUM", "R", "default", "PW", "1"});
  EXPECT_EQ(d.call({"KV.QUORUM"}), encoded({"r", "default", "w", "all", "pr", "default", "pw", "1"}));
  for (const auto& reset : {std::vector<std::string>{"KV.QUORUM", "reset"}, {"RESET"}}) {
    d.call({"KV.QUORUM", "W", "1"});
    d.call(reset);
    EXPECT_EQ(d.call({"KV.QUORUM"}), encoded({"r", "default", "w", "default", "pr", "default", "pw", "default"}));
  }
}

TEST(QuorumChoice, BadInputChangesNothing) {
  dialogue d;
  for (const auto& rest :
       {std::vector<std::string>{"R"}, {"R", "0"}, {"R", "4"}, {"R", "local"}, {"W", "2"}, {"X", "1"}, {"RESET"}}) {
    std::vector<std::string> command{"KV.QUORUM", "W", "1"};
    command.insert(command.end(), rest.begin(), rest.end());
    EXPECT_EQ(d.call(command).substr(0, 5), "-ERR ") << rest[0];
  }
  d.send({"SET", "a", "1"});
  EXPECT_EQ(levels_of(d.port.open.at(0).request), of_bucket);
}

TEST(QuorumChoice, AStrongBucketIgnoresItAndATransactionRefusesIt) {
  dialogue d{with_more_buckets()};
  d.call({"SELECT", "strong"});
  EXPECT_EQ(d.call({"KV.QUORUM", "W", "1"}), ok);
  d.call({"MULTI"});
  EXPECT_EQ(d.call({"KV.QUORUM", "W", "2"}).substr(0, 5), "-ERR ");
  d.call({"DISCARD"});
  d.send({"SET", "a", "1"});
  EXPECT_EQ(levels_of(d.port.open.at(0).request), of_bucket);
}

TEST(QuorumChoice, LocalIsAMajorityOfAllOwnersInABucketWithoutZones) {
  dialogue d{with_more_buckets()};
  d.call({"SELECT", "zoned"});
  d.call({"KV.QUORUM", "R", "local"});
  d.send({"GET", "a"});
  d.send({"SELECT", "default"});
  d.send({"GET", "a"});
  EXPECT_EQ(d.port.open.at(0).request.read.text(), "local");
  EXPECT_EQ(d.port.open.at(1).request.read.text(), "quorum");
}

} // namespace
} // namespace crema::gateway::resp::quorum_choice_test
