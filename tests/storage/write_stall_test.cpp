// RocksDB makes writers wait while flushes lag behind. The store lets others go on meanwhile.
#include "storage/cached_store.hpp"
#include "storage/rocksdb_store.hpp"
#include "tests/storage/store_contents.hpp"
#include "tests/storage/temporary_directory.hpp"

#include <gtest/gtest.h>

#include <future>
#include <string>

namespace crema::storage::testing::write_stall_test {

namespace {

constexpr size_t value_bytes = size_t{256} << 10; // Each write fills a memtable.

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
  written = below->try_write(*below->make_batch());
  while (!written) {
    std::promise<void> room;
    below->write_later(below->make_batch(), [&room](const status&) { room.set_value(); });
    room.get_future().wait();
    written = below->try_write(*below->make_batch());
  }
  EXPECT_TRUE(written->ok());
  EXPECT_EQ(below->written(), sequence);
}

} // namespace

} // namespace crema::storage::testing::write_stall_test
