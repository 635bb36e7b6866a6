#include "protocol/modes/strong/request_origins.hpp"

#include <gtest/gtest.h>

#include <vector>

namespace crema::protocol::strong::request_origins_test {
namespace {

using std::chrono::milliseconds;

constexpr node_id a{0}, b{1}, c{2};

class StrongOrigins : public testing::Test {
protected:
  /// A thousand requests a second, by these nodes in turn.
  void come(const std::vector<node_id>& by, std::chrono::seconds time) {
    for (auto end = now + time; now < end; now += milliseconds{1})
      x.count(by[static_cast<size_t>(now.time_since_epoch().count() / 1'000'000) % by.size()], now);
  }

  request_origins x;
  lease_instant now{std::chrono::hours{1}};
};

TEST_F(StrongOrigins, NamesTheNodeThatMostClientsTalkTo) {
  come({a}, std::chrono::seconds{2});
  EXPECT_EQ(x.most_by(now), std::nullopt) << "too early to tell";
  come({a, a, a, a, b}, std::chrono::seconds{3});
  EXPECT_EQ(x.most_by(now), a);
  come({b}, std::chrono::seconds{2});
  EXPECT_EQ(x.most_by(now), a) << "perhaps not for long";
  come({b}, std::chrono::seconds{3});
  EXPECT_EQ(x.most_by(now), b);
}

TEST_F(StrongOrigins, NamesNobodyIfClientsAreEverywhere) {
  come({a}, std::chrono::seconds{5});
  come({a, b, c}, std::chrono::seconds{5});
  EXPECT_EQ(x.most_by(now), std::nullopt);
}

TEST_F(StrongOrigins, AFewRequestsKeepANodeButNameNoNewOne) {
  auto trickle = [this](node_id by) {
    for (auto end = now + std::chrono::minutes{10}; now < end; now += milliseconds{50})
      x.count(by, now);
  };
  trickle(a);
  EXPECT_EQ(x.most_by(now), std::nullopt);
  come({b}, std::chrono::seconds{6});
  trickle(b);
  EXPECT_EQ(x.most_by(now), b);
}

TEST_F(StrongOrigins, RemembersThemThroughABreak) {
  come({a}, std::chrono::seconds{5});
  now += std::chrono::minutes{4};
  EXPECT_EQ(x.most_by(now), a);
  now += std::chrono::minutes{2};
  EXPECT_EQ(x.most_by(now), std::nullopt);
}

} // namespace
} // namespace crema::protocol::strong::request_origins_test
