#include "protocol/clients/recent_changes.hpp"

#include <gtest/gtest.h>

#include <string>

namespace crema::protocol::recent_changes_test {
namespace {

constexpr uint64_t nobody = 0, reader = 1, other = 2;

TEST(RecentChanges, AreThoseAfterTheMark) {
  recent_changes changes;
  auto first = changes.mark();
  changes.add("a", nobody);
  auto second = changes.mark();
  EXPECT_TRUE(changes.may_have_changed("a", first, nobody));
  EXPECT_FALSE(changes.may_have_changed("b", first, nobody));
  EXPECT_FALSE(changes.may_have_changed("a", second, nobody));
  changes.add_everything();
  EXPECT_TRUE(changes.may_have_changed("b", second, reader));
  EXPECT_FALSE(changes.may_have_changed("b", changes.mark(), nobody));
}

TEST(RecentChanges, OfAnIgnoredWriterNeverHideThoseOfOthers) {
  recent_changes changes;
  auto since = changes.mark();
  changes.add("own", reader);
  EXPECT_FALSE(changes.may_have_changed("own", since, reader));
  constexpr int more_than_slots = 50'000;
  for (auto writer : {other, reader, reader})
    for (int i = 0; i < more_than_slots; ++i)
      changes.add(std::to_string(i), writer);
  for (int i = 0; i < more_than_slots; ++i)
    ASSERT_TRUE(changes.may_have_changed(std::to_string(i), since, reader)) << i;
}

} // namespace
} // namespace crema::protocol::recent_changes_test
