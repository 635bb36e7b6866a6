#include "apps/simulation/checkers/refill_watch.hpp"
#include "storage/memory_store.hpp"

#include <gtest/gtest.h>

namespace crema::simulation::refill_watch_test {
namespace {

constexpr vnode_id refilled{1, 2};

/// A store whose vnode has the dots 1 to `last` of replica 7.
std::unique_ptr<storage::store> store_with(uint64_t last, bool in_second_place,
                                           protocol::vnode_role role = protocol::vnode_role::owner) {
  protocol::vnode_record record;
  record.role = role;
  record.in_second_place = in_second_place;
  auto store = storage::open_memory(storage::make_memory_disk());
  auto batch = store->make_batch();
  batch->save_record(refilled, protocol::encode(record));
  for (uint64_t counter = 1; counter <= last; ++counter)
    batch->log(record.place_of(refilled), {7, counter}, "key");
  EXPECT_TRUE(store->write(*batch).ok());
  return store;
}

TEST(RefillWatch, ReportsOnlyACopyThatLacksAWrite) {
  refill_watch watch{*store_with(3, false)};
  EXPECT_EQ(watch.lost_writes(*store_with(2, true)), (std::map<vnode_id, dot>{{refilled, {7, 3}}}));
  EXPECT_TRUE(watch.lost_writes(*store_with(3, true)).empty());
  EXPECT_TRUE(watch.lost_writes(*store_with(4, true)).empty());
}

TEST(RefillWatch, AcceptsATemporaryVnodeThatStartsAgainAfterItsHandoff) {
  refill_watch watch{*store_with(3, true, protocol::vnode_role::temporary)};
  EXPECT_TRUE(watch.lost_writes(*store_with(1, false)).empty());
}

} // namespace
} // namespace crema::simulation::refill_watch_test
