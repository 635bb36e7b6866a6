#include "protocol/link/pieces.hpp"

#include <gtest/gtest.h>

namespace crema::protocol::pieces_test {
namespace {

using std::chrono::milliseconds;

std::vector<std::string> take_all(piece_queue& queue, milliseconds now = {}) {
  std::vector<std::string> all;
  while (auto next = queue.take(lease_instant{now}))
    all.push_back(std::move(next->bytes));
  return all;
}

std::vector<std::string> cut_into_pieces(std::string bytes, size_t piece_bytes) {
  piece_queue queue{piece_bytes, false};
  queue.add({0, std::move(bytes)});
  return take_all(queue);
}

TEST(Pieces, WaitForReceiptsAndAreNotOvertaken) {
  piece_queue queue{4, true};
  queue.add({0, "0123456789abcdef"});
  EXPECT_FALSE(queue.is_needed_for(1, 4));
  ASSERT_TRUE(queue.is_needed_for(0, 4));
  queue.add({0, "next"});
  auto all = take_all(queue);
  ASSERT_EQ(all.size(), 2U);
  queue.on_receipt({});
  all.push_back(queue.take({})->bytes);
  queue.on_receipt({});
  all.push_back(queue.take({})->bytes);
  EXPECT_EQ(queue.take({})->bytes, "next");
  EXPECT_FALSE(queue.is_needed_for(0, 4));
  joined_pieces link;
  std::optional<std::string> whole;
  for (auto& piece : all) {
    EXPECT_TRUE(is_piece(piece));
    EXPECT_EQ(whole_size_of(piece), 16U);
    whole = link.add(piece);
  }
  EXPECT_EQ(whole, "0123456789abcdef");
}

TEST(Pieces, OfACopyStartSmallAndGrowOnAFastLink) {
  piece_queue queue{1 << 20, true};
  std::string page(1 << 20, 'x');
  ASSERT_TRUE(queue.is_needed_for(0, page.size(), true));
  queue.add({0, page, true});
  joined_pieces link;
  std::optional<std::string> whole;
  for (int trip = 0; trip < 6; ++trip) {
    size_t bytes = 0;
    for (auto& piece : take_all(queue, milliseconds{100 * trip})) {
      bytes += piece.size();
      whole = link.add(piece);
      queue.on_receipt(lease_instant{milliseconds{100 * (trip + 1)}});
    }
    EXPECT_LT(bytes, size_t{40'000} << trip);
  }
  EXPECT_TRUE(whole == page);
}

TEST(Pieces, GoOnWhenTheirReceiptsAreLost) {
  piece_queue queue{4, true};
  queue.add({0, "0123456789abcdef"});
  EXPECT_EQ(take_all(queue).size(), 2U);
  EXPECT_EQ(take_all(queue, piece_queue::receipt_wait_max - milliseconds{1}).size(), 0U);
  EXPECT_EQ(take_all(queue, piece_queue::receipt_wait_max).size(), 2U);
}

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

TEST(Pieces, AreABacklogOnlyWhileReceiptsCome) {
  for (auto has_receiver : {true, false}) {
    piece_queue queue{100, true};
    queue.add({0, std::string(1900, 'x')});
    uint64_t backlog_bytes = 0;
    for (milliseconds now{10'000}; !queue.empty(); now += milliseconds{600}) {
      take_all(queue, now);
      backlog_bytes += queue.take_backlog_bytes();
      if (has_receiver)
        queue.on_receipt(lease_instant{now + milliseconds{500}});
    }
    EXPECT_EQ(backlog_bytes > 0, has_receiver);
  }
}

} // namespace
} // namespace crema::protocol::pieces_test
