#include "protocol/modes/strong/primary/internal_commands.hpp"
#include "tests/protocol/modes/strong/lone_primary.hpp"

#include <gtest/gtest.h>

#include <random>

namespace crema::protocol::strong::field_expiry_test {
namespace {

arguments words_of(std::string_view line) {
  auto words = split(line);
  return {words.begin(), words.end()};
}

std::string shown(const reply& x) {
  auto text = x.what == reply::kind::integer ? std::to_string(x.number) : x.what == reply::kind::nil ? "nil" : x.text;
  for (const auto& item : x.items)
    text += (text.empty() ? "" : " ") + shown(item);
  return text;
}

struct expiring_primary : lone_primary {
  expiring_primary() { x.settings().options = &options; }

  std::string ask(std::string_view line) { return shown(run(words_of(line))); }
  std::string events() {
    std::string all;
    for (const auto& event : x.leading()->take_events())
      all += (all.empty() ? "" : " ") + event.name;
    return all;
  }
  /// Gives the hash h so many fields that expire in 10 ms.
  void fill(size_t count) {
    arguments command{"hsetex", "h", "px", "10", "fields", std::to_string(count)};
    for (size_t i = 0; i < count; ++i)
      command.insert(command.end(), {"f" + std::to_string(i), "old"});
    EXPECT_EQ(run(command).number, 1);
  }
  uint64_t stored_fields(const std::string& key = "h") {
    auto record = store.read(key);
    auto head = decode_lww(record);
    return head ? commands::collection_head::outline_of(head->value).counts[0] : 0;
  }
  void expect_clean_audit() const {
    auto found = audit();
    EXPECT_EQ(found.fault, "");
    EXPECT_TRUE(x.counts() == found.counts);
  }

  commands::keyspace_options options{commands::collection_support::enabled,
                                     commands::parse_event_classes("EAn").value()};
};

struct FieldExpiry : testing::Test, expiring_primary {};

TEST_F(FieldExpiry, CommandsGiveTheRepliesAndEventsOfRedis) {
  const std::array<const char*, 3> steps[] = {
      {"hsetex h px 1500 fields 2 a 1 b 2", "1", "new hset hexpire"},
      {"hsetex h fnx fields 2 a 1 c 3", "0", ""},
      {"hsetex h fields 1 a 5 fxx keepttl", "1", "hset"},
      {"hincrby h a 1", "6", "hincrby"},
      {"hincrbyfloat h a 1", "7", "hincrbyfloat"},
      {"hset h b 2", "0", "hset"},
      {"httl h fields 3 a b c", "2 -1 -2", ""},
      {"hexpire h 1 gt fields 3 a b c", "0 0 -2", ""},
      {"hexpire h 5 lt fields 2 a b", "0 1", "hexpire"},
      {"hpexpiretime h fields 2 a b", "1001500 1005000", ""},
      {"hpersist h fields 3 b b c", "1 -1 -2", "hpersist"},
      {"hgetex h persist fields 1 b", "2", ""},
      {"hscan h 0 novalues", "0 a b", ""},
      {"hpexpireat h 70368744177664 fields 1 a", "ERR invalid expire time in 'hpexpireat' command", ""},
      {"httl h fields 2 a", "ERR The `numfields` parameter must match the number of arguments", ""},
      {"hexpireat h 0 fields 2 a a", "2 -2", "hdel"},
      {"hgetdel h fields 2 b b", "2 nil", "hdel del"},
      {"hsetex h ex 0 fields 1 a 1", "1", "new hset hdel del"},
  };
  for (const auto& [command, told, announced] : steps) {
    EXPECT_EQ(ask(command), told) << command;
    EXPECT_EQ(events(), announced) << command;
  }
}

TEST_F(FieldExpiry, AFieldStaysExpiredUnderAPrimaryWhoseClockIsBehind) {
  fill(1);
  ask("hset h stays 1");
  now_ms += 10;
  EXPECT_EQ(ask("hget h f0"), "nil");
  now_ms -= 1000;
  lead();
  EXPECT_EQ(ask("hpersist h fields 1 f0"), "-2");
  EXPECT_EQ(ask("hsetex h px 5 fields 1 new 1"), "1");
  EXPECT_EQ(ask("hkeys h"), "stays new");
}

TEST_F(FieldExpiry, NewDeadlinesFollowAClockThatWasCorrected) {
  constexpr uint64_t day_ms = 86'400'000;
  fill(100);
  ask("hset h stays 1");
  now_ms += day_ms;
  EXPECT_EQ(ask("hlen h"), "1");
  now_ms -= day_ms;
  lead();
  auto command = "hpexpireat h " + std::to_string(now_ms + 5000) + " fields 1 stays";
  send({{words_of(command)}, false, {}});
  EXPECT_TRUE(commit().at(0).refused);
  tick();
  EXPECT_EQ(stored_fields(), 1U);
  EXPECT_EQ(ask(command), "1");
  EXPECT_EQ(ask("hpttl h fields 2 stays f0"), "5000 -2");
  expect_clean_audit();
}

TEST_F(FieldExpiry, TheKeyEndsWithItsLastField) {
  for (const auto* look : {"exists h", "dbsize", "keys *", "randomkey", "type h"}) {
    auto when_missing = ask(look);
    fill(100);
    events();
    now_ms += 10;
    EXPECT_EQ(ask(look), when_missing);
    EXPECT_EQ(events(), "hexpired del") << look;
    expect_clean_audit();
  }
  auto tally = x.take_tally();
  EXPECT_EQ(tally.expired_fields, 500U);
  EXPECT_EQ(tally.expired, 0U);
}

TEST_F(FieldExpiry, ManyDueFieldsDelayNoCommandAndAreFreedInSteps) {
  fill(3000);
  ask("hset h stays 1");
  events();
  now_ms += 10;
  EXPECT_EQ(ask("hlen h"), "1");
  EXPECT_EQ(ask("dbsize"), "1");
  EXPECT_EQ(stored_fields(), 3001U);
  does_chores = false;
  for (tick(); x.has_chores();) {
    auto before = stored_fields();
    x.do_chores(now_ms);
    commit();
    EXPECT_LE(before - stored_fields(), 1000U);
  }
  EXPECT_EQ(stored_fields(), 1U);
  EXPECT_EQ(events(), "hexpired");
  expect_clean_audit();
  now_ms += 2000;
  tick();
  EXPECT_EQ(store.due_entries(), 0U);
}

TEST_F(FieldExpiry, TheSweepFreesAHashThatEveryEntryChanges) {
  fill(5);
  ask("hset h stays 1");
  now_ms += 10;
  send({{words_of("hincrby h stays 1")}, false, {}});
  tick();
  EXPECT_EQ(stored_fields(), 1U);
  EXPECT_EQ(ask("hgetall h"), "stays 2");
  expect_clean_audit();
}

TEST_F(FieldExpiry, ExpiryChangesTheWatchedVersionAndFreeingDoesNot) {
  auto version = [this] { return shown(run(arguments{internal::name::watch, "h"})); };
  fill(5);
  ask("hset h stays 1");
  auto before = version();
  now_ms += 10;
  auto after = version();
  EXPECT_NE(before, after);
  tick();
  EXPECT_EQ(stored_fields(), 1U);
  EXPECT_EQ(version(), after);
}

TEST_F(FieldExpiry, DeadlinesFollowTheKey) {
  fill(100);
  for (const auto* command : {"hset h stays 1", "copy h h1", "rename h h2", "rpush list 1 2"})
    ask(command);
  EXPECT_EQ(ask("sort list get h*->f1"), "old old");
  now_ms += 10;
  EXPECT_EQ(ask("sort list get h*->f1"), "nil nil");
  tick();
  EXPECT_EQ(stored_fields("h1") + stored_fields("h2"), 2U);
  expect_clean_audit();
}

TEST_F(FieldExpiry, RandomFieldsOfALargeHashAreLive) {
  fill(400);
  for (int i = 0; i < 200; ++i)
    ask("hset h f" + std::to_string(i) + " new");
  now_ms += 10;
  for (int count : {5, -5, 100, 200, -900}) {
    auto drawn = run({"hrandfield", "h", std::to_string(count), "withvalues"});
    EXPECT_EQ(drawn.items.size(), static_cast<size_t>(2 * std::abs(count)));
    EXPECT_EQ(shown(drawn).find("old"), std::string::npos);
  }
}

TEST_F(FieldExpiry, ReadsNearADeadlineGoThroughTheLog) {
  ask("hset h stays 1");
  ask("hsetex h ex 10 fields 1 f 1");
  auto is_fast = [this](wall_time wall) {
    request_budget budget;
    return x.leading()->read_committed({{{"hlen", "h"}}, false, {}}, wall, now, budget).has_value();
  };
  EXPECT_TRUE(is_fast(now_ms));
  EXPECT_FALSE(is_fast({now_ms, false}));
  EXPECT_FALSE(is_fast(now_ms + 6000));
}

TEST_F(FieldExpiry, AHashWithDamagedPagesCanBeDeleted) {
  fill(200);
  ask("hset h stays 1");
  for (const auto& record : std::map{store.keys()})
    if (is_page_name(record.first))
      store.put({record.first, {}});
  now_ms += 10;
  tick();
  EXPECT_NE(ask("hlen h").find("damaged"), std::string::npos);
  EXPECT_EQ(ask("del h"), "1");
}

TEST_F(FieldExpiry, TheFirstDeadlineWaitsForTheCluster) {
  fill(1);
  auto payload = run({"dump", "h"}).text;
  by_format<format_state> formats;
  x.settings().formats = &formats;
  formats[stored_format::field_deadlines] = {commands::collection_support::refused, "n3"};
  EXPECT_EQ(ask("hsetex plain fields 1 f v"), "1");
  for (const auto& command : {words_of("hexpire plain 9 fields 1 f"), arguments{"restore", "new", "0", payload}})
    EXPECT_NE(run(command).text.find("n3 runs an older release"), std::string::npos);
  formats[stored_format::field_deadlines] = {commands::collection_support::ready};
  send({{words_of("hexpire plain 9 fields 1 f")}, false, {}});
  EXPECT_TRUE(commit().at(0).refused);
  EXPECT_TRUE(x.take_tally().wants_format[stored_format::field_deadlines]);
  EXPECT_EQ(ask("httl plain fields 1 f"), "-1");
}

TEST_F(FieldExpiry, CountingKeysLeavesTheSweepItsEarnedBudget) {
  does_chores = false;
  request all{{}, true, {}};
  for (int i = 0; i < 5000; ++i)
    all.commands.push_back({"set", std::to_string(i), "v", "px", "10"});
  run(all);
  EXPECT_EQ(ask("dbsize"), "5000");
  x.do_chores(now_ms + 10);
  EXPECT_EQ(x.take_tally().expired, 5000U);
}

using field_model = std::map<std::string, expiry_ms>;

void change_at_random(expiring_primary& p, field_model& model, std::mt19937& dice) {
  auto field = std::to_string(dice() % 30);
  auto deadline = p.now_ms + 1 + dice() % 60;
  auto existed = model.contains(field);
  if (auto choice = dice() % 16; choice < 8) {
    p.run({"hsetex", "h", "pxat", std::to_string(model[field] = deadline), "fields", "1", field, "1"});
  } else if (choice < 13) {
    EXPECT_EQ(p.run({"hdel", "h", field}), reply::count(model.erase(field)));
  } else if (choice == 13) {
    EXPECT_EQ(p.run({"hincrby", "h", field, "1"}).number > 1, existed);
    model.emplace(field, 0);
  } else {
    EXPECT_EQ(p.ask("hpexpireat h " + std::to_string(deadline) + " fields 1 " + field), existed ? "1" : "-2");
    if (existed)
      model[field] = deadline;
  }
}

field_model read_model(expiring_primary& p, const reply& names) {
  field_model found;
  for (const auto& name : names.items) {
    auto deadline = p.run({"hpexpiretime", "h", "fields", "1", name.text}).items.at(0).number;
    found[name.text] = deadline == -1 ? 0 : static_cast<expiry_ms>(deadline);
  }
  return found;
}

TEST(FieldExpiryWithSmallPages, AgreesWithAModel) {
  for (uint32_t seed = 0; seed < 12; ++seed) {
    SCOPED_TRACE(seed);
    small_limits limits{seed};
    std::mt19937 dice{seed};
    expiring_primary p;
    field_model model;
    for (int step = 0; step < 200; ++step) {
      change_at_random(p, model, dice);
      p.now_ms += dice() % 20 == 0 ? 40 : dice() % 2;
      for (auto x = model.begin(); x != model.end();)
        x = expired(x->second, p.now_ms) ? model.erase(x) : std::next(x);
      if (dice() % 10 == 0)
        p.tick();
      if (dice() % 2 == 0)
        continue;
      ASSERT_EQ(p.run({"hlen", "h"}), reply::count(model.size()));
      ASSERT_EQ(p.ask("dbsize"), model.empty() ? "0" : "1");
      auto names = step % 2 == 0 ? p.run({"hkeys", "h"}) : p.run({"hscan", "h", "0", "novalues"}).items.at(1);
      ASSERT_EQ(read_model(p, names), model);
      p.expect_clean_audit();
    }
    p.now_ms += 3000;
    p.tick();
    EXPECT_EQ(reply::count(p.stored_fields()), p.run({"hlen", "h"}));
  }
}

} // namespace
} // namespace crema::protocol::strong::field_expiry_test
