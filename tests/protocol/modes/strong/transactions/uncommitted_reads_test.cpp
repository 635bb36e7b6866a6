#include "tests/protocol/modes/strong/transactions/sharded_bucket.hpp"

#include <gtest/gtest.h>

namespace crema::protocol::strong::uncommitted_reads_test {

/// If the later write were acknowledged, a read without locks could see it and miss the earlier one.
TEST(UncommittedReads, KeepAllLocksUntilTheCommit) {
  for (partition_id slow : {partition_id{0}, partition_id{1}}) { // Home, and a participant.
    sharded_bucket bucket;
    auto first = sharded_bucket::key_at(slow), second = sharded_bucket::key_at(2);
    bucket.run({"mset", first, "old", second, "old"});
    bucket.stalled = slow;
    bucket.send({{{"set", first, "earlier"}}, false, {}}, slow);
    bucket.settle();
    auto read = bucket.send({{{"mget", first, second}}, false, {}});
    bucket.settle();
    auto later = bucket.send({{{"set", second, "later"}}, false, {}}, 2);
    bucket.settle();
    EXPECT_EQ(bucket.replies.count(later), 0U);
    bucket.stalled.reset();
    bucket.settle();
    EXPECT_EQ(bucket.replies.at(read), reply::array_of(reply::bulk("earlier"), reply::bulk("old")));
    EXPECT_EQ(bucket.replies.count(later), 1U);
  }
}

} // namespace crema::protocol::strong::uncommitted_reads_test
