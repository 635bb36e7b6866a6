#include "protocol/modes/strong/primary/internal_commands.hpp"
#include "tests/protocol/modes/strong/lone_primary.hpp"

#include <gtest/gtest.h>

namespace crema::protocol::strong::key_listing_test {
namespace {

class ListingAtPrimary : public ::testing::Test, protected lone_primary {
protected:
  static arguments mset(const std::string& prefix, int count) {
    arguments args{"mset"};
    for (int i = 0; i < count; ++i)
      args.insert(args.end(), {prefix + std::to_string(i), "x"});
    return args;
  }
  static std::string joined(const reply& keys) {
    std::string text;
    for (const auto& key : keys.items)
      text += key.text + " ";
    return text;
  }
};

TEST_F(ListingAtPrimary, ExaminesOnlyItsRangeWithinItsLimits) {
  for (const auto* prefix : {"a", "b", "c"})
    run(mset(prefix, 50));
  EXPECT_EQ(run(internal::range(range_of_pattern("b*"), 0, 0, "hash")), reply::array_of(reply{}, reply::integer(50)));
  EXPECT_EQ(run(internal::range({}, 7, 0)).items.size(), 2U + 7);
  EXPECT_LT(run(internal::range({}, 0, 20)).items.size(), 2U + 10);
}

TEST_F(ListingAtPrimary, EndsAPageAmongDeletedKeysUnlessItHasToBeComplete) {
  run(mset("z", 20));
  for (size_t i = 0; i < 3 * page_gaps_max(); ++i)
    store.leading_gaps.insert("a" + std::to_string(i));
  auto page = run(internal::range({}, 10, 0)).items;
  ASSERT_EQ(page.size(), 2U);
  EXPECT_EQ(store.leading_gaps.count(page[0].text), 1U);
  EXPECT_GT(page[1].number, 0);
  EXPECT_EQ(run(internal::range({}, 0, 0)).items.size(), 2U + 20);
  EXPECT_EQ(run(internal::range({}, 30, 0)).items.size(), 2U + 20) << "the db is smaller than the page";
  EXPECT_EQ(run({"randomkey"}).text.at(0), 'z');
  EXPECT_EQ(run(internal::clear()), reply::integer(0));
}

TEST_F(ListingAtPrimary, PagesTheOpenEntryToo) {
  run(mset("z", 1));
  send({{mset("a", 9)}, false, {}});
  send({{internal::range({}, 2, 0)}, false, {}});
  EXPECT_EQ(joined(decode_reply(commit().at(1).reply).value()), "a1  a0 a1 ");
}

TEST_F(ListingAtPrimary, ScansInATransactionWithItsChanges) {
  run(mset("k", 6));
  EXPECT_EQ(run({"scan", "0", "count", "2"}).items.at(1).items.size(), 6U) << "there are no cursors yet";
  std::vector<scan_place> places(1);
  x.settings().cursor_after = [&places](const scan_place& place, uint64_t /*previous*/) {
    places.push_back(place);
    return places.size() - 1;
  };
  x.settings().place_of_cursor = [&places](uint64_t cursor) { return places.at(cursor); };
  auto told = run(request{{{"del", "k0", "k1", "k2"},
                           mset("k3", 3),
                           {"scan", "0", "count", "3"},
                           {"scan", "1", "count", "3"},
                           {"keys", "k3?"}},
                          true,
                          {}});
  EXPECT_EQ(joined(told.items.at(2).items.at(1)), "k3 k30 k31 ");
  EXPECT_EQ(joined(told.items.at(3).items.at(1)), "k32 k4 k5 ");
  EXPECT_EQ(told.items[3].items[0].text, "0");
  EXPECT_EQ(joined(told.items.at(4)), "k30 k31 k32 ");
}

TEST(CountInTransaction, ReadsEachChangedKeyOnce) {
  struct one_key final : stored_keys {
    std::optional<entry> read(const std::string& key) override {
      ++reads;
      return key == "0" ? std::optional{entry{"x"}} : std::nullopt;
    }
    std::optional<uint64_t> count() override { return 1; }
    int reads = 0;
  } stored;
  keyspace keys{stored, 1000};
  for (uint64_t i = 0; i < 100; ++i) {
    keys.put(std::to_string(i), {"x"});
    EXPECT_EQ(keys.count(), i + 1);
  }
  EXPECT_EQ(stored.reads, 100);
  keys.erase("0");
  keys.set_expiry("1", 1);
  keys.put("2", {"again"});
  EXPECT_EQ(keys.count(), 98U);
  keys.flush();
  keys.put("0", {"x"});
  EXPECT_EQ(keys.count(), 1U);
}

TEST_F(ListingAtPrimary, DrawsFromAllKeys) {
  EXPECT_EQ(run({"randomkey"}), reply{});
  run(mset("a", 1000));
  run(mset("b", 1000));
  int plain = 0, in_transaction = 0;
  for (uint64_t seed = 0; seed < 60; ++seed) {
    plain += run(internal::sample(2 * seed)).items.at(2).text[0] == 'b' ? 1 : 0;
    in_transaction += run({"randomkey"}).text.at(0) == 'b' ? 1 : 0;
  }
  EXPECT_NEAR(plain, 30, 15);
  EXPECT_NEAR(in_transaction, 30, 15);
}

} // namespace
} // namespace crema::protocol::strong::key_listing_test
