// A source and the partitions of its target, each with one replica, joined by a network that repeats and reorders.
#include "protocol/modes/strong/sharding/copy_source.hpp"

#include "protocol/modes/strong/blocking/awaited_notes.hpp"
#include "tests/protocol/modes/strong/lone_primary.hpp"

#include <gtest/gtest.h>

#include <algorithm>
#include <random>

namespace crema::protocol::strong::copy_source_test {
namespace {

using namespace std::chrono_literals;
using step_kind = sharding_step::kind;

class sharding {
public:
  static constexpr uint32_t shards = 4;
  static constexpr bucket_id target_id = 7;

  explicit sharding(uint64_t seed = 1) : random(seed) {
    for (auto& x : targets)
      place(x, bucket_stage::filling);
  }

  static void place(lone_primary& x, bucket_stage stage, std::optional<sharding_order> order = {}) {
    auto self = lone_primary::self;
    partition_place place{x.x.roles(), {self}, {self}, self};
    place.stage = stage;
    place.sharding = order;
    x.x.on_ring(place, x.now);
  }

  void publish(bool paused = false) {
    place(source, bucket_stage::serving, {{++epoch_, 0, target_id, shards, paused}});
  }
  copy_source& copy() const { return *source.x.sharding(); }
  bool is_held() const { return !source.x.leading()->may_begin(source.now); }
  bool wants(step_kind what) const { return copy().wanted_step() && copy().wanted_step()->what == what; }

  /// Ten milliseconds, in which each message arrives with this probability.
  void advance(double arrival = 1) {
    source.now += 10ms;
    source.tick();
    exchange(arrival);
  }

  /// The source sends its batches and gets the answers.
  void exchange(double arrival = 1) {
    source.x.follow_sharding(source.now);
    if (copy().has_work(source.now))
      copy().step(source.x.leading()->open().pages().has_garbage(), source.now, [this](auto shard, auto& batch) {
        batch.term = targets[shard].x.roles().term;
        in_flight.emplace_back(shard, to_log_message(batch));
      });
    for (auto& [shard, m] : std::exchange(in_flight, {})) {
      auto arrives = std::bernoulli_distribution{arrival}(random);
      if (arrives)
        deliver(shard, m);
      if (!arrives || (arrival < 1 && random() % 4 == 0))
        in_flight.emplace_back(shard, std::move(m));
    }
    source.x.follow_sharding(source.now);
  }

  void deliver(partition_id shard, const log_message& m) {
    auto& x = targets[shard];
    auto& copies = x.x.leading()->copies();
    for (copies.on_batch(copy_batch_in(m)); copies.has_work(); x.commit())
      copies.step();
    x.tick();
    if (auto answer = copies.take_answer()) {
      answer->from = {target_id, shard};
      copy().on_answer(copy_answer_in(to_log_message(*answer)));
    }
  }

  void finish() {
    for (int i = 0; i < 10'000 && !copy().wanted_step(); ++i)
      advance();
  }

  /// The values, deadlines and pages of a replica, without the stamps of its log and the records of its bookkeeping.
  static std::map<std::string, std::string> content_of(const lone_primary& x) {
    std::map<std::string, std::string> all;
    for (const auto& [name, record] : x.store.keys())
      if (auto key = is_page_name(name) ? std::nullopt : decode_lww(record))
        all[name] = std::to_string(key->expires_at) + " " + std::string{key->value};
      else if (!is_page_filter(name))
        all[name] = decode_page(record).value().body;
    return all;
  }

  void expect_same_content() const {
    std::map<std::string, std::string> all;
    for (partition_id shard = 0; shard < shards; ++shard) {
      EXPECT_EQ(targets[shard].audit().fault, "");
      for (auto& x : content_of(targets[shard])) {
        EXPECT_TRUE(is_page_name(x.first) || protocol::partition_of(x.first, shards) == shard) << x.first;
        EXPECT_TRUE(all.insert(x).second);
      }
    }
    EXPECT_TRUE(all == content_of(source));
  }

  std::mt19937_64 random;
  lone_primary source;
  std::array<lone_primary, shards> targets;
  std::vector<std::pair<partition_id, log_message>> in_flight;

private:
  uint64_t epoch_ = 1;
};

arguments random_change(std::mt19937_64& random) {
  auto key = [&random] { return "k" + std::to_string(random() % 12); };
  auto number = [&random](uint64_t end) { return std::to_string(random() % end); };
  switch (random() % 10) {
  case 0:
    return {"del", key()};
  case 1:
  case 2:
    return {"rename", key(), key()};
  case 3:
    return {"ltrim", key(), number(60), "-1"};
  case 4:
    return {"copy", key(), key(), "replace"};
  case 5:
    return {"lset", key(), number(40), number(1000)};
  default:
    arguments push{"rpush", key()};
    for (auto count = random() % 60; count <= 60; ++count)
      push.push_back("element " + number(1000));
    return push;
  }
}

TEST(CopySource, TheTargetEqualsTheSourceWhateverClientsAndTheNetworkDo) {
  for (uint64_t seed = 1; seed <= 40; ++seed) {
    SCOPED_TRACE("seed=" + std::to_string(seed));
    small_limits limits{seed};
    sharding x{seed};
    for (int i = 0; i < 40; ++i)
      x.source.run(random_change(x.random));
    x.publish();
    for (int i = 0; i < 300 && !x.copy().wanted_step(); ++i) {
      for (auto count = x.random() % 3; count > 0 && !x.is_held(); --count)
        x.source.send({{random_change(x.random)}, false, {}});
      if (x.random() % 50 == 0) {
        auto& target = x.targets[x.random() % sharding::shards];
        target.lead();
        sharding::place(target, bucket_stage::filling);
      }
      x.advance(0.4);
    }
    x.finish();
    ASSERT_TRUE(x.wants(step_kind::switch_over)) << x.copy().wanted_step().value_or(sharding_step{}).why;
    for (const auto& [shard, m] : x.in_flight)
      x.deliver(shard, m);
    x.expect_same_content();
  }
}

TEST(CopySource, EndsAlthoughWritersAreFasterThanTheTarget) {
  sharding x;
  x.source.x.settings().copy_bytes_per_s = 1000;
  for (int i = 0; i < 100; ++i) // The scan would need a quarter of an hour at that rate.
    x.source.run({"set", "{one}" + std::to_string(i) + "-", std::string(10'000, 'v')});
  x.publish();
  size_t writes = 0, held = 0, held_max = 0;
  for (int i = 0; i < 2000 && !x.copy().wanted_step(); ++i) {
    for (int count = 0; count < 30 && !x.is_held(); ++count)
      x.source.send({{{"set", "{one}" + std::to_string(++writes), std::string(10'000, 'v')}}, false, {}});
    x.advance(0.3);
    held = x.is_held() ? held + 1 : 0;
    held_max = std::max(held_max, held);
  }
  EXPECT_TRUE(x.wants(step_kind::switch_over));
  EXPECT_GT(writes, 500U);
  EXPECT_LT(held_max, 100U);
  x.expect_same_content();
}

TEST(CopySource, EndsAlthoughALargeCollectionIsRenamedWithoutPause) {
  sharding x;
  x.source.x.settings().copy_bytes_per_s = 1000;
  for (int i = 0; i < 100; ++i) {
    arguments push{"rpush", "k0"};
    push.resize(102, std::string(1000, 'v'));
    x.source.run(push);
  }
  x.publish();
  int renames = 0, rounds = 0, held = 0;
  for (; rounds < 2000 && !x.copy().wanted_step(); ++rounds) {
    if (auto name = "k" + std::to_string(renames); !x.source.store.read(name).empty())
      x.source.send({{{"rename", name, "k" + std::to_string(++renames)}}, false, {}});
    x.advance();
    held += x.is_held() ? 1 : 0;
  }
  EXPECT_TRUE(x.wants(step_kind::switch_over));
  EXPECT_GT(renames, 2);
  EXPECT_LT(held, 10) << "other requests wait only for the freeze";
  x.expect_same_content();
}

/// A new primary assumes that there is garbage until its first sweep, which writes no entry if it finds none.
TEST(CopySource, EndsInAnIdleDbWhoseScanBeganBeforeTheFirstSweep) {
  for (uint64_t seed = 1; seed <= 20; ++seed) {
    SCOPED_TRACE("seed=" + std::to_string(seed));
    small_limits limits{seed};
    sharding x;
    for (int i = 0; i < 40; ++i)
      x.source.run({"rpush", "k" + std::to_string(i), std::string(5000, 'a'), std::string(5000, 'b')});
    x.source.lead();
    x.publish();
    ASSERT_TRUE(x.source.x.leading()->open().pages().has_garbage());
    for (int i = 0; i < 100; ++i, x.source.now += 1ms)
      x.exchange();
    x.finish();
    ASSERT_TRUE(x.wants(step_kind::switch_over));
    x.expect_same_content();
  }
}

TEST(CopySource, HoldsNobodyForAPartitionThatDoesNotAnswer) {
  sharding x;
  x.source.run({"set", "a", "1"});
  x.publish();
  for (int i = 0; i < 500; ++i) {
    x.advance(0);
    ASSERT_FALSE(x.is_held());
  }
}

TEST(CopySource, OnlyAnotherEpochLiftsTheFreezeOfAProposedSwitch) {
  sharding x;
  x.source.run({"set", "a", "1"});
  x.publish();
  x.finish();
  x.source.now += 1h;
  x.advance();
  request_budget budget;
  EXPECT_FALSE(
      x.source.x.leading()->read_committed({{{"get", "a"}}, false, {}}, x.source.now_ms, x.source.now, budget));
  EXPECT_TRUE(x.is_held() && x.wants(step_kind::switch_over));
  x.publish(true);
  EXPECT_FALSE(x.is_held() || x.copy().wanted_step());
}

TEST(CopySource, KeysExpireInTheTargetOnlyAfterTheSwitch) {
  sharding x;
  x.source.run({"set", "a", "1", "px", "1000"});
  auto& target = x.targets[protocol::partition_of("a", sharding::shards)];
  target.now_ms += 5000;
  x.publish();
  x.finish();
  x.expect_same_content();
  sharding::place(target, bucket_stage::serving);
  target.now_ms += 5000;
  target.tick();
  EXPECT_EQ(target.x.counts()->keys, 0U);
}

TEST(CopySource, FailsIfTheScanMissesAKey) {
  sharding x;
  x.source.run({"mset", "a", "1", "b", "2"});
  x.source.store.put({"a", {}});
  x.publish();
  x.finish();
  EXPECT_TRUE(x.wants(step_kind::fail));
  EXPECT_FALSE(x.is_held());
}

TEST(CopySource, NoKeyThatWasFlushedDuringTheCopySurvivesTheSwitch) {
  for (int keys : {10, 1500}) {
    sharding x;
    for (int i = 0; i < keys; ++i)
      x.source.run({"set", "k" + std::to_string(i), "old"});
    x.publish();
    auto is_empty = [](const lone_primary& target) { return sharding::content_of(target).empty(); };
    for (int i = 0; i < 100 && std::all_of(x.targets.begin(), x.targets.end(), is_empty); ++i)
      x.advance();
    ASSERT_FALSE(x.is_held()) << keys;
    x.source.run({"flushdb"});
    x.source.run({"set", "k0", "new"});
    x.finish();
    if (keys > 1000) { // The job begins again with an empty target.
      EXPECT_TRUE(x.wants(step_kind::restart));
    } else {
      EXPECT_TRUE(x.wants(step_kind::switch_over));
      x.expect_same_content();
    }
  }
}

TEST(CopySource, BeginsAgainInsteadOfRememberingTooManyKeys) {
  sharding x;
  x.publish();
  x.advance();
  x.publish(true);
  for (int i = 0; i < 1100 && !x.copy().wanted_step(); ++i)
    x.source.run({"set", std::to_string(i) + std::string(65'000, 'k'), "v"});
  EXPECT_TRUE(x.wants(step_kind::restart));
}

TEST(CopyTarget, RefusesBatchesOnceItServes) {
  sharding x;
  x.source.run({"set", "a", "old"});
  x.publish();
  x.advance(0);
  auto [shard, late] = x.in_flight.at(0);
  sharding::place(x.targets[shard], bucket_stage::serving);
  x.targets[shard].run({"set", "a", "new"});
  x.deliver(shard, late);
  EXPECT_EQ(x.targets[shard].run({"get", "a"}).text, "new");
}

TEST(RetiredSource, RepeatsItsRepliesRunsNothingAndFreesItsKeys) {
  lone_primary x;
  x.run({"rpush", "q", "job"});
  client_command pop{{}, {9, first_awaited_number}, {{{"lpop", "q"}}, false, {}}};
  x.requests.run(x.x, pop, x.now_ms, x.now);
  x.run({"set", "a", "1"});
  sharding::place(x, bucket_stage::retired);
  x.send({{{"incr", "a"}}, false, {}});
  EXPECT_TRUE(x.commit().at(0).has_moved);
  for (int i = 0; i < 5; ++i) {
    x.now += 1min;
    x.tick();
  }
  EXPECT_TRUE(sharding::content_of(x).empty());
  EXPECT_FALSE(x.x.leading()->is_obsolete(x.now));
  x.requests.run(x.x, pop, x.now_ms, x.now);
  EXPECT_EQ(decode_reply(x.commit().at(0).reply)->text, "job");
  x.x.leading()->settle(9, first_awaited_number + 1);
  EXPECT_TRUE(x.x.leading()->is_obsolete(x.now));
}

} // namespace
} // namespace crema::protocol::strong::copy_source_test
