// RocksDB makes writers wait while flushes lag behind. The store lets others go on meanwhile.
#include "storage/cached_store.hpp"
#include "storage/rocksdb_store.hpp"
#include "tests/storage/database_files.hpp"
#include "tests/storage/store_contents.hpp"
#include "tests/storage/temporary_directory.hpp"

#include <gtest/gtest.h>
#include <rocksdb/env.h>

#include <future>
#include <string>

namespace crema::storage::testing::write_stall_test {

namespace {

constexpr size_t value_bytes = size_t{256} << 10; // Each write fills a memtable.

/// Occupies the threads that compact.
class paused_compactions {
public:
  paused_compactions() {
    using signal = std::shared_future<void>;
    auto wait = [](void* x) {
      std::unique_ptr<signal> ended{static_cast<signal*>(x)};
      ended->wait();
    };
    auto* env = rocksdb::Env::Default();
    for (int i = 0; i < env->GetBackgroundThreads(rocksdb::Env::LOW); ++i)
      env->Schedule(wait, new signal{ended_});
  }

private:
  std::promise<void> end_; // Its destructor ends the waits.
  std::shared_future<void> ended_ = end_.get_future();
};

/// Waits for room and asks again, as a replica does. @returns nothing if there never is any.
std::optional<status> find_room(store& in) {
  auto answer = in.try_write(*in.make_batch());
  for (int attempt = 0; !answer && attempt < 100; ++attempt) {
    std::promise<void> room;
    in.write_later(in.make_batch(), [&room](const status&) { room.set_value(); });
    room.get_future().wait();
    answer = in.try_write(*in.make_batch());
  }
  return answer;
}

TEST(WriteStall, AnnouncesItselfInsteadOfBlockingAndLosesNothing) {
  temporary_directory directory;
  rocksdb_options options;
  options.memtable_bytes = size_t{64} << 10;
  std::shared_ptr<store> below = open_rocksdb(directory / "db", options, true).opened;
  ASSERT_NE(below, nullptr);
  cached_store objects{below, 1 << 10};
  uint64_t last = 0;
  std::optional<status> written = status{};
  while (written && last < 400) {
    ++last;
    objects.batch().merge(here, std::to_string(last), lww(last, std::string(value_bytes, 'v')));
    written = objects.try_write();
    ASSERT_TRUE(!written || written->ok()) << written->error;
  }
  ASSERT_FALSE(written) << "RocksDB never fell behind";
  std::promise<status> done;
  objects.write_later([&done](status what) { done.set_value(std::move(what)); });
  if (last > 1) {
    EXPECT_EQ(value_of(objects.get(here, "1")).size(), value_bytes);
  }
  auto told = done.get_future().get();
  EXPECT_EQ(told.error, "");
  EXPECT_TRUE(objects.finish(told).ok());
  for (uint64_t i = 1; i <= last; ++i)
    EXPECT_EQ(value_of(objects.get(here, std::to_string(i))).size(), value_bytes) << i;
  // An empty batch asks for room, and leaves no trace.
  auto sequence = below->written();
  written = find_room(*below);
  EXPECT_TRUE(written && written->ok());
  EXPECT_EQ(below->written(), sequence);
}

TEST(WriteStall, HasRoomWhileWritersAreOnlySlowedDown) {
  temporary_directory directory;
  rocksdb_options options;
  options.memtable_bytes = size_t{64} << 10;
  auto slowed = open_rocksdb(directory / "db", options, true).opened;
  ASSERT_NE(slowed, nullptr);
  paused_compactions paused;
  auto table_files = [&directory] { return files_of(directory / "db", ".sst").size(); };
  // Writers are slowed down from 48 files on, and stopped at 64. One flush can cover two writes.
  for (uint64_t write = 1; table_files() < 54; ++write) {
    ASSERT_LT(write, 200U) << "compactions went on";
    auto batch = slowed->make_batch();
    batch->merge(here, "k", lww(write, std::string(value_bytes, 'v')));
    auto written = slowed->try_write(*batch);
    ASSERT_TRUE((written ? *written : slowed->write(*batch)).ok());
    written = find_room(*slowed);
    ASSERT_TRUE(written && written->ok()) << "with " << table_files() << " files";
  }
}

} // namespace

} // namespace crema::storage::testing::write_stall_test
