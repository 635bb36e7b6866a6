#include "protocol/modes/strong/checks/replica_vote.hpp"

#include <gtest/gtest.h>

namespace crema::protocol::strong::replica_vote_test {

partition_counts keys(uint64_t count) { return {count, 0, 100 * count}; }
replica_content with(uint64_t count) { return {keys(count), count}; }
replica_content older(std::optional<uint64_t> digest) { return {std::nullopt, digest}; }

/// One letter per replica: sound, damaged, or left as it is.
std::string verdict(const std::vector<replica_content>& all, const std::optional<partition_counts>& logged = keys(10)) {
  std::map<node_id, replica_content> replicas;
  for (uint32_t i = 0; i < all.size(); ++i)
    replicas[node_id{i}] = all[i];
  auto judged = judge_replicas(replicas, logged);
  std::string letters;
  for (const auto& x : replicas)
    letters += judged.damaged.count(x.first) > 0 ? 'd' : judged.sound.contains(x.first) ? 's' : '-';
  return letters;
}

TEST(ReplicaVote, AShortReplicaHasNoVote) {
  EXPECT_EQ(verdict({with(4), with(4), with(10)}), "dds");
  EXPECT_EQ(verdict({with(4), with(10)}), "ds");
  EXPECT_EQ(verdict({{partition_counts{10, 0, 999}, 1}, with(10)}), "ds") << "a page is missing";
}

TEST(ReplicaVote, TheFullestReplicaWinsIfTheCountsAreTooHigh) {
  EXPECT_EQ(verdict({with(4), with(4), with(9)}), "dds");
}

TEST(ReplicaVote, EqualReplicasAreSoundWhateverTheCounts) {
  for (uint64_t count : {0U, 4U, 10U, 12U})
    EXPECT_EQ(verdict({with(count), with(count), with(count)}), "sss");
}

TEST(ReplicaVote, OnlyAMajorityDecidesAboutASurplus) {
  EXPECT_EQ(verdict({with(10), with(12), with(12)}), "dss");
  EXPECT_EQ(verdict({with(10), with(10), with(12)}), "ssd");
  EXPECT_EQ(verdict({with(9), with(9), with(12)}), "ssd");
  EXPECT_EQ(verdict({with(10), with(12)}), "--");
}

TEST(ReplicaVote, TheMajorityDecidesWhereCountsDoNotHelp) {
  EXPECT_EQ(verdict({with(4), with(10), with(10)}, std::nullopt), "dss");
  EXPECT_EQ(verdict({{keys(10), 1}, with(10), with(10)}), "dss");
  EXPECT_EQ(verdict({{keys(10), 1}, with(10), with(4)}), "--d");
}

TEST(ReplicaVote, OlderReleasesDoNotOutvoteAReplicaThatMatchesTheCounts) {
  EXPECT_EQ(verdict({with(10), older(4), older(4)}), "-ss");
  EXPECT_EQ(verdict({with(4), older(10), older(10)}), "dss");
  EXPECT_EQ(verdict({with(10), older(10), older(4)}), "ssd");
  EXPECT_EQ(verdict({with(4), older({}), older({})}), "---");
}

} // namespace crema::protocol::strong::replica_vote_test
