// Large values, which are kept apart from their keys.
#include "storage/blob_files.hpp"
#include "storage/files.hpp"
#include "storage/reclaimer.hpp"
#include "storage/rocksdb_batch.hpp"
#include "tests/storage/page_cache.hpp"
#include "tests/storage/store_contents.hpp"
#include "tests/storage/temporary_directory.hpp"

#include <gtest/gtest.h>

#include <filesystem>
#include <random>
#include <thread>

namespace crema::storage::testing::blob_files_test {
namespace {

constexpr uint64_t megabyte = 1 << 20;

std::string large_value(uint64_t seed) {
  std::mt19937_64 random{seed};
  std::string value(megabyte / 4, '\0');
  for (auto& c : value)
    c = static_cast<char>(random());
  return value;
}

class BlobFiles : public ::testing::Test {
protected:
  static constexpr uint64_t keys = 240;

  void SetUp() override {
    db = open_database(directory / "db", {}, true).opened;
    ASSERT_TRUE(db);
  }
  void change(uint64_t count, const std::function<void(rocksdb_batch&, uint64_t)>& each) {
    for (uint64_t i = 0; i < count; ++i) {
      rocksdb_batch batch{*db};
      each(batch, i);
      ASSERT_TRUE(db->db->Write({}, &batch.raw()).ok());
    }
    ASSERT_TRUE(db->db->Flush({}, db->families).ok());
  }
  void fill(uint64_t count = keys) {
    change(count, [](auto& batch, auto i) { batch.replace(here, std::to_string(i), lww(1, large_value(i))); });
  }
  std::string value(uint64_t key) {
    std::string object;
    auto s = db->db->Get({}, db->families[cf_data], data_key(here, std::to_string(key)), &object);
    return s.ok() ? value_of({std::move(object), {}}) : s.ToString();
  }
  std::filesystem::path some_blob_file() const {
    for (const auto& x : std::filesystem::directory_iterator{directory / "db"})
      if (x.path().extension() == ".blob")
        return x.path();
    return {};
  }
  uint64_t megabytes() { return blob_bytes(*db) / megabyte; }

  temporary_directory directory;
  std::unique_ptr<database> db;
  std::atomic<bool> stop{false};
};

TEST(BlobGarbage, IsCollectedOnlyIfThatIsWorthItsCost) {
  constexpr blob_usage half{8 * megabyte, 8 * megabyte}, live{16 * megabyte, 0}, dead{0, 16 * megabyte};
  EXPECT_EQ(blob_files_to_empty({}, 0, true), 0U);
  EXPECT_EQ(blob_files_to_empty({half}, 0, true), 0U) << "too little";
  EXPECT_EQ(blob_files_to_empty({half, half, half, half}, 0, false), 3U);
  EXPECT_EQ(blob_files_to_empty({dead, live, live, live}, 0, false), 0U);
  EXPECT_EQ(blob_files_to_empty({dead, live, live, live}, 0, true), 1U);
  EXPECT_EQ(blob_files_to_empty({dead, live, live, live}, 100 * megabyte, true), 0U) << "the keys cost more";
  EXPECT_EQ(blob_files_to_empty(std::vector<blob_usage>(1000, half), 0, false), 32U) << "in steps";

  protocol::disk_state disk{protocol::disk_level::full, 5 * live.live, 16 * megabyte};
  EXPECT_EQ(blob_files_to_empty({live, live}, disk), 0U);
  EXPECT_EQ(blob_files_to_empty({live, dead, live}, disk), 2U) << "a full disk is worth any cost";
  EXPECT_EQ(blob_files_to_empty({live, live, live, dead}, disk), 2U) << "half of the room in one step";
  disk.room = 0;
  EXPECT_EQ(blob_files_to_empty({live, dead}, disk), 1U);
}

TEST_F(BlobFiles, GiveBackTheSpaceOfScatteredDeletes) {
  fill();
  EXPECT_EQ(megabytes(), 60U);
  change(keys / 2, [](auto& batch, auto i) { batch.erase(here, std::to_string(2 * i)); });
  ASSERT_TRUE(reclaim(*db, {here}, stop).ok());
  ASSERT_TRUE(collect_blob_garbage(*db, true, stop).ok());
  EXPECT_LE(megabytes(), 38U);
  for (uint64_t i = 0; i < keys; ++i)
    EXPECT_TRUE(value(i) == (i % 2 == 0 ? "NotFound: " : large_value(i))) << i;
}

TEST_F(BlobFiles, GiveBackSpaceWhileRemovalsNeverPause) {
  reclaimer background{*db};
  background.note({}, {here});
  fill(100);
  change(100, [](auto& batch, auto i) { batch.erase(here, std::to_string(i)); });
  for (auto end = std::chrono::steady_clock::now() + reclaimer::delay_max / 5; megabytes() > 0;) {
    ASSERT_TRUE(std::chrono::steady_clock::now() < end);
    background.note({}, {here});
    std::this_thread::sleep_for(std::chrono::milliseconds{50});
  }
}

TEST_F(BlobFiles, GoWithTheirVnode) {
  fill();
  change(1, [](auto& batch, auto) { batch.drop_vnode(here); });
  ASSERT_TRUE(reclaim(*db, {here}, stop).ok());
  EXPECT_EQ(blob_bytes(*db), 0U);
}

TEST_F(BlobFiles, AreJoinedWithLaterOperands) {
  fill(2);
  change(2, [](auto& batch, auto i) { batch.merge(here, std::to_string(i), lww(1 + i, large_value(9), 3)); });
  for (int round = 0; round < 2; ++round) {
    EXPECT_TRUE(value(0) == large_value(0)) << "the operand loses";
    EXPECT_TRUE(value(1) == large_value(9));
    ASSERT_TRUE(db->db->CompactRange({}, db->families[cf_data], nullptr, nullptr).ok());
  }
}

TEST_F(BlobFiles, AreMissedAtTheStart) {
  fill(2);
  db.reset();
  auto file = some_blob_file();
  std::filesystem::resize_file(file, 1000);
  EXPECT_NE(open_database(directory / "db", {}, false).what.error.find(file.filename()), std::string::npos);
  std::filesystem::remove(file);
  EXPECT_NE(open_database(directory / "db", {}, false).what.error.find(file.filename()), std::string::npos);
}

TEST_F(BlobFiles, AreNotWaitedForByAReadThatMustNotWait) {
  constexpr uint64_t count = 16;
  fill(count);
  db.reset();
  auto opened = open_rocksdb(directory / "db", {}, false).opened;
  ASSERT_TRUE(opened);
  ASSERT_TRUE(value_of(opened->get(here, "0")) == large_value(0));
  // A fast disk sometimes completes a read before the kernel would have to wait for it, so several keys are tried.
  for (uint64_t i = 1; i < count; ++i) {
    if (!drop_from_page_cache(some_blob_file()))
      GTEST_SKIP() << "this file system keeps its files in memory";
    auto key = std::to_string(i);
    if (opened->try_get(here, key))
      continue;
    opened->preload(here, key, 1).wait();
    auto at_once = opened->try_get(here, key);
    EXPECT_TRUE(at_once && value_of(*at_once) == large_value(i));
    return;
  }
  FAIL() << "every read waited for the disk";
}

TEST_F(BlobFiles, AreNotReadOnSpeculationForALargeValue) {
  db.reset();
  auto opened = open_rocksdb(directory / "peeked", {}, true).opened;
  ASSERT_TRUE(opened);
  std::mt19937 random{1};
  std::string large(2 * store::peeked_bytes_max, '\0');
  for (auto& x : large)
    x = static_cast<char>(random());
  auto small = large.substr(0, store::peeked_bytes_max / 2);
  auto batch = opened->make_batch();
  batch->replace(here, "large", large);
  batch->replace(here, "small", small);
  ASSERT_TRUE(opened->write(*batch).ok());
  batch.reset();
  opened.reset();
  opened = open_rocksdb(directory / "peeked", {}, false).opened; // It flushes what it replays.
  ASSERT_TRUE(opened);
  for (const auto* key : {"large", "small"})
    if (auto found = opened->peek(here, key); found.loading.valid())
      found.loading.wait();
  EXPECT_TRUE(opened->peek(here, "small").object == small);
  EXPECT_TRUE(opened->peek(here, "large").object.empty());
  EXPECT_TRUE(opened->get(here, "large").object == large);
  EXPECT_TRUE(opened->health().ok());
}

} // namespace
} // namespace crema::storage::testing::blob_files_test
