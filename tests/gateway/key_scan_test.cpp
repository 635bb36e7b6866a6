#include "gateway/context/key_scan.hpp"

#include "dialogue.hpp"

#include <gtest/gtest.h>

namespace crema::gateway::resp::key_walk_test {
namespace {

constexpr uint32_t partitions = 16;

TEST(ScanCursors, GoOnBehindTheKey) {
  scan_cursors cursors;
  auto cursor = cursors.keep({1, 3, "k7", false});
  auto place = cursors.find(cursor, 1, partitions);
  ASSERT_TRUE(place);
  EXPECT_EQ(place->next, 3);
  EXPECT_EQ(place->after, "k7");
  EXPECT_FALSE(place->whole);
}

TEST(ScanCursors, AreUnderstoodByOtherNodes) {
  scan_cursors here, there;
  auto place = there.find(here.keep({1, 3, "k7", false}), 1, partitions);
  ASSERT_TRUE(place);
  EXPECT_EQ(place->next, 3);
  EXPECT_EQ(place->after, "") << "the partition anew";
  EXPECT_TRUE(place->whole) << "and to its end, or the scan might never come further";
  auto begin = there.find(here.keep({1, 4, "", false}), 1, partitions);
  ASSERT_TRUE(begin);
  EXPECT_EQ(begin->next, 4);
  EXPECT_FALSE(begin->whole);
}

TEST(ScanCursors, AreNumbersThatJavaScriptKeepsExactly) {
  scan_cursors cursors;
  EXPECT_LT(cursors.keep({1023, 16383, "z", false}), uint64_t{1} << 53);
}

TEST(ScanCursors, OfNoPartitionAreNone) {
  scan_cursors cursors;
  EXPECT_FALSE(cursors.find(UINT64_MAX, 0, partitions));
  EXPECT_FALSE(cursors.find(uint64_t{partitions} << 39, 0, partitions));
}

TEST(ScanCursors, ForgetTheOldestFirst) {
  scan_cursors cursors;
  auto first = cursors.keep({0, 1, "first", false});
  for (size_t i = 0; i < scan_cursors::kept_max; ++i)
    cursors.keep({0, 2, std::to_string(i), false});
  EXPECT_EQ(cursors.find(first, 0, partitions)->after, "");
  EXPECT_EQ(cursors.find(cursors.keep({0, 2, "9", false}), 0, partitions)->after, "9");
}

client_reply page(std::vector<std::string> keys, bool end) {
  key_page told;
  told.until = keys.empty() ? "" : keys.back();
  told.keys = std::move(keys);
  told.end = end;
  return reply_of(std::move(told));
}

TEST(Scan, ReturnsEnoughKeysAndGoesOnThere) {
  dialogue d;
  d.send({"SCAN", "0", "COUNT", "2", "MATCH", "k*"});
  auto answer = [&d](client_reply reply) {
    auto x = d.port.take_question();
    x.from->on_reply(x.sequence, 0, std::move(reply));
    return x.as<key_query>();
  };
  EXPECT_EQ(answer(page({"a", "k1"}, true)).partition, 0);
  EXPECT_EQ(answer(page({"k2", "z"}, false)).partition, 1);
  auto heard = d.heard();
  EXPECT_NE(heard.find("*2\r\n$2\r\nk1\r\n$2\r\nk2\r\n"), std::string::npos) << heard;
  auto cursor = heard.substr(heard.find('\n', 5) + 1);
  d.send({"SCAN", cursor.substr(0, cursor.find('\r'))});
  auto asked = answer(page({}, true));
  EXPECT_EQ(asked.partition, 1);
  EXPECT_EQ(asked.after, "k2") << "the page ended when it had COUNT keys";
}

TEST(Scan, TellsWhyThereIsNoPage) {
  dialogue d;
  d.send({"KEYS", "*"});
  key_page none;
  none.status = errc::no_quorum;
  none.error = "needed 2 owners to list keys, reachable 1";
  auto x = d.port.questions.back();
  x.from->on_reply(x.sequence, 0, reply_of(std::move(none)));
  EXPECT_EQ(d.heard(), "-NOQUORUM needed 2 owners to list keys, reachable 1\r\n");
  EXPECT_EQ(d.call({"SCAN", "x"}), "-ERR invalid cursor\r\n");
}

} // namespace
} // namespace crema::gateway::resp::key_walk_test
