#include "protocol/health/event_list.hpp"

#include <gtest/gtest.h>

namespace crema::protocol {

TEST(EventList, AFloodDisplacesOnlyItsOwnKind) {
  event_list list;
  list.add({event_kind::flush, "FLUSHALL", "ann", "", "n1", 1});
  for (uint64_t i = 2; i < 500; ++i)
    list.add({event_kind::config, std::to_string(i), "ann", "", "n1", i});
  ASSERT_EQ(list.all().size(), 1 + event_list::per_kind_max);
  EXPECT_EQ(list.all().front().text, "FLUSHALL");
  EXPECT_EQ(list.all().back().text, "499");
}

TEST(EventList, ARepeatedEventDisplacesOnlyItsRepetitions) {
  event_list list;
  for (uint64_t i = 0; i < 500; ++i)
    list.add({event_kind::flush, "FLUSHDB", i == 0 ? "ann" : "cron", "", "n1", i});
  ASSERT_EQ(list.all().size(), 1 + event_list::repetitions_max);
  EXPECT_EQ(list.all().front().user, "ann");
}

TEST(EventList, MergesTheEventsOfPeersByTimeAndOnce) {
  event_list list;
  EXPECT_TRUE(list.add({event_kind::node, "late", "", "", "n1", 9}));
  EXPECT_TRUE(list.add({event_kind::node, "early", "", "", "n2", 3}));
  EXPECT_FALSE(list.add({event_kind::node, "late", "", "", "n1", 9}));
  EXPECT_EQ(list.all().front().text, "early");
}

TEST(EventList, KeepsOneShortLinePerEvent) {
  auto x = printable({event_kind::user, "a\n\xff" + std::string(1000, 'x')});
  EXPECT_EQ(x.text.substr(0, 4), "a??x");
  EXPECT_EQ(x.text.size(), event_list::text_bytes_max);
}

} // namespace crema::protocol
