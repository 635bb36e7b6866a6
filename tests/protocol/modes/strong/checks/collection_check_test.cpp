#include "protocol/modes/strong/checks/collection_check.hpp"

#include "tests/commands/random_collection_commands.hpp"
#include "tests/protocol/modes/strong/lone_primary.hpp"

#include <gtest/gtest.h>

namespace crema::protocol::strong::collection_check_test {
namespace {

class CollectionCheck : public testing::Test, protected lone_primary {
protected:
  std::string finding(const key_ranges& points = all_points(page_tag)) {
    collection_check check{store, points};
    while (!check.is_done())
      check.step(3);
    return check.finding();
  }
  /// Runs the command on a list of several pages, and then puts back the pages that it has changed.
  void lose_pages_of(const arguments& command) {
    for (int i = 0; i < 50; ++i)
      run({"rpush", "jobs", std::string(100, 'x')});
    auto before = store.keys();
    run(command);
    for (const auto& [name, record] : before)
      if (is_page_name(name))
        store.put({name, record});
  }
  void expect_broken() {
    EXPECT_NE(finding().find("\"jobs\""), std::string::npos);
    EXPECT_EQ(finding({point_of_record("a"), point_of_record("b")}), "");
    EXPECT_NE(run({"lrange", "jobs", "0", "-1"}).text.find("missing or damaged"), std::string::npos);
    auto snapshot = run({"kv.snapshot", "open"}).text;
    EXPECT_NE(run({"kv.snapshot", "export", snapshot, "jobs", "0"}).text.find("missing or damaged"), std::string::npos);
    EXPECT_EQ(run({"del", "jobs"}), reply::integer(1));
  }
};

} // namespace

TEST_F(CollectionCheck, PassesSoundCollectionsOfAllTypes) {
  small_limits limits{7};
  commands::random_collection_commands random{7};
  run({"setrange", "text", "100000", "x"});
  for (int round = 0; round < 40; ++round) {
    for (int i = 0; i < 200; ++i)
      run(random.next());
    ASSERT_EQ(finding(), "");
  }
  EXPECT_GT(audit().live_pages, 0U);
}

TEST_F(CollectionCheck, APageWithTooFewElementsIsNamedAndNotServed) {
  lose_pages_of({"rpush", "jobs", "last"});
  EXPECT_NE(run({"lindex", "jobs", "-1"}).text.find("missing or damaged"), std::string::npos);
  expect_broken();
}

TEST_F(CollectionCheck, APageWithTooManyElementsIsNamedAndNotServed) {
  lose_pages_of({"lpop", "jobs"});
  expect_broken();
}

} // namespace crema::protocol::strong::collection_check_test
