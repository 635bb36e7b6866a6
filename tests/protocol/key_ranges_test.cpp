#include "base/key_ranges.hpp"

#include <gtest/gtest.h>

#include <random>
#include <set>

namespace crema::key_ranges_test {
namespace {

constexpr char letters = 12;
std::string key(uint32_t i) { return std::string(1, static_cast<char>('a' + i % letters)); }

std::set<std::string> keys_in(const key_ranges& ranges) {
  std::set<std::string> keys;
  for (uint32_t i = 0; i < letters; ++i)
    if (ranges.contains(key(i)))
      keys.insert(key(i));
  return keys;
}

std::optional<key_ranges> decoded(const std::string& bytes) {
  protocol::byte_reader in{bytes};
  auto ranges = key_ranges::decode(in);
  return in.finished() ? std::optional{ranges} : std::nullopt;
}

} // namespace

TEST(KeyRanges, BehaveLikeASetOfKeys) {
  std::mt19937 random{1};
  key_ranges ranges, before;
  std::set<std::string> model;
  for (int step = 0; step < 3000; ++step) {
    auto first = key(random()), end = key(random());
    auto adds = random() % 2 == 0;
    adds ? ranges.add(first, end) : ranges.remove(first, end);
    for (uint32_t i = 0; i < letters; ++i)
      if (first <= key(i) && key(i) < end)
        adds ? void(model.insert(key(i))) : void(model.erase(key(i)));
    ASSERT_EQ(keys_in(ranges), model) << step;

    std::set<std::string> both;
    for (const auto& x : keys_in(before))
      if (model.contains(x))
        both.insert(x);
    ASSERT_EQ(keys_in(ranges.common_with(before)), both) << step;
    std::string bytes;
    protocol::byte_writer out{bytes};
    ranges.encode(out);
    ASSERT_EQ(decoded(bytes), ranges) << "no two ranges touch";
    if (step % 5 == 0)
      before = ranges;
  }
}

TEST(KeyRanges, ASingleKeyExcludesItsExtensions) {
  key_ranges ranges{"a", "c"};
  ranges.remove_key("b");
  EXPECT_FALSE(ranges.contains("b"));
  EXPECT_TRUE(ranges.contains(std::string{"b\0", 2}));
  ranges.add_key("b");
  EXPECT_EQ(ranges, (key_ranges{"a", "c"}));
}

TEST(KeyRanges, RefuseBytesThatAreNotCanonical) {
  for (const char* wrong : {"\1\1b\1a", "\2\1a\1b\1b\1c", "\2\1c\1d\1a\1b", "\1\1a"})
    EXPECT_FALSE(decoded(wrong));
}

} // namespace crema::key_ranges_test
