// What it costs to read a little of much.
#include "base/listed_range.hpp"
#include "storage/keys.hpp"
#include "storage/rocksdb_open.hpp"
#include "tests/storage/temporary_directory.hpp"

#include <rocksdb/perf_context.h>
#include <rocksdb/perf_level.h>

#include <gtest/gtest.h>

#include <map>
#include <random>
#include <string>

namespace crema::storage::testing::scan_cost_test {

/// A refill reads a vnode page by page, and what it reads is not kept in the cache: it must not read the index of a
/// whole file for each of them.
TEST(ScanCost, APageOfAVnodeCostsLittleMoreThanItsBytesHoweverLargeTheFile) {
  temporary_directory directory;
  constexpr vnode_id vnode{0, 1};
  constexpr size_t keys = 40'000, value_bytes = 1000, page_keys = 16;
  auto path = directory / "db";
  auto key_of = [](size_t i) { return "key-" + std::to_string(keys + i); };
  {
    auto made = open_database(path, {}, true);
    ASSERT_TRUE(made.opened) << made.what.error;
    auto& db = *made.opened;
    std::mt19937_64 random{1};
    std::string value(value_bytes, '\0');
    for (size_t i = 0; i < keys; ++i) {
      for (auto& c : value)
        c = static_cast<char>(random());
      ASSERT_TRUE(db.db->Put({}, db.families[cf_data], data_key(vnode, key_of(i)), value).ok());
    }
    ASSERT_TRUE(db.db->CompactRange({}, db.families[cf_data], nullptr, nullptr).ok());
  }
  auto opened = open_rocksdb(path, {}, false);
  ASSERT_TRUE(opened.opened) << opened.what.error;
  auto scan = [&](const std::string& after) {
    size_t visited = 0;
    auto what = opened.opened->scan(vnode, after, [&](auto, auto) { return ++visited < page_keys; });
    EXPECT_TRUE(what.ok()) << what.error;
    EXPECT_EQ(visited, page_keys);
  };
  scan(""); // Opens the files.
  rocksdb::SetPerfLevel(rocksdb::PerfLevel::kEnableCount);
  rocksdb::get_perf_context()->Reset();
  scan(key_of(keys / 2));
  EXPECT_LT(rocksdb::get_perf_context()->block_read_byte, 2 * page_keys * value_bytes);
  rocksdb::SetPerfLevel(rocksdb::PerfLevel::kDisable);
}

class ScanWithGaps : public ::testing::Test {
protected:
  static constexpr vnode_id vnode{0, 1};
  static constexpr size_t keys = 3000;

  /// Writes the keys whose number is not a multiple of `spared`. An empty value erases them.
  void write(const std::string& value, size_t spared = SIZE_MAX) {
    auto batch = store_->make_batch();
    for (size_t i = 1; i <= keys; ++i)
      if (auto key = std::to_string(keys + i); i % spared != 0)
        value.empty() ? batch->erase(vnode, key) : batch->replace(vnode, key, value);
    ASSERT_TRUE(store_->write(*batch).ok());
  }
  bool note(std::string_view key, std::string_view object) {
    auto number = std::stoul(std::string{key});
    EXPECT_GT(number, last_);
    EXPECT_LE(number, last_ + gap_entries + 1);
    last_ = number;
    ++visits_[std::string{object}];
    return true;
  }

  temporary_directory directory_;
  std::unique_ptr<store> store_ = open_rocksdb(directory_ / "db", {}, true).opened;
  size_t last_ = keys;
  std::map<std::string, size_t> visits_;
};

TEST_F(ScanWithGaps, StopsAmongDeletedKeysAndMissesNoOther) {
  for (size_t spared : {32U, 33U, 34U, 1000U}) {
    write("kept");
    write("", spared);
    last_ = keys;
    visits_.clear();
    EXPECT_TRUE(store_->scan_with_gaps(vnode, "", {}, [this](auto key, auto x) { return note(key, x); }).value().ok());
    EXPECT_EQ(visits_["kept"], keys / spared);
  }
}

TEST_F(ScanWithGaps, FindsTheKeysOfASnapshotUnderNewerVersions) {
  write("old");
  write("", 10);
  auto before = store_->take_snapshot(vnode);
  for (int round = 0; round < 12; ++round) {
    write("new");
    last_ = keys;
    visits_.clear();
    EXPECT_TRUE(before->scan_from("", [this](auto key, auto x) { return note(key, x); }).ok());
    EXPECT_EQ(visits_["old"], keys / 10);
    EXPECT_EQ(visits_["new"], 0U);
  }
}

} // namespace crema::storage::testing::scan_cost_test
