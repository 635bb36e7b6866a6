#include "protocol/data/outline.hpp"

#include "protocol/data/object.hpp"

#include <gtest/gtest.h>

namespace crema::protocol::outline_test {
namespace {

TEST(Outline, OfARegisterHasTheSizeInPlaceOfTheValue) {
  auto whole = encode_lww({77, {5, 6}, 88, false, std::string(300, 'v')});
  auto bytes = outline(whole);
  ASSERT_TRUE(bytes);
  EXPECT_LT(bytes->size(), 40U);
  auto x = decode_lww(*bytes);
  ASSERT_TRUE(x);
  EXPECT_EQ(std::tie(x->time, x->id, x->expires_at), std::make_tuple(77U, dot{5, 6}, 88U));
  EXPECT_EQ(size_in_outline(x->value), 300U);
  EXPECT_EQ(digest_lww(x), digest_lww(decode_lww(whole)));
}

TEST(Outline, OfATombstoneIsTheTombstone) {
  auto tombstone = encode_lww({77, {5, 6}, 0, true, ""});
  EXPECT_EQ(outline(tombstone), tombstone);
}

TEST(Outline, OfSiblingsJoinsAsTheWholeOnesDo) {
  siblings_object older{{{{1, 1}, 10, 0, std::string(200, 'a')}, {{2, 1}, 11, 9, ""}}, {}};
  siblings_object newer{{{{2, 2}, 12, 0, "newer"}}, {}};
  newer.seen.add(dot{1, 1});
  auto a = encode_siblings(older), b = encode_siblings(newer);
  auto joined_before = join_encoded(*outline(a), *outline(b));
  EXPECT_EQ(joined_before, outline(*join_encoded(a, b)));
  auto x = decode_siblings(*joined_before);
  ASSERT_TRUE(x);
  ASSERT_EQ(x->siblings.size(), 2U);
  EXPECT_EQ(size_in_outline(x->siblings[0].value), 0U);
  EXPECT_EQ(size_in_outline(x->siblings[1].value), 5U);
}

TEST(Outline, OfNothingAndOfRubbishIsNone) {
  EXPECT_FALSE(outline(""));
  EXPECT_FALSE(outline("rubbish"));
  EXPECT_FALSE(size_in_outline(""));
  EXPECT_FALSE(size_in_outline("a value"));
}

} // namespace
} // namespace crema::protocol::outline_test
