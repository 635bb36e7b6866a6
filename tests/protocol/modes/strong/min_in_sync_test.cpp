// While fewer owners are in sync than min_in_sync, a partition answers reads and acknowledges no write.
#include "tests/protocol/modes/strong/three_replicas.hpp"

#include <gtest/gtest.h>

namespace crema::protocol::strong::min_in_sync_test {
namespace {

constexpr const char* refusal = "refused: too few owners are in sync for a write: 1, and min_in_sync is 2";
constexpr const char* has_run =
    "refused: the write has run, but too few owners are in sync for a write: 1, and min_in_sync is 2";

class StrongMinInSync : public testing::Test, protected three_replicas {
protected:
  void SetUp() override {
    min_in_sync = 2;
    name(a, {a, b, c});
    ASSERT_EQ(ask({"SET", "n", "1"}), "OK");
    down = {b, c};
  }
  void drop_backups() {
    name(a, {a});
    pass(std::chrono::seconds{1}); // Their permissions to read have ended.
  }
  void bring_back_one() {
    down = {c};
    (*this)[b].on_ring({(*this)[a].roles(), {a, b, c}, {a, b, c}, a}, {});
    pass(std::chrono::seconds{3});
    name(a, wanted_in_sync());
  }
};

TEST_F(StrongMinInSync, ANewWriteIsRefusedAndChangesNothing) {
  drop_backups();
  EXPECT_EQ(ask({"INCR", "n"}), refusal);
  EXPECT_EQ(ask({"GET", "n"}), "1");
  bring_back_one();
  EXPECT_EQ(ask({"INCR", "n"}), "2");
}

TEST_F(StrongMinInSync, AWriteUnderWayIsAcknowledgedOnlyWhenEnoughOwnersHaveIt) {
  ASSERT_EQ(ask({"INCR", "n"}), "no answer");
  auto write = last_request;
  drop_backups();
  EXPECT_EQ(answer_to(write), has_run);
  EXPECT_EQ(ask({"INCR", "n"}, write), has_run);
  EXPECT_EQ(ask({"GET", "n"}), "2") << "reads go on";
  bring_back_one();
  EXPECT_EQ(ask({"INCR", "n"}, write), "2") << "it happens once";
  EXPECT_EQ(keys_of(b), keys_of(a));
}

} // namespace
} // namespace crema::protocol::strong::min_in_sync_test
