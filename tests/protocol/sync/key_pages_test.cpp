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
