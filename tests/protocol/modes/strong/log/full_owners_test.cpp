// Owners of a partition whose disks are full: which are left out, what is refused, and how they come back.
#include "tests/protocol/modes/strong/three_replicas.hpp"

#include <gtest/gtest.h>

namespace crema::protocol::strong::full_owners_test {
namespace {

using owners = std::set<node_id>;
constexpr auto ample = disk_level::ample, full = disk_level::full, exhausted = disk_level::exhausted;

class FullOwners : public testing::Test, protected three_replicas, protected disk_view {
protected:
  FullOwners() {
    min_in_sync = 2;
    log_limits limits;
    limits.entries_max = 20;
    limits.trim_entries_min = 1;
    limits.page_bytes = 500;
    for (auto id : {a, b, c}) {
      (*this)[id].settings().disks = this;
      (*this)[id].settings().limits = limits;
    }
    name(a, {a, b, c});
    pass(std::chrono::seconds{1});
    ask({"MSET", "old", "1", "kept", "1"});
  }

  disk_level level_of(node_id node) const override { return levels.at(to_index(node)); }
  bool any_is_full() const override { return *std::max_element(levels.begin(), levels.end()) >= full; }

  /// Lets time pass, and agrees to the in-sync sets that the primary wants. @returns the last one.
  owners settle() {
    for (int i = 0; i < 30; ++i) {
      pass(std::chrono::milliseconds{100});
      if (auto wanted = wanted_in_sync(); wanted != (*this)[a].roles().in_sync)
        name(a, wanted);
    }
    return (*this)[a].roles().in_sync;
  }
  bool has(node_id id, const std::string& key) { return keys_of(id).contains(key); }
  std::string set(const std::string& key, size_t bytes = 1) {
    return ask({"SET", key, std::string(bytes, 'x')}).substr(0, 7);
  }

  std::array<disk_level, 3> levels{};
  const std::string oom = "OOM the";
};

TEST_F(FullOwners, AllStayInSyncAndCommitDeletesButNoNewData) {
  ask({"RPUSH", "jobs", "1", "2"});
  levels = {full, full, full};
  EXPECT_EQ(settle(), (owners{a, b, c}));
  EXPECT_EQ(set("new"), oom);
  EXPECT_EQ(ask({"DEL", "old"}), "1");
  EXPECT_EQ(ask({"LMOVE", "jobs", "taken", "LEFT", "LEFT"}), "1");
  EXPECT_EQ(ask({"LPOP", "jobs"}), "2");
  EXPECT_EQ(ask({"EXPIRE", "kept", "100"}), "1");
  EXPECT_FALSE(has(c, "old") || has(c, "new"));
  levels = {};
  EXPECT_EQ(set("new"), "OK");
}

TEST_F(FullOwners, AWriteThatHasRunIsNotRefusedWhenItIsSentAgain) {
  EXPECT_EQ(ask({"INCR", "old"}), "2");
  levels = {full, full, full};
  EXPECT_EQ(ask({"INCR", "old"}, last_request), "2");
}

TEST_F(FullOwners, OneIsLeftOutAndGetsOnlyRemovalsUntilItHasRoom) {
  levels = {ample, ample, exhausted};
  EXPECT_EQ(set("new"), "refused") << "the coordinator asks again";
  EXPECT_EQ(settle(), (owners{a, b}));
  EXPECT_EQ(set("new", 2000), "OK");
  EXPECT_EQ(ask({"DEL", "old"}), "1");
  EXPECT_EQ(settle(), (owners{a, b}));
  EXPECT_FALSE(has(c, "old") || has(c, "new"));
  EXPECT_TRUE(has(c, "kept"));
  levels = {};
  EXPECT_EQ(settle(), (owners{a, b, c}));
  EXPECT_EQ(keys_of(c), keys_of(a));
}

TEST_F(FullOwners, ARemovalThatWasNeverCommittedIsUndoneEvenAfterARepeatedMessage) {
  levels = {ample, ample, exhausted};
  settle();
  std::vector<log_message> removals;
  loses = [&](const message& x) {
    if (x.to == c && x.what.what == log_message::kind::states)
      removals.push_back(x.what);
    return false;
  };
  EXPECT_EQ(ask({"DEL", "old"}), "1");
  pass(std::chrono::milliseconds{100});
  down = {b};
  EXPECT_EQ(ask({"DEL", "kept"}), "no answer");
  pass(std::chrono::milliseconds{100});
  ASSERT_FALSE(has(c, "kept"));
  (*this)[c].on_message(a, removals.at(0), {}, {});
  down = {a};
  levels = {};
  name(b, {b});
  pass(std::chrono::seconds{1});
  EXPECT_TRUE(has(c, "kept"));
  EXPECT_EQ(keys_of(c), keys_of(b));
}

TEST_F(FullOwners, AFullPrimaryHandsOver) {
  levels = {full, ample, ample};
  EXPECT_EQ(set("new"), "OK");
  EXPECT_EQ(wanted_in_sync(), (owners{b, c}));
}

TEST_F(FullOwners, TheFirstToFillComesBackWhenTheOthersAreFullToo) {
  levels = {ample, ample, full};
  EXPECT_EQ(settle(), (owners{a, b}));
  EXPECT_EQ(set("new", 2000), "OK");
  levels = {ample, full, full};
  EXPECT_EQ(set("more"), oom);
  EXPECT_EQ(settle(), (owners{a, b, c}));
  EXPECT_EQ(keys_of(c), keys_of(a));
}

TEST_F(FullOwners, AnExhaustedOwnerThatIsNeededComesBackOnlyIfItHasMissedLittle) {
  levels = {ample, ample, exhausted};
  settle();
  EXPECT_EQ(set("small"), "OK");
  levels = {exhausted, exhausted, exhausted};
  EXPECT_EQ(settle(), (owners{a, b, c}));
  levels = {ample, ample, exhausted};
  settle();
  EXPECT_EQ(set("large", 2000), "OK");
  levels = {exhausted, exhausted, exhausted};
  EXPECT_EQ(settle(), (owners{a, b}));
}

TEST_F(FullOwners, OneThatTheLogNoLongerReachesDropsItsCopyAndIsRefilledWhenItHasRoom) {
  levels = {ample, ample, full};
  settle();
  for (int i = 0; i < 100; ++i) {
    EXPECT_EQ(set("new" + std::to_string(i)), "OK");
    pass(std::chrono::seconds{1});
  }
  settle();
  EXPECT_LT((*this)[a].copy().entries(), 100U);
  EXPECT_TRUE(keys_of(c).empty());
  levels = {};
  EXPECT_EQ(settle(), (owners{a, b, c}));
  EXPECT_EQ(keys_of(c), keys_of(a));
}

TEST_F(FullOwners, AMoveKeepsAFullOwnerOnlyIfItCannotEndOtherwise) {
  levels = {ample, ample, full};
  node_leases leases{a, {}, 1, {}};
  leases.on_answer(b, {}, {});
  owners all{a, b, c};
  full_owners beside_full_disk{{this, 2}, leases, all, all, {}};
  EXPECT_TRUE(beside_full_disk.is_dispensable(c));
  EXPECT_EQ(beside_full_disk.space(), commands::free_space::enough);
  full_owners needing_full_disk{{this, 2}, leases, {b, c}, all, {}};
  EXPECT_FALSE(needing_full_disk.is_left_out(c)) << "b would be left alone";
  EXPECT_EQ(needing_full_disk.space(), commands::free_space::reserve);
  EXPECT_FALSE((full_owners{{this, 2}, leases, all, all, lease_instant{std::chrono::hours{1}}}.is_left_out(c)))
      << "b is silent";
}

} // namespace
} // namespace crema::protocol::strong::full_owners_test
