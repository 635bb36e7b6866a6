#include "actors/replica/key_turns.hpp"

#include "storage/memory_store.hpp"

#include <gtest/gtest.h>

namespace crema::key_turns_test {
namespace {

struct KeyTurns : testing::Test {
  KeyTurns() {
    commit.wait_with([](const storage::status& /*written*/) {});
  }
  void add(vnode_id vnode, char name, int slices, size_t bytes = 0) {
    auto work = [slices](const answer_fn& /*answer*/) {
      for (int i = 0; i < slices; ++i)
        pacing::charge(2 * sliced_thread::slice_units_max());
    };
    turns.add({vnode, work, [this, name] { ended += name; }, bytes}, nobody);
  }
  std::string run_all() {
    while (!turns.empty())
      turns.go_on(nobody);
    return ended;
  }

  group_commit commit{storage::open_memory(storage::make_memory_disk()), 0, [] {}, [] {}};
  key_turns turns{commit, [] { return lease_instant{}; }};
  answer_fn nobody = [](size_t /*source*/, const replica_answer& /*answer*/) {};
  std::string ended;
};

TEST_F(KeyTurns, ALongJobDelaysOnlyItsOwnBucket) {
  add({0, 0}, 'a', 20);
  add({0, 1}, 'b', 0);
  turns.run_between([this] { ended += '|'; });
  add({1, 0}, 'x', 3);
  add({1, 0}, 'y', 3);
  EXPECT_EQ(run_all(), "xyab|");
}

TEST_F(KeyTurns, WorkBetweenJobsWaitsForPausedJobsAndDoesNotStarve) {
  add({0, 0}, 'a', 3);
  turns.run_between([this] { ended += '|'; });
  add({1, 0}, 'x', 20);
  add({1, 0}, 'y', 0);
  EXPECT_EQ(run_all(), "ax|y");
}

TEST_F(KeyTurns, AFullBucketLeavesRoomForOthers) {
  add({0, 0}, 'a', 0, key_turns::bytes_max());
  add({1, 0}, 'x', 0);
  EXPECT_TRUE(turns.is_full(0));
  EXPECT_FALSE(turns.is_full(1));
}

} // namespace
} // namespace crema::key_turns_test
