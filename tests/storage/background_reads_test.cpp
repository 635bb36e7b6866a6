// Reads of keys that are only on the disk. A fast disk sometimes completes a read before the kernel would have to wait
// for it, so each test tries several keys.
#include "storage/background_reads.hpp"

#include "storage/rocksdb_batch.hpp"
#include "tests/storage/page_cache.hpp"
#include "tests/storage/store_contents.hpp"
#include "tests/storage/temporary_directory.hpp"

#include <condition_variable>
#include <random>
#include <thread>

namespace crema::storage::testing::background_reads_test {
namespace {

class ColdKeys : public ::testing::Test {
protected:
  static constexpr uint64_t keys = 200;

  static std::string value(uint64_t key) {
    std::mt19937_64 random{key};
    std::string bytes(1000, '\0');
    for (auto& c : bytes)
      c = static_cast<char>(random());
    return bytes;
  }

  void SetUp() override {
    db = open_database(directory / "db", {}, true).opened;
    ASSERT_TRUE(db);
    rocksdb_batch batch{*db};
    for (uint64_t key = 0; key < keys; ++key)
      batch.replace(here, std::to_string(key), lww(1, value(key)));
    ASSERT_TRUE(db->db->Write({}, &batch.raw()).ok());
    ASSERT_TRUE(db->db->Flush({}, db->families).ok());
    reads.emplace(reader.emplace(*db));
    ASSERT_TRUE(value_of(reader->get(without_caching(), here, "0")) == value(0)); // This loads the file's index.
    if (!evict())
      GTEST_SKIP() << "this file system keeps its files in memory";
  }

  bool evict() const {
    auto all_dropped = true;
    for (const auto& x : std::filesystem::directory_iterator{directory / "db"})
      if (x.path().extension() == ".sst")
        all_dropped = drop_from_page_cache(x.path()) && all_dropped;
    return all_dropped;
  }

  /// Waits for the load after a miss. @returns whether the key was found at once.
  bool read(uint64_t key) {
    std::shared_future<void> loading;
    auto found = reads->get_or_load(here, std::to_string(key), loading);
    EXPECT_NE(found.has_value(), loading.valid());
    EXPECT_TRUE(!found || value_of(*found) == value(key));
    if (loading.valid())
      loading.wait();
    return found.has_value();
  }

  /// Only the lookup of a preload adds to it.
  uint64_t block_cache_bytes() const {
    uint64_t bytes = 0;
    EXPECT_TRUE(db->db->GetIntProperty(db->families[cf_data], rocksdb::DB::Properties::kBlockCacheUsage, &bytes));
    return bytes;
  }

  temporary_directory directory;
  std::unique_ptr<database> db;
  std::optional<database_reader> reader;
  std::optional<background_reads> reads;
};

TEST(AdvisedReads, OverlapIfTheSystemIgnoresTheAdvice) {
  constexpr size_t in_turn = 2, together = 8;
  config::worker_pool helpers{"helper", together};
  std::mutex mutex;
  std::condition_variable began;
  size_t waiting = 0, overlapped = 0;
  auto slow_read = [&](size_t i) {
    if (i < in_turn)
      return std::this_thread::sleep_for(std::chrono::milliseconds{10});
    std::unique_lock lock{mutex};
    ++waiting;
    began.notify_all();
    overlapped += began.wait_for(lock, std::chrono::seconds{10}, [&] { return waiting == together; }) ? 1 : 0;
  };
  await_all(in_turn + together, slow_read, helpers);
  EXPECT_EQ(overlapped, together);
}

TEST_F(ColdKeys, AreFoundInTwoLookups) {
  auto cached = block_cache_bytes();
  for (uint64_t key = 1; key < keys; ++key) {
    evict();
    if (read(key))
      continue;
    EXPECT_EQ(block_cache_bytes(), cached);
    EXPECT_TRUE(read(key));
    return;
  }
  FAIL() << "every read waited for the disk";
}

TEST_F(ColdKeys, AreFoundAfterTwoMissesEvenIfTheSystemKeepsEvictingThem) {
  size_t most_misses = 0;
  for (uint64_t key = 1; key < keys && most_misses < 2; ++key) {
    size_t misses = 0;
    for (evict(); misses < 3 && !read(key); evict())
      ++misses;
    most_misses = std::max(most_misses, misses);
  }
  EXPECT_EQ(most_misses, 2U);
}

} // namespace
} // namespace crema::storage::testing::background_reads_test
