// A file founds a cluster; what it says later is compared, and changes nothing.
#include "config/founding.hpp"

#include <gtest/gtest.h>

namespace crema::config::test {
namespace {

bucket_config bucket(const std::string& name, uint16_t db, uint32_t n = 3) {
  bucket_config b;
  b.name = name;
  b.id = b.db = db;
  b.n = n;
  b.r = b.w = n / 2 + 1;
  return b;
}

struct Founding : ::testing::Test {
  Founding() {
    file.file = "cluster.json";
    file.cluster = "demo";
    for (const auto* name : {"n1", "n2", "n3"}) {
      node_config node;
      node.name = name;
      node.host = "10.0.0.1";
      file.nodes.push_back(node);
      ring.members.push_back({node_id(ring.members.size()), name, "10.0.0.1", ""});
    }
    file.buckets = {bucket("default", 0)};
    ring.epoch = 2;
    ring.buckets = file.buckets;
  }
  std::string told() const {
    std::string all;
    for (const auto& p : differences(file, "n1", ring))
      all += to_string(file.file, p) + "\n";
    return all;
  }

  cluster_config file;
  protocol::ring ring;
};

std::vector<std::string> names(const std::vector<bucket_config>& buckets) {
  std::vector<std::string> result;
  result.reserve(buckets.size());
  for (const auto& b : buckets)
    result.push_back(b.name);
  return result;
}

} // namespace

TEST_F(Founding, WhatAFileAddsOrLeavesOutIsNotWhatTheClusterBeganWith) {
  std::vector<bucket_config> recorded{bucket("default", 0), bucket("carts", 1)};
  std::vector<bucket_config> now{bucket("default", 0), bucket("new", 2)};
  EXPECT_EQ(names(founding_buckets(now, recorded, false)), (std::vector<std::string>{"default", "carts"}));
}

TEST_F(Founding, ASingleNodeTakesUpWhatItsFileAdds) {
  std::vector<bucket_config> recorded{bucket("default", 0, 1)};
  std::vector<bucket_config> now{bucket("default", 0, 1), bucket("new", 2, 1), bucket("wide", 3, 2),
                                 bucket("twin", 0, 1)};
  EXPECT_EQ(names(founding_buckets(now, recorded, true)), (std::vector<std::string>{"default", "new"}));
}

TEST_F(Founding, WhatNodesNeedNotAgreeOnIsAsTheFileSaysToday) {
  auto now = bucket("default", 5);
  now.r = 1;
  now.w = 3;
  now.sloppy = false;
  now.conflict = conflict_rule::siblings;
  auto result = founding_buckets({now}, {bucket("default", 0)}, false).front();
  EXPECT_EQ(std::tie(result.r, result.w, result.sloppy), std::make_tuple(1U, 3U, false));
  EXPECT_EQ(std::tie(result.db, result.conflict), std::make_tuple(0, conflict_rule::lww));
  now.n = 5;
  EXPECT_EQ(founding_buckets({now}, {bucket("default", 0)}, false).front().r, 2U) << "r and w belong to n";
  now.durability = durability::fsync;
  result = founding_buckets({now}, {bucket("default", 0)}, false).front();
  EXPECT_EQ(std::tie(result.n, result.sloppy, result.durability), std::make_tuple(3U, false, durability::fsync));
}

TEST_F(Founding, AFileThatKeepsUpWithTheClusterIsFoundAgainByItsBuckets) {
  auto carts = bucket("carts", 1);
  carts.id = protocol::ring::first_of_run_time;
  ring.buckets.push_back(carts);
  auto with = std::vector<std::string>{"default", "carts"}, without = std::vector<std::string>{"default"};
  for (const auto& recorded :
       {std::vector{bucket("default", 0)}, std::vector{bucket("default", 0), bucket("carts", 1)}}) {
    auto all = buckets_once_filed(file.buckets, recorded, ring);
    ASSERT_EQ(all.size(), 3U);
    EXPECT_EQ(names(all[1]), without);
    EXPECT_EQ(names(all[2]), with);
  }
}

TEST_F(Founding, FilesFromBeforeAndAfterAShardingAgree) {
  file.buckets[0].mode = bucket_mode::strong;
  ring.buckets = file.buckets;
  ring.buckets[0].predecessor = std::exchange(ring.buckets[0].id, protocol::ring::first_of_run_time);
  ring.buckets[0].ordered_pipelines = true;
  for (auto is_old : {true, false}) {
    file.buckets[0].in_one_partition = is_old;
    file.buckets[0].ordered_pipelines = !is_old;
    EXPECT_EQ(told(), "");
    auto founded = before_sharding(file.buckets, ring);
    EXPECT_TRUE(founded[0].in_one_partition && !founded[0].ordered_pipelines);
    EXPECT_EQ(names(buckets_once_filed(file.buckets, founded, ring)[1]), names(founded));
  }
}

TEST_F(Founding, AFileCannotShardABucket) {
  file.buckets[0].mode = bucket_mode::strong;
  ring.buckets = file.buckets;
  ring.buckets[0].in_one_partition = true;
  EXPECT_NE(told().find("crema ctl bucket shard default"), std::string::npos) << told();
}

TEST_F(Founding, NothingIsToldOfAFileThatIsTrueOrSaysNothing) {
  EXPECT_EQ(told(), "");
  ring.buckets = {bucket("other", 0)};
  file.nodes.resize(1);
  EXPECT_EQ(told(), "") << "its only bucket is the one that a file without buckets has";
}

TEST_F(Founding, ADifferenceIsToldWithItsFieldAndTheCure) {
  file.nodes[1].zone = "a";
  file.nodes[2].name = "n4";
  file.buckets[0].durability = durability::fsync;
  file.buckets.push_back(bucket("carts", 1));
  auto all = told();
  for (const auto* text :
       {"cluster.json: nodes[1].zone: \"a\" does not count: the cluster has \"\" (allowed: crema ctl apply",
        "nodes[2]: n4 is no member of the cluster", "crema ctl plan join n4", "buckets[0].durability: \"fsync\"",
        "buckets[1]: the cluster has no bucket carts", "crema ctl bucket create carts db=1 conflict=lww"})
    EXPECT_NE(all.find(text), std::string::npos) << text << " is not in\n" << all;
}

} // namespace crema::config::test
