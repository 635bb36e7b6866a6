#include "protocol/sync/key_pages.hpp"

#include <gtest/gtest.h>

namespace crema::protocol::key_pages_test {
namespace {

using keys = std::vector<std::string>;

TEST(KeyPages, WhatAllHoldIsThere) {
  owners_page page{{{"a", 1}, {"b", 2}, {"gone", 0}}, "", true};
  auto all = join_pages({page, page});
  EXPECT_EQ(all.there, (keys{"a", "b"}));
  EXPECT_TRUE(all.unsure.empty());
  EXPECT_TRUE(all.end);
}

TEST(KeyPages, WhatOwnersDifferInHasToBeRead) {
  owners_page first{{{"deleted", 0}, {"new", 5}, {"same", 1}, {"written", 2}}, "", true};
  owners_page second{{{"deleted", 7}, {"same", 1}, {"written", 3}}, "", true};
  auto all = join_pages({first, second});
  EXPECT_EQ(all.there, (keys{"same"}));
  EXPECT_EQ(all.unsure, (keys{"deleted", "new", "written"}));
}

TEST(KeyPages, WhatOneWasToldToForgetAndTheOtherNeverHadIsNotThere) {
  auto all = join_pages({{{{"a", 0}}, "", true}, {{}, "", true}});
  EXPECT_TRUE(all.there.empty());
  EXPECT_TRUE(all.unsure.empty());
}

owners_page page_with_writes(std::initializer_list<uint64_t> counters, uint64_t hidden_hash, bool is_fallback = false) {
  owners_page page{{}, "", true, hidden_hash, {}, is_fallback};
  for (auto n : counters)
    page.clock.add(dot{7, n});
  return page;
}

TEST(KeyPages, HiddenStatesAreReadOnlyIfTheyDiffer) {
  auto all = join_pages(
      {{{{"other", 1, true}, {"same", 2, true}}, "", true}, {{{"other", 3, true}, {"same", 2, true}}, "", true}});
  EXPECT_TRUE(all.there.empty());
  EXPECT_EQ(all.unsure, (keys{"other"}));
}

TEST(KeyPages, OmittedKeysMayDifferOnlyIfTheHashesDoAndNoReplicaHasAllWrites) {
  EXPECT_TRUE(omitted_keys_may_differ({page_with_writes({1}, 5), page_with_writes({2}, 6)}));
  EXPECT_FALSE(omitted_keys_may_differ({page_with_writes({1}, 5), page_with_writes({2}, 5)}));
  EXPECT_FALSE(omitted_keys_may_differ({page_with_writes({1}, 5), page_with_writes({2}, 0)}));
  EXPECT_FALSE(omitted_keys_may_differ({page_with_writes({1}, 5), page_with_writes({1, 2}, 6)}));
}

TEST(KeyPages, AFallbackCountsOnlyWithWritesThatNoOwnerHas) {
  std::vector pages{page_with_writes({1}, 5, true), page_with_writes({1, 2}, 6), page_with_writes({3}, 7, true),
                    page_with_writes({}, 8)};
  drop_covered_fallbacks(pages);
  ASSERT_EQ(pages.size(), 3U);
  EXPECT_EQ(pages.front().hidden_hash, 6U);
}

TEST(KeyPages, EndWhereTheFirstOwnerStopped) {
  owners_page wide{{{"a", 1}, {"b", 1}, {"c", 1}, {"d", 1}}, "", true};
  owners_page narrow{{{"a", 1}, {"c", 1}}, "c", false};
  auto all = join_pages({wide, narrow});
  EXPECT_EQ(all.there, (keys{"a", "c"}));
  EXPECT_EQ(all.unsure, (keys{"b"}));
  EXPECT_FALSE(all.end);
  EXPECT_EQ(all.until, "c");
}

} // namespace
} // namespace crema::protocol::key_pages_test
