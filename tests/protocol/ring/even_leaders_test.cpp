#include "protocol/ring/even_leaders.hpp"

#include <gtest/gtest.h>

#include <algorithm>
#include <random>

namespace crema::protocol::even_leaders_test {
namespace {

constexpr node_id a{0}, b{1}, c{2};

TEST(EvenLeaders, KeepFirstCandidatesThatAreEvenAndElseMoveAlongAChain) {
  const std::map<node_id, uint32_t> weights{{a, 1}, {b, 1}, {c, 1}};
  EXPECT_EQ(even_leaders({{c, a}, {b, a}, {a, b}, {c, b}}, weights), (std::vector{c, b, a, c}));
  EXPECT_EQ(even_leaders({{a}, {a, b}, {b, c}}, weights), (std::vector{a, b, c}));
}

TEST(EvenLeaders, NoOtherChoiceIsMoreEven) {
  constexpr uint32_t partitions = 8, nodes = 5;
  for (uint32_t seed = 0; seed < 100; ++seed) {
    std::mt19937 random{seed};
    std::map<node_id, uint32_t> weights;
    for (uint32_t n = 0; n < nodes; ++n)
      weights[static_cast<node_id>(n)] = static_cast<uint32_t>(1 + random() % 3);
    ring_table rows(partitions);
    for (auto& row : rows)
      row = {static_cast<node_id>(random() % nodes), static_cast<node_id>(random() % nodes)};
    auto leaders = even_leaders(rows, weights);
    auto unevenness = [&] {
      int64_t sum = 0;
      for (auto node : leaders)
        sum += 6 * std::count(leaders.begin(), leaders.end(), node) / weights.at(node);
      return sum;
    };
    int64_t found = unevenness(), least = INT64_MAX;
    for (uint32_t choice = 0; choice < 1U << partitions; ++choice) {
      for (uint32_t p = 0; p < partitions; ++p)
        leaders[p] = rows[p][choice >> p & 1];
      least = std::min(least, unevenness());
    }
    EXPECT_EQ(found, least) << "seed " << seed;
  }
}

} // namespace
} // namespace crema::protocol::even_leaders_test
