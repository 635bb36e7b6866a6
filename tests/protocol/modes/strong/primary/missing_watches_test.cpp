#include "protocol/modes/strong/primary/missing_watches.hpp"

#include <gtest/gtest.h>

namespace crema::protocol::strong::missing_watches_test {

class MissingWatches : public testing::Test {
protected:
  std::vector<timestamp> watch(uint64_t first, uint64_t count) {
    std::vector<timestamp> versions;
    for (auto key = first; key < first + count; ++key)
      versions.push_back(all.version_of(key, ++time, now_ms, false));
    return versions;
  }

  missing_watches all;
  timestamp time = 0;
  uint64_t now_ms = 1'000'000;
};

TEST_F(MissingWatches, KeepTheirVersionsUntilTheKeysChange) {
  auto versions = watch(0, 5000);
  watch(10'000, 5000);
  all.on_changed(7);
  auto now = watch(0, 5000);
  EXPECT_NE(now[7], versions[7]);
  now[7] = versions[7];
  EXPECT_EQ(now, versions);
}

TEST_F(MissingWatches, ALateExecFindsItsKeysIfNobodyHasWatchedOthers) {
  auto versions = watch(0, 5000);
  now_ms += 3'600'000;
  EXPECT_EQ(watch(0, 5000), versions);
}

TEST_F(MissingWatches, NewKeysDisplaceOnlyAbandonedOnes) {
  watch(0, 5000);
  now_ms += 20'000;
  auto versions = watch(0, 10);
  now_ms += 20'000;
  watch(10'000, 1);
  EXPECT_EQ(all.size(), 11U);
  EXPECT_EQ(watch(0, 10), versions);
}

TEST_F(MissingWatches, AreBoundedWhileTheClockStands) {
  watch(0, missing_watches::keys_max() + 1);
  EXPECT_EQ(all.size(), 1U);
}

} // namespace crema::protocol::strong::missing_watches_test
