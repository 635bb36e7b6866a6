// Summaries of causal dependencies: their encoding, which writes they may stand for, and who may serve their readers.
#include "protocol/modes/causal/session.hpp"
#include "protocol/sync/summaries/absence_note.hpp"
#include "protocol/sync/summaries/owner_reports.hpp"
#include "protocol/sync/summaries/present_writes.hpp"

#include <gtest/gtest.h>

namespace crema::protocol::summaries_test {
namespace {

constexpr vnode_id here{0, 0};

node_set members(std::initializer_list<uint32_t> ids) {
  node_set all;
  for (auto id : ids)
    all.add(node_id{id});
  return all;
}

dot_clock up_to(uint64_t counter) {
  dot_clock clock;
  clock.add(dot_range{7, 1, counter});
  return clock;
}

/// Five members, of which the first three own the only partition.
struct Summaries : testing::Test {
  Summaries() {
    for (uint32_t i = 0; i < 5; ++i)
      now.members.push_back({node_id{i}, "n", "h", "", 1});
    now.owners = {{node_id{0}, node_id{1}, node_id{2}}};
    now.buckets.emplace_back().mode = bucket_mode::causal;
    now.buckets[0].w = 1;
    now.settings = now.settings.with({{stored_formats[stored_format::summaries].setting, "on"}});
  }
  /// For member 0, which has five writes, and a summary with the time 100.
  bool serves(const node_set& present, bool is_in_doubt = false) const {
    return reports.has_writes({now, node_id{0}, here, up_to(5), is_in_doubt}, {0, present, 100});
  }
  void report(uint32_t peer, timestamp time, uint64_t writes, bool has_doubts = false) {
    reports.add(node_id{peer}, {time, has_doubts, {{here, up_to(writes)}}});
  }

  ring now;
  owner_reports reports;
};

TEST_F(Summaries, ReplaceOnlyWritesThatAllPresentOwnersHave) {
  past seen;
  for (uint64_t i = 1; i <= 1000; ++i)
    seen.add(here, std::to_string(i), {7, i}, i);
  present_writes known;
  known.set_present(members({0, 1, 70}), {0});
  EXPECT_TRUE(known.add(here, up_to(999), members({2}), 2000));
  EXPECT_FALSE(known.add(here, up_to(1000), members({1, 2}), 2000));
  known.summarize(seen);
  EXPECT_LT(seen.encode().size(), 128U);
  seen = past::decode(seen.encode()).value();
  EXPECT_EQ(seen.writes(), 1U);
  EXPECT_EQ(seen.excerpt({0, 9}, "17").summaries().at(0).present, members({0, 1, 70}));
  EXPECT_TRUE(seen.excerpt_of_prefix({1, 0}, "").empty());
  seen.forget(1999);
  EXPECT_TRUE(past::has_summaries(seen.encode()));
  seen.forget(2000);
  EXPECT_TRUE(seen.empty());
}

TEST_F(Summaries, NeedTheFormatAndEnoughWitnesses) {
  auto allowed = [this](const node_set& present, bool vacates) {
    return !buckets_to_summarize(now, present, vacates).empty();
  };
  EXPECT_FALSE(allowed(members({0, 1, 2}), false)) << "no owner is absent";
  EXPECT_FALSE(allowed(members({3, 4}), false));
  EXPECT_TRUE(allowed(members({0, 3}), false));
  EXPECT_FALSE(allowed(members({0, 3}), true));
  now.buckets[0].w = 2;
  EXPECT_FALSE(allowed(members({0, 3}), false));
  EXPECT_TRUE(allowed(members({0, 1}), true));
  now.settings = {};
  EXPECT_FALSE(allowed(members({0, 1}), true));
}

TEST_F(Summaries, AreServedByAnOwnerThatHasCaughtUpWithOneWitness) {
  EXPECT_TRUE(serves(members({0, 1})));
  report(1, 99, 5);
  report(1, 100, 6);
  report(2, 100, 5, true);
  EXPECT_FALSE(serves(members({1, 2})));
  EXPECT_TRUE(serves(members({2}))) << "no other witness could know better";
  report(2, 100, 5);
  EXPECT_TRUE(serves(members({1, 2})));
  EXPECT_FALSE(serves(members({1})));
}

TEST_F(Summaries, StayServedWhileNewerWritesAreHeldBack) {
  report(1, 100, 5);
  reports.pin(node_id{1});
  for (timestamp time = 101; time < 110; ++time)
    report(1, time, 6);
  EXPECT_TRUE(serves(members({1, 2})));
}

TEST_F(Summaries, MakeACrashedWitnessMeetAnother) {
  report(2, 200, 5);
  EXPECT_FALSE(serves(members({0, 1}), true));
  report(1, 50, 5);
  EXPECT_TRUE(serves(members({0, 1}), true));
}

TEST_F(Summaries, WaitForVacatedMembersThatMayHaveTheOnlyCopies) {
  report(1, 100, 5);
  EXPECT_FALSE(serves(members({3, 4})));
  report(2, 100, 5);
  EXPECT_TRUE(serves(members({3, 4}))) << "they have handed the partition over";
  now.members[3].state = now.members[4].state = member_state::vacated;
  for (const auto& present : {members({3, 4}), members({0, 1, 3, 4})}) {
    EXPECT_FALSE(serves(present));
    EXPECT_TRUE(may_be_stranded(now, {0, present, 100}));
  }
  EXPECT_TRUE(serves(members({0, 1, 2, 3}))) << "two deaths in turn";
  EXPECT_FALSE(may_be_stranded(now, {0, members({0, 1, 2, 3}), 100}));
}

TEST(AbsenceNote, ComesBackFromItsBytesOrIsRefused) {
  absence_note note{
      3, true, 4, members({2}), 5, {{here, up_to(6)}}, {{here, up_to(7)}}, {members({0}), members({2}), true, 8}};
  auto bytes = note.encode();
  EXPECT_EQ(absence_note::decode(bytes).value().encode(), bytes);
  for (size_t size = 1; size < bytes.size(); ++size)
    EXPECT_FALSE(absence_note::decode(bytes.substr(0, size)));
}

TEST(SessionMarks, TravelInTokensAndKeepOnlyASoleSource) {
  auto marked = [](uint64_t vacating, replica_id source) { return past{session_marks{vacating, source}}.encode(); };
  causal::session x;
  x.take(10, marked(5, 7));
  x.take(0, "");
  x.take(11, marked(4, 7));
  std::string why;
  x = causal::session::resume({}, x.token({}), why).value();
  EXPECT_EQ(x.encoded_past(), marked(5, 7));
  x.take(3, "");
  x.take(12, marked(5, 7));
  EXPECT_EQ(x.encoded_past(), marked(5, 0));
}

} // namespace
} // namespace crema::protocol::summaries_test
