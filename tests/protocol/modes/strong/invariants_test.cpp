// A caller's bug stops the process. Input from a peer or a disk never does.
#include "tests/protocol/modes/strong/three_replicas.hpp"
#include "tests/protocol/modes/strong/transactions/sharded_bucket.hpp"

#include <gtest/gtest.h>

#include <random>

namespace crema::protocol::strong::invariants_test {
namespace {

using step = transaction_message::kind;
constexpr node_id first{0}, second{1}, third{2};

void send_nothing(node_id /*to*/, const log_message& /*m*/) {}

log_message entry_after(position after, position at) {
  log_message m;
  m.what = log_message::kind::entries;
  m.after = after;
  m.entries.emplace_back().at = at;
  return m;
}

request write_to(partition_id one, partition_id other) {
  return {{{"mset", sharded_bucket::key_at(one), "new", sharded_bucket::key_at(other), "new"}}, false, {}};
}

struct TrimmedLog : testing::Test {
  TrimmedLog() {
    for (uint64_t index = 1; index <= 3; ++index)
      copy.append({{2, index}, {}, {}});
    copy.trim({2, 2});
    copy.place_in({});
  }

  memory_log_store store;
  log_copy copy{store, {}, true, {}};
};

TEST(StrongDeathTest, ALogNeitherGoesBackNorSkipsAnEntry) {
  log_runs runs;
  runs.extend({2, 5});
  EXPECT_DEATH(runs.extend({2, 5}), "Assertion");
  EXPECT_DEATH(runs.cut({2, 6}), "Assertion");
  memory_log_store store;
  log_copy copy{store, {}, true, {}};
  EXPECT_DEATH(copy.append({{1, 2}, {}, {}}), "Assertion");
}

TEST(StrongDeathTest, AnAttemptThatWaitsForALockCannotPrepare) {
  lock_table locks;
  lock_table::owner waiter{{}, {0, 1, 1}};
  locks.request(waiter, {{"key"}}, true);
  EXPECT_DEATH(locks.prepare(waiter, {}), "Assertion");
}

TEST_F(TrimmedLog, RefusesAnEntryThatIsNotTheNextOne) {
  for (position at : {position{2, 3}, {2, 5}, {1, 1}, {3, 0}, {3, 2}})
    EXPECT_FALSE(copy.take_entries(entry_after({2, 3}, at)));
  EXPECT_TRUE(copy.take_entries(entry_after({2, 3}, {3, 1})));
}

TEST_F(TrimmedLog, RefusesToRollBackATrimmedEntry) {
  log_message page;
  page.after = {2, 1};
  EXPECT_FALSE(copy.take_states(page));
  EXPECT_EQ(copy.last(), (position{2, 3}));
}

TEST_F(TrimmedLog, RefusesAFullCopyWhoseLogHasNoPosition) {
  byte_reader all_forgotten{std::string_view{"\0\0", 2}};
  log_message page;
  page.runs = log_runs::decode(all_forgotten).value_or(log_runs{});
  page.at.emplace();
  page.range.emplace();
  EXPECT_FALSE(copy.take_states(page));
  EXPECT_TRUE(copy.whole());
}

TEST_F(TrimmedLog, LoadsADamagedStateAsAConsistentOne) {
  auto saved = store.saved();
  for (size_t bit = 0; bit < 8 * saved.size(); ++bit) {
    auto damaged = saved;
    damaged[bit / 8] = static_cast<char>(damaged[bit / 8] ^ (1 << bit % 8));
    memory_log_store disk;
    byte_reader in{std::string_view{damaged}.substr(1)};
    disk.log(log_runs::decode(in).value_or(log_runs{}).last(), {});
    log_copy loaded{disk, damaged, false, {}};
    EXPECT_TRUE(loaded.runs().contains(loaded.trimmed())) << "bit " << bit;
  }
}

TEST(StrayInput, AnIndexThatCouldOverflowDoesNotDecode) {
  log_runs runs;
  runs.extend({1, UINT64_MAX});
  std::string bytes;
  byte_writer out{bytes};
  runs.encode(out);
  byte_reader in{bytes};
  EXPECT_FALSE(log_runs::decode(in));
}

TEST(StrayInput, AReplicaWithAnEntryOfALaterTermHandsOver) {
  three_replicas all;
  all.name(first, {first, second, third});
  all[second].on_message(first, entry_after(all[second].copy().last(), {9, 1}), {}, send_nothing);
  all.name(second, {second, third});
  EXPECT_EQ(all[second].leading(), nullptr);
  EXPECT_EQ(all.wanted_roles().primary, third);
}

TEST(StrayInput, NoReplicaLeadsWithoutATerm) {
  three_replicas all;
  all[first].on_ring({{1, 0, first, {first}}, {first}, {first}, first}, {});
  EXPECT_EQ(all[first].leading(), nullptr);
}

TEST(StrayInput, AnAnswerOfTheWrongKindIsIgnored) {
  sharded_bucket bucket;
  bucket.holds = [&bucket](transaction_message m) {
    if (m.what == step::lock || m.what == step::prepare) {
      m.what = m.what == step::lock ? step::vote : step::granted;
      bucket.primary_of(0).on_transaction(std::move(m), {});
    }
    return false;
  };
  EXPECT_EQ(bucket.run(write_to(0, 1)).text, "OK");
  EXPECT_EQ(bucket.run({"get", sharded_bucket::key_at(1)}, 1).text, "new");
}

TEST(StrayInput, ACallBeforeTheAnswerToTheLastOneIsIgnored) {
  sharded_bucket bucket;
  auto& callee = bucket.primary_of(1);
  attempt_id id{0, 1, 1};
  position grant{1, 1};
  callee.on_transaction({step::lock, id, 1, 1}, {});
  callee.on_transaction({step::prepare, id, 1, 2, grant}, {});
  bucket.settle();
  EXPECT_TRUE(callee.locks().holds(id, grant));
  EXPECT_TRUE(bucket.parts[1].x.copy().transactions().by_name().empty());
}

/// Most positions are near the end of the receiver's log, so that many messages are accepted.
log_message arbitrary_message(std::mt19937& random, position last, uint64_t round) {
  auto near = [&random](position x) {
    return std::array<position, 6>{
        x, x, {x.term, x.index + 1}, {x.term + 1, 1}, {x.term, x.index / 2}, {random() % 4, random() % 4}}
        .at(random() % 6);
  };
  log_message m;
  m.what = static_cast<log_message::kind>(random() % (random() % 4 == 0 ? 13 : 5));
  m.round = round;
  m.page = random() % 2;
  m.takes_numbered_pages = random() % 2 == 0;
  m.until = near(last);
  auto at = m.after = near(last);
  if (random() % 4 != 0)
    m.at = near(last);
  if (random() % 4 == 0)
    m.range = key_range{{}, {}, random() % 2 == 0};
  if (auto end = near(last); end.term != 0 && end.index != 0)
    m.runs.extend(end);
  for (auto left = random() % 3; left > 0; --left) {
    at = near(at);
    m.entries.push_back({at, {{"key", {}}}, {}});
    m.records.push_back({at, encode_record(m.entries.back())});
  }
  return m;
}

TEST(StrayInput, ArbitraryLogMessagesStopNoReplica) {
  size_t moves = 0;
  for (uint32_t seed = 0; seed < 200; ++seed) {
    std::mt19937 random{seed};
    auto any_node = [&random] { return std::array{first, second, third}.at(random() % 3); };
    three_replicas all;
    uint64_t round = 0;
    all.loses = [&](const three_replicas::message& m) {
      round = m.what.round;
      return random() % 8 == 0;
    };
    for (int i = 0; i < 100; ++i) {
      if (auto next = any_node(); i % 20 == 0)
        all.name(next, {next, any_node()});
      auto& receiver = all[any_node()];
      auto before = receiver.copy().last();
      auto m = arbitrary_message(random, before, round);
      receiver.on_message(receiver.leading() != nullptr ? any_node() : receiver.roles().primary, m, {}, send_nothing);
      moves += receiver.copy().last() != before ? 1 : 0;
      if (random() % 4 == 0 && all[receiver.roles().primary].leading() != nullptr)
        all.ask({"incr", "key"});
      if (random() % 4 == 0)
        all.pass(std::chrono::milliseconds{400});
    }
  }
  EXPECT_GT(moves, 100U);
}

/// The messages are altered copies of recent ones, so that they name running attempts and valid grants.
TEST(StrayInput, ArbitraryTransactionMessagesStopNoPrimary) {
  size_t replies = 0;
  for (uint32_t seed = 0; seed < 200; ++seed) {
    std::mt19937 random{seed};
    auto any_partition = [&random] { return static_cast<partition_id>(random() % sharded_bucket::partitions); };
    sharded_bucket bucket;
    transaction_outbox seen;
    bucket.holds = [&](const transaction_message& sent) {
      seen.push_back(sent);
      if (seen.size() > 200)
        return false;
      auto m = seen[seen.size() - 1 - random() % std::min<size_t>(seen.size(), 4)];
      if (random() % 4 != 0) {
        m.what = static_cast<step>(random() % (static_cast<unsigned>(step::ask) + 1));
        m.data = std::string{};
        m.participant = random() % 4 == 0 ? any_partition() : m.participant;
      }
      m.sequence += random() % 2;
      m.locks.shared = random() % 4 == 0;
      m.locks.whole_partition = random() % 8 == 0;
      auto& receiver = bucket.primary_of(m.receiver());
      receiver.on_transaction(std::move(m), bucket.parts[0].now);
      return random() % 8 == 0;
    };
    for (int i = 0; i < 10; ++i) {
      auto home = any_partition();
      bucket.send(write_to(home, any_partition()), home);
      if (i % 2 == 0)
        continue;
      bucket.settle();
      for (auto& x : bucket.parts) {
        x.now += std::chrono::seconds{1};
        random() % 16 == 0 ? x.lead() : x.x.on_time(x.now, {});
      }
    }
    replies += bucket.replies.size();
  }
  EXPECT_GT(replies, 500U);
}

TEST(DrainedPrimary, HandsOverToAnOwnerAndNotBackToTheFormerOne) {
  three_replicas all;
  all.next_owners = {second, third};
  all.name(second, {first, second, third});
  all.pass(std::chrono::seconds{1});
  EXPECT_EQ(all[second].proposed_roles(true, second, {})->primary, third);
}

} // namespace
} // namespace crema::protocol::strong::invariants_test
