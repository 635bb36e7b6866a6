#include "commands/table.hpp"
#include "tests/commands/random_commands.hpp"
#include "tests/commands/redis_process.hpp"

#include <gtest/gtest.h>

#include <chrono>
#include <cstdlib>
#include <map>
#include <string>

namespace crema::commands::commands_test {
namespace {

struct memory final : stored_keys {
  std::optional<entry> read(const std::string& key) override {
    auto found = keys.find(key);
    return found != keys.end() ? std::optional{found->second} : std::nullopt;
  }
  void apply(const std::map<std::string, std::optional<entry>>& changes) {
    for (const auto& [key, x] : changes)
      if (x)
        keys[key] = *x;
      else
        keys.erase(key);
  }
  reply run(const arguments& args, uint64_t now_ms) {
    keyspace changes{*this, now_ms};
    auto result = commands::run(args, changes);
    apply(changes.take());
    return result;
  }
  std::map<std::string, entry> keys;
};

uint64_t now_ms() {
  auto now = std::chrono::system_clock::now().time_since_epoch();
  return static_cast<uint64_t>(std::chrono::duration_cast<std::chrono::milliseconds>(now).count());
}

bool tells_time(const std::string& command) {
  return command == "ttl" || command == "pttl" || command == "expiretime" || command == "pexpiretime";
}

TEST(StrongCommands, AnswerAsRedisDoes) {
  redis_process redis{newer_server("redis74").value_or("redis-server")};
  if (!redis.connected())
    return;
  constexpr int commands = 20'000;
  constexpr int64_t late = 30'000; // Redis counts relative times from when it gets the command.
  const auto* wanted = std::getenv("CREMA_SEED");
  auto seed = static_cast<uint32_t>(wanted != nullptr ? std::stoul(wanted) : 1);
  SCOPED_TRACE("CREMA_SEED=" + std::to_string(seed));
  memory store;
  random_commands random{seed, now_ms()};
  std::string before;
  auto is_7_0 = redis.is_7_0();
  for (int i = 0; i < commands && !HasFailure(); ++i) {
    auto args = random.next();
    auto expected = redis.ask(args);
    auto got = store.run(args, now_ms());
    if (got.what == reply::kind::map)
      got.what = reply::kind::array; // As in RESP2.
    auto same_time = tells_time(args.front()) && got.what == expected.what && got.number > 0 &&
                     std::abs(got.number - expected.number) < late;
    // Redis 7.0 does not check a range of bits if there are no bits in it.
    auto is_stricter = is_7_0 && (args[0] == "bitcount" || args[0] == "bitpos") && got.what == reply::kind::error &&
                       expected.what == reply::kind::integer && expected.number <= 0;
    if (!same_time && !is_stricter) {
      EXPECT_EQ(got, expected) << testing::PrintToString(args) << "\nafter" << before;
    }
    before = before.substr(before.size() > 2000 ? before.size() - 2000 : 0) + "\n" + testing::PrintToString(args);
  }
}

class StrongKeys : public testing::Test {
protected:
  reply run(const arguments& args) { return store.run(args, now); }

  memory store;
  uint64_t now = 1'000'000;
};

TEST_F(StrongKeys, GoWhenTheirTimeHasCome) {
  run({"SET", "k", "v", "PX", "500"});
  EXPECT_EQ(run({"PTTL", "k"}), reply::integer(500));
  now += 499;
  EXPECT_EQ(run({"GET", "k"}), reply::bulk("v"));
  EXPECT_EQ(run({"APPEND", "k", "w"}), reply::integer(2)) << "the expiry stays";
  now += 1;
  EXPECT_EQ(run({"GET", "k"}), reply{});
  EXPECT_EQ(run({"SET", "k", "x", "KEEPTTL"}), reply::status("OK"));
  EXPECT_EQ(run({"TTL", "k"}), reply::integer(-1)) << "of a key that had gone nothing is kept";
  run({"SET", "k", "x", "PXAT", "9223372036854775807"});
  EXPECT_EQ(run({"EXPIRETIME", "k"}), reply::integer(9223372036854776)) << "rounded, however far away";
}

TEST_F(StrongKeys, AreComparedAndSetInOneStep) {
  EXPECT_EQ(run({"KV.CAS", "k", "", "v"}), reply{}) << "a key that is not there holds nothing to compare with";
  run({"SET", "k", "1", "EX", "100"});
  EXPECT_EQ(run({"KV.CAS", "k", "2", "3"}), reply{});
  EXPECT_EQ(run({"kv.cas", "k", "1", "3"}), reply::status("OK"));
  EXPECT_EQ(run({"GET", "k"}), reply::bulk("3"));
  EXPECT_EQ(run({"TTL", "k"}), reply::integer(100));
}

TEST_F(StrongKeys, NeverHoldMoreThanAValueMay) {
  std::string most(value_bytes_max, 'x');
  run({"SET", "k", most});
  EXPECT_EQ(run({"APPEND", "k", "y"}).what, reply::kind::error);
  EXPECT_EQ(run({"SETRANGE", "j", std::to_string(value_bytes_max), "y"}).what, reply::kind::error);
  EXPECT_EQ(run({"SETBIT", "j", std::to_string(value_bytes_max * 8), "1"}).what, reply::kind::error);
  EXPECT_EQ(run({"STRLEN", "k"}), reply::integer(value_bytes_max));
  EXPECT_EQ(run({"EXISTS", "j"}), reply::integer(0));
}

TEST_F(StrongKeys, AreComparedByLcsUpToALimit) {
  run({"MSET", "a", std::string(4096, 'x'), "b", std::string(4096, 'x')});
  EXPECT_EQ(run({"LCS", "a", "b", "LEN"}), reply::integer(4096));
  run({"APPEND", "a", "x"});
  EXPECT_EQ(run({"LCS", "a", "b", "LEN"}).text.substr(0, 7), "TOOBIG ");
}

TEST_F(StrongKeys, OfAnotherTypeAreRefusedByStringCommands) {
  store.keys["k"] = entry{"", 0, value_type::hash};
  for (const arguments& args : std::vector<arguments>{
           {"GET", "k"}, {"INCR", "k"}, {"APPEND", "k", "x"}, {"GETBIT", "k", "0"}, {"SET", "k", "v", "GET"}})
    EXPECT_EQ(run(args).text.substr(0, 10), "WRONGTYPE ") << args[0];
  EXPECT_EQ(run({"TYPE", "k"}), reply::status("hash"));
  EXPECT_EQ(run({"MGET", "k"}), reply::array({reply{}}));
  EXPECT_EQ(run({"SET", "k", "v"}), reply::ok());
  EXPECT_EQ(run({"TYPE", "k"}), reply::status("string"));
}

TEST_F(StrongKeys, ChangeTogetherOrNotAtAll) {
  run({"SET", "a", "1"});
  keyspace changes{store, now};
  commands::run({"INCR", "a"}, changes);
  commands::run({"RENAME", "a", "b"}, changes);
  EXPECT_EQ(commands::run({"GET", "b"}, changes), reply::bulk("2")) << "each sees what those before did";
  EXPECT_EQ(run({"GET", "a"}), reply::bulk("1")) << "nobody else does";
  auto all = changes.take();
  EXPECT_EQ(all, (std::map<std::string, std::optional<entry>>{{"a", std::nullopt}, {"b", entry{"2"}}}));
}

TEST_F(StrongKeys, ThatAreOnlyReadDoNotChange) {
  run({"SET", "a", "1"});
  keyspace changes{store, now};
  for (const arguments& args :
       std::vector<arguments>{{"GET", "a"}, {"GETEX", "a"}, {"SET", "a", "2", "NX"}, {"DEL", "b"}})
    commands::run(args, changes);
  EXPECT_TRUE(changes.take().empty());
}

} // namespace
} // namespace crema::commands::commands_test
