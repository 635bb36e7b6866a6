#include "gateway/context/scan_cursors.hpp"

#include <gtest/gtest.h>

#include <filesystem>

#include <unistd.h>

namespace crema::gateway::resp::scan_cursors_test {
namespace {

TEST(ScanCursors, NameTheirKeyInNumbersThatJavaScriptKeepsExactly) {
  scan_cursors cursors{options{}};
  auto cursor = cursors.issue({1, 16383}, "k7");
  EXPECT_LT(cursor, uint64_t{1} << 53);
  EXPECT_EQ(scan_cursors::partition_of(cursor), 16383U);
  EXPECT_EQ(cursors.place_of(cursor, 1).after, "k7");
  EXPECT_EQ(cursors.place_of(cursor, 2).after, "");
  EXPECT_FALSE(cursors.lacks(cursors.issue({1, 4}, "")));
  cursors.learn({cursor, 1, "a key with the same hash"});
  EXPECT_NE(cursors.issue({1, 16383}, "k7"), cursor);
}

TEST(ScanCursors, AreHeldByTheIssuerAndTheNextMembers) {
  options opts;
  opts.self = node_id{4};
  for (auto id : {node_id{0}, node_id{1}, node_id{4}, node_id{9}})
    opts.cluster_now.nodes.push_back({"", "", 0, id});
  EXPECT_EQ(scan_cursors::holders(scan_cursors{opts}.issue({0, 3}, "k"), opts.cluster_now),
            (std::vector{node_id{4}, node_id{9}, node_id{0}}));
}

TEST(ScanCursors, OutliveAFastScanButNotTooManyOpenOnes) {
  scan_cursors cursors{options{}};
  auto slow = cursors.issue({0, 1}, "slow"), abandoned = cursors.issue({0, 1}, "abandoned");
  EXPECT_EQ(cursors.place_of(cursors.issue({0, 1}, "slow"), 0).after, "slow"); // The fast scan overtakes the slow one.
  for (size_t i = 0; i < 2 * scan_cursors::kept_max; ++i)
    ASSERT_TRUE(cursors.find(cursors.issue({0, 1}, std::to_string(i))));
  EXPECT_TRUE(cursors.take_unshared().empty());
  EXPECT_FALSE(cursors.lacks(slow));
  for (size_t i = 0; i < scan_cursors::kept_max; ++i)
    cursors.issue({0, 2}, std::to_string(i));
  EXPECT_TRUE(cursors.lacks(abandoned));
}

TEST(ScanCursors, AreLostOnlyOnceAmongManyAbandonedScans) {
  scan_cursors cursors{options{}};
  uint64_t slow = 0, others = 0;
  std::string reached;
  for (int call = 0; call < 4; ++call) {
    reached = cursors.place_of(slow, 0).after + "k";
    slow = cursors.issue({0, 1}, reached, slow);
    for (size_t i = 0; i < scan_cursors::kept_max; ++i, ++others)
      cursors.issue({0, 2}, std::to_string(others), cursors.issue({0, 1}, std::to_string(others)));
  }
  EXPECT_EQ(reached, "kkk");
}

TEST(ScanCursors, SurviveRestartsInBoundedFilesWithATornEnd) {
  namespace fs = std::filesystem;
  options opts;
  opts.cursor_file = ::testing::TempDir() + "cursors-" + std::to_string(::getpid());
  auto issue_and_stop = [&opts](const std::string& key) { return scan_cursors{opts}.issue({0, 1}, key); };
  auto oldest = issue_and_stop("oldest");
  for (char c : {'a', 'b', 'c'})
    issue_and_stop(std::string(cursor_journal::file_bytes_max / 2, c));
  auto before = issue_and_stop("before");
  issue_and_stop(std::string(cursor_journal::file_bytes_max / 2, 'd'));
  auto torn = issue_and_stop("torn");
  fs::resize_file(opts.cursor_file, fs::file_size(opts.cursor_file) - 1);
  auto after = issue_and_stop("after");
  scan_cursors cursors{opts};
  EXPECT_TRUE(cursors.lacks(oldest) && cursors.lacks(torn));
  EXPECT_EQ(cursors.place_of(before, 0).after + cursors.place_of(after, 0).after, "beforeafter");
  EXPECT_TRUE(fs::remove(opts.cursor_file) && fs::remove(opts.cursor_file + ".old"));
}

} // namespace
} // namespace crema::gateway::resp::scan_cursors_test
