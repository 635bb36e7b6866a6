#include "base/glob.hpp"
#include "base/work_limit.hpp"
#include "commands/metered.hpp"
#include "commands/rdb/format.hpp"
#include "commands/rdb/writer.hpp"
#include "tests/commands/metering_cases.hpp"

#include <gtest/gtest.h>

#include <random>
#include <set>

namespace crema::commands::metering {
namespace {

constexpr size_t small_scale = 5'000, large_scale = 4 * small_scale;
constexpr uint64_t slice_units_max = 10'000'000;

struct interrupted {};

/// Records the largest amount of work between two chances to pause, and ends the request after `units_max`.
struct slice_meter final : work_meter {
  uint64_t largest_slice = 0, units_max = UINT64_MAX;

  void on_step(uint64_t units) override {
    largest_slice = std::max(largest_slice, units);
    if (spent() > units_max)
      throw interrupted{};
  }
};

scaled_store& small_store() {
  static scaled_store store{small_scale};
  return store;
}

scaled_store& large_store() {
  static scaled_store store{large_scale};
  return store;
}

/// The units that a command is charged. Checks its reply and its largest slice.
uint64_t cost_of(scaled_store& store, std::string_view line) {
  slice_meter meter;
  auto answer = store.attempt({store.expand(line)}, meter);
  auto is_always_refused = line == "object freq hash" || line == "object" || line == "xgroup" || line == "xinfo";
  EXPECT_EQ(answer.what == reply::kind::error, is_always_refused) << line << ": " << answer.text;
  EXPECT_LE(meter.largest_slice, slice_units_max) << line;
  return meter.spent();
}

TEST(Metering, HasACaseForEveryCommand) {
  std::set<std::string_view> covered;
  auto cover = [&covered](std::string_view line) {
    auto words = split(line);
    covered.insert(data_commands().find_for(arguments{words.begin(), words.end()})->name);
  };
  std::for_each(std::begin(growing_cases), std::end(growing_cases), cover);
  std::for_each(std::begin(flat_cases), std::end(flat_cases), cover);
  cover("randomkey"); // It has a test of its own.
  for (const auto& row : data_commands().rows())
    EXPECT_EQ(covered.count(row.name), 1U) << row.name << " needs a line in metering_cases.hpp";
}

TEST(Metering, ChargesInSmallSlicesWhatGrowsWithTheWork) {
  for (auto line : growing_cases) {
    auto small = cost_of(small_store(), line), large = cost_of(large_store(), line);
    EXPECT_GT(large, 2 * small) << line;
    EXPECT_GT(large, 10 * large_scale) << line;
  }
}

TEST(Metering, ChargesLittleForSmallWorkOnLargeKeys) {
  for (auto line : flat_cases)
    EXPECT_LT(cost_of(large_store(), line), 300'000U) << line;
}

TEST(Metering, ChargesARandomKeyForItsSampleAlone) {
  auto small = cost_of(small_store(), "randomkey");
  EXPECT_LT(cost_of(large_store(), "randomkey"), 2 * small);
  slice_meter meter;
  meter.units_max = small / 2;
  EXPECT_THROW(small_store().attempt({small_store().expand("randomkey")}, meter), interrupted);
}

TEST(Metering, CanEndEveryCommandHalfway) {
  for (auto line : growing_cases) {
    slice_meter meter;
    meter.units_max = cost_of(small_store(), line) / 2;
    auto args = small_store().expand(line);
    EXPECT_THROW(small_store().attempt({args}, meter), interrupted) << line;
  }
}

TEST(Metering, LoadsALargeValueOnceForManyQuestionsAboutItsField) {
  auto load = cost_of(large_store(), "hget widehash f");
  for (const auto* name : {"hexists", "hstrlen"}) {
    work_meter meter;
    auto answer = large_store().attempt({1000, {name, "widehash", "f"}}, meter);
    EXPECT_EQ(answer.number, name == std::string_view{"hexists"} ? 1 : 64 * int64_t{large_scale});
    EXPECT_LT(meter.spent(), 5 * load) << name;
  }
  EXPECT_LT(cost_of(large_store(), "hrandfield widehash -1000"), load);
}

TEST(Metering, SumsUpPendingEntriesWithoutLookingAtIdleConsumers) {
  auto cost_of_summary = [](size_t consumers) {
    std::vector<arguments> steps{{"xadd", "new", "1-1", "f", "v"},
                                 {"xgroup", "create", "new", "g", "0"},
                                 {"xreadgroup", "group", "g", "busy", "streams", "new", ">"}};
    for (size_t i = 0; i < consumers; ++i)
      steps.push_back({"xgroup", "createconsumer", "new", "g", std::to_string(i)});
    work_meter without, with;
    small_store().attempt(steps, without);
    steps.push_back({"xpending", "new", "g"});
    EXPECT_EQ(small_store().attempt(steps, with).items.at(3).items.size(), 1);
    return with.spent() - without.spent();
  };
  EXPECT_LT(cost_of_summary(5000), 5 * cost_of_summary(250));
}

/// A list of 132 zeros per reference, and one more, in one listpack, which LZF has compressed to about a ninetieth.
std::string expanding_payload(size_t references) {
  auto count = 132 * references + 1;
  std::string packed(1, 7); // Eight literal bytes: the header and the first element.
  rdb::append_little_endian(packed, 2 * count + 7, 4);
  packed.append("\xff\xff\x00\x01", 4);
  for (size_t i = 0; i < references; ++i)
    packed += "\xe0\xff\x01"; // 264 bytes from 2 bytes back.
  packed.append("\x00\xff", 2);
  std::string payload{rdb::code::list_listpacks, 1, 2, static_cast<char>(rdb::prefix::lzf)};
  rdb::append_length(payload, packed.size());
  rdb::append_length(payload, 2 * count + 7);
  work_meter meter;
  rdb::seal_payload(payload += packed, meter);
  return payload;
}

TEST(Metering, ChargesAPayloadByWhatItExpandsTo) {
  slice_meter meter;
  auto length = small_store().attempt({{"restore", "new", "0", expanding_payload(1000)}, {"llen", "new"}}, meter);
  EXPECT_EQ(length, reply::integer(132'001));
  EXPECT_GT(meter.spent(), 100U * 132'001);
  EXPECT_LE(meter.largest_slice, slice_units_max);
}

TEST(MemberBatch, BuildsASetInWhichEveryMemberIsFound) {
  auto& store = small_store();
  work_meter meter;
  for (const auto* line : {"sadd new {m#}", "sadd new {m# m#}", "restore new 0 {dump set}"}) {
    auto fill = store.expand(line);
    EXPECT_EQ(store.attempt({fill, {"scard", "new"}}, meter), reply::count(small_scale)) << line;
    EXPECT_EQ(store.attempt({fill, store.expand("sadd new {m#} other")}, meter), reply::count(1)) << line;
    EXPECT_EQ(store.attempt({fill, store.expand("srem new {m#}")}, meter), reply::count(small_scale)) << line;
  }
}

TEST(MeteredSort, AgreesWithAStableSort) {
  std::mt19937 random{1};
  for (size_t size : {0, 1, 4096, 4097, 8192, 30'000}) {
    work_meter meter;
    std::vector<std::pair<uint64_t, std::string>> items;
    for (size_t i = 0; i < size; ++i)
      metered_push(meter, items, {random() % 100, std::to_string(i)});
    auto expected = items;
    auto by_number = [](const auto& a, const auto& b) { return a.first < b.first; };
    std::stable_sort(expected.begin(), expected.end(), by_number);
    metered_sort(meter, items, 0, by_number);
    EXPECT_TRUE(items == expected) << size;
  }
}

/// Tries every length for every star. @param items each is a star or matches one character.
bool matches_by_trial(const std::string_view* items, size_t count, std::string_view text) {
  if (count == 0)
    return text.empty();
  if (*items == "*")
    return matches_by_trial(items + 1, count - 1, text) ||
           (!text.empty() && matches_by_trial(items, count, text.substr(1)));
  auto fits = [item = *items](char c) {
    return item == "?" || (item == "[^a]" ? c != 'a' : item == "[*a]" ? c != 'b' : item.back() == c);
  };
  return !text.empty() && fits(text[0]) && matches_by_trial(items + 1, count - 1, text.substr(1));
}

TEST(MeteredGlob, AgreesWithASearchByTrial) {
  constexpr std::string_view choices[] = {"*", "*", "a", "a", "b", "?", "[^a]", "[*a]", "\\*"};
  std::mt19937 random{1};
  work_meter meter;
  for (int i = 0; i < 50'000; ++i) {
    std::vector<std::string_view> items(random() % 7);
    std::string pattern, text;
    for (auto& item : items)
      pattern += item = choices[random() % std::size(choices)];
    for (auto count = random() % 8; count > 0; --count)
      text += "aab*"[random() % 4];
    ASSERT_EQ(protocol::glob_matches(pattern, text, meter), matches_by_trial(items.data(), items.size(), text))
        << pattern << " on " << text;
  }
}

TEST(MeteredGlob, FindsALongLiteralInLinearTimeAndCanBeEndedOtherwise) {
  const std::string word = std::string(8000, 'a') + "b", text(1'000'000, 'a');
  auto matches = [](const std::string& pattern, const std::string& in) -> std::optional<bool> {
    auto does = false;
    auto match = [&](work_meter& meter) { does = protocol::glob_matches(pattern, in, meter); };
    return within_work_limit(match) ? std::optional{does} : std::nullopt;
  };
  EXPECT_EQ(matches("*" + word, text), false);
  EXPECT_EQ(matches("*" + word + "*", text), false);
  for (size_t before : {16'383, 16'384, 16'385, 500'000})
    EXPECT_EQ(matches("*" + word + "*", std::string(before, 'c') + word + "c"), true) << before;
  EXPECT_EQ(matches("*?" + word + "*", text), std::nullopt);
}

} // namespace
} // namespace crema::commands::metering
