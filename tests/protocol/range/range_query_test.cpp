#include "protocol/range/range_query.hpp"

#include "base/listed_range.hpp"

#include <gtest/gtest.h>

namespace crema::protocol::range_query_test {
namespace {

using namespace std::string_literals;
using found = page_limiter::found;

std::string error_of(const range_bounds& bounds) {
  auto keys = bounds.to_span();
  return keys ? "" : keys.error().text;
}

TEST(RangeBounds, APrefixCoversAllItsKeysAndNoOther) {
  auto keys = range_bounds{"a{t}\xFF"}.to_span().value();
  EXPECT_EQ(keys.low, "a{t}\xFF");
  EXPECT_EQ(keys.high, "a{t~");
}

TEST(RangeBounds, IncludeOrExcludeTheirKeys) {
  auto closed = range_bounds{"{t}", "{t}a", {}, "{t}c", {}}.to_span().value();
  auto open = range_bounds{"{t}", {}, "{t}a", {}, "{t}c"}.to_span().value();
  EXPECT_EQ(closed.low + " " + closed.high, "{t}a {t}c\0"s);
  EXPECT_EQ(open.low + " " + open.high, "{t}a\0 {t}c"s);
  EXPECT_TRUE((range_bounds{"{t}", "{t}c", {}, "{t}a", {}}.to_span().value().empty()));
}

TEST(RangeBounds, MustNameOnePartition) {
  for (const auto* prefix : {"", "t", "{t", "{}", "{}{t}", "}{"})
    EXPECT_NE(error_of({prefix}).find("hash tag"), std::string::npos) << prefix;
  EXPECT_NE(error_of({"{t}", "{u}a"}).find("must begin with its prefix"), std::string::npos);
  EXPECT_NE(error_of({"{t}", "{t}a", "{t}b"}).find("one lower bound"), std::string::npos);
}

TEST(RangeBounds, ACursorContinuesItsRangeAndCannotWidenIt) {
  auto upwards = range_cursor("{t}b", false), downwards = range_cursor("{t}b", true);
  EXPECT_EQ((range_bounds{"{t}", {}, {}, {}, {}, false, upwards}.to_span().value().low), "{t}b\0"s);
  EXPECT_EQ((range_bounds{"{t}", {}, {}, {}, {}, true, downwards}.to_span().value().high), "{t}b");
  EXPECT_EQ((range_bounds{"{t}", "{t}x", {}, {}, {}, false, upwards}.to_span().value().low), "{t}x");
  for (const auto& wrong : {downwards, range_cursor("{u}b", false), upwards.substr(1), upwards + "x", ""s})
    EXPECT_EQ(error_of({"{t}", {}, {}, {}, {}, false, wrong}).substr(0, 14), "invalid cursor");
}

TEST(PageLimiter, NamesAnEndOnlyIfAnotherKeyFollows) {
  page_limiter page{2};
  EXPECT_TRUE(page.admit("a", 1, found::live_key) && page.admit("b", 1, found::hidden_key) &&
              page.admit("c", 1, found::live_key));
  EXPECT_EQ(page.ended_at(), "");
  EXPECT_FALSE(page.admit("d", 1, found::live_key));
  EXPECT_EQ(page.ended_at(), "c");
}

TEST(PageLimiter, TakesALargeValueOnlyAsItsFirst) {
  page_limiter first{9}, second{9};
  EXPECT_TRUE(first.admit("a", 2 * page_limiter::bytes_max(), found::live_key));
  EXPECT_FALSE(first.admit("b", 1, found::live_key));
  EXPECT_TRUE(second.admit("a", 1, found::live_key));
  EXPECT_FALSE(second.admit("b", page_limiter::bytes_max(), found::live_key));
}

TEST(PageLimiter, EndsAmongHiddenKeysAndGaps) {
  for (auto [what, most] :
       {std::pair{found::hidden_key, page_limiter::hidden_keys_max()}, {found::gap, page_gaps_max()}}) {
    page_limiter page{1};
    size_t admitted = 0;
    while (page.admit(std::to_string(admitted), 0, what))
      ++admitted;
    EXPECT_EQ(admitted, most);
    EXPECT_EQ(page.ended_at(), std::to_string(most - 1));
  }
}

} // namespace
} // namespace crema::protocol::range_query_test
