#include "protocol/agreement/patched_record.hpp"

#include <gtest/gtest.h>

#include <random>

namespace crema::protocol {
namespace {

std::string numbered_lines(size_t first, size_t count) {
  std::string lines;
  for (auto i = first; i < first + count; ++i)
    lines += "line " + std::to_string(i) + '\n';
  return lines;
}

/// Stores a vote and a decision for each of 100 random edits, and reads them back. @returns the bytes written.
size_t store_random_edits(std::string value, size_t lines_max) {
  std::mt19937 random{static_cast<uint32_t>(lines_max)};
  record_patcher patcher;
  std::string base;
  size_t written = 0;
  for (uint64_t number = 1; number <= 100; ++number) {
    auto next = value;
    auto at = random() % (next.size() + 1);
    next.erase(at, random() % (10 * lines_max));
    next.insert(at, numbered_lines(number * 1000, random() % lines_max));
    for (const auto& x : {agreement_record{number, value, {number + 1, {1, 7}, {1, 7}, next}, 1},
                          agreement_record{number + 1, next, {number + 2, {}, {}, {}}, 0}}) {
      auto [stored, new_base] = patcher.patch(x);
      if (new_base)
        base = *new_base;
      written += stored.size() + new_base.value_or("").size();
      EXPECT_TRUE(encode(expand_record(stored, base).value()) == encode(x)) << number;
    }
    value = next;
  }
  return written;
}

TEST(PatchedRecord, ComesBackAfterEditsOfAnySize) {
  for (size_t lines_max : {2U, 50U, 2000U})
    EXPECT_GT(store_random_edits("", lines_max), 0U);
}

TEST(PatchedRecord, SmallEditsWriteATenthOfTheValueAtMost) {
  auto value = numbered_lines(0, 40'000);
  EXPECT_LT(store_random_edits(value, 20) / 100, value.size() / 10);
}

TEST(PatchedRecord, IsRefusedWhenTruncatedOrWithAnotherBase) {
  auto x = agreement_record::first(numbered_lines(0, 100));
  auto stored = record_patcher{}.patch(x).record;
  EXPECT_TRUE(is_patched_record(stored));
  EXPECT_FALSE(is_patched_record(encode(x)));
  EXPECT_FALSE(decode_agreement_record(stored));
  EXPECT_FALSE(expand_record(stored, numbered_lines(1, 100)));
  for (size_t length = 0; length < stored.size(); ++length)
    EXPECT_FALSE(expand_record(stored.substr(0, length), x.value)) << length;
}

} // namespace
} // namespace crema::protocol
