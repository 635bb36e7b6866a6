#include "protocol/data/object.hpp"
#include "storage/rocksdb_store.hpp"
#include "tests/storage/temporary_directory.hpp"

#include <gtest/gtest.h>

#include <map>
#include <random>

namespace crema::storage::testing::scan_span_test {

/// Small memtables spread the versions over files. Runs of erased keys and of merges make the iterator give up.
TEST(ScanSpan, MissesNoKeyAndStopsAmongDeletedOnesInBothDirections) {
  constexpr vnode_id vnode{0, 1};
  constexpr size_t keys = 2000;
  temporary_directory directory;
  rocksdb_options options;
  options.memtable_bytes = 256 << 10;
  auto store = open_rocksdb(directory / "db", options, true).opened;
  auto key_of = [](size_t i) { return std::to_string(keys + i); };
  std::map<std::string, std::string> model;
  std::mt19937_64 random{1};
  size_t gaps = 0;
  for (uint64_t round = 0, time = 0; round < 60; ++round) {
    auto batch = store->make_batch();
    batch->replace({0, round % 2 == 0 ? partition_id{0} : partition_id{2}}, key_of(round), "neighbour");
    for (size_t first = random() % keys, i = 0; i < 400; ++i) {
      auto key = key_of(round % 5 == 4 ? first : first + i);
      if (round % 5 == 2 || round % 5 == 3) {
        model.erase(key);
        batch->erase(vnode, key);
        continue;
      }
      ++time;
      model[key] = protocol::encode_lww({time, {7, time}, 0, false, std::string(i % 100 == 0 ? 5000 : 50, 'v')});
      batch->merge(vnode, key, model[key]);
    }
    ASSERT_TRUE(store->write(*batch).ok());
    for (auto reverse : {false, true}) {
      key_span span{key_of(random() % (keys / 2)), key_of(keys / 2 + random() % keys), reverse};
      std::map<std::string, std::string> found;
      std::string last;
      auto scanned = store->scan_span(vnode, span, true, [&](std::string_view key, std::string_view object) {
        EXPECT_TRUE(span.low <= key && key < span.high && (last.empty() || span.precedes(last, key))) << key;
        last = key;
        object.empty() ? void(++gaps) : void(found.emplace(key, object));
        return true;
      });
      ASSERT_EQ(scanned.value().error, "");
      ASSERT_TRUE(found == decltype(model)(model.lower_bound(span.low), model.lower_bound(span.high))) << round;
    }
  }
  EXPECT_GT(gaps, 0U);
}

} // namespace crema::storage::testing::scan_span_test
