// ZADD with GT or LT, and PFMERGE, on owners that miss each other's writes.
#include "commands/hyperloglog_sketch.hpp"
#include "protocol/convergent/view.hpp"
#include "tests/protocol/convergent/command_lines.hpp"
#include "tests/protocol/convergent/three_owners.hpp"

namespace crema::protocol::convergent::score_bounds_test {

struct ScoreBounds : testing::Test, three_owners {
  std::string call(const std::string& line, const places& at = everywhere) {
    return text_of(ask(at, "k", commands_in(line)));
  }
  /// The score after the two requests have run on different sides of a partition, `older` first.
  std::string merged(const std::string& start, const std::string& older, const std::string& newer) {
    call("del");
    call(start);
    call(older, {0});
    call(newer, {1});
    heal();
    return call("zscore a");
  }
  size_t cells() {
    slot_content content;
    slot_reader{owners[0].objects["k"]}.decode(content);
    return content.cells.size();
  }
};

TEST_F(ScoreBounds, TheBetterOfTwoConcurrentScoresStaysWhicheverIsNewer) {
  EXPECT_EQ(merged("zadd 1 a", "zadd gt 90 a", "zadd gt 50 a"), "90");
  EXPECT_EQ(merged("zcard", "zadd gt 50 a", "zadd gt 90 a"), "90");
  EXPECT_EQ(merged("zadd 99 a", "zadd lt -inf a", "zadd lt 50 a"), "-inf");
  EXPECT_EQ(merged("zadd 1 a", "zadd gt 90 a", "zadd gt 20 a 50 a, zadd gt 30 a"), "90");
  EXPECT_EQ(merged("zadd 1 a", "zadd gt 90 a", "del, zadd gt 50 a"), "90");
}

TEST_F(ScoreBounds, ABoundTakesEffectAfterAConcurrentAssignment) {
  EXPECT_EQ(merged("zadd 1 a", "zadd 90 a", "zadd gt 50 a"), "90");
  EXPECT_EQ(merged("zadd 1 a", "zadd gt 50 a", "zadd 10 a"), "50");
  EXPECT_EQ(merged("zadd 99 a", "zadd 10 a", "zadd lt 50 a"), "10");
  EXPECT_EQ(merged("zadd 60 a", "zadd gt 90 a", "zadd lt 50 a"), "50");
  EXPECT_EQ(merged("zadd 1 a", "zincrby 5 a", "zadd gt 50 a"), "55");
  EXPECT_EQ(merged("zadd 1 a", "zadd 90 a", "zadd 2 a, zadd gt 50 a"), "50") << "the transaction assigns";
}

TEST_F(ScoreBounds, AWorseScoreCountsIfTheBetterOneWasRemovedElsewhere) {
  EXPECT_EQ(merged("zadd gt 90 a", "del", "zadd gt 50 a"), "50");
  EXPECT_EQ(merged("zadd 90 a", "zadd 0 a", "zadd gt 20 a 50 a 30 a"), "50");
  EXPECT_EQ(merged("zadd 90 a", "zcard", "zadd gt 50 a"), "90");
  EXPECT_EQ(merged("zincrby 90 a", "zcard", "zadd gt 50 a"), "90");
}

TEST_F(ScoreBounds, WorseScoresDoNotPileUp) {
  for (int score = 100; score > 0; --score) {
    EXPECT_EQ(call("zadd gt ch " + std::to_string(score) + " a"), score == 100 ? "1" : "0");
    EXPECT_LE(cells(), 8U);
  }
  EXPECT_EQ(call("zincrby 1 a"), "101");
  call("zadd 5 a");
  EXPECT_EQ(call("zscore a"), "5");
  EXPECT_EQ(cells(), 1U);
}

struct MergedSketches : ScoreBounds {};

TEST_F(MergedSketches, ConcurrentMergesAndAddsGiveTheUnion) {
  auto merge = [this](const places& at, std::string_view element) {
    commands::hyperloglog_sketch source;
    source.add(element);
    return text_of(ask(at, "k", {{"pfmerge", "k", source.encode()}}));
  };
  EXPECT_EQ(merge({0}, "a"), "OK");
  EXPECT_EQ(merge({1}, "b"), "OK");
  call("pfadd c", {2});
  EXPECT_EQ(call("pfcount"), "3");
  call("del", {0, 1, 2});
  call("set text");
  EXPECT_EQ(merge(everywhere, "a").substr(0, 9), "WRONGTYPE");
}

} // namespace crema::protocol::convergent::score_bounds_test
