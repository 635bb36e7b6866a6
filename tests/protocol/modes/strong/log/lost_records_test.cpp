#include "protocol/modes/strong/log/lost_records.hpp"

#include "protocol/modes/strong/log/log_copy.hpp"
#include "tests/protocol/modes/strong/memory_log_store.hpp"

#include <gtest/gtest.h>

namespace crema::protocol::strong::lost_records_test {
namespace {

struct replica {
  void write(position at, const std::string& key, const std::string& value) { copy.append({at, {{key, value}}, {}}); }
  void lose(const std::string& first, const std::string& end) {
    key_ranges points{point_of_record(first), point_of_record(end)};
    for (const auto& [key, value] : std::map{store.keys()})
      if (points.contains(point_of_record(key)))
        store.put({key, {}});
    copy.take_losses({points});
  }
  /// @returns the number of pages that have brought something.
  size_t fetch_from(replica& other, size_t page_bytes = 1000) {
    for (size_t pages = 0;; ++pages)
      if (!take_lost_records(copy, give_lost_records(other.copy, other.store, ask_for_lost_records(copy), page_bytes)))
        return pages;
  }

  memory_log_store store;
  log_copy copy{store, {}, true, {}};
};

class LostRecords : public testing::Test {
protected:
  LostRecords() {
    uint64_t index = 0;
    for (const auto& name : {std::string{"a"}, {"b"}, {"c"}, {"d"}, full_page_name("x"), full_page_name("y")}) {
      ++index;
      for (auto* x : {&own, &other})
        x->write({1, index}, name, "old");
    }
  }

  replica own, other;
};

} // namespace

TEST_F(LostRecords, ComeBackInPagesOfAnySize) {
  for (const auto& [first, end] :
       {std::pair<std::string, std::string>{"b", "e"}, {full_page_name(""), full_page_name("z")}}) {
    own.lose(first, end);
    EXPECT_FALSE(own.copy.whole());
    EXPECT_GE(own.fetch_from(other, 0), 2U);
    EXPECT_TRUE(own.copy.whole());
    EXPECT_EQ(own.store.keys(), other.store.keys());
  }
}

TEST_F(LostRecords, AnOutdatedRecordIsNotTaken) {
  own.write({1, 7}, "b", "new");
  own.lose("a", "d");
  own.fetch_from(other);
  EXPECT_EQ(own.store.read("c"), "old");
  EXPECT_EQ(own.store.read("b"), "");
  EXPECT_FALSE(own.copy.whole());
}

TEST_F(LostRecords, AnUncommittedRecordIsNotGiven) {
  other.write({1, 7}, "b", "uncommitted");
  own.lose("a", "d");
  own.fetch_from(other);
  EXPECT_EQ(own.store.read("c"), "old");
  EXPECT_EQ(own.store.read("b"), "");
  EXPECT_FALSE(own.copy.whole());
}

TEST_F(LostRecords, ATrimmedLogProvesNothing) {
  own.write({1, 7}, "b", "new");
  own.copy.trim({1, 7});
  own.lose("a", "d");
  EXPECT_EQ(own.fetch_from(other), 0U);
}

TEST_F(LostRecords, AReplicaGivesNothingThatItHasLostItself) {
  own.lose("a", "c");
  other.lose("b", "d");
  own.fetch_from(other);
  EXPECT_EQ(own.copy.lost(), (key_ranges{point_of_record("b"), point_of_record("c")}));
}

} // namespace crema::protocol::strong::lost_records_test
