#include "protocol/data/past.hpp"
#include "protocol/modes/causal/session.hpp"
#include "protocol/ring/slot.hpp"

#include <gtest/gtest.h>

#include <random>

namespace crema::protocol::past_filters_test {
namespace {

constexpr replica_id absent = 0x9E3779B97F4A7C15, healthy = 0x3C6EF372FE94F82A;

/// Gives writes their dots and times.
struct bucket_model {
  explicit bucket_model(uint32_t count) : partitions(count) {}

  vnode_id vnode_of(const std::string& key) const { return {1, partition_of(key, partitions)}; }
  dot write(past& seen, const std::string& key, replica_id by) {
    dot id{by, ++counters[{vnode_of(key), by}]};
    seen.add_with_check(vnode_of(key), key, id, time += 1U << 20);
    return id;
  }
  /// The past of a visitor at the end of a chain of 20 users, each of whom has read the comment of the one before.
  past visitor_after(size_t stranded, const std::string& prefix) {
    std::string stored;
    for (size_t user = 0; user < 20; ++user) {
      causal::session session;
      for (auto i = user; i < stranded; i += 20) {
        past one;
        write(one, prefix + std::to_string(i), absent);
        session.take(time, one.encode());
        session.encoded_past();
      }
      session.take(time, stored);
      stored = session.encoded_past();
      EXPECT_LE(session.token({"shop"}).size(), 4096U);
    }
    return past::decode(stored).value();
  }
  size_t blocked_of_thousand(const past& seen, const std::string& prefix) const {
    size_t count = 0;
    for (int i = 0; i < 1000; ++i) {
      auto key = prefix + std::to_string(1'000'000 + i);
      count += seen.excerpt(vnode_of(key), key).empty() ? 0 : 1;
    }
    return count;
  }
  bool blocks_listing(const past& seen, std::string_view prefix) const {
    for (uint32_t p = 0; p < partitions; ++p)
      if (!seen.excerpt_of_prefix({1, static_cast<partition_id>(p)}, prefix).empty())
        return true;
    return false;
  }

  uint32_t partitions;
  std::map<std::pair<vnode_id, replica_id>, uint64_t> counters;
  timestamp time = uint64_t{1} << 60;
};

/// Changes a past as releases before message version 32 do, which keep only the ids that entries name.
std::string without_filters(std::string_view bytes, size_t named_ids) {
  byte_reader in{bytes};
  std::string result;
  byte_writer out{result};
  out.u64(in.u64());
  auto ids = in.raw(8 * in.varint());
  out.varint(named_ids);
  out.raw(ids.substr(0, 8 * named_ids));
  out.raw(in.rest());
  return result;
}

TEST(PastFilters, KeysWithAnotherPrefixWaitForNoStrandedWrite) {
  for (uint32_t partitions : {8, 32, 256})
    for (size_t stranded : {30, 300, 3000}) {
      SCOPED_TRACE(std::to_string(stranded) + " writes in " + std::to_string(partitions));
      bucket_model b{partitions};
      auto seen = b.visitor_after(stranded, "like:");
      EXPECT_EQ(b.blocked_of_thousand(seen, "article:"), 0U);
      EXPECT_FALSE(b.blocks_listing(seen, "a"));
      EXPECT_FALSE(b.blocks_listing(seen, "likely:"));
      EXPECT_FALSE(b.blocks_listing(seen, "like:old:"));
      for (const auto* prefix : {"", "l", "like", "like:", "like:2"})
        EXPECT_TRUE(b.blocks_listing(seen, prefix)) << prefix;
    }
}

TEST(PastFilters, FewOtherKeysWithTheSamePrefixWait) {
  struct row {
    uint32_t partitions;
    size_t stranded, blocked_max;
  };
  for (auto x : {row{8, 300, 1}, row{256, 300, 1}, row{256, 1000, 20}, row{8, 3000, 60}, row{32, 3000, 60},
                 row{256, 3000, 350}}) {
    bucket_model b{x.partitions};
    EXPECT_LE(b.blocked_of_thousand(b.visitor_after(x.stranded, "item:"), "item:"), x.blocked_max)
        << x.stranded << " writes in " << x.partitions;
  }
}

TEST(PastFilters, KeysOfAnotherReplicaDoNotWaitForStrandedWrites) {
  bucket_model b{1};
  auto seen = b.visitor_after(3000, "like:");
  dot_clock comment;
  comment.add(b.write(seen, "comment:1", healthy));
  seen.shrink(200);
  EXPECT_EQ(seen.of_key({1, 0}, "comment:1"), comment);
  EXPECT_EQ(seen.excerpt_of_prefix({1, 0}, "comment:").of_partition({1, 0}), comment);
}

TEST(PastFilters, ASummaryCountsOnlyForThePrefixesOfItsWrites) {
  bucket_model b{1};
  auto seen = b.visitor_after(300, "like:");
  auto likes = seen.of_partition({1, 0});
  b.write(seen, "comment:1", healthy);
  node_set present;
  present.add(node_id{2});
  seen.summarize(present, b.time, {{{1, 0}, likes}});
  seen = past::decode(seen.encode()).value();
  EXPECT_EQ(seen.excerpt({1, 0}, "like:7").summaries().size(), 1U);
  EXPECT_TRUE(seen.excerpt({1, 0}, "comment:1").summaries().empty());
  EXPECT_FALSE(b.blocks_listing(seen, "article:"));
}

TEST(PastFilters, StartAfreshOnceTheirWritesAreForgotten) {
  bucket_model b{1};
  auto seen = b.visitor_after(300, "like:");
  auto settled = b.time;
  b.write(seen, "comment:1", healthy);
  seen.forget(settled);
  b.write(seen, "vote:1", absent);
  EXPECT_FALSE(b.blocks_listing(seen, "like:"));
}

TEST(PastFilters, WritesFromAnEarlierReleaseCountForAllKeys) {
  bucket_model b{8};
  auto likes = b.visitor_after(3000, "like:");
  auto old_bytes = without_filters(likes.encode(), 1);
  auto old = past::decode(old_bytes).value();
  EXPECT_EQ(old.encode(), old_bytes);
  EXPECT_EQ(old.of_partition({1, 3}), likes.of_partition({1, 3}));
  likes.absorb(old_bytes);
  EXPECT_EQ(b.blocked_of_thousand(likes, "article:"), 1000U);
  EXPECT_TRUE(b.blocks_listing(likes, "article:"));
}

TEST(PastFilters, ShowOnlyTheFirstThreeBytesOfAKey) {
  key_prefixes x;
  x.add("session:secret:secret");
  EXPECT_EQ(x.bytes(), 2U + 3 + 2 * 2 + 1);
}

TEST(PastFilters, NeverExcludeAKeyThatWasAdded) {
  struct added {
    std::string key;
    dot id;
  };
  node_set present;
  present.add(node_id{0});
  for (uint32_t seed = 0; seed < 200; ++seed) {
    SCOPED_TRACE("seed=" + std::to_string(seed));
    std::mt19937_64 random{seed};
    bucket_model b{1U << random() % 4};
    std::array<replica_id, 3> replicas{1, random(), seed % 10 == 0 ? UINT64_MAX - random() % 9999 : random()};
    std::array<past, 3> pasts;
    std::array<std::vector<added>, 3> models;
    for (int step = 0; step < 60; ++step) {
      auto i = random() % 3, other = random() % 3;
      std::string key(1 + random() % 20, 'a');
      for (auto& c : key)
        c = std::string_view{"ab:\0\xff", 5}[random() % 5];
      models[i].push_back({key, b.write(pasts[i], key, replicas[random() % 3])});
      if (auto dice = random() % 12; dice == 0) {
        pasts[i].shrink(random() % 400);
      } else if (dice == 1) {
        dot_clock known;
        known.add(dot_range{replicas[other], 1, 1 + random() % 4});
        pasts[i].summarize(present, b.time, {{b.vnode_of(key), known}});
      } else if (dice < 4 && other != i && models[i].size() < 100) {
        dice == 2 ? pasts[i].join(pasts[other]) : pasts[i].absorb(pasts[other].encode());
        models[i].insert(models[i].end(), models[other].begin(), models[other].end());
      }
    }
    auto seen = past::decode(pasts[0].encode()).value();
    for (const auto& [key, id] : models[0]) {
      auto where = b.vnode_of(key);
      for (const auto& x : {seen.excerpt(where, key), seen.excerpt_of_prefix(where, key.substr(0, random() % 21))})
        ASSERT_TRUE(x.of_partition(where).contains(id) || !x.summaries().empty());
    }
  }
}

} // namespace
} // namespace crema::protocol::past_filters_test
