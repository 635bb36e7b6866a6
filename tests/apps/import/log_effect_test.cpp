#include "apps/import/log_effect.hpp"

#include "base/text.hpp"

#include <gtest/gtest.h>

namespace crema::cli::importer::log_effect_test {
namespace {

using kind = log_effect::kind;

class LogEffect : public testing::Test {
protected:
  log_effect effect(std::string_view line) const {
    auto words = split(line);
    return effect_of({words.begin(), words.end()}, context);
  }

  /// The commands that crema runs for a line of the log, which it must support in full.
  std::string writes(std::string_view line) const {
    auto x = effect(line);
    EXPECT_EQ(x.unsupported, "") << line;
    std::string text;
    for (const auto& command : x.commands)
      for (const auto& word : command)
        text += (text.empty() ? "" : &word == command.data() ? "; " : " ") + word;
    return text;
  }

  log_context context{1'000'000, [](uint64_t at) { return at; }};
};

TEST_F(LogEffect, PassesOnAWriteAndDropsWhatChangesNoData) {
  EXPECT_EQ(writes("HSET h f v"), "HSET h f v");
  for (const auto* line : {"MULTI", "PING", "PFCOUNT h", "GETEX k", "HGETEX h FIELDS 1 f"})
    EXPECT_EQ(effect(line).what, kind::none) << line;
  EXPECT_EQ(effect("PUBLISH channel text").what, kind::ignored);
}

TEST_F(LogEffect, MakesEveryExpiryAbsolute) {
  EXPECT_EQ(writes("SET k v EX 2"), "SET k v PXAT 1002000");
  EXPECT_EQ(writes("SET k v EXAT 2"), "SET k v PXAT 2000");
  EXPECT_EQ(writes("PSETEX k 2 v"), "SET k v PXAT 1000002");
  EXPECT_EQ(writes("EXPIRE k 2"), "PEXPIREAT k 1002000");
  EXPECT_EQ(writes("EXPIREAT k -5"), "PEXPIREAT k 1");
  EXPECT_EQ(writes("GETEX k PX 2"), "PEXPIREAT k 1000002");
  EXPECT_EQ(effect("RESTORE k 2 payload").expires_at, 1'000'002U);
  EXPECT_EQ(effect("RESTORE k 2 payload ABSTTL").expires_at, 2U);
  EXPECT_EQ(effect("RESTORE k 0 payload").expires_at, 0U);
}

TEST_F(LogEffect, DropsAComparisonOfTimesBecauseStoredTimesHaveAnotherOrder) {
  context.stored = [](uint64_t at) { return 100 - at; };
  EXPECT_EQ(writes("PEXPIREAT k 5 XX GT"), "PEXPIREAT k 95");
}

TEST_F(LogEffect, SeesOptionsAfterAList) {
  EXPECT_EQ(writes("XDELEX s IDS 1 1-1 KEEPREF"), "XDEL s 1-1");
  EXPECT_NE(effect("XDELEX s IDS 1 1-1 ACKED").unsupported, "");
  EXPECT_EQ(writes("HSETEX h FIELDS 1 f v PXAT 7"), "HSET h f v; HPEXPIREAT h 7 FIELDS 1 f");
}

TEST_F(LogEffect, SetsEveryDeadlineOfAFieldWithOneCommand) {
  EXPECT_EQ(writes("HEXPIRE h 2 GT FIELDS 2 f g"), "HPEXPIREAT h 1002000 gt FIELDS 2 f g");
  EXPECT_EQ(writes("HGETEX h EXAT 2 FIELDS 1 f"), "HPEXPIREAT h 2000 FIELDS 1 f");
  EXPECT_EQ(writes("HGETEX h PERSIST FIELDS 1 f"), "HPERSIST h FIELDS 1 f");
  EXPECT_EQ(writes("HSETEX h XX FXX KEEPTTL FIELDS 1 f v"), "HSETEX h KEEPTTL FIELDS 1 f v");
  EXPECT_EQ(writes("HPEXPIREAT h 9000000000000000000 FIELDS 1 f"), "HPEXPIREAT h 70368744177663 FIELDS 1 f");
}

TEST_F(LogEffect, NeverTrimsEntriesThatTheSourceMayHaveKept) {
  EXPECT_EQ(effect("XADD s MAXLEN 0 ACKED 1-1 f v").commands,
            (std::vector<command_words>{{"XADD", "s", "1-1", "f", "v"}}));
  EXPECT_TRUE(effect("XTRIM s ACKED MAXLEN 0").commands.empty());
}

TEST_F(LogEffect, AsksAboutTheKeysOnlyIfTheResultDependsOnTheirOrder) {
  for (const auto* line : {"SORT s BY w* STORE d", "SORT s BY w* GET alpha STORE d", "ZREMRANGEBYLEX z - +",
                           "GEOSEARCHSTORE d g FROMMEMBER any BYRADIUS 1 km", "GEORADIUS g 1 2 3 km STORE count"}) {
    EXPECT_EQ(writes(line), line);
    EXPECT_TRUE(effect(line).doubt.questions.empty()) << line;
  }
  for (const auto* line : {"SORT s BY w* ALPHA STORE d", "ZREMRANGEBYLEX z [a +", "ZRANGESTORE d z [a + BYLEX",
                           "GEORADIUS g 1 2 3 km COUNT 1 STORE d"})
    EXPECT_FALSE(effect(line).doubt.questions.empty()) << line;
}

TEST_F(LogEffect, RewritesCommandsOfNewerServers) {
  EXPECT_EQ(writes("SET k v IFEQ old GET"), "SET k v");
  EXPECT_EQ(writes("DELEX k IFEQ v"), "DEL k");
  EXPECT_EQ(writes("MSETEX 2 a 1 b 2 NX PX 5"), "SET a 1 PXAT 1000005; SET b 2 PXAT 1000005");
  EXPECT_EQ(writes("HGETDEL h FIELDS 2 a b"), "HDEL h a b");
  EXPECT_EQ(writes("HSETEX h FIELDS 1 ex v"), "HSET h ex v");
  EXPECT_EQ(writes("XDELEX s KEEPREF IDS 1 1-1"), "XDEL s 1-1");
}

TEST_F(LogEffect, DropsTheLimitOfATrim) { EXPECT_EQ(writes("XTRIM s MAXLEN = 5 LIMIT 100"), "XTRIM s MAXLEN = 5"); }

TEST_F(LogEffect, KeepsThePendingEntriesOfOlderServers) {
  const auto* claim = "XCLAIM s g c 0 1-1 TIME 7 RETRYCOUNT 2 FORCE JUSTID LASTID 3-0";
  EXPECT_EQ(writes(claim), claim);
  context.is_before_redis_7 = true;
  EXPECT_EQ(writes(claim), "KV.XPENDING s g c 1-1 7 2; XCLAIM s g c 0 0-0 LASTID 3-0");
}

TEST_F(LogEffect, NamesTheDbsOfCommandsThatCrossThem) {
  auto copy = effect("COPY a b REPLACE DB 3");
  EXPECT_EQ(copy.what, kind::copy);
  EXPECT_EQ(copy.words, (command_words{"a", "b"}));
  EXPECT_EQ(copy.db, 3U);
  auto swap = effect("SWAPDB 1 2");
  EXPECT_EQ(swap.what, kind::swap_dbs);
  EXPECT_EQ(std::pair(swap.db, swap.other_db), std::pair(uint64_t{1}, uint64_t{2}));
  EXPECT_EQ(writes("COPY a b REPLACE"), "COPY a b REPLACE");
}

TEST_F(LogEffect, ReportsWhatCannotBeStoredAndKeepsTheRest) {
  auto x = effect("XADD s IDMP producer 7 1-1 f v");
  EXPECT_EQ(x.unsupported, R"(command "XADD s": the id of an idempotent producer)");
  EXPECT_EQ(x.commands, (std::vector<command_words>{{"XADD", "s", "1-1", "f", "v"}}));
}

TEST_F(LogEffect, WritesNothingForAnUnsupportedOrMalformedCommand) {
  for (const auto* line : {"JSON.SET k . 1",
                           "EVAL script 0",
                           "SET crema:import v",
                           "SETRANGE k 16777216 x",
                           "SET k",
                           "SET k v EX",
                           "SETEX k 5",
                           "EXPIRE k 9223372036854775807",
                           "MSETEX 2 a 1",
                           "HGETDEL h FIELDS 2 a",
                           "SELECT -1",
                           "MOVE k",
                           "RESTORE k 0",
                           "COPY a",
                           "XADD",
                           "XTRIM s MAXLEN",
                           "XTRIM s MAXLEN ~ 5",
                           "XADD s * f v",
                           "SPOP s",
                           "XTRIM s MAXLEN 5 NEW",
                           "MOVE k 1 NEW",
                           "COPY a b DB 1 NEW",
                           "RESTORE k 0 payload NEW",
                           "FLUSHALL NEW",
                           "FUNCTION NEW x",
                           "DELEX k NEW v",
                           "GETEX k NEW",
                           "PEXPIREAT k 5 NEW",
                           "HGETDEL h FIELDS 1 a NEW",
                           "ZUNIONSTORE d 1 z AGGREGATE COUNT",
                           "PEXPIREAT k 6485183463413514241",
                           "GEOSEARCHSTORE d g FROMLONLAT 1 2 BYRADIUS 1 km COUNT 5 ANY"}) {
    auto x = effect(line);
    EXPECT_NE(x.unsupported, "") << line;
    EXPECT_EQ(x.what, kind::none) << line;
  }
}

} // namespace
} // namespace crema::cli::importer::log_effect_test
