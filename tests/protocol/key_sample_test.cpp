#include "base/key_sample.hpp"

#include "base/glob.hpp"
#include "base/listed_range.hpp"

#include <gtest/gtest.h>

#include <algorithm>
#include <array>
#include <random>

namespace crema::key_sample_test {
namespace {

class KeySample : public ::testing::Test {
protected:
  void add_numbered(const std::string& prefix, int count) {
    for (int i = 0; i < count; ++i)
      keys_.push_back(prefix + std::to_string(i));
  }
  key_sample draw(uint64_t seed) {
    reads_ = 0;
    auto scan = [this](const std::string& after, const sampled_key_visitor& visit) {
      for (auto key = std::upper_bound(keys_.begin(), keys_.end(), after); key != keys_.end(); ++key)
        if (++reads_; !visit(*key, !key->contains("gone"), value_bytes_))
          break;
    };
    return sample_keys(scan, seed);
  }
  void expect_uniform() {
    std::sort(keys_.begin(), keys_.end());
    std::array<int, 5> fifths{};
    double estimate = 0;
    for (uint64_t seed = 0; seed < 250; ++seed) {
      auto x = draw(seed);
      ++fifths.at(static_cast<size_t>(std::lower_bound(keys_.begin(), keys_.end(), x.key) - keys_.begin()) * 5 /
                  keys_.size());
      estimate += x.live_keys / 250;
      EXPECT_LT(reads_, 4000U);
    }
    for (auto drawn : fifths)
      EXPECT_NEAR(drawn, 50, 25);
    EXPECT_NEAR(estimate / static_cast<double>(keys_.size()), 1, 0.2);
  }

  std::vector<std::string> keys_;
  size_t reads_ = 0, value_bytes_ = 1;
};

TEST_F(KeySample, IsUniformAmongFamiliesOfVeryDifferentSizes) {
  for (char family = 'A'; family <= 'Z'; ++family)
    add_numbered(std::string(3, family), 100);
  add_numbered("tenant:with:a:long:name:account:", 5000);
  add_numbered("tenant:with:a:long:name:session:", 30'000);
  expect_uniform();
}

TEST_F(KeySample, IsUniformAmongRandomKeys) {
  std::mt19937_64 random{1};
  for (int i = 0; i < 30'000; ++i)
    keys_.push_back(std::to_string(random()));
  expect_uniform();
}

TEST_F(KeySample, IsALiveKeyOrNone) {
  EXPECT_EQ(draw(1).key, "");
  add_numbered("gone", 1000);
  keys_.emplace_back("here");
  std::sort(keys_.begin(), keys_.end());
  EXPECT_EQ(draw(1).key, "here");
}

TEST_F(KeySample, ReadsFewLargeValues) {
  add_numbered(std::string(40, '\xFF'), 1000);
  std::sort(keys_.begin(), keys_.end());
  value_bytes_ = size_t{16} << 20;
  EXPECT_NE(draw(1).key, "");
  EXPECT_LE(reads_, 5U);
}

TEST(RangeOfPattern, HasEveryKeyThatMatches) {
  std::mt19937 random{1};
  auto text = [&random] {
    std::string x(1 + random() % 4, ' ');
    for (auto& c : x)
      c = "ab*?[]\\\xFF\x7F\x80"[random() % 11];
    return x;
  };
  work_meter meter;
  for (int i = 0; i < 100'000; ++i) {
    auto pattern = text(), key = text();
    auto range = range_of_pattern(pattern);
    ASSERT_TRUE(!protocol::glob_matches(pattern, key, meter) || (key > range.after && !range.ends_before(key))) << i;
  }
  EXPECT_EQ(range_of_pattern("a\\*b?").until, "a*c");
}

} // namespace
} // namespace crema::key_sample_test
