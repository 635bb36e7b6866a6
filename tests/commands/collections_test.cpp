#include "commands/convergence.hpp"
#include "commands/numbers.hpp"
#include "tests/commands/random_collection_commands.hpp"
#include "tests/commands/redis_process.hpp"
#include "tests/protocol/convergent/three_owners.hpp"
#include "tests/protocol/modes/strong/lone_primary.hpp"

#include <gtest/gtest.h>

#include <set>

namespace crema::commands::collections_test {
namespace {

using protocol::strong::lone_primary;
using protocol::strong::small_limits;
using kind = reply::kind;

/// The reply as a client of this protocol reads it.
reply as_read(reply x, bool resp3) {
  for (auto& item : x.items)
    item = as_read(std::move(item), resp3);
  if (x.what == (resp3 ? kind::pairs : kind::entries)) {
    auto pairs = reply::array({});
    for (size_t i = 0; i < x.items.size(); i += 2)
      pairs.items.push_back(reply::array_of(x.items[i], x.items[i + 1]));
    return pairs;
  }
  if (x.what == kind::nil_array && resp3)
    x.what = kind::nil;
  else if (x.what == kind::entries)
    x.what = kind::map;
  else if (!resp3 && reply::has_items(x.what))
    x.what = kind::array;
  else if (!resp3 && x.what == kind::real)
    x.what = kind::bulk;
  return x;
}

/// Blanks what may differ from Redis: times, sizes of its radix trees, and the order of hash tables.
reply comparable(reply x, const arguments& args) {
  const auto& name = args[0];
  auto by_text = [](const reply& a, const reply& b) { return a.text < b.text; };
  for (size_t i = 0; i < x.items.size(); ++i) {
    auto& item = x.items[i] = comparable(std::move(x.items[i]), args);
    auto label = i > 0 ? x.items[i - 1].text : "";
    auto is_time = item.number > 1'000'000'000 || label == "idle" || (label == "inactive" && item.number > 0) ||
                   (name == "xpending" && x.items.size() == 4 && i == 2);
    if (name[0] == 'x' && (is_time || label.starts_with("radix")))
      item.number = 0;
  }
  if (name == "hgetall") {
    for (size_t i = 0; i < x.items.size(); i += 2)
      x.items[i].text += "=" + std::exchange(x.items[i + 1].text, "");
  }
  if (std::set<std::string>{"hgetall", "hkeys", "hvals", "smembers", "sinter", "sunion", "sdiff"}.count(name) > 0)
    std::sort(x.items.begin(), x.items.end(), by_text);
  return x;
}

uint64_t system_ms() {
  auto now = std::chrono::system_clock::now().time_since_epoch();
  return static_cast<uint64_t>(std::chrono::duration_cast<std::chrono::milliseconds>(now).count());
}

void widen_scores(reply& x) {
  if (auto score = to_double(x.text))
    x.text = double_text(*score);
  std::for_each(x.items.begin(), x.items.end(), widen_scores);
}

/// Each server counts relative times by its own clock.
void align_times(reply& ours, const reply& theirs) {
  constexpr int64_t late = 30'000;
  if (ours.number > late && std::abs(ours.number - theirs.number) < late)
    ours.number = theirs.number;
  for (size_t i = 0; i < std::min(ours.items.size(), theirs.items.size()); ++i)
    align_times(ours.items[i], theirs.items[i]);
}

/// Removes the field and its value from all maps in the reply.
void remove_field(reply& x, std::string_view name) {
  auto label = std::find_if(x.items.begin(), x.items.end(), [name](const reply& y) { return y.text == name; });
  if (label != x.items.end())
    x.items.erase(label, label + 2);
  for (auto& item : x.items)
    remove_field(item, name);
}

/// Scores are kept as in Redis 7.0, and are compared exactly with that release.
void bridge_to_later_redis(const arguments& args, reply& ours, reply& theirs) {
  if (args[0][0] == 'z') {
    widen_scores(ours);
    widen_scores(theirs);
  }
  if (ours.text.starts_with("ERR The `numfields`") && theirs.text.starts_with("ERR ")) // Redis 8 has other words.
    ours.text = theirs.text;
}

/// Redis 7.0 words two errors differently, has no active times, and creates a consumer only when it gets an entry.
void bridge_to_redis_7_0(redis_process& redis, const arguments& args, reply& ours, const reply& theirs) {
  remove_field(ours, "inactive");
  remove_field(ours, "active-time");
  if (ours.what == kind::error) {
    if (ours.text.starts_with("ERR Unbalanced") || (args.size() == 4 && (args[0] == "zrank" || args[0] == "zrevrank")))
      ours.text = theirs.text;
    if (args[0] == "bitcount" && args.size() == 3) // It looks at the key before the arguments.
      ours = theirs;
  } else if (args[0] == "xreadgroup" || args[0] == "xclaim" || args[0] == "xautoclaim") {
    redis.ask({"xgroup", "createconsumer", args[args[0] == "xreadgroup" ? args.size() - 2 : 1], args[2], args[3]});
  }
}

/// @returns the largest number of pages in use.
size_t compare_seed(const std::string& server, const std::string& all_forms, int count, uint32_t seed) {
  SCOPED_TRACE("CREMA_SEED=" + std::to_string(seed));
  redis_process redis{server};
  if (!redis.connected())
    return 0;
  auto resp3 = seed % 2 == 0, is_7_0 = redis.is_7_0();
  redis.ask({"hello", resp3 ? "3" : "2"});
  small_limits limits{seed};
  lone_primary primary;
  random_collection_commands random{seed, all_forms};
  size_t most_pages = 0;
  for (int i = 0; i < count && !testing::Test::HasFailure(); ++i) {
    auto args = random.next();
    if (!is_7_0 && args[0] == "lset" && args[2] == std::to_string(INT64_MAX)) // Redis 7.4 truncates this index to -1.
      continue;
    primary.now_ms = system_ms();
    auto ours = as_read(primary.run(args), resp3), theirs = redis.ask(args);
    if (is_7_0)
      bridge_to_redis_7_0(redis, args, ours, theirs);
    else
      bridge_to_later_redis(args, ours, theirs);
    for (const auto* name : {"lag", "entries-read"}) { // Releases differ. test_group_lag.py compares them with Redis 8.
      remove_field(ours, name);
      remove_field(theirs, name);
    }
    if (args[0].contains("ttl") || args[0].contains("expiretime"))
      align_times(ours, theirs);
    EXPECT_EQ(comparable(ours, args), comparable(theirs, args))
        << "command " << i << ": " << testing::PrintToString(args);
    if (i % 50 == 0) {
      primary.tick();
      auto audit = primary.audit();
      EXPECT_EQ(audit.fault, "") << "after command " << i;
      most_pages = std::max(most_pages, audit.live_pages);
    }
  }
  return most_pages;
}

/// CREMA_SEED and CREMA_SEEDS choose other seeds.
void compare_with(const std::optional<std::string>& server, const std::string& all_forms, int count, size_t pages_min) {
  if (!server)
    GTEST_SKIP() << "the server is not installed (see scripts/deps --help)";
  auto number = [](const char* name, uint32_t usual) {
    const auto* text = std::getenv(name);
    return text != nullptr ? static_cast<uint32_t>(std::stoul(text)) : usual;
  };
  auto first = number("CREMA_SEED", 1);
  for (auto seed = first; seed < first + number("CREMA_SEEDS", 4) && !testing::Test::HasFailure(); ++seed)
    EXPECT_GE(compare_seed(*server, all_forms, count, seed), pages_min) << "the trees must split";
}

TEST(Collections, AnswerAsRedisDoes) { compare_with("redis-server", forms::of_redis_7_0, 15'000, 101); }

/// Empty unless a crdt bucket serves the command, and it names one key.
std::string convergent_key_of(const arguments& args) {
  const auto* command = data_commands().find_for(args);
  std::set<std::string> keys;
  if (command != nullptr && command->has(flag::converges) && command->accepts(args.size()) &&
      refused_option(*command, {args.begin(), args.end()}).empty())
    command->for_each_key(args, [&](size_t i, unsigned /*use*/) { keys.insert(args[i]); });
  return keys.size() == 1 ? *keys.begin() : "";
}

/// Each command reaches two of three owners, so their states always differ.
TEST(Collections, AnswerAsRedisDoesWhenConvergent) {
  auto all_forms =
      std::string{forms::of_redis_7_0} + "incrby n I;decr n;incrbyfloat n F;get n;strlen n;set n I;expire K -1;";
  for (uint32_t seed = 1; seed <= 3; ++seed) {
    redis_process redis;
    ASSERT_TRUE(redis.connected());
    auto is_7_0 = redis.is_7_0();
    small_limits limits{seed};
    protocol::convergent::three_owners bucket;
    random_collection_commands random{seed, all_forms};
    size_t compared = 0;
    for (size_t i = 0; i < 5000; ++i) {
      if (i % 100 == 0)
        bucket.heal();
      auto args = random.next();
      auto key = convergent_key_of(args);
      if (key.empty())
        continue;
      auto ours = as_read(bucket.ask({i % 3, (i + 1) % 3}, key, {args}), false), theirs = redis.ask(args);
      is_7_0 ? bridge_to_redis_7_0(redis, args, ours, theirs) : bridge_to_later_redis(args, ours, theirs);
      ASSERT_EQ(comparable(ours, args), comparable(theirs, args))
          << "seed " << seed << ", command " << i << ": " << testing::PrintToString(args);
      ++compared;
    }
    EXPECT_GT(compared, 1500U);
  }
}

TEST(Collections, AnswerAsRedis74Does) {
  compare_with(newer_server("redis74"), std::string{forms::of_redis_7_0} + forms::of_redis_7_4, 15'000, 101);
}

TEST(NewerCommands, AnswerAsRedis74Does) { compare_with(newer_server("redis74"), forms::of_field_deadlines, 4000, 10); }

TEST(NewerCommands, AnswerAsRedis8Does) {
  compare_with(newer_server("redis8"),
               std::string{forms::of_field_deadlines} + forms::of_redis_8 + forms::of_redis_8_and_valkey, 6000, 10);
}

TEST(NewerCommands, AnswerAsValkeyDoes) {
  compare_with(newer_server("valkey"), std::string{forms::of_redis_8_and_valkey} + forms::of_valkey, 2000, 0);
}

class Collection : public testing::Test, protected lone_primary {
protected:
  void fill(const std::string& command, const std::string& key, int count) {
    arguments args{command, key};
    for (int i = 0; i < count; ++i)
      args.insert(args.end(), command == "hset" || command == "zadd" ? 2 : 1, std::to_string(i));
    ASSERT_EQ(run(args), reply::integer(count));
  }

  void free_all_garbage() {
    for (int i = 0; i < 10'000 && audit().garbage_pages > 0; ++i)
      tick();
  }

  /// Counts the pages that the command reads.
  int pages_read(const arguments& command) {
    store.pages_read = 0;
    send({{command}, false, {}});
    auto pages = store.pages_read;
    commit();
    return pages;
  }
};

TEST_F(Collection, ThatIsSmallKeepsRedisOrder) {
  arguments fields;
  for (int i = 300; i > 0; --i) {
    fields.push_back("field" + std::to_string(i));
    run({"hset", "h", fields.back(), "value"});
    run({"sadd", "s", std::to_string(i)});
  }
  run({"hset", "h", "field300", "changed"});
  auto keys = run({"hkeys", "h"}), scanned = run({"hscan", "h", "0"}), members = run({"smembers", "s"});
  for (size_t i = 0; i < fields.size(); ++i) {
    EXPECT_EQ(keys.items.at(i).text, fields[i]);
    EXPECT_EQ(scanned.items.at(1).items.at(2 * i).text, fields[i]);
    EXPECT_EQ(members.items.at(i).text, std::to_string(i + 1));
  }
}

TEST_F(Collection, IsScannedCompletelyWhileItChanges) {
  fill("sadd", "s", 5000);
  std::multiset<std::string> seen;
  std::string cursor = "0";
  for (int step = 0; step == 0 || cursor != "0"; ++step) {
    auto page = run({"sscan", "s", cursor, "count", "50"});
    cursor = page.items.at(0).text;
    for (const auto& member : page.items.at(1).items)
      seen.insert(member.text);
    run({"sadd", "s", "new" + std::to_string(step)});
    run({"srem", "s", std::to_string(step)});
  }
  for (int i = 200; i < 5000; ++i)
    EXPECT_EQ(seen.count(std::to_string(i)), 1U) << i;
}

TEST_F(Collection, IsScannedInOneStepOnlyIfRedisKeepsItCompact) {
  auto is_paged = [this](const char* scan, const char* key) { return run({scan, key, "0"}).items.at(0).text != "0"; };
  for (int i = 0; i < 300; ++i) {
    run({"hset", "h", std::to_string(i), std::string(64, 'v')});
    run({"sadd", "s", std::to_string(i)});
    run({"zadd", "z", "1", std::to_string(i % 128)});
  }
  EXPECT_FALSE(is_paged("hscan", "h") || is_paged("sscan", "s") || is_paged("zscan", "z"));
  run({"hset", "h", "0", std::string(65, 'v')});
  run({"sadd", "s", "text"});
  run({"zadd", "z", "1", "128"});
  EXPECT_TRUE(is_paged("hscan", "h") && is_paged("sscan", "s") && is_paged("zscan", "z"));
}

TEST_F(Collection, YieldsRandomMembersUniformly) {
  fill("sadd", "s", 600);
  std::map<std::string, int> drawn;
  for (const auto& member : run({"srandmember", "s", "-60000"}).items)
    ++drawn[member.text];
  EXPECT_EQ(drawn.size(), 600U);
  for (const auto& [member, times] : drawn)
    EXPECT_NEAR(times, 100, 55) << member;
  std::set<std::string> popped;
  for (int i = 0; i < 3; ++i)
    for (const auto& member : run({"spop", "s", "199"}).items)
      popped.insert(member.text);
  EXPECT_EQ(popped.size(), 597U);
  EXPECT_EQ(run({"scard", "s"}), reply::integer(3));
}

TEST_F(Collection, IsReachedThroughFewPagesWhateverItsSize) {
  fill("zadd", "z", 200'000);
  fill("rpush", "l", 200'000);
  EXPECT_LE(pages_read({"zrank", "z", "123456"}), 6);
  EXPECT_LE(pages_read({"zrange", "z", "100000", "100000"}), 3);
  EXPECT_LE(pages_read({"lindex", "l", "100000"}), 3);
  EXPECT_LE(pages_read({"ltrim", "l", "90000", "90010"}), 12);
  EXPECT_EQ(pages_read({"rename", "z", "y"}), 0);
  EXPECT_EQ(pages_read({"del", "y"}), 0);
  EXPECT_GT(audit().garbage_pages, 1000U) << "the pages are freed in the background";
  lead(); // A successor goes on with that.
  free_all_garbage();
  EXPECT_EQ(audit().fault, "");
  EXPECT_LE(audit().live_pages + audit().garbage_pages, 2U);
}

TEST_F(Collection, FreesItsPagesHoweverItEnds) {
  const std::vector<arguments> ends{{"set", "k", "v"},
                                    {"mset", "k", "v"},
                                    {"rename", "other", "k"},
                                    {"copy", "other", "k", "replace"},
                                    {"sunionstore", "k", "none"},
                                    {"flushdb"},
                                    {"kv.clear"},
                                    {"pexpire", "k", "1"},
                                    {"expire", "k", "-1"}};
  for (const auto& end : ends) {
    run({"del", "k"});
    run({"set", "other", "v"});
    fill("hset", "k", 3000);
    EXPECT_NE(run(end).what, kind::error) << end[0];
    now_ms += 10'000;
    tick();
    free_all_garbage();
    EXPECT_EQ(audit().fault, "") << end[0];
    EXPECT_EQ(audit().live_pages, 0U) << end[0];
  }
}

TEST_F(Collection, ChangesNothingIfItsRequestIsTooBig) {
  for (int i = 0; i < 4; ++i)
    run({"rpush", "l", std::string(value_bytes_max, 'x')});
  auto before = store.keys();
  EXPECT_EQ(run({"lrange", "l", "0", "-1"}).text.substr(0, 7), "TOOBIG ");
  EXPECT_EQ(run({"lpop", "l", "4"}).text.substr(0, 7), "TOOBIG ");
  EXPECT_EQ(run({{{"copy", "l", "a"}, {"copy", "l", "b"}, {"copy", "l", "c"}}, true, {}}).text.substr(0, 7), "TOOBIG ");
  EXPECT_TRUE(store.keys() == before);
}

TEST_F(Collection, WithADamagedPageFailsAndCanBeDeleted) {
  fill("rpush", "l", 3000);
  for (const auto& [name, record] : std::map{store.keys()})
    if (protocol::strong::is_page_name(name))
      store.put({name, {}});
  EXPECT_NE(run({"lpush", "l", "x"}).text.find("missing or damaged"), std::string::npos);
  EXPECT_EQ(run({"del", "l"}), reply::integer(1));
}

TEST_F(Collection, FreesItsPagesAlthoughThePageFilterIsDamaged) {
  using namespace protocol::strong;
  fill("hset", "k", 3000);
  store.put({full_page_name(page_filter_name), "damaged"});
  lead();
  run({"set", "k", "v"});
  free_all_garbage();
  EXPECT_EQ(audit().fault, "");
  EXPECT_EQ(audit().live_pages, 0U);
}

TEST_F(Collection, ReportsADamagedGarbageListOnceAndBeginsANewOne) {
  using namespace protocol::strong;
  small_limits limits{1};
  auto list = full_page_name(garbage_list_name);
  fill("hset", "k", 20'000);
  run({"del", "k"});
  ASSERT_EQ(store.keys().count(list), 1U);
  store.put({list, "damaged"});
  tick();
  tick();
  EXPECT_EQ(x.take_tally().leaks, 1U);
  EXPECT_EQ(audit().fault, "a page is leaked: no key and no garbage leads to it");

  auto records = store.keys().size();
  fill("hset", "k", 20'000);
  run({"del", "k"});
  for (int i = 0; i < 10'000 && store.keys().contains(list); ++i)
    tick();
  EXPECT_EQ(store.keys().size(), records);
}

TEST_F(Collection, CannotBeForgedThroughAKey) {
  fill("rpush", "l", 3000);
  auto page = store.keys().rbegin()->first;
  ASSERT_TRUE(protocol::strong::is_page_name(page));
  EXPECT_EQ(run({"get", page}), reply{});
  EXPECT_EQ(run({"del", page}), reply::integer(0));
  EXPECT_NE(run({"set", page, "v"}).text.find("reserved"), std::string::npos);
  EXPECT_EQ(run({"dbsize"}), reply::integer(1));
}

TEST_F(Collection, IsRebuiltByTheCommandsOfItsExport) {
  small_limits limits{7};
  random_collection_commands random{7};
  lone_primary copy;
  for (int round = 0; round < 20; ++round) {
    for (int i = 0; i < 500; ++i)
      run(random.next());
    copy.run({"flushdb"});
    auto snapshot = run({"kv.snapshot", "open"}).text;
    for (const auto& key : run({"keys", "*"}).items) {
      auto type = run({"type", key.text}).text;
      for (int64_t cursor = -1; type != "string" && cursor != 0;) {
        auto part = run({"kv.snapshot", "export", snapshot, key.text, std::to_string(std::max<int64_t>(cursor, 0))});
        cursor = part.items.at(0).number;
        for (const auto& command : part.items.at(1).items) {
          arguments args;
          for (const auto& word : command.items)
            args.push_back(word.text);
          args.insert(args.begin() + (args[0] == "xgroup" ? 2 : 1), key.text);
          EXPECT_NE(copy.run(args).what, kind::error) << testing::PrintToString(args);
        }
      }
      const std::map<std::string, arguments> reads{{"list", {"lrange", key.text, "0", "-1"}},
                                                   {"hash", {"hgetall", key.text}},
                                                   {"set", {"smembers", key.text}},
                                                   {"zset", {"zrange", key.text, "0", "-1", "withscores"}},
                                                   {"stream", {"xinfo", "stream", key.text, "full", "count", "0"}}};
      if (type != "string") {
        auto copied = copy.run(reads.at(type)), original = run(reads.at(type));
        for (auto* told : {&copied, &original}) // No command sets the times of a consumer.
          remove_field(*told, "active-time");
        EXPECT_EQ(copied, original) << key.text;
      }
    }
  }
}

TEST_F(Collection, ReportsEventsAfterTheirCommit) {
  keyspace_options options{collection_support::enabled, parse_event_classes("EAn").value()};
  x.settings().options = &options;
  auto events = [this] {
    std::string all;
    for (const auto& event : x.leading()->take_events())
      all += event.name + " " + event.key + ", ";
    return all;
  };
  send({{{"rpush", "a", "1"}, {"lmove", "a", "b", "left", "left"}, {"pexpire", "b", "5"}}, true, {}});
  EXPECT_EQ(events(), "");
  commit();
  EXPECT_EQ(events(), "new a, rpush a, new b, lpush b, lpop a, del a, expire b, ");
  now_ms += 5;
  tick();
  EXPECT_EQ(events(), "expired b, ");
}

TEST_F(Collection, WaitsUntilTheClusterCanStoreIt) {
  keyspace_options options{collection_support::refused};
  x.settings().options = &options;
  EXPECT_NE(run({"hset", "h", "f", "v"}).text.find("finish the upgrade"), std::string::npos);
  EXPECT_EQ(run({"setrange", "s", "1000000", "x"}), reply::integer(1'000'001));
  protocol::by_format<protocol::format_state> formats;
  x.settings().formats = &formats;
  options.collections = formats[protocol::stored_format::collections].support = collection_support::on_request;
  send({{{"hset", "h", "f", "v"}}, false, {}});
  EXPECT_TRUE(commit().at(0).refused);
  EXPECT_TRUE(x.take_tally().wants_format[protocol::stored_format::collections]);
  EXPECT_EQ(run({"append", "s", "y"}), reply::integer(1'000'002));
  ASSERT_EQ(store.keys().size(), 1U);
  EXPECT_FALSE(protocol::decode_lww(store.keys().at("s"))->head_type) << "released versions can read all of it";
}

TEST_F(Collection, OfChunksHoldsALargeStringThatIsChangedInPart) {
  std::string value(2'000'000, 'x');
  run({"set", "s", value});
  EXPECT_LE(pages_read({"setrange", "s", "1500000", "y"}), 4);
  EXPECT_EQ(pages_read({"expire", "s", "100"}) + pages_read({"strlen", "s"}), 0);
  value[1'500'000] = 'y';
  EXPECT_TRUE(run({"get", "s"}).text == value);
  EXPECT_EQ(run({"ttl", "s"}), reply::integer(100));
}

} // namespace
} // namespace crema::commands::collections_test
