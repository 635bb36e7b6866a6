#include "base/similar_names.hpp"

#include <gtest/gtest.h>

namespace crema::similar_names_test {

using pairs = std::vector<std::pair<std::string, std::string>>;

TEST(SimilarNames, DifferInCaseSeparatorsOrOneSlip) {
  for (const auto& [a, b] : pairs{{"east", "East"},
                                  {"us-east-1", "us_east1"},
                                  {"n1", "N1"},
                                  {"east", "eats"},
                                  {"east", "est"},
                                  {"cart", "carts"},
                                  {"orders", "ordors"}})
    EXPECT_TRUE(are_nearly_equal(a, b) && are_nearly_equal(b, a)) << a << " " << b;
}

TEST(SimilarNames, AreNotThoseOfASeries) {
  for (const auto& [a, b] : pairs{{"east", "east"},
                                  {"east", "west"},
                                  {"n1", "n2"},
                                  {"db1", "db11"},
                                  {"db12", "db21"},
                                  {"rack-a", "rack-b"},
                                  {"zonea", "zoneb"},
                                  {"us-east-1a", "us-east-1b"},
                                  {"", "a"},
                                  {"shop", "shop2"},
                                  {"10.0.1.11-6379", "10.0.11.1-6379"},
                                  {"app-ro", "app-rw"}})
    EXPECT_FALSE(are_nearly_equal(a, b) || are_nearly_equal(b, a)) << a << " " << b;
}

TEST(SimilarNames, OnlyNewNamesCauseWarningsAndTheirNumberIsBounded) {
  const name_set both{"East", "east", "west"};
  EXPECT_EQ(
      similar_name_warnings("zone", {"east"}, both),
      std::vector<std::string>{R"(zone "East" nearly equals "east", but they are two zones: check the spelling)"});
  EXPECT_EQ(similar_name_warnings("zone", {}, both).size(), 1U);
  EXPECT_TRUE(similar_name_warnings("zone", both, both).empty());
  EXPECT_TRUE(similar_name_warnings("zone", {"East"}, {"east"}).empty()) << "a correction";
  name_set many;
  for (int i = 0; i < 50; ++i)
    many.insert({"u" + std::to_string(i), "U" + std::to_string(i)});
  EXPECT_EQ(similar_name_warnings("user", {}, many).size(), 10U);
}

} // namespace crema::similar_names_test
