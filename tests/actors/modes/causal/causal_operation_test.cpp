// What a causal request asks of whom, without actors. n1, this node, n2 and n3 own everything.
#include "actors/coordinator/request_table.hpp"
#include "protocol/data/past.hpp"
#include "tests/actors/coordinator/recording_port.hpp"
#include "tests/actors/modes/causal/causal_env.hpp"

#include <gtest/gtest.h>

namespace crema::causal_operation_test {
namespace {

using kind = replica_answer::kind;
using std::chrono::milliseconds;

constexpr vnode_id where{0, 0};

class CausalOperation : public testing::Test {
protected:
  CausalOperation() {
    for (uint32_t i = 0; i < 3; ++i)
      table.on_node(node_id{i}, true, "heard");
  }
  void ask(client_request::kind what, uint64_t seen = 0) {
    client_request r;
    r.what = what;
    ask(std::move(r), seen);
  }
  void ask(client_request r, uint64_t seen) {
    r.key = "k";
    r.partition = 0;
    r.value = "v";
    if (seen != 0) {
      protocol::past past;
      past.add(where, "k", {9, seen}, 70);
      r.seen.of_key = r.seen.past = past.encode();
      r.seen.latest = 70;
    }
    table.on_request(nullptr, std::move(r), now);
  }
  void answer(size_t sent, replica_answer a) {
    a.request = port.sent.at(sent).second.request;
    table.on_answer(port.sent.at(sent).first, std::move(a), now);
  }
  void behind(size_t sent) {
    replica_answer a;
    a.status = errc::behind;
    answer(sent, a);
  }
  void object(size_t sent, bool fresh, const std::string& past = {}) {
    replica_answer a;
    a.what = kind::object;
    a.data = protocol::encode_lww({80, {9, 5}, 0, false, "v", past});
    a.digest = protocol::digest_lww(protocol::decode_lww(a.data));
    a.fresh = fresh;
    answer(sent, a);
  }
  void written(size_t sent) {
    replica_answer a;
    a.what = kind::written;
    answer(sent, a);
  }
  void given(size_t sent) {
    replica_answer a;
    a.what = kind::given;
    a.durable = true;
    a.dot_replica = 7;
    a.dot_counter = 1;
    a.time = 90;
    a.data = protocol::encode_lww({90, {7, 1}, 0, false, "v"});
    answer(sent, a);
  }
  /// Writes the keys "a", "b" and "c" as one pipeline.
  void pipeline(protocol::quorum_level quorum = {}) {
    std::vector<client_request> batch;
    for (const auto* key : {"a", "b", "c"}) {
      client_request r;
      r.what = client_request::kind::put;
      r.key = key;
      r.partition = 0;
      r.write = quorum;
      r.seen.follows = !batch.empty();
      add_to_batch(batch, std::move(r));
    }
    table.on_request(nullptr, std::move(batch.front()), now);
  }
  bool depends_on_a(size_t sent) const {
    auto past = protocol::past::decode(port.sent.at(sent).second.past);
    return past && past->of_key(where, "a").contains({7, 1}) && port.sent.at(sent).second.time >= 90;
  }
  void pass(milliseconds time) {
    now += time;
    table.on_time(now);
  }

  recording_port port;
  env_ptr env = causal_env();
  request_table table{env, port};
  protocol::monotonic now{0};
};

TEST_F(CausalOperation, AsksTheNextOwnerAndHasTheOneThatLacksSomethingRepaired) {
  ask(client_request::kind::get, 5);
  ASSERT_EQ(port.sent.size(), 1U);
  EXPECT_TRUE(port.sent[0].second.has_context);
  behind(0);
  ASSERT_EQ(port.sent.size(), 2U) << "at once";
  object(1, false);
  ASSERT_EQ(port.replies.size(), 1U);
  EXPECT_EQ(port.replies[0].values.front().value, "v");
  EXPECT_EQ(port.replies[0].latest, 80U);
  EXPECT_EQ(port.replies[0].shown, "") << "all owners have it";
  ASSERT_EQ(port.repairs.size(), 1U);
  EXPECT_EQ(port.repairs[0].stale, port.sent[0].first);
  EXPECT_EQ(port.repairs[0].source, port.sent[1].first);
}

TEST_F(CausalOperation, PipelinedWritesRideBehindEachOtherToTheReplicaOfThisNode) {
  pipeline();
  ASSERT_EQ(port.sent.size(), 3U);
  EXPECT_EQ(port.sent[0].second.after, 0U);
  for (size_t i : {1U, 2U}) {
    EXPECT_EQ(port.sent[i].first, env->self);
    EXPECT_NE(port.sent[i].second.after, 0U);
    EXPECT_EQ(port.sent[i].second.after, port.sent[i - 1].second.link);
  }
  for (size_t i : {0U, 1U, 2U})
    given(i);
  for (int i = 0; i < 2; ++i)
    pass(milliseconds{5});
  EXPECT_TRUE(port.replies.empty()) << "the other owners have 5 ms for each write";
  for (size_t i = 3; i < 9; ++i)
    written(i);
  ASSERT_EQ(port.replies.size(), 3U);
  EXPECT_EQ(port.replies[2].shown, "");
  EXPECT_TRUE(table.idle());
}

TEST_F(CausalOperation, RefusedPipelinedWritesStartAgainAfterTheWriteBeforeThem) {
  pipeline();
  replica_answer incomplete;
  incomplete.status = errc::incomplete;
  answer(0, incomplete);
  behind(1);
  behind(2);
  ASSERT_EQ(port.sent.size(), 4U) << "only the first write goes to another owner";
  EXPECT_EQ(port.sent[3].second.key, "a");
  EXPECT_TRUE(port.replies.empty());
  given(3);
  ASSERT_EQ(port.sent.size(), 8U) << "two deltas, and the other writes";
  EXPECT_EQ(port.sent[6].second.key, "b");
  EXPECT_EQ(port.sent[6].second.after, 0U);
  EXPECT_TRUE(depends_on_a(6));
  EXPECT_EQ(port.sent[7].second.after, port.sent[6].second.link);
}

TEST_F(CausalOperation, APipelinedWriteThatStartsAgainKeepsItsDeadline) {
  pipeline();
  pass(milliseconds{100});
  given(0);
  written(3);
  written(4);
  ASSERT_EQ(port.replies.size(), 1U);
  pass(milliseconds{500});
  ask(client_request::kind::put); // Its deadline is later, although it is queued first.
  behind(1);
  behind(2);
  pass(env->config.write_timeout - milliseconds{501});
  EXPECT_EQ(port.replies.size(), 1U) << "the timeout counts from the reply to the first write";
  pass(milliseconds{1});
  ASSERT_EQ(port.replies.size(), 3U);
  EXPECT_EQ(port.replies[1].status, errc::timeout);
}

TEST_F(CausalOperation, APipelinedWriteWaitsForTheQuorumOfTheOneBeforeAndNoLonger) {
  pipeline({protocol::quorum_level::kind::quorum, 0});
  ASSERT_EQ(port.sent.size(), 1U);
  given(0);
  ASSERT_EQ(port.sent.size(), 3U);
  written(1);
  ASSERT_EQ(port.sent.size(), 4U);
  EXPECT_EQ(port.sent[3].second.key, "b");
  EXPECT_TRUE(depends_on_a(3));
  for (int write = 0; write < 2; ++write)
    pass(env->config.write_timeout);
  EXPECT_EQ(port.replies.size(), 3U) << "each write has a deadline of its own";
  EXPECT_EQ(port.sent.back().second.key, "c");
  EXPECT_TRUE(table.idle());
}

TEST_F(CausalOperation, ARemoveWaitsForNothingThatItsSessionHasSeen) {
  ask(client_request::kind::get); // Else it would be the one read of many that asks all owners at once.
  port.sent.clear();
  client_request r;
  r.what = client_request::kind::remove;
  r.read_first = true;
  ask(r, 5);
  for (size_t i = 0; i < 3; ++i)
    behind(i);
  pass(milliseconds{5});
  ASSERT_EQ(port.sent.size(), 4U);
  EXPECT_EQ(port.sent[3].second.context, protocol::dot_clock{}.encode());
  replica_answer nothing;
  nothing.what = kind::outline;
  answer(3, nothing);
  ASSERT_EQ(port.sent.size(), 5U);
  EXPECT_EQ(port.sent[4].second.time, 70U) << "it is later than what it has seen";
  given(4);
  pass(milliseconds{5});
  ASSERT_EQ(port.replies.size(), 1U);
  EXPECT_TRUE(port.replies[0].existed);
}

TEST_F(CausalOperation, AsksAllAgainUntilOneHasIt) {
  ask(client_request::kind::get, 5);
  for (size_t i = 0; i < 3; ++i)
    behind(i);
  EXPECT_EQ(port.sent.size(), 3U);
  EXPECT_TRUE(port.replies.empty());
  pass(milliseconds{5});
  ASSERT_EQ(port.sent.size(), 4U);
  object(3, true);
  ASSERT_EQ(port.replies.size(), 1U);
  auto seen = protocol::past::decode(port.replies[0].shown);
  ASSERT_TRUE(seen);
  EXPECT_TRUE(seen->of_key(where, "k").contains({9, 5})) << "another owner may lack it";
}

TEST_F(CausalOperation, SaysAtTheDeadlineWhatItWaitedForAndOnWhom) {
  table.on_node(node_id{2}, false, "gone");
  ask(client_request::kind::get, 5);
  behind(0);
  behind(1);
  pass(env->config.read_timeout);
  ASSERT_EQ(port.replies.size(), 1U);
  EXPECT_EQ(port.replies[0].status, errc::unseen);
  EXPECT_EQ(port.replies[0].error, "waited 1000 ms for what this session has seen of the key (0000000000000009:5): "
                                   "n1 lacks it, n2 lacks it, n3 down");
  EXPECT_TRUE(table.idle());
}

TEST_F(CausalOperation, AnswersAtTheDeadlineAlsoIfWhoLackedItIsGone) {
  table.on_node(node_id{1}, false, "gone");
  table.on_node(node_id{2}, false, "gone");
  ask(client_request::kind::get, 5);
  pass(env->config.read_timeout - milliseconds{1});
  behind(0);
  table.on_node(node_id{0}, false, "gone");
  EXPECT_TRUE(port.replies.empty()) << "it is to be asked again";
  pass(milliseconds{1});
  ASSERT_EQ(port.replies.size(), 1U);
  EXPECT_EQ(port.replies[0].error, "waited 1000 ms for what this session has seen of the key (0000000000000009:5): "
                                   "n1 down, n2 down, n3 down");
  EXPECT_TRUE(table.idle());
}

TEST_F(CausalOperation, WritesWithWhatTheSessionHasSeen) {
  ask(client_request::kind::put, 5);
  EXPECT_EQ(port.sent[0].second.time, 70U) << "it is to be later than that";
  EXPECT_FALSE(port.sent[0].second.past.empty());
  given(0);
  ASSERT_EQ(port.sent.size(), 3U);
  EXPECT_TRUE(port.replies.empty()) << "the others have a moment";
  written(1);
  written(2);
  ASSERT_EQ(port.replies.size(), 1U);
  EXPECT_EQ(port.replies[0].shown, "");
  EXPECT_EQ(port.replies[0].latest, 90U);
  EXPECT_EQ(port.everywhere.size(), 1U) << "all are told";
  protocol::past known;
  known.add(where, "k", {7, 1}, 90);
  env->shared->settled.settle(known);
  EXPECT_TRUE(known.empty());
}

TEST_F(CausalOperation, DoesNotWaitForStragglersForLong) {
  ask(client_request::kind::put);
  given(0);
  written(1);
  pass(milliseconds{5});
  ASSERT_EQ(port.replies.size(), 1U);
  EXPECT_TRUE(protocol::past::decode(port.replies[0].shown)->of_key(where, "k").contains({7, 1}));
  EXPECT_TRUE(port.everywhere.empty());
  written(2);
  EXPECT_EQ(port.everywhere.size(), 1U) << "now all have it";
  EXPECT_TRUE(table.idle());
}

TEST_F(CausalOperation, WritesToOneOwnerAtOnceIfTheOthersAreAway) {
  table.on_node(node_id{1}, false, "gone");
  table.on_node(node_id{2}, false, "gone");
  ask(client_request::kind::put);
  given(0);
  ASSERT_EQ(port.replies.size(), 1U);
  EXPECT_EQ(port.replies[0].status, errc::ok);
  EXPECT_FALSE(port.replies[0].shown.empty());
}

/// n2, n3 and n4 own everything, this node nothing.
class CausalOperationElsewhere : public CausalOperation {
protected:
  CausalOperationElsewhere() {
    auto ring = std::make_shared<protocol::ring>(*env->first_ring);
    ring->epoch = 2;
    ring->members.push_back({node_id{3}, "n4", "h", "", 1});
    ring->owners.assign(8, {node_id{1}, node_id{2}, node_id{3}});
    table.on_node(node_id{3}, true, "heard");
    table.on_ring(ring);
    ask(client_request::kind::get); // Else the next read would be the one of many that asks all owners at once.
    for (size_t i = 0; i < port.sent.size(); ++i)
      object(i, false);
    pass(milliseconds{100});
    port.sent.clear();
    port.replies.clear();
  }
  void holds_nothing(size_t sent) {
    replica_answer a;
    a.what = kind::outline;
    answer(sent, a);
  }
};

TEST_F(CausalOperationElsewhere, AWriteGoesToTheOneOwnerThatAnswers) {
  ask(client_request::kind::put, 5);
  ASSERT_EQ(port.sent.size(), 3U) << "nobody who is silent is waited for";
  for (const auto& [to, op] : port.sent) {
    EXPECT_FALSE(op.writes()) << "who is silent would leave the outcome unknown";
    EXPECT_EQ(op.context, protocol::dot_clock{}.encode()) << "it need not have what the session has seen";
  }
  holds_nothing(2);
  ASSERT_EQ(port.sent.size(), 4U);
  EXPECT_EQ(port.sent[3].first, port.sent[2].first);
  EXPECT_EQ(port.sent[3].second.what, replica_op::kind::put);
  EXPECT_EQ(port.sent[3].second.data, "v");
  given(3);
  pass(milliseconds{5});
  ASSERT_EQ(port.replies.size(), 1U);
  EXPECT_EQ(port.replies[0].status, errc::ok);
}

TEST_F(CausalOperationElsewhere, AWriteGoesAtOnceToAnOwnerThatHasJustAnswered) {
  ask(client_request::kind::get);
  object(0, false);
  ask(client_request::kind::put);
  ASSERT_EQ(port.sent.size(), 2U);
  EXPECT_EQ(port.sent[1].second.what, replica_op::kind::put);
}

TEST_F(CausalOperationElsewhere, AWriteKeepsItsDeadlineThoughItLooksFirst) {
  ask(client_request::kind::put);
  pass(milliseconds{500});
  holds_nothing(0);
  pass(env->config.write_timeout - milliseconds{500});
  ASSERT_EQ(port.replies.size(), 1U);
  EXPECT_EQ(port.replies[0].status, errc::timeout);
}

TEST_F(CausalOperationElsewhere, AWriteThatNoOwnerAnswersHasNotHappened) {
  ask(client_request::kind::put);
  pass(env->config.write_timeout);
  ASSERT_EQ(port.replies.size(), 1U);
  EXPECT_EQ(port.replies[0].status, errc::timeout);
  EXPECT_FALSE(port.replies[0].outcome_unknown) << port.replies[0].error;
}

} // namespace
} // namespace crema::causal_operation_test
