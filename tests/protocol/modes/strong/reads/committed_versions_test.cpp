// Reads at the primary of a sharded bucket while the newest write of their key is not committed.
#include "tests/protocol/modes/strong/three_replicas.hpp"
#include "tests/protocol/modes/strong/transactions/sharded_bucket.hpp"

#include <gtest/gtest.h>

namespace crema::protocol::strong::committed_versions_test {
namespace {

class CommittedVersions : public testing::Test, protected three_replicas {
protected:
  CommittedVersions() {
    (*this)[a].settings().has_key = [](const std::string&) { return true; };
    (*this)[a].settings().formats = &formats;
    name(a, {a, b, c});
    write({"SET", "k", "first"});
    EXPECT_EQ(get(), "refused");
    commit();
    ask({"SET", "k", "old"});
  }
  void write(arguments command) {
    holds_back = [](const message& x) { return x.to == b; };
    EXPECT_EQ(ask(std::move(command)), "no answer");
  }
  void commit() {
    holds_back = loses;
    release();
  }
  std::string get() {
    request_budget budget;
    auto found = (*this)[a].round_read({{arguments{"GET", "k"}}, false, {}}, {}, wall, {}, budget);
    return !found ? "refused" : found->told.what == reply::kind::nil ? "nil" : found->told.text;
  }

  by_format<format_state> formats{};
};

TEST_F(CommittedVersions, ShowTheLastCommittedWrite) {
  write({"SET", "k", "skipped"});
  write({"DEL", "k"});
  EXPECT_EQ(get(), "old");
  commit();
  write({"SET", "k", "new"});
  EXPECT_EQ(get(), "nil");
  commit();
  EXPECT_EQ(get(), "new");
}

TEST_F(CommittedVersions, AreNotKeptIfTheyAreLarge) {
  ask({"SET", "k", std::string(300'000, 'x')});
  write({"SET", "k", "new"});
  EXPECT_EQ(get(), "refused");
}

TEST_F(CommittedVersions, AreNotKeptIfNoReadNeedsThem) {
  for (auto i = 0; i < 40; ++i)
    pass(std::chrono::seconds{1});
  write({"SET", "k", "new"});
  EXPECT_EQ(get(), "refused");
}

TEST_F(CommittedVersions, EndWithAFlush) {
  for (auto i = 0; i < 60; ++i) // Fewer keys would be removed one by one.
    ask({"SET", std::to_string(i), "1"});
  ask({"kv.clear"});
  pass(std::chrono::milliseconds{1});
  ASSERT_EQ(get(), "nil");
  write({"SET", "k", "new"});
  EXPECT_EQ(get(), "nil");
}

TEST(CommittedVersion, EndsWithACommitOrWithTheDecisionOfATransaction) {
  sharded_bucket bucket;
  auto key = sharded_bucket::key_at(1);
  auto& versions = *bucket.primary_of(1).versions();
  versions.find(key, {});
  bucket.run({"SET", key, "first"}, 1);
  auto before = bucket.primary_of(1).leader().committed();
  bucket.run({"SET", key, "old"}, 1);
  ASSERT_NE(versions.find(key, before), nullptr);
  before = bucket.primary_of(1).leader().committed();
  EXPECT_EQ(versions.find(key, before), nullptr);
  bucket.run({"MSET", sharded_bucket::key_at(0), "new", key, "new"});
  ASSERT_EQ(bucket.run({"GET", key}, 1).text, "new");
  EXPECT_EQ(versions.find(key, before), nullptr);
}

} // namespace
} // namespace crema::protocol::strong::committed_versions_test
