// More reads than the disk can serve before their deadline.
#include "actors/modes/eventual/read_phase.hpp"
#include "actors/replica/shard.hpp"
#include "protocol/range/range_query.hpp"
#include "storage/memory_store.hpp"
#include "tests/actors/coordinator/request_table_fixture.hpp"

#include <map>
#include <memory>
#include <string>

namespace crema::slow_disk_test {
namespace {

class SlowDisk : public RequestTable {
protected:
  SlowDisk() {
    for (uint32_t i = 0; i < 3; ++i)
      up(i);
  }

  /// Answers the operations of the newest round, including those that these answers cause.
  void answer_round(errc status) {
    auto round = port.sent.back().second.request;
    for (; next_ < port.sent.size() && port.sent[next_].second.request == round; ++next_) {
      auto [to, op] = port.sent[next_];
      replica_answer a;
      a.request = op.request;
      a.status = status;
      if (status == errc::ok)
        a.what = op.what == replica_op::kind::digest ? replica_answer::kind::digest : replica_answer::kind::object;
      else
        a.data = "its disk is too slow";
      table.on_answer(to, std::move(a), now);
    }
  }

  void pass(protocol::monotonic time) { table.on_time(now += time); }

private:
  size_t next_ = 0;
};

TEST_F(SlowDisk, IsSparedTheReadsThatWouldComeTooLate) {
  auto slow = std::make_shared<node_env>(*env);
  slow->own_time = [this] { return lease_instant{now}; };
  std::map<uint64_t, errc> outcomes;
  shard::answer_fn answer = [&](size_t, const replica_answer& a) {
    now += a.status == errc::ok ? env->config.read_timeout / 200 : protocol::monotonic{};
    EXPECT_TRUE(outcomes.emplace(a.request, a.status).second);
  };
  shard work{slow, storage::open_memory(storage::make_memory_disk()), 7, 0, 1, {}};
  work.bootstrap({{0, 0}}, answer);
  ASSERT_TRUE(work.flush(answer).ok());
  auto ask_for = [&](uint64_t request, uint64_t key) {
    replica_op op;
    op.what = replica_op::kind::get;
    op.request = request;
    op.key = std::to_string(key);
    work.handle(0, std::move(op), answer);
  };
  for (uint64_t i = 0; i < 1000; ++i)
    ask_for(i, i);
  ask_for(1000, 0);
  auto began = now;
  ASSERT_TRUE(work.flush(answer).ok());
  EXPECT_LT(now - began, env->config.read_timeout);
  EXPECT_EQ(outcomes.size(), 1001U);
  EXPECT_EQ(outcomes.at(0), errc::ok);
  EXPECT_EQ(outcomes.at(999), errc::busy);
  EXPECT_EQ(outcomes.at(1000), errc::ok) << "it is in memory by now";
  ask_for(1001, 999);
  ASSERT_TRUE(work.flush(answer).ok());
  EXPECT_EQ(outcomes.at(1001), errc::ok);
}

TEST_F(SlowDisk, ManyRangesLeaveTheLaneAndLateOnesAreRefused) {
  auto slow = std::make_shared<node_env>(*env);
  slow->own_time = [this] { return lease_instant{now}; };
  std::map<errc, size_t> outcomes;
  shard::answer_fn answer = [&](size_t, const replica_answer& a) {
    now += a.status == errc::ok ? std::chrono::milliseconds{1} : protocol::monotonic{};
    ++outcomes[a.status];
  };
  shard work{slow, storage::open_memory(storage::make_memory_disk()), 7, 0, 1, {}};
  work.bootstrap({{0, 0}}, answer);
  ASSERT_TRUE(work.flush(answer).ok());
  work.set_on_lane(true);
  constexpr size_t ranges = 1000;
  for (uint64_t i = 0; i < ranges; ++i) {
    replica_op op;
    op.what = replica_op::kind::range;
    op.request = i;
    op.key = "{t}";
    op.data = protocol::range_query{protocol::range_bounds{op.key}.to_span().value()}.encode();
    work.handle(0, std::move(op), answer);
  }
  ASSERT_TRUE(work.flush(answer).ok());
  EXPECT_EQ(outcomes, (std::map<errc, size_t>{{errc::ok, 6}}));
  work.set_on_lane(false);
  ASSERT_TRUE(work.flush(answer).ok());
  EXPECT_GT(outcomes[errc::ok], 6U);
  EXPECT_GT(outcomes[errc::busy], 0U);
  EXPECT_EQ(outcomes[errc::ok] + outcomes[errc::busy], ranges);
}

TEST_F(SlowDisk, DelaysAReadBeyondItsFirstDeadline) {
  ask(1, client_request::kind::get);
  for (int i = 0; i < 6; ++i) {
    pass(env->config.read_timeout / 2);
    answer_round(errc::busy);
    ASSERT_TRUE(port.replies[1].empty());
  }
  answer_round(errc::ok);
  EXPECT_EQ(only_reply(1).status, errc::ok);
}

TEST_F(SlowDisk, DelaysAWriteThatReadsFirst) {
  ask_reading_first(1);
  answer_round(errc::busy);
  pass(env->config.read_timeout);
  answer_round(errc::ok);
  EXPECT_TRUE(port.replies[1].empty());
  EXPECT_EQ(port.sent.back().second.what, replica_op::kind::put);
}

TEST_F(SlowDisk, MakesTheClientHearBusyWhenTheWaitIsOver) {
  ask(1, client_request::kind::get);
  for (int i = 0; i < 2 * read_phase::disk_wait_timeouts; ++i) {
    ASSERT_TRUE(port.replies[1].empty());
    pass(env->config.read_timeout / 2);
    answer_round(errc::busy);
  }
  EXPECT_EQ(only_reply(1).status, errc::busy);
  EXPECT_EQ(only_reply(1).error, "its disk is too slow");
}

TEST_F(SlowDisk, GivesNoMoreTimeToReplicasThatFallSilent) {
  ask(1, client_request::kind::get);
  answer_round(errc::busy);
  pass(env->config.read_timeout);
  EXPECT_TRUE(port.replies[1].empty());
  pass(env->config.read_timeout);
  EXPECT_EQ(only_reply(1).status, errc::timeout);
}

} // namespace
} // namespace crema::slow_disk_test
