#include "protocol/data/object.hpp"
#include "protocol/data/page.hpp"

#include <gtest/gtest.h>

#include <random>

namespace crema::protocol::page_test {
namespace {

TEST(Page, IsRebuiltFromItsPatches) {
  std::mt19937 random{1};
  std::string body(2000, 'a'), stored;
  size_t patches = 0, in_a_row = 0;
  for (uint64_t index = 1; index <= 5000; ++index) {
    for (auto edits = random() % 3; edits > 0; --edits)
      body.replace(random() % body.size(), random() % 3, std::string(random() % 3, static_cast<char>(random())));
    auto record = page_record(decode_page(stored), {1, index}, body);
    patches += is_patch(record) ? 1 : 0;
    in_a_row = is_patch(record) ? in_a_row + 1 : 0;
    stored = join_encoded(stored, record).value();
    ASSERT_EQ(decode_page(stored)->body, body);
    ASSERT_EQ(decode_page(stored)->stamp.counter, index);
    ASSERT_LT(in_a_row, 32U);
  }
  EXPECT_GT(patches, 4000U);
}

TEST(Page, WithChangesAtBothEndsTakesASmallPatch) {
  std::string body(2000, 'a');
  auto stored = page_record({}, {1, 1}, body);
  body.front() = body.back() = 'b';
  EXPECT_LT(page_record(decode_page(stored), {1, 2}, body).size(), 20U);
}

TEST(Page, IsMarkedAsDamagedByAPatchOfAnotherVersion) {
  auto first = page_record({}, {1, 1}, std::string(100, 'a')), other = page_record({}, {2, 1}, std::string(100, 'a'));
  auto patch = page_record(decode_page(first), {1, 2}, std::string(101, 'a'));
  ASSERT_TRUE(is_patch(patch));
  for (const auto& base : {other, std::string{}}) {
    auto damaged = join_encoded(base, patch).value();
    EXPECT_FALSE(decode_page(damaged));
    EXPECT_EQ(join_encoded(damaged, first), first) << "a whole page repairs it";
  }
  EXPECT_FALSE(join_encoded(patch, patch)) << "RocksDB then keeps both operands";
}

} // namespace
} // namespace crema::protocol::page_test
