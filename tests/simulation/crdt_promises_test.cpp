#include "apps/simulation/checkers/crdt_promises.hpp"

#include "apps/simulation/workloads/crdt_stories.hpp"
#include "commands/collections/plain_collection.hpp"
#include "commands/collections/sorted_set.hpp"
#include "protocol/modes/strong/request.hpp"
#include "tests/simulation/hand_made.hpp"

namespace crema::simulation::crdt_promises_test {

/// Each request has received all earlier writes.
class CrdtPromises : public test::hand_made {
protected:
  CrdtPromises() { cluster.buckets.front().conflict = conflict_rule::crdt; }

  operation request_at(uint64_t wall_ms, client_request::kind what) {
    auto op = next(what, 0);
    op.request.key = key;
    op.wall_invoked = op.wall_completed = wall_ms;
    op.context = received;
    return op;
  }
  void write_at(uint64_t wall_ms, std::string_view text, int64_t reply = 1) {
    auto op = request_at(wall_ms, client_request::kind::amend);
    op.request.value = crdt_program(key, text);
    op.values.push_back({protocol::strong::encode(commands::reply::integer(reply))});
    op.written = {7, received.size() + 1};
    received.add(op.written);
    add(op);
  }
  std::string verdict_on_read(uint64_t wall_ms, const std::string& value) {
    auto before = operations;
    auto op = request_at(wall_ms, client_request::kind::get);
    if (!value.empty())
      op.values.push_back({value});
    add(op);
    findings out;
    auto e = all();
    check_crdt_promises(e, model{e, out}, out);
    operations = before;
    return out.empty() ? "" : out.front().checker;
  }

  std::string key{crdt_story::limiter};
  protocol::dot_clock received;
};

TEST_F(CrdtPromises, ACartLastsUntilTheLastRenewalThatCameInTime) {
  key = crdt_story::cart;
  write_at(1000, "hset milk 1;pexpire 100");
  write_at(1050, "pexpire 100");
  EXPECT_EQ(verdict_on_read(1149, ""), "renewed content survives");
  EXPECT_EQ(verdict_on_read(1150, ""), "");
  write_at(1160, "persist");
  EXPECT_EQ(verdict_on_read(1170, ""), "");
}

TEST_F(CrdtPromises, AnIncrementEndsAtTheDeadlineThatItWasShown) {
  write_at(1000, "incrby 1;pexpire 100");
  write_at(1010, "incrby 2;pexpiretime", 1100);
  EXPECT_EQ(verdict_on_read(1099, "3"), "");
  EXPECT_EQ(verdict_on_read(1100, "2"), "expiring content ends");
}

TEST_F(CrdtPromises, AConcurrentTotalShowsAnIncrementUntilItsExpiryArrives) {
  write_at(1000, "incrby 1;pexpire 100");
  received = {};
  received.add(dot{8, 1}); // The next write gets the second dot, and has not received the first.
  write_at(1000, "incrby 2;pexpiretime", -1);
  EXPECT_EQ(verdict_on_read(1100, "3"), "");
  received.add(dot{7, 1});
  EXPECT_EQ(verdict_on_read(1100, "3"), "expiring content ends");
}

TEST_F(CrdtPromises, ARemovalTakesWhatItWasShownAndNothingLater) {
  write_at(1000, "incrby 1");
  write_at(1010, "get;del");
  write_at(1020, "incrby 2");
  EXPECT_EQ(verdict_on_read(1030, "2"), "");
  EXPECT_EQ(verdict_on_read(1030, "3"), "removed content stays away");
  EXPECT_EQ(verdict_on_read(1030, ""), "renewed content survives");
}

TEST_F(CrdtPromises, OfTwoSimultaneousIncrementsOneCountsTheOther) {
  key = crdt_story::burst;
  auto verdict_on = [this](int64_t second_reply, replica_id second_replica) {
    operations = {};
    auto a = request_at(1000, client_request::kind::amend), b = request_at(1000, client_request::kind::amend);
    a.completed = b.completed;
    for (auto [op, text, reply, id] :
         {std::tuple{a, "incrby 1", int64_t{1}, dot{7, 1}}, {b, "incrby 2", second_reply, dot{second_replica, 2}}}) {
      op.request.value = crdt_program(key, text);
      op.values.push_back({protocol::strong::encode(commands::reply::integer(reply))});
      op.written = id;
      add(op);
    }
    return verdict_on_read(1010, "3");
  };
  EXPECT_EQ(verdict_on(3, 7), "");
  EXPECT_EQ(verdict_on(2, 7), "increments count each other");
  EXPECT_EQ(verdict_on(2, 8), "");
}

TEST_F(CrdtPromises, AReadShowsTheBestScoreThatItHasReceived) {
  key = crdt_story::record;
  auto with_score = [](double score) {
    auto stored = commands::sorted_set::stored_score(score);
    return commands::plain_collection{{{"gt", stored}}}.encode();
  };
  write_at(1000, "zadd gt 90 gt");
  write_at(1010, "zadd gt 50 gt");
  EXPECT_EQ(verdict_on_read(1020, with_score(90)), "");
  EXPECT_EQ(verdict_on_read(1020, with_score(50)), "the best score stays");
  EXPECT_EQ(verdict_on_read(1020, ""), "the best score stays");
}

} // namespace crema::simulation::crdt_promises_test
