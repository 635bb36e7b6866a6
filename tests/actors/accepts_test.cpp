#include "actors/accepts.hpp"

#include <gtest/gtest.h>

#include <string>

namespace crema::accepts_test {
namespace {

using listed = accepts<int, std::string>;

TEST(Accepts, ComparesHandlersWithTheList) {
  EXPECT_TRUE((is_as_listed<listed, std::string, int>)) << "in any order";
  EXPECT_FALSE((is_as_listed<listed, int>)) << "nobody handles a string";
  EXPECT_FALSE((is_as_listed<listed, int, std::string, double>)) << "a double is not listed";
  EXPECT_FALSE((is_as_listed<listed, int, double>));
  EXPECT_FALSE((is_as_listed<listed, int, int>)) << "the second would never be called";
}

TEST(Accepts, FindsTheMessageOfAHandler) {
  auto by_value = [](int) {};
  auto by_reference = [](const std::string&) { return 1; };
  auto changing = [n = 0](std::string& x) mutable { x += std::to_string(++n); };
  EXPECT_TRUE((std::is_same_v<message_of<decltype(by_value)>::type, int>));
  EXPECT_TRUE((std::is_same_v<message_of<decltype(by_reference)>::type, std::string>));
  EXPECT_TRUE((std::is_same_v<message_of<decltype(changing)>::type, std::string>));
}

} // namespace
} // namespace crema::accepts_test
