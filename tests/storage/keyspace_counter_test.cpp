#include "storage/keyspace_counter.hpp"

#include "protocol/data/object.hpp"
#include "protocol/data/vnode_record.hpp"
#include "storage/memory_store.hpp"

#include <gtest/gtest.h>

#include <future>

namespace crema::storage::keyspace_counter_test {
namespace {

constexpr uint64_t now_ms = 1'000'000;

class KeyspaceCounter : public ::testing::Test {
protected:
  void add_vnode(vnode_id vnode, protocol::vnode_state state = protocol::vnode_state::complete) {
    protocol::vnode_record record;
    record.state = state;
    auto batch = store_->make_batch();
    batch->save_record(vnode, protocol::encode(record));
    ASSERT_TRUE(store_->write(*batch).ok());
  }
  void put(vnode_id vnode, const std::string& key, protocol::expiry_ms expires_at = 0, bool tombstone = false) {
    protocol::lww_view x;
    x.time = from_micros(1);
    x.id = {7, ++writes_};
    x.expires_at = expires_at;
    x.tombstone = tombstone;
    auto batch = store_->make_batch();
    batch->merge(vnode, key, protocol::encode_lww(x));
    ASSERT_TRUE(store_->write(*batch).ok());
  }
  std::vector<bucket_keys> count(uint32_t partitions) {
    keyspace_counter counter(store_, partitions, [] { return now_ms; }, std::chrono::minutes{1});
    std::promise<std::vector<bucket_keys>> found;
    counter.ask([&](const std::vector<bucket_keys>& x) { found.set_value(x); });
    return found.get_future().get();
  }

  std::shared_ptr<store> store_ = open_memory(make_memory_disk());
  uint64_t writes_ = 0;
};

TEST_F(KeyspaceCounter, EstimatesTheRestOfALargePartitionThatIsInNoFile) {
  add_vnode({3, 0});
  for (int i = 0; i < 140'000; ++i)
    put({3, 0}, "session:" + std::to_string(i));
  EXPECT_NEAR(static_cast<double>(count(1).at(0).keys), 140'000, 30'000);
}

TEST_F(KeyspaceCounter, CountsFewKeysExactlyAndOnlyThoseThatReadersFind) {
  add_vnode({3, 0});
  add_vnode({3, 1});
  put({3, 0}, "a");
  put({3, 0}, "b", now_ms + 1000);
  put({3, 1}, "c", now_ms + 3000);
  put({3, 1}, "expired", now_ms);
  put({3, 1}, "deleted", 0, true);
  auto found = count(2);
  ASSERT_EQ(found.size(), 1U);
  EXPECT_EQ(found[0].bucket, 3);
  EXPECT_EQ(found[0].keys, 3U);
  EXPECT_EQ(found[0].expiring, 2U);
  EXPECT_EQ(found[0].ttl_ms_avg, 2000U);
}

TEST_F(KeyspaceCounter, TakesOtherPartitionsForAsLargeAsItsOwn) {
  add_vnode({0, 0});
  add_vnode({0, 5}, protocol::vnode_state::filling); // Has nothing to go by yet.
  put({0, 0}, "a");
  put({0, 0}, "b", now_ms + 1000);
  auto found = count(8);
  ASSERT_EQ(found.size(), 1U);
  EXPECT_EQ(found[0].keys, 16U);
  EXPECT_EQ(found[0].expiring, 8U);
}

TEST_F(KeyspaceCounter, SamplesTheVnodesOfTheWantedBuckets) {
  for (vnode_id vnode : {vnode_id{0, 0}, vnode_id{1, 0}, vnode_id{1, 1}})
    add_vnode(vnode);
  put({1, 1}, std::string(1000, 'k'));
  put({1, 1}, std::string(1000, 'd'), 0, true);
  std::promise<std::vector<protocol::vnode_size>> answer;
  keyspace_counter counter(store_, 2, [] { return now_ms; });
  counter.sample({1}, [&answer](auto sizes) { answer.set_value(std::move(sizes)); });
  auto found = answer.get_future().get();
  ASSERT_EQ(found.size(), 2U);
  EXPECT_EQ(found[0].bytes, 0U);
  EXPECT_EQ(found[1].vnode, (vnode_id{1, 1}));
  EXPECT_EQ(found[1].keys, 1U);
  EXPECT_EQ(found[1].bytes / 100, 10U);
}

TEST_F(KeyspaceCounter, DoesNotWaitForWhoStillAsksWhenItEnds) {
  keyspace_counter counter(store_, 1, [] { return now_ms; });
  counter.ask([](const std::vector<bucket_keys>&) {});
}

} // namespace
} // namespace crema::storage::keyspace_counter_test
