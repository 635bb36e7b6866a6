// Connections in a causal bucket: what they tell the node of what they have seen, and in which order they ask.
#include "dialogue.hpp"

#include "gateway/dispatch/multi_key_command.hpp"

#include <gtest/gtest.h>

#include <algorithm>
#include <array>
#include <random>
#include <sstream>

namespace crema::gateway::resp::session_test {
namespace {

using kind = client_request::kind;

options with_feed() {
  auto opts = test_options();
  config::bucket_config feed;
  feed.name = "feed";
  feed.id = feed.db = 2;
  feed.mode = *protocol::mode_named("causal");
  opts.cluster_now.buckets.push_back(feed);
  return opts;
}

struct Sessions : testing::Test {
  Sessions() { d.call({"SELECT", "feed"}); }
  static vnode_id of(const std::string& key) { return {2, protocol::partition_of(key, 16)}; }
  static std::string past_with(const std::string& key, uint64_t counter) {
    protocol::past seen;
    seen.add(of(key), key, {9, counter}, counter);
    return seen.encode();
  }
  static client_reply reply(std::string value, timestamp time, std::string past = {}) {
    auto r = value_reply(std::move(value));
    r.latest = time;
    r.past = std::move(past);
    return r;
  }
  /// Its past is empty: all owners had what its writer had seen. Writes up to time 10 are settled.
  static client_reply read_at(uint64_t moment, timestamp written) {
    auto r = reply(std::to_string(written), written);
    r.mark = {written, written, 10, moment};
    return r;
  }
  static bool wants(const client_request& r, uint64_t counter) {
    auto known = protocol::past::decode(r.seen.of_key);
    return known && known->of_key(of(r.key), r.key).contains({9, counter});
  }
  dialogue d{with_feed()};
};

TEST_F(Sessions, TakeAlongWhatTheyHaveSeen) {
  d.send({"GET", "answer"});
  d.answer(0, reply("42", 50, past_with("question", 7)));
  d.send({"GET", "question"});
  EXPECT_TRUE(wants(d.port.open.at(0).request, 7));
  d.answer(0, reply("why?", 40));
  d.send({"SET", "comment", "!"});
  EXPECT_EQ(d.port.open.at(0).request.seen.latest, 50U);
  EXPECT_EQ(d.port.open.at(0).request.seen.past, past_with("question", 7));
}

TEST_F(Sessions, WriteAfterAllThatWasAskedBefore) {
  d.send({"GET", "a"});
  d.send({"SET", "b", "1"});
  ASSERT_EQ(d.port.open.size(), 1U);
  d.answer(0, reply("A", 5, past_with("a", 1)));
  d.send({"SET", "c", "1"});
  ASSERT_EQ(d.port.open.size(), 1U) << "c comes too late to join the chain of b";
  EXPECT_EQ(d.port.open.at(0).request.seen.past, past_with("a", 1));
  d.answer(0, reply("", 6, past_with("b", 2)));
  ASSERT_EQ(d.port.open.size(), 1U);
  EXPECT_NE(d.port.open.at(0).request.seen.past, past_with("a", 1)) << "who sees c is to see b";
}

TEST_F(Sessions, ChainTheWritesOfOnePipeline) {
  auto follows = [this] {
    std::string all;
    for (const auto& x : d.port.open)
      all += x.request.seen.follows ? "+" : "|";
    while (!d.port.open.empty())
      d.answer(0, reply("", 1));
    return all;
  };
  EXPECT_EQ((d.send_bytes("SET a 1\r\nDEL b\r\nSETEX c 9 1\r\nGET d\r\n"), follows()), "|++|");
  EXPECT_EQ((d.send_bytes("SET a 1\r\nSET b 1\r\nSET a 2\r\n"), follows()), "|+") << "the same key waits";
  EXPECT_EQ((d.send_bytes("SET a 1\r\nGET b\r\nSET c 1\r\n"), follows()), "||") << "c depends on what is read";
  EXPECT_EQ((d.send_bytes("SET a 1\r\nDEL b c\r\n"), follows()), "|");
  std::string many;
  for (int i = 0; i < 20; ++i)
    many += encoded({"SET", std::to_string(i), "v"});
  EXPECT_EQ((d.send_bytes(many), follows()), "|" + std::string(15, '+'));
  d.heard();
  EXPECT_TRUE(d.talk.idle());
}

TEST_F(Sessions, AskAgainForWhatAnEarlierAnswerShowsToBeOutdated) {
  d.send({"GET", "answer"});
  d.send({"GET", "question"});
  d.send({"GET", "other"});
  ASSERT_EQ(d.port.open.size(), 3U) << "they run concurrently";
  d.answer(1, reply("", 0)); // No question yet.
  d.answer(0, reply("42", 50, past_with("question", 7)));
  ASSERT_EQ(d.port.open.size(), 2U);
  EXPECT_EQ(d.port.open.at(1).request.key, "question");
  EXPECT_TRUE(wants(d.port.open.at(1).request, 7));
  d.answer(0, reply("o", 1));
  EXPECT_EQ(d.heard(), "$2\r\n42\r\n");
  d.answer(0, reply("why?", 40));
  EXPECT_EQ(d.heard(), "$4\r\nwhy?\r\n$1\r\no\r\n");
  EXPECT_TRUE(d.talk.idle());
}

TEST_F(Sessions, DropAnAnswerThatWasOnItsWayThen) {
  d.send({"GET", "answer"});
  d.send({"GET", "question"});
  d.answer(0, reply("42", 50, past_with("question", 7)));
  ASSERT_EQ(d.port.open.size(), 1U);
  d.answer(0, reply("an older one", 3));
  ASSERT_EQ(d.port.open.size(), 1U) << "asked again";
  EXPECT_TRUE(wants(d.port.open.at(0).request, 7));
  d.answer(0, reply("why?", 40));
  EXPECT_EQ(d.heard(), "$2\r\n42\r\n$4\r\nwhy?\r\n");
}

TEST_F(Sessions, GetOneAnswerAboutSeveralKeysThatAgreesWithItself) {
  d.send({"MGET", "question", "answer"});
  ASSERT_EQ(d.port.open.size(), 2U);
  d.answer(0, reply("an older one", 3));
  d.answer(0, reply("42", 50, past_with("question", 7)));
  ASSERT_EQ(d.port.open.size(), 1U);
  EXPECT_EQ(d.heard(), "");
  d.answer(0, reply("why?", 40));
  EXPECT_EQ(d.heard(), "*2\r\n$4\r\nwhy?\r\n$2\r\n42\r\n");
  d.send({"EXISTS", "a", "b", "b"});
  for (int i = 0; i < 3; ++i)
    d.answer(0, i == 0 ? client_reply{} : reply("", 1));
  EXPECT_EQ(d.heard(), ":2\r\n");
}

TEST_F(Sessions, ReadEachOfManyKeysTwiceAtMostIfAllShowOnePartitionsWrites) {
  constexpr size_t keys = 600;
  std::string command = "MGET";
  for (size_t i = 0; i < keys; ++i)
    command += " {tag}" + std::to_string(i);
  d.send_bytes(command + "\r\n");
  size_t reads = 0;
  for (; !d.port.open.empty(); ++reads) {
    auto key = d.port.open[0].request.key;
    auto counter = std::stoul(key.substr(5)) + 1;
    protocol::past writers; // Too many to keep their keys.
    for (auto earlier = counter - std::min<size_t>(counter - 1, 40); earlier <= counter; ++earlier)
      writers.add(of(key), "{tag}" + std::to_string(earlier - 1), {9, earlier}, 20 + earlier);
    auto r = read_at(reads + 1, 20 + counter);
    r.past = writers.encode();
    d.answer(0, std::move(r));
  }
  EXPECT_EQ(d.heard().substr(0, 6), "*600\r\n");
  EXPECT_LE(reads, 2 * keys);
}

TEST_F(Sessions, CompareVeryManyReadsInSteps) {
  std::vector<std::string> command(arguments_locked_max + 1, "other");
  command.front() = "MGET";
  command.insert(command.end(), {"question", "answer"});
  d.send(command);
  size_t steps = 0;
  while (!d.talk.nothing_in_flight() && steps < 10) {
    if (d.port.open.empty()) {
      auto pause = d.port.take_question();
      d.talk.on_reply(pause.sequence, pause.part, {});
      ++steps;
    } else if (const auto& asked = d.port.open[0].request; asked.key == "question") {
      d.answer(0, wants(asked, 7) ? reply("why?", 40) : reply("an older one", 3));
    } else {
      d.answer(0, asked.key == "answer" ? reply("42", 50, past_with("question", 7)) : client_reply{});
    }
  }
  EXPECT_EQ(steps, 3U) << "one in each of two rounds, and one while the reads are freed";
  EXPECT_NE(d.heard().find("$-1\r\n$4\r\nwhy?\r\n$2\r\n42\r\n"), std::string::npos);
}

TEST_F(Sessions, WriteAllKeysOfOneCommandWithThePastBeforeIt) {
  std::string command = "MSET";
  for (size_t i = 0; i <= keys_in_flight_max; ++i)
    command += " k" + std::to_string(i) + " v";
  d.send_bytes(command + "\r\n");
  d.answer(0, reply("", 6, past_with("k0", 1)));
  ASSERT_EQ(d.port.open.size(), keys_in_flight_max);
  EXPECT_EQ(d.port.open.back().request.seen.past, "");
}

TEST_F(Sessions, AskAgainForWhatWasReadBesideARecentWrite) {
  for (const auto* key : {"answer", "question", "with it"})
    d.send({"GET", key});
  d.answer(1, read_at(1, 5));
  d.answer(0, read_at(2, 21));
  d.answer(0, read_at(2, 6));
  ASSERT_EQ(d.port.open.size(), 1U);
  EXPECT_EQ(d.port.open[0].request.key, "question");
  d.answer(0, read_at(3, 5));
  EXPECT_EQ(d.heard(), "$2\r\n21\r\n$1\r\n5\r\n$1\r\n6\r\n");
}

TEST_F(Sessions, ReadSeveralKeysUntilAllButOneStayAsTheyAre) {
  d.send({"MGET", "calm", "hot"});
  uint64_t moment = 0;
  for (timestamp written : {20U, 21U, 20U, 22U, 20U})
    d.answer(0, read_at(++moment, written));
  EXPECT_EQ(d.heard(), "*2\r\n$2\r\n20\r\n$2\r\n22\r\n");
  d.send({"MGET", "hot", "as hot"});
  std::vector<uint32_t> pauses;
  for (; !d.port.open.empty(); ++moment) {
    pauses.push_back(d.port.open[0].request.seen.pause_ms);
    d.answer(0, read_at(moment, 30 + moment));
  }
  EXPECT_EQ(pauses.at(5), 0U);
  EXPECT_EQ(pauses.back(), 128U) << "writers are asked to wait";
  EXPECT_EQ(d.heard().substr(0, 27), "-CAUSALWAIT the keys change");
}

/// One writer goes round the keys, so a value depends on the three before it. Replicas read at any moment.
TEST_F(Sessions, NeverShowAValueWithoutThoseBeforeIt) {
  std::array<timestamp, 4> keys{20, 21, 22, 23};
  timestamp last = 23;
  uint64_t moment = 1;
  for (uint32_t seed = 0; seed < 2000; ++seed) {
    std::mt19937 random{seed};
    size_t together = seed % 2 == 0 ? 0 : 3;
    if (together > 0)
      d.send({"MGET", "3", "0", "1"});
    for (int i = 0; i < 4; ++i)
      d.send({"GET", std::to_string(random() % 4)});
    std::vector<std::optional<client_reply>> read; // Of those that are open.
    while (!d.port.open.empty()) {
      read.resize(d.port.open.size());
      auto i = random() % read.size();
      auto is_paused = [](const auto& x) { return x.request.seen.pause_ms > 0; };
      if (random() % 5 == 0 && std::none_of(d.port.open.begin(), d.port.open.end(), is_paused)) {
        ++moment;
        ++last;
        keys[last % 4] = last;
      } else if (!read[i]) {
        read[i] = read_at(moment += random() % 2, keys[std::stoul(d.port.open[i].request.key)]);
      } else {
        d.answer(i, *read[i]);
        read.erase(read.begin() + static_cast<ptrdiff_t>(i));
      }
    }
    std::vector<timestamp> shown;
    std::istringstream lines{d.heard()};
    for (std::string line; lines >> line;)
      if (line[0] != '*' && line[0] != '$')
        shown.push_back(std::stoul(line));
    ASSERT_EQ(shown.size(), together + 4) << "seed " << seed;
    for (size_t i = 0; i < shown.size(); ++i)
      for (size_t seen = 0; seen < std::max(i, together); ++seen)
        ASSERT_GT(shown[i] + 4, shown[seen]) << "seed " << seed;
  }
}

TEST_F(Sessions, MoveBetweenConnections) {
  d.send({"GET", "answer"});
  d.answer(0, reply("42", 50, past_with("question", 7)));
  d.heard();
  auto told = d.call({"KV.SESSION", "TOKEN"});
  auto token = told.substr(told.find("cs1"), told.size() - told.find("cs1") - 2);
  dialogue other{with_feed()};
  other.call({"SELECT", "feed"});
  EXPECT_EQ(other.call({"KV.SESSION", "RESUME", token}), "+OK\r\n");
  other.send({"GET", "question"});
  EXPECT_TRUE(wants(other.port.open.at(0).request, 7));
  other.answer(0, error_reply(errc::unseen, "waited 1000 ms"));
  EXPECT_EQ(other.heard(), "-CAUSALWAIT waited 1000 ms\r\n");
  EXPECT_EQ(other.call({"KV.SESSION", "RESET"}), "+OK\r\n");
  other.send({"GET", "question"});
  EXPECT_EQ(other.port.open.at(0).request.seen.of_key, "");
  EXPECT_EQ(d.call({"KV.SESSION", "RESUME", token.substr(0, 20)}).substr(0, 28), "-ERR invalid session token: ");
  EXPECT_EQ(d.call({"KV.SESSION", "RESUME"}), "-ERR wrong number of arguments for 'kv.session|resume' command\r\n");
}

TEST_F(Sessions, MergeAllTokensOrNone) {
  auto token_with = [](const std::string& key, uint64_t counter) {
    protocol::causal::session session;
    session.take(counter, past_with(key, counter));
    return session.token({"test"});
  };
  auto depends_on = [this](const std::string& key, uint64_t counter) {
    d.send({"GET", key});
    auto does = wants(d.port.open.at(0).request, counter);
    d.answer(0, error_reply(errc::unseen, "waited"));
    d.heard();
    return does;
  };
  d.call({"KV.SESSION", "RESUME", token_with("own", 1)});
  EXPECT_EQ(d.call({"KV.SESSION", "MERGE", token_with("a", 2), "cs1!"}),
            "-ERR invalid session token: not base64url without padding (token 2 of 2)\r\n");
  EXPECT_FALSE(depends_on("a", 2));
  EXPECT_EQ(d.call({"KV.SESSION", "MERGE", token_with("b", 9), token_with("a", 2)}), "+OK\r\n");
  EXPECT_TRUE(depends_on("own", 1));
  EXPECT_TRUE(depends_on("a", 2));
  EXPECT_TRUE(depends_on("b", 9));
  d.send({"SET", "k", "v"});
  EXPECT_EQ(d.port.open.at(0).request.seen.latest, 9U);
}

TEST_F(Sessions, RefuseAMergeOfNoToken) {
  EXPECT_EQ(d.call({"KV.SESSION", "MERGE"}), "-ERR wrong number of arguments for 'kv.session|merge' command\r\n");
}

TEST(RestoredClusters, TellATokenThatKnowsMore) {
  auto opts = with_feed();
  test_facts::of(opts).restore = protocol::restored_data{100, 200};
  dialogue d{opts};
  protocol::causal::session session;
  session.take(150, {});
  EXPECT_EQ(d.call({"KV.SESSION", "RESUME", session.token({"test"})}).substr(0, 12), "-CAUSALLOST ");
  auto lost = session.token({"test"});
  session.take(250, {});
  EXPECT_EQ(d.call({"KV.SESSION", "MERGE", session.token({"test"}), lost}).substr(0, 12), "-CAUSALLOST ");
  EXPECT_EQ(d.call({"KV.SESSION", "RESUME", session.token({"test"})}), "+OK\r\n");
}

} // namespace
} // namespace crema::gateway::resp::session_test
