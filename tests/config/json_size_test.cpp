#include "config/json_size.hpp"

#include <gtest/gtest.h>

namespace crema::json_size_test {
namespace {

TEST(JsonSize, CountsDepthAndValues) {
  EXPECT_TRUE(json_fits(R"([{"a": 1}, {"b": 2}])", 2, 5));
  EXPECT_FALSE(json_fits(R"([{"a": 1}, {"b": 2}])", 2, 4));
  EXPECT_FALSE(json_fits(R"([{"a": []}])", 2, 100));
  EXPECT_FALSE(json_fits("]]][[[", 2, 100));
}

TEST(JsonSize, SkipsStrings) {
  EXPECT_TRUE(json_fits(R"(["[[[,,,\"[[["])", 1, 2));
  EXPECT_FALSE(json_fits(R"(["\\", [1]])", 1, 100));
}

} // namespace
} // namespace crema::json_size_test
