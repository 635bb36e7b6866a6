#include "protocol/modes/strong/log/lost_records.hpp"

#include "protocol/modes/strong/log/catch_up_reader.hpp"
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
  /// Takes the pages that a primary reads for it. @returns false if one is refused.
  bool catch_up_with(replica& primary) {
    log_message lead;
    lead.runs = primary.copy.runs();
    lead.takes_numbered_pages = true;
    log_limits limits;
    catch_up_reader::settled_fn none;
    catch_up_reader reader{primary.copy, primary.store, limits, none, copy.place_in(lead)};
    for (auto is_last = false; !is_last;) {
      auto page = reader.log_is_next() ? reader.read_log(0) : reader.read_range(0);
      attach_counts(page.message, primary.copy.stored_counts().value());
      if (!copy.take_states(page.message))
        return false;
      is_last = page.is_last;
    }
    return true;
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

TEST_F(LostRecords, DoNotComeFromAnOutdatedReplicaIfTheEndOfTheLogIsLost) {
  own.store.put({"b", {}}); // The entry of this deletion is lost, and so is the range around the key.
  own.copy.take_losses({key_ranges{point_of_record("b"), point_of_record("c")}, dot{}});
  own.copy.take_as_whole();
  EXPECT_EQ(own.fetch_from(other), 0U);
  EXPECT_FALSE(own.store.keys().contains("b"));
  EXPECT_FALSE(own.copy.whole());
  EXPECT_EQ(own.copy.counts(), std::nullopt);
}

TEST(LostRecordsOfABackup, EndTheCatchUpOnlyIfAllHaveCome) {
  for (auto is_key_skipped : {false, true}) {
    replica primary, backup;
    partition_counts counts;
    for (const auto* key : {"a", "b", "c", "d"}) {
      lww_view value;
      value.id = {1, counts.keys + 1};
      auto record = encode_lww(value);
      counts += partition_counts::of_record(key, record);
      for (auto* x : {&primary, &backup})
        x->copy.append({{1, counts.keys}, {{key, record}}, {counts_note(counts)}});
    }
    backup.store.put({"b", {}}); // The records after it stay in doubt.
    backup.copy.take_losses({key_ranges{point_of_record("b"), point_of_record("z")}});
    if (is_key_skipped)
      primary.store.put({"c", {}});
    EXPECT_EQ(backup.catch_up_with(primary), !is_key_skipped);
    EXPECT_EQ(backup.copy.whole(), !is_key_skipped);
    EXPECT_EQ(backup.copy.is_short(), is_key_skipped);
  }
}

} // namespace crema::protocol::strong::lost_records_test
