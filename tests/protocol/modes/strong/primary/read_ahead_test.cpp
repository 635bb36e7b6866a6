#include "protocol/modes/strong/primary/read_ahead.hpp"

#include "tests/protocol/modes/strong/lone_primary.hpp"

#include <gtest/gtest.h>

namespace crema::protocol::strong::read_ahead_test {
namespace {

class ReadAhead : public testing::Test {
protected:
  /// @returns the records that are asked for, and are not in memory yet. They are from now on.
  std::set<std::string> look(read_ahead& ahead, size_t loads_max = 1000, const std::string& cold = "first") {
    std::set<std::string> asked;
    ahead.go_on(cold, loads_max, [&](const std::string& name) -> std::optional<std::string> {
      if (loaded_.contains(name))
        return primary_.store.read(name);
      EXPECT_TRUE(asked.insert(name).second) << name;
      return std::nullopt;
    });
    loaded_.insert(asked.begin(), asked.end());
    return asked;
  }
  read_ahead ahead_of(const std::vector<arguments>& commands) {
    return {budget_, primary_.x.settings(), primary_.now_ms, {&commands}};
  }

  lone_primary primary_;
  request_budget budget_;
  std::set<std::string> loaded_;
};

TEST_F(ReadAhead, NamesEachDeclaredKeyOnce) {
  std::vector<arguments> commands{
      {"MSET", "first", "1", "a", "2"}, {"GET", "a"}, {"EVAL", "return 1", "1", "b", "c"}, {"GET"}, {"PING"}};
  auto ahead = ahead_of(commands);
  EXPECT_EQ(look(ahead), (std::set<std::string>{"a", "b"}));
}

TEST_F(ReadAhead, GoesOnWhereItHadToStop) {
  std::vector<arguments> commands{{"MGET", "a", "b", "c"}, {"GET", "d"}, {"GET", "e"}};
  auto ahead = ahead_of(commands);
  EXPECT_TRUE(look(ahead, 0).empty());
  EXPECT_EQ(look(ahead, 2), (std::set<std::string>{"a", "b"}));
  EXPECT_EQ(look(ahead, 2), (std::set<std::string>{"c", "d"}));
  EXPECT_EQ(look(ahead, 2), (std::set<std::string>{"e"}));
}

TEST_F(ReadAhead, FindsThePagesOfAWriteLevelByLevelAndChangesNothing) {
  arguments fill{"HSET", "h"}, remove{"HDEL", "h"};
  for (int i = 0; i < 2000; ++i) {
    fill.insert(fill.end(), {std::to_string(10'000 + i), std::string(100, 'v')});
    if (i % 100 == 0)
      remove.push_back(std::to_string(10'000 + i));
  }
  primary_.run(fill);
  auto stored = primary_.store.keys();
  std::vector<arguments> commands{remove};
  auto ahead = ahead_of(commands);
  EXPECT_EQ(look(ahead), std::set<std::string>{"h"});
  EXPECT_EQ(look(ahead).size(), 1U) << "the inner page";
  EXPECT_EQ(look(ahead).size(), 19U) << "the leaves of the 20 fields, of which two share one";
  EXPECT_TRUE(look(ahead).empty());
  EXPECT_EQ(primary_.store.keys(), stored);
}

TEST_F(ReadAhead, IsOfferedOnlyWhileItExists) {
  std::vector<arguments> none;
  {
    auto ahead = ahead_of(none);
    EXPECT_EQ(budget_.ahead, &ahead);
  }
  EXPECT_EQ(budget_.ahead, nullptr);
}

} // namespace
} // namespace crema::protocol::strong::read_ahead_test
