#include "protocol/link/pieces.hpp"

#include <gtest/gtest.h>

namespace crema::protocol::pieces_test {
namespace {

TEST(Pieces, AreJoinedWhileThoseOfAnotherSenderComeBetween) {
  joined_pieces link;
  for (std::string a = "a", b = "b"; a.size() < 14; a += '\0', b += 'b') {
    auto of_a = cut_into_pieces(a, 4), of_b = cut_into_pieces(b, 4);
    for (size_t i = 0; i + 1 < of_a.size(); ++i) {
      EXPECT_FALSE(link.add(of_a[i]));
      EXPECT_FALSE(link.add(of_b[i]));
    }
    EXPECT_EQ(link.add(of_a.back()), a);
    EXPECT_EQ(link.add(of_b.back()), b);
  }
}

TEST(Pieces, GiveNothingIfOneIsLostUntilAllComeAgain) {
  auto pieces = cut_into_pieces("0123456789", 4);
  for (size_t lost = 0; lost < pieces.size(); ++lost) {
    joined_pieces link;
    for (size_t i = 0; i < pieces.size(); ++i)
      EXPECT_FALSE(link.add(i == lost ? "" : pieces[i]));
    link.add(pieces[0]);
    link.add(pieces[1]);
    EXPECT_EQ(link.add(pieces[2]), "0123456789");
  }
}

} // namespace
} // namespace crema::protocol::pieces_test
