#include "protocol/data/outline.hpp"
#include "protocol/ring/slot.hpp"
#include "tests/actors/coordinator/request_table_fixture.hpp"

#include <algorithm>
#include <random>

namespace crema::request_table_test {
namespace {

using protocol::monotonic;
using std::chrono::milliseconds;

TEST_F(RequestTable, AsksItsOwnNodeForTheDotAndSendsTheDeltaToTheOthers) {
  up(1);
  up(2);
  ask(1, client_request::kind::put, "v");
  ASSERT_EQ(port.sent.size(), 1U);
  EXPECT_EQ(port.sent[0].first, node_id{0});
  EXPECT_EQ(port.sent[0].second.what, replica_op::kind::put);
  answer(0, replica_answer::kind::given);
  ASSERT_EQ(port.sent.size(), 3U);
  EXPECT_EQ(port.sent[1].second.what, replica_op::kind::apply);
  EXPECT_EQ(port.sent[1].second.dot_replica, 7U);
  EXPECT_TRUE(port.replies.empty()) << "one acknowledgement is not two";
  answer(1, replica_answer::kind::written);
  EXPECT_EQ(only_reply(1).status, errc::ok);
  answer(2, replica_answer::kind::written);
  EXPECT_TRUE(table.idle());
}

TEST_F(RequestTable, ADrainedNodeIsAskedLast) {
  up(1);
  up(2);
  table.on_drain(node_id{2}, true);
  ask(1, client_request::kind::get);
  ASSERT_EQ(port.sent.size(), 2U);
  EXPECT_EQ(port.sent[1].first, node_id{1}) << "not the next in the ring";
  table.on_node(node_id{1}, false, "gone"); // It is asked all the same when it is needed.
  ASSERT_EQ(port.sent.size(), 3U);
  EXPECT_EQ(port.sent[2].first, node_id{2});
  table.on_drain(node_id{2}, false);
  up(1);
  port.sent.clear();
  ask(2, client_request::kind::get);
  EXPECT_EQ(port.sent.at(1).first, node_id{2});
  table.on_drain(node_id{2}, true);
  table.on_node(node_id{2}, false, "gone");
  up(2); // Another process.
  port.sent.clear();
  ask(3, client_request::kind::get);
  EXPECT_EQ(port.sent.at(1).first, node_id{2});
}

TEST_F(RequestTable, AWriteThatMissesItsDeadlineSaysThatTheOutcomeIsUnknownAndWhoWasSilent) {
  up(1);
  up(2);
  ask(1, client_request::kind::put, "v");
  answer(0, replica_answer::kind::given);
  now += env->config.write_timeout;
  table.on_time(now);
  EXPECT_EQ(only_reply(1).status, errc::timeout);
  EXPECT_NE(only_reply(1).error.find("n3 silent"), std::string::npos) << only_reply(1).error;
  EXPECT_NE(only_reply(1).error.find("outcome unknown"), std::string::npos);
  EXPECT_TRUE(only_reply(1).outcome_unknown);
  EXPECT_TRUE(table.idle());
}

TEST_F(RequestTable, AnAnswerAfterTheDeadlineChangesNothing) {
  up(1);
  up(2);
  ask(1, client_request::kind::get);
  now += env->config.read_timeout;
  table.on_time(now);
  answer(0, replica_answer::kind::object);
  answer(1, replica_answer::kind::digest);
  EXPECT_EQ(only_reply(1).status, errc::timeout);
}

/// What two owners say of a value of 300 bytes.
class TableAskedForSizes : public RequestTable {
protected:
  TableAskedForSizes() {
    up(1);
    up(2);
    client_request r;
    r.id = 1;
    r.key = "k";
    r.sizes_only = true;
    table.on_request(nullptr, std::move(r), now);
  }
  void answer_with(replica_answer::kind what, std::string data) {
    replica_answer a;
    a.request = port.sent.at(0).second.request;
    a.what = what;
    a.digest = protocol::digest_lww(protocol::decode_lww(whole));
    a.data = std::move(data);
    table.on_answer(port.sent[0].first, a, now);
    a.what = replica_answer::kind::digest;
    a.request = port.sent.at(1).second.request;
    a.data = {};
    table.on_answer(port.sent[1].first, a, now);
  }
  void expect_the_size() {
    ASSERT_EQ(only_reply(1).values.size(), 1U);
    const auto& x = only_reply(1).values[0];
    EXPECT_EQ(std::tie(x.value, x.size, x.time), std::make_tuple("", 300U, 5U));
  }
  std::string whole = protocol::encode_lww({5, {7, 1}, 0, false, std::string(300, 'v')});
};

TEST_F(TableAskedForSizes, HasNoValueSent) {
  EXPECT_EQ(port.sent.at(0).second.what, replica_op::kind::outline);
  answer_with(replica_answer::kind::outline, *protocol::outline(whole));
  expect_the_size();
}

TEST_F(TableAskedForSizes, TakesTheWholeObjectOfAnOlderNode) {
  answer_with(replica_answer::kind::object, whole);
  expect_the_size();
}

TEST_F(RequestTable, AWriteThatReadsFirstHasNoValueSent) {
  up(1);
  up(2);
  ask_reading_first(1);
  EXPECT_EQ(port.sent.at(0).second.what, replica_op::kind::outline);
}

TEST_F(RequestTable, APeerThatDoesNotAnswerIsLeftOutBeforeItsQueueGrowsWithoutBound) {
  up(1);
  up(2);
  std::string big(1 << 20, 'x');
  for (uint64_t id = 0; id < 200; ++id) {
    auto first = port.sent.size();
    ask(id, client_request::kind::put, big);
    ASSERT_EQ(port.sent.size(), first + 1);
    give(first, id + 1, big);
    for (auto i = first + 1; i < port.sent.size(); ++i)
      if (port.sent[i].first == node_id{1}) // n3 says nothing.
        answer(i, replica_answer::kind::written);
    EXPECT_EQ(only_reply(id).status, errc::ok);
  }
  EXPECT_LE(bytes_sent_to(2), request_peers::bytes_max() + (2U << 20));
  EXPECT_GE(bytes_sent_to(1), 200U << 20);
}

TEST_F(RequestTable, WhatWouldHoldTooMuchTogetherWaitsItsTurnAndIsRefusedAtTheDeadline) {
  up(1);
  up(2);
  std::string big(1 << 20, 'x');
  for (uint64_t id = 0; id < 100; ++id)
    ask(id, client_request::kind::put, big);
  auto started = port.sent.size();
  EXPECT_LE(started, request_table::active_bytes_max() >> 20);
  give(0, 1, big);
  answer(started, replica_answer::kind::written);
  EXPECT_EQ(only_reply(0).status, errc::ok);
  EXPECT_EQ(port.sent.back().second.what, replica_op::kind::put) << "its place is given to one that waits";
  now += env->config.write_timeout;
  table.on_time(now);
  EXPECT_EQ(only_reply(1).status, errc::timeout);
  EXPECT_EQ(only_reply(99).status, errc::busy);
  EXPECT_TRUE(table.idle());
}

TEST_F(RequestTable, ReadsOfAnUnknownBucketStartFewAtATimeAndMoreOnceTheyProveSmall) {
  up(1);
  up(2);
  for (uint64_t id = 0; id < 5000; ++id)
    ask(id, client_request::kind::get);
  auto first = port.sent.size();
  EXPECT_LT(first, 100U);
  EXPECT_TRUE(port.replies.empty()) << "those that wait hold no values yet: none is refused";
  for (size_t i = 0; i < port.sent.size(); ++i)
    answer(i, port.sent[i].second.what == replica_op::kind::get ? replica_answer::kind::object
                                                                : replica_answer::kind::digest);
  EXPECT_EQ(port.replies.size(), 5000U);
  EXPECT_TRUE(table.idle());
}

TEST_F(RequestTable, TheOwnersRefusalIsTheClientsError) {
  up(1);
  up(2);
  ask(1, client_request::kind::put, "v");
  answer(0, replica_answer::kind::refused, errc::storage_failure);
  EXPECT_EQ(only_reply(1).status, errc::storage_failure);
  EXPECT_TRUE(table.idle());
}

TEST_F(RequestTable, CountsTheLifeOfAValueByItsOwnTimeAndPassesAMomentOn) {
  up(1);
  up(2);
  constexpr uint64_t now_ms = 1'700'000'000'000;
  client_request r;
  r.what = client_request::kind::put;
  r.key = "k";
  r.id = 1;
  r.ttl_ms = 100'000;
  table.on_request(nullptr, r, now);
  r.id = 2;
  r.ttl_ms = 0;
  r.expires_at = now_ms + 7;
  table.on_request(nullptr, r, now);
  ASSERT_EQ(port.sent.size(), 2U);
  EXPECT_EQ(port.sent[0].second.expires_at, now_ms + 100'000);
  EXPECT_EQ(port.sent[0].second.ttl_ms, 100'000U) << "for a giver that speaks version 13";
  EXPECT_EQ(port.sent[1].second.expires_at, now_ms + 7);
  EXPECT_EQ(port.sent[1].second.ttl_ms, 7U);
}

TEST_F(RequestTable, AsksTheNextOwnerForTheSameWriteWhenTheClockOfTheDotSourceIsAhead) {
  up(1);
  up(2);
  ask(1, client_request::kind::put, "v");
  answer(0, replica_answer::kind::refused, errc::clock_skew);
  ASSERT_EQ(port.sent.size(), 2U);
  auto& [to, op] = port.sent[1];
  EXPECT_NE(to, node_id{0});
  EXPECT_EQ(op.what, replica_op::kind::put);
  EXPECT_EQ(op.data, "v");
  EXPECT_FALSE(op.any_time);
  give(1, 1, "delta");
  ASSERT_EQ(port.sent.size(), 4U);
  EXPECT_EQ(port.sent[2].first, node_id{0}) << "the one that gave nothing is an owner like any other";
  EXPECT_EQ(port.sent[2].second.data, "delta");
  answer(2, replica_answer::kind::written);
  EXPECT_EQ(only_reply(1).status, errc::ok);
}

TEST_F(RequestTable, ALateRefusalIsNotOneOfTheDotSourceThatIsToGiveAtAnyTime) {
  up(1);
  ask(1, client_request::kind::put, "v");
  answer(0, replica_answer::kind::refused, errc::clock_skew);
  answer(1, replica_answer::kind::refused, errc::clock_skew);
  ASSERT_EQ(port.sent.size(), 3U);
  EXPECT_EQ(port.sent[2].first, node_id{0});
  EXPECT_TRUE(port.sent[2].second.any_time);
  answer(0, replica_answer::kind::refused, errc::clock_skew); // The network says it twice.
  EXPECT_TRUE(port.replies.empty());
  give(2, 1, "delta");
  ASSERT_EQ(port.sent.size(), 4U);
  EXPECT_TRUE(port.sent[3].second.any_time);
  answer(3, replica_answer::kind::written);
  EXPECT_EQ(only_reply(1).status, errc::ok);
  EXPECT_TRUE(table.idle());
}

TEST_F(RequestTable, AnOwnerLostBeforeTheDotIsNotSentTheDelta) {
  up(1);
  up(2);
  ask(1, client_request::kind::put, "v");
  table.on_node(node_id{1}, false, "gone");
  give(0, 1, "delta");
  ASSERT_EQ(port.sent.size(), 2U);
  EXPECT_EQ(port.sent[1].first, node_id{2});
  answer(1, replica_answer::kind::written);
  EXPECT_EQ(only_reply(1).status, errc::ok);
  EXPECT_TRUE(table.idle());
}

/// Node 2 is the first owner beside this one, and node 1 the last.
class SlowNodes : public RequestTable {
protected:
  SlowNodes() {
    up(1);
    up(2);
  }
  /// One read: each node answers after its time, the last ones last. @returns whom it asked first.
  std::vector<node_id> read(const std::vector<std::pair<uint32_t, milliseconds>>& takes) {
    port.sent.clear();
    ask(++reads_, client_request::kind::get);
    std::vector<node_id> asked;
    asked.reserve(port.sent.size());
    for (const auto& [to, op] : port.sent)
      asked.push_back(to);
    auto began = now;
    for (auto [node, after] : takes)
      for (size_t i = 0; i < port.sent.size(); ++i)
        if (port.sent[i].first == node_id{node}) {
          now = began + after;
          table.on_time(now);
          answer(i, port.sent[i].second.what == replica_op::kind::get ? replica_answer::kind::object
                                                                      : replica_answer::kind::digest);
        }
    return asked;
  }
  uint64_t reads_ = 0;
};

TEST_F(SlowNodes, AreAskedLastUntilTheyAreFastAgain) {
  const std::vector<node_id> usual{node_id{0}, node_id{2}}, others{node_id{0}, node_id{1}};
  EXPECT_EQ(read({{0, milliseconds{1}}, {1, milliseconds{1}}, {2, milliseconds{1}}}).size(), 2U);
  for (int i = 0; i < 200; ++i)
    read({{0, milliseconds{1}}, {1, milliseconds{1}}, {2, milliseconds{20}}});
  EXPECT_EQ(read({{0, milliseconds{1}}, {1, milliseconds{1}}, {2, milliseconds{20}}}), others);
  for (int i = 0; i < 1000; ++i)
    read({{0, milliseconds{1}}, {1, milliseconds{1}}, {2, milliseconds{1}}});
  EXPECT_EQ(read({{0, milliseconds{1}}, {1, milliseconds{1}}, {2, milliseconds{1}}}), usual);
}

TEST_F(SlowNodes, AreNotWaitedForLongerThanUsual) {
  for (int i = 0; i < 200; ++i)
    read({{0, milliseconds{1}}, {1, milliseconds{6}}, {2, milliseconds{6}}});
  port.sent.clear();
  ask(1000, client_request::kind::get);
  ASSERT_EQ(port.sent.size(), 2U);
  answer(0, replica_answer::kind::object);
  now += milliseconds{4};
  table.on_time(now);
  EXPECT_EQ(port.sent.size(), 2U) << "six are usual";
  now += milliseconds{4};
  table.on_time(now);
  ASSERT_EQ(port.sent.size(), 3U);
  EXPECT_EQ(port.sent[2].first, node_id{1});
  EXPECT_TRUE(port.replies[1000].empty());
  answer(2, replica_answer::kind::object);
  EXPECT_EQ(only_reply(1000).status, errc::ok);
}

// Found by the simulator (seed 66): the read ended with the hedge, nobody started the write, and there was no reply.
TEST_F(RequestTable, AWriteGoesOnWhenTheHedgeEndsTheReadBeforeIt) {
  up(1);
  up(2);
  ask_reading_first(1, {protocol::quorum_level::kind::one, 0});
  ASSERT_EQ(port.sent.size(), 3U) << "the object from one, digests from two";
  replica_answer digest;
  digest.request = port.sent[1].second.request;
  digest.what = replica_answer::kind::digest;
  digest.digest = 5;
  table.on_answer(port.sent[1].first, digest, now);
  answer(0, replica_answer::kind::object); // Differs: the other object is asked for.
  ASSERT_EQ(port.sent.size(), 4U);
  now += env->config.read_timeout / 4;
  table.on_time(now);
  ASSERT_EQ(port.sent.size(), 5U);
  EXPECT_EQ(port.sent[4].second.what, replica_op::kind::put);
  now += env->config.write_timeout;
  table.on_time(now);
  EXPECT_EQ(only_reply(1).status, errc::timeout);
}

TEST_F(RequestTable, ALateRefusalOfTheReadIsNotOneOfTheWriteThatFollowed) {
  up(1);
  up(2);
  ask_reading_first(1);
  answer(0, replica_answer::kind::object);
  answer(1, replica_answer::kind::digest);
  auto write = port.sent.size() - 1;
  ASSERT_EQ(port.sent[write].second.what, replica_op::kind::put);
  answer(0, replica_answer::kind::refused, errc::storage_failure);
  EXPECT_TRUE(port.replies.empty());
  give(write, 1, "delta");
  answer(write + 1, replica_answer::kind::written);
  EXPECT_EQ(only_reply(1).status, errc::ok);
}

/// Five nodes, three of them owners.
class SloppyTable : public RequestTable {
protected:
  SloppyTable() : RequestTable(make_env(5, true)) {
    for (uint32_t i = 1; i < 5; ++i)
      up(i);
  }
  /// The fallbacks of the key's partition, the first one first.
  std::vector<node_id> fallbacks() const {
    auto list = env->first_ring->preference_list(protocol::partition_of("k", 8), protocol::copies{3});
    return {list.begin() + 3, list.end()};
  }
};

// Else a read would find nothing where a write went to an owner that has died since and to the first fallback.
TEST_F(SloppyTable, AnotherFallbackIsNotAskedAsSoonAsAnAnswerTakesLong) {
  down(1);
  down(2);
  for (uint64_t id = 1; id <= 100; ++id) {
    port.sent.clear();
    ask(id, client_request::kind::get);
    now += milliseconds{1};
    answer(0, replica_answer::kind::object);
    answer(1, replica_answer::kind::digest);
    table.on_time(now);
  }
  up(1);
  port.sent.clear();
  ask(1000, client_request::kind::get);
  answer(0, replica_answer::kind::object);
  down(1);
  ASSERT_EQ(port.sent.size(), 3U);
  EXPECT_EQ(port.sent[2].first, fallbacks()[0]);
  now += milliseconds{50};
  table.on_time(now);
  EXPECT_EQ(port.sent.size(), 3U);
  now += env->config.read_timeout / 4;
  table.on_time(now);
  ASSERT_EQ(port.sent.size(), 4U);
  EXPECT_EQ(port.sent[3].first, fallbacks()[1]);
}

TEST_F(SloppyTable, AWriteGoesToTheNextFallbackInPlaceOfAnOwnerThatIsDown) {
  down(2);
  ask(1, client_request::kind::put, "v");
  answer(0, replica_answer::kind::given);
  ASSERT_EQ(port.sent.size(), 3U);
  EXPECT_EQ(port.sent[1].first, node_id{1});
  EXPECT_FALSE(port.sent[1].second.fallback);
  EXPECT_EQ(port.sent[2].first, fallbacks()[0]);
  EXPECT_TRUE(port.sent[2].second.fallback);
  answer(2, replica_answer::kind::written);
  EXPECT_EQ(only_reply(1).status, errc::ok);
  EXPECT_EQ(table.counters()["fallback_requests"], 1U);
  EXPECT_EQ(table.counters()["fallback_acks"], 1U);
}

TEST_F(SloppyTable, AnOwnerThatIsLostBeforeItIsAskedIsReplacedAsWell) {
  ask(1, client_request::kind::put, "v");
  down(2);
  answer(0, replica_answer::kind::given);
  ASSERT_EQ(port.sent.size(), 3U);
  EXPECT_EQ(port.sent[2].first, fallbacks()[0]);
  down(1); // It has been asked.
  ASSERT_EQ(port.sent.size(), 4U);
  EXPECT_EQ(port.sent[3].first, fallbacks()[1]);
}

TEST_F(SloppyTable, AReadAsksAFallbackWhenTooFewOwnersAreUp) {
  down(1);
  down(2);
  ask(1, client_request::kind::get);
  ASSERT_EQ(port.sent.size(), 2U);
  EXPECT_EQ(port.sent[1].first, fallbacks()[0]);
  EXPECT_TRUE(port.sent[1].second.fallback);
  answer(0, replica_answer::kind::object);
  answer(1, replica_answer::kind::digest);
  EXPECT_EQ(only_reply(1).status, errc::ok);
}

TEST_F(SloppyTable, WhatIsMissingIsNamed) {
  down(1);
  down(2);
  client_request r;
  r.id = 1;
  r.what = client_request::kind::put;
  r.key = "k";
  r.write_owners = {protocol::quorum_level::kind::number, 2};
  table.on_request(nullptr, r, now);
  EXPECT_EQ(only_reply(1).error, "needed 2 owners, reachable 1: n2 down, n3 down");
  r.id = 2;
  r.what = client_request::kind::get;
  r.read_owners = r.write_owners;
  table.on_request(nullptr, r, now);
  EXPECT_EQ(only_reply(2).error, "needed 2 owners, reachable 1: n2 down, n3 down");
  down(3);
  down(4);
  ask(3, client_request::kind::put, "v");
  EXPECT_EQ(only_reply(3).status, errc::no_quorum);
  EXPECT_EQ(only_reply(3).error.substr(0, 43), "needed 2, reachable 1: n2 down, n3 down, n4");
}

TEST_F(RequestTable, AReadWithRepairInTheForegroundWaitsForIt) {
  up(1);
  up(2);
  auto object = [&](size_t sent, timestamp time) {
    replica_answer a;
    a.request = port.sent.at(sent).second.request;
    a.what = port.sent.at(sent).second.what == replica_op::kind::digest ? replica_answer::kind::digest
                                                                        : replica_answer::kind::object;
    a.data = protocol::encode_lww({time, {7, time}, 0, false, "v" + std::to_string(time)});
    a.digest = protocol::digest_lww(protocol::decode_lww(a.data));
    table.on_answer(port.sent.at(sent).first, std::move(a), now);
  };
  client_request r;
  r.what = client_request::kind::get;
  r.key = "k";
  for (auto done : {true, false}) {
    ++r.id;
    r.repair = protocol::read_repair::foreground;
    auto first = port.sent.size();
    table.on_request(nullptr, r, now);
    object(first, 5);
    object(first + 1, 6);
    object(first + 2, 6);
    auto wanted = port.repairs.back();
    EXPECT_EQ(wanted.stale, port.sent.at(first).first);
    ASSERT_NE(wanted.request, 0U);
    EXPECT_TRUE(port.replies[r.id].empty());
    table.on_repaired({wanted.request, wanted.stale, wanted.source, done}, now);
    if (!done) // Another one is asked.
      object(port.sent.size() - 1, 6);
    EXPECT_EQ(only_reply(r.id).values.at(0).value, "v6");
    EXPECT_TRUE(table.idle());
  }
}

/// "x=1 y=2", of the named fields.
std::string pick(const explanation::fields& all, std::initializer_list<std::string_view> names) {
  std::string text;
  for (auto name : names)
    for (const auto& [n, value] : all)
      if (n == name)
        text.append(text.empty() ? "" : " ").append(n).append("=").append(value);
  return text;
}

TEST_F(SloppyTable, ExplainsWhereAKeyLives) {
  down(2);
  client_request r;
  r.id = 1;
  r.what = client_request::kind::explain;
  r.key = "k";
  table.on_request(nullptr, r, now);
  const auto& told = *only_reply(1).explained;
  EXPECT_EQ(pick(told.summary, {"bucket", "copies", "quorum"}), "bucket=default copies=3 quorum=sloppy");
  ASSERT_EQ(told.nodes.size(), 5U);
  EXPECT_EQ(pick(told.nodes[0], {"node", "role", "state", "why"}), "node=n3 role=owner state=down why=gone");
  EXPECT_EQ(pick(told.nodes[1], {"node", "role", "state", "why", "complete"}),
            "node=n1 role=owner state=up why=this node complete=as far as known");
  EXPECT_EQ(pick(told.nodes[3], {"role", "state"}), "role=fallback state=up");
}

TEST_F(SloppyTable, ExplainsAWrite) {
  down(2);
  client_request r;
  r.id = 1;
  r.what = client_request::kind::put;
  r.key = "k";
  r.value = "v";
  r.explain = true;
  table.on_request(nullptr, r, now);
  answer(0, replica_answer::kind::refused, errc::incomplete);
  now += std::chrono::microseconds{250};
  answer(1, replica_answer::kind::given);
  auto fallback = port.sent.size() - 1;
  ASSERT_TRUE(port.sent[fallback].second.fallback);
  answer(fallback, replica_answer::kind::written);
  const auto& told = *only_reply(1).explained;
  EXPECT_EQ(pick(told.summary, {"acks", "acks_of_fallbacks", "second_round", "replied_after_us"}),
            "acks=2 acks_of_fallbacks=1 second_round=no replied_after_us=250");
  ASSERT_EQ(told.exchanges.size(), 4U);
  EXPECT_EQ(pick(told.exchanges[0], {"node", "asked", "answer"}), "node=n1 asked=put answer=refused: incomplete");
  EXPECT_EQ(pick(told.exchanges[1], {"node", "role", "asked", "asked_after_us", "answer", "dot", "answered_after_us"}),
            "node=n2 role=owner asked=put asked_after_us=0 answer=given dot=0000000000000007:1 answered_after_us=250");
  EXPECT_EQ(pick(told.exchanges[2], {"node", "asked", "answer"}), "node=n1 asked=apply answer=none yet");
  EXPECT_EQ(pick(told.exchanges[3], {"role", "asked", "answer", "newer"}), "role=fallback asked=apply answer=written");
  EXPECT_EQ(pick(told.nodes[1], {"node", "complete"}), "node=n1 complete=no");
}

TEST_F(RequestTable, ExplainsARead) {
  up(1);
  up(2);
  client_request r;
  r.id = 1;
  r.key = "k";
  r.explain = true;
  table.on_request(nullptr, r, now);
  for (size_t i = 0; i < 3; ++i) {
    const auto& op = port.sent.at(i).second;
    replica_answer a;
    a.request = op.request;
    a.what = op.what == replica_op::kind::digest ? replica_answer::kind::digest : replica_answer::kind::object;
    auto time = i == 0 ? 5U : 6U;
    a.data = protocol::encode_lww({time, {7, time}, 0, false, "v"});
    a.digest = protocol::digest_lww(protocol::decode_lww(a.data));
    table.on_answer(port.sent.at(i).first, std::move(a), now);
  }
  const auto& told = *only_reply(1).explained;
  EXPECT_EQ(pick(told.summary, {"hedged", "repairs", "second_round"}), "hedged=no repairs=0");
  ASSERT_EQ(told.exchanges.size(), 3U);
  EXPECT_EQ(pick(told.exchanges[0], {"asked", "answer", "dot", "time", "holds"}),
            "asked=get answer=object dot=0000000000000007:5 time=0.000000+5 holds=1 bytes");
  EXPECT_EQ(pick(told.exchanges[1], {"asked", "answer"}), "asked=digest answer=digest");
}

/// Nobody has asked for an explanation, but whoever looks for the cause later may want one.
class TableThatIsWatched : public RequestTable {
protected:
  void read(uint64_t id) {
    client_request r;
    r.id = id;
    r.key = "k";
    r.explain_after_us = 5000;
    port.sent.clear();
    table.on_request(nullptr, r, now);
  }
  void answer_both() {
    answer(0, replica_answer::kind::object);
    answer(1, replica_answer::kind::digest);
  }
};

TEST_F(TableThatIsWatched, ExplainsWhatFailsOrIsSlow) {
  up(1);
  up(2);
  read(1);
  answer_both();
  EXPECT_FALSE(only_reply(1).explained) << "it was quick";
  read(2);
  now += milliseconds{2};
  answer(0, replica_answer::kind::object);
  now += milliseconds{4};
  answer(1, replica_answer::kind::digest);
  ASSERT_TRUE(only_reply(2).explained);
  const auto& slow = *only_reply(2).explained;
  EXPECT_TRUE(slow.for_trace) << "the reply does not wait for what else could be told";
  EXPECT_EQ(pick(slow.summary, {"replied_after_us"}), "replied_after_us=6000");
  ASSERT_EQ(slow.exchanges.size(), 2U);
  EXPECT_EQ(pick(slow.exchanges[1], {"node", "role", "asked", "asked_after_us", "answer", "answered_after_us"}),
            "node=n3 role=owner asked=digest asked_after_us=0 answer=digest answered_after_us=6000");
  read(3);
  answer(0, replica_answer::kind::object);
  now += env->config.read_timeout;
  table.on_time(now);
  ASSERT_TRUE(only_reply(3).explained);
  EXPECT_EQ(pick(only_reply(3).explained->exchanges.at(1), {"node", "answer"}), "node=n3 answer=none yet");
}

TEST_F(TableThatIsWatched, ExplainsSomeOfAFlood) {
  for (uint64_t id = 1; id <= 100; ++id)
    read(id); // Two owners are down.
  now += explain_pace::span;
  read(101);
  auto explained = std::count_if(port.replies.begin(), port.replies.end(),
                                 [](const auto& x) { return x.second.front().explained != nullptr; });
  EXPECT_EQ(port.replies.size(), 101U);
  EXPECT_EQ(explained, explain_pace::explained_max + 1);
}

TEST_F(RequestTable, AWriteThatMeetsANewerOneIsWrittenAgainWithALaterTime) {
  up(1);
  up(2);
  ask(1, client_request::kind::put, "v");
  answer(0, replica_answer::kind::given);
  ASSERT_EQ(port.sent.size(), 3U);
  replica_answer newer;
  newer.request = port.sent[1].second.request;
  newer.what = replica_answer::kind::written;
  newer.time = 70;
  table.on_answer(port.sent[1].first, newer, now);
  ASSERT_EQ(port.sent.size(), 4U);
  EXPECT_EQ(port.sent[3].second.what, replica_op::kind::put);
  EXPECT_EQ(port.sent[3].second.data, "v");
  EXPECT_EQ(port.sent[3].second.time, 70U);
  answer(2, replica_answer::kind::written); // Of the first round.
  EXPECT_TRUE(port.replies.empty());
  answer(3, replica_answer::kind::given);
  ASSERT_EQ(port.sent.size(), 6U) << "all owners get the second write as well";
  answer(1, replica_answer::kind::written);
  EXPECT_TRUE(port.replies.empty()) << "an acknowledgement of the first round, repeated";
  answer(4, replica_answer::kind::written);
  EXPECT_EQ(only_reply(1).status, errc::ok);
  EXPECT_EQ(table.counters()["second_rounds"], 1U);
  answer(5, replica_answer::kind::written);
  EXPECT_TRUE(table.idle());
}

TEST_F(RequestTable, ASecondRoundThatMissesTheDeadlineIsAnUnknownOutcome) {
  up(1);
  up(2);
  ask(1, client_request::kind::put, "v");
  answer(0, replica_answer::kind::given);
  replica_answer newer;
  newer.request = port.sent[1].second.request;
  newer.what = replica_answer::kind::written;
  newer.time = 70;
  table.on_answer(port.sent[1].first, newer, now);
  answer(3, replica_answer::kind::refused, errc::storage_failure);
  EXPECT_EQ(only_reply(1).status, errc::unknown_outcome) << "the first write happened";
  EXPECT_TRUE(table.idle());
}

TEST_F(RequestTable, TheNextOwnerIsAskedForTheDotWhenOneIsIncomplete) {
  up(1);
  up(2);
  ask(1, client_request::kind::put, "v");
  answer(0, replica_answer::kind::refused, errc::incomplete);
  ASSERT_EQ(port.sent.size(), 2U);
  EXPECT_EQ(port.sent[1].second.what, replica_op::kind::put);
  EXPECT_EQ(port.sent[1].second.data, "v");
  answer(1, replica_answer::kind::given);
  ASSERT_EQ(port.sent.size(), 4U);
  EXPECT_EQ(port.sent[2].first, node_id{0}) << "it is sent the delta all the same";
  answer(2, replica_answer::kind::written);
  EXPECT_EQ(only_reply(1).status, errc::ok);
}

TEST_F(SloppyTable, ANodeThatIsIncompleteIsNamed) {
  down(1);
  down(2);
  for (auto fallback : fallbacks())
    table.on_node(fallback, false, "gone");
  up(1);
  ask(1, client_request::kind::get);
  answer(0, replica_answer::kind::object);
  answer(1, replica_answer::kind::refused, errc::incomplete);
  EXPECT_EQ(only_reply(1).status, errc::no_quorum);
  EXPECT_EQ(only_reply(1).error.substr(0, 49), "needed 2, reachable 1: n2 incomplete, n3 down, n4");
}

TEST_F(RequestTable, EveryRequestGetsOneReplyWhateverHappens) {
  auto sloppy = make_env(5, true);
  for (uint32_t seed = 0; seed < 2000; ++seed) {
    SCOPED_TRACE("seed=" + std::to_string(seed));
    std::mt19937 rng{seed};
    recorder out;
    request_table d{rng() % 2 == 0 ? env : sloppy, out};
    monotonic t{0};
    uint64_t id = 0;
    for (int step = 0; step < 120; ++step) {
      switch (rng() % 6) {
      case 0:
      case 1: {
        client_request r;
        r.id = ++id;
        r.what = static_cast<client_request::kind>(rng() % 3);
        r.read_first = rng() % 3 == 0;
        if (rng() % 3 == 0)
          r.read_owners = r.write_owners = {protocol::quorum_level::kind::number, 1 + static_cast<uint32_t>(rng() % 3)};
        r.key = "k" + std::to_string(rng() % 3);
        d.on_request(nullptr, std::move(r), t);
        break;
      }
      case 2:
        d.on_node(node_id{1 + static_cast<uint32_t>(rng() % 4)}, rng() % 2 == 0, "test");
        break;
      case 3:
        t += milliseconds{rng() % 700};
        d.on_time(t);
        break;
      default:
        if (out.sent.empty())
          break;
        const auto& [to, op] = out.sent[rng() % out.sent.size()]; // Any of them, any number of times.
        replica_answer a;
        a.request = op.request;
        a.what = rng() % 5 == 0                        ? replica_answer::kind::refused
                 : op.what == replica_op::kind::put    ? replica_answer::kind::given
                 : op.what == replica_op::kind::apply  ? replica_answer::kind::written
                 : op.what == replica_op::kind::digest ? replica_answer::kind::digest
                                                       : replica_answer::kind::object;
        a.status = a.what != replica_answer::kind::refused ? errc::ok
                   : rng() % 2 == 0                        ? errc::storage_failure
                   : rng() % 3 == 0                        ? errc::storage_failure
                   : rng() % 2 == 0                        ? errc::clock_skew
                                                           : errc::incomplete;
        a.durable = rng() % 2 == 0;
        a.dot_replica = 7;
        a.dot_counter = 1 + rng() % 3;
        a.time = a.what == replica_answer::kind::written && rng() % 4 != 0 ? 0 : a.dot_counter;
        if (a.what == replica_answer::kind::given)
          a.data = protocol::encode_lww({a.time, {7, a.dot_counter}, 0, false, "v"});
        if (a.what == replica_answer::kind::object && rng() % 2 == 0) {
          a.data = protocol::encode_lww({a.time, {7, a.dot_counter}, 0, false, "v"});
          a.digest = protocol::digest_lww(protocol::decode_lww(a.data));
        }
        d.on_answer(to, std::move(a), t);
      }
    }
    for (int i = 0; i < 3; ++i) {
      t += std::chrono::seconds{3};
      d.on_time(t);
    }
    ASSERT_TRUE(d.idle());
    ASSERT_EQ(out.replies.size(), id);
    for (const auto& [request, replies] : out.replies)
      ASSERT_EQ(replies.size(), 1U) << request;
  }
}

// -- While owners change ----------------------------------------------------------------------------------------------

/// Four nodes; n4 is to own what n2 owns.
class ChangingTable : public RequestTable {
protected:
  ChangingTable() : RequestTable(make_env(4)) {
    for (uint32_t n : {1U, 2U, 3U})
      up(n);
  }
  protocol::ring next_ring(uint64_t epoch) const {
    auto r = *env->first_ring;
    r.epoch = epoch;
    r.since.assign(r.owners.size(), epoch);
    return r;
  }
  void publish(protocol::ring r) {
    table.on_epoch(env->self, r.epoch);
    table.on_ring(std::make_shared<protocol::ring>(std::move(r)));
  }
  void publish_joint() {
    auto r = next_ring(2);
    r.next.assign(8, {node_id{2}, node_id{0}, node_id{3}});
    publish(r);
  }
  void publish_stable() {
    auto r = next_ring(3);
    r.former = r.owners;
    r.owners.assign(8, {node_id{2}, node_id{0}, node_id{3}});
    publish(r);
  }
  /// Whom the last `count` operations went to.
  std::vector<uint32_t> last(size_t count) const {
    std::vector<uint32_t> nodes;
    for (auto i = port.sent.size() - count; i < port.sent.size(); ++i)
      nodes.push_back(to_index(port.sent[i].first));
    return nodes;
  }
};

TEST_F(ChangingTable, WritesToOwnersToBeAndReadsFromOwners) {
  publish_joint();
  ask(1, client_request::kind::put, "v");
  answer(0, replica_answer::kind::given);
  EXPECT_EQ(last(3), (std::vector<uint32_t>{2, 1, 3}));
  EXPECT_FALSE(port.sent.back().second.fallback) << "It has a vnode of its own.";
  answer(2, replica_answer::kind::written);
  EXPECT_TRUE(port.replies.empty()) << "n1 and n2 are a quorum of the owners only.";
  answer(3, replica_answer::kind::written);
  EXPECT_EQ(only_reply(1).status, errc::ok);
  auto before = port.sent.size();
  for (uint64_t id = 2; id < 40; ++id)
    ask(id, client_request::kind::get);
  for (; before < port.sent.size(); ++before)
    EXPECT_NE(to_index(port.sent[before].first), 3U);
}

TEST_F(ChangingTable, WritesToFormerOwnersUntilEnoughOfThemKnow) {
  publish_stable();
  ask(1, client_request::kind::put, "v");
  answer(0, replica_answer::kind::given);
  EXPECT_EQ(last(3), (std::vector<uint32_t>{2, 3, 1}));
  EXPECT_TRUE(port.sent.back().second.fallback) << "It keeps what it gets in a temporary vnode.";
  answer(2, replica_answer::kind::written);
  EXPECT_TRUE(port.replies.empty()) << "Somebody may still read n2 and n3.";
  answer(1, replica_answer::kind::written);
  EXPECT_EQ(only_reply(1).status, errc::ok);
  table.on_epoch(node_id{3}, 3);
  ask(2, client_request::kind::put, "v");
  answer(4, replica_answer::kind::given);
  EXPECT_EQ(last(3), (std::vector<uint32_t>{2, 3, 1})) << "n4 was none of them.";
  table.on_epoch(node_id{2}, 3); // And this node: two of three.
  ask(3, client_request::kind::put, "v");
  answer(8, replica_answer::kind::given);
  EXPECT_EQ(last(2), (std::vector<uint32_t>{2, 3}));
}

TEST_F(ChangingTable, NamesThoseWhoseQuorumIsMissingEachOnce) {
  publish_joint();
  down(2);
  down(3);
  ask(1, client_request::kind::put, "v");
  EXPECT_EQ(only_reply(1).error,
            "needed 2 of those that the key moves between, reachable 1: n3 down, n4 down"); // n1 and n2 own it.
  up(3);
  down(1);
  ask(2, client_request::kind::put, "v");
  EXPECT_EQ(only_reply(2).error, "needed 2, reachable 1: n2 down, n3 down");
  auto with_former = next_ring(3);
  with_former.former = with_former.owners;
  with_former.owners.assign(8, {node_id{2}, node_id{0}, node_id{3}});
  with_former.buckets.front().sloppy = true;
  publish(with_former);
  down(3);
  ask(3, client_request::kind::put, "v");
  EXPECT_EQ(only_reply(3).error, "needed 2, reachable 1: n2 down, n3 down, n4 down"); // n2 might stand in.
}

// Links come up as soon as anybody has heard of a node.
TEST_F(ChangingTable, RemembersWhoWasUpBeforeTheRingNamedIt) {
  up(7);
  table.on_epoch(node_id{8}, 2);
  auto r = next_ring(2);
  r.members.push_back({node_id{7}, "n8", "h", "", 1});
  r.next.assign(8, {node_id{2}, node_id{0}, node_id{7}});
  publish(r);
  ask(1, client_request::kind::put, "v");
  answer(0, replica_answer::kind::given);
  EXPECT_EQ(last(3), (std::vector<uint32_t>{2, 1, 7}));
}

/// Nodes 7 and 8 become members, and are to own everything together with n1.
class TableWithNewMembers : public ChangingTable {
protected:
  TableWithNewMembers() {
    auto r = next_ring(2);
    for (uint32_t i : {7U, 8U})
      r.members.push_back({node_id{i}, "n" + std::to_string(i + 1), "h", "", 1});
    r.next.assign(8, {node_id{0}, node_id{7}, node_id{8}});
    env->shared.write().later_names.learn(r);
    publish(r);
    ask(1, client_request::kind::put, "v");
    EXPECT_TRUE(port.sent.empty());
    EXPECT_TRUE(port.replies.empty());
  }
};

TEST_F(TableWithNewMembers, WaitsForTheirFirstLink) {
  up(8);
  ASSERT_EQ(port.sent.size(), 1U);
  answer(0, replica_answer::kind::given);
  EXPECT_EQ(last(3), (std::vector<uint32_t>{2, 1, 8}));
  answer(1, replica_answer::kind::written);
  answer(3, replica_answer::kind::written);
  EXPECT_EQ(only_reply(1).status, errc::ok);
}

TEST_F(TableWithNewMembers, NamesThemAtTheDeadline) {
  now += std::chrono::seconds{2};
  table.on_time(now);
  EXPECT_EQ(only_reply(1).status, errc::no_quorum) << "nothing was written";
  EXPECT_EQ(only_reply(1).error,
            "needed 2 of those that the key moves between, reachable 1: n8 not linked yet, n9 not linked yet");
}

TEST_F(TableWithNewMembers, DoesNotWaitForOneThatIsLostOrHasNotComeForLong) {
  up(7);
  down(7);
  now += protocol::awaited_members::patience;
  table.on_time(now);
  ask(2, client_request::kind::put, "v");
  EXPECT_EQ(only_reply(2).error, "needed 2 of those that the key moves between, reachable 1: n8 down, n9 down");
}

TEST_F(ChangingTable, ExplainsWhoIsToOwnTheKeyAndWhoDid) {
  auto explained = [this](uint64_t id) {
    ask(id, client_request::kind::explain);
    std::vector<std::string> rows;
    for (const auto& row : only_reply(id).explained->nodes) {
      std::string text;
      for (const auto& [name, value] : row)
        if (name == "node" || name == "role" || name == "part")
          text += (text.empty() ? "" : ", ") + value;
      rows.push_back(text);
    }
    return rows;
  };
  EXPECT_EQ(explained(1), (std::vector<std::string>{"n3, owner", "n1, owner", "n2, owner", "n4, fallback"}));
  publish_joint();
  EXPECT_EQ(explained(2), (std::vector<std::string>{"n3, owner, read and written", "n1, owner, read and written",
                                                    "n2, owner, read and written, until those to be are complete",
                                                    "n4, owner to be, written, not read yet"}));
  publish_stable();
  EXPECT_EQ(explained(3), (std::vector<std::string>{"n3, owner, read and written", "n1, owner, read and written",
                                                    "n4, owner, read and written",
                                                    "n2, former owner, written, as somebody may still read from it"}));
  table.on_epoch(node_id{1}, 3);
  table.on_epoch(node_id{2}, 3);
  EXPECT_EQ(explained(4).back(), "n2, former owner, hands over what it has");
}

TEST_F(ChangingTable, EndsWhatIsUnderWayInABucketThatIsDropped) {
  ask(1, client_request::kind::put, "v");
  ask(2, client_request::kind::get);
  auto r = next_ring(2);
  r.buckets.front().id = 7;
  publish(r);
  for (auto id : {1U, 2U})
    EXPECT_EQ(only_reply(id).error, "the bucket was dropped meanwhile");
  EXPECT_EQ(only_reply(1).status, errc::unknown_outcome) << "who has not heard of it yet may show the write";
  EXPECT_EQ(only_reply(2).status, errc::not_owner);
  EXPECT_TRUE(table.idle());
  ask(3, client_request::kind::get);
  EXPECT_EQ(only_reply(3).error, "n1 knows no such bucket");
}

TEST_F(ChangingTable, WritesByBothNumbersOfABucketThatChanges) {
  auto r = next_ring(2);
  r.next = r.owners;
  r.buckets.front().other = protocol::quorums{3, 1, 3};
  publish(r);
  ask(1, client_request::kind::put, "v");
  answer(0, replica_answer::kind::given);
  answer(1, replica_answer::kind::written);
  EXPECT_TRUE(port.replies.empty()) << "two of three will not do when one is read";
  answer(2, replica_answer::kind::written);
  EXPECT_EQ(only_reply(1).status, errc::ok);
}

TEST_F(ChangingTable, BeginsAReadAnewUnderANewRing) {
  ask(1, client_request::kind::get);
  auto old = port.sent.size();
  publish_stable();
  EXPECT_EQ(port.sent.size(), 2 * old);
  answer(0, replica_answer::kind::object);
  answer(1, replica_answer::kind::digest);
  EXPECT_TRUE(port.replies.empty()) << "Answers to what was asked by the old one.";
  answer(old, replica_answer::kind::object);
  answer(old + 1, replica_answer::kind::digest);
  EXPECT_EQ(only_reply(1).status, errc::ok);
}

// It was answered twice: that R is more than N, and when its deadline had passed (`crema sim --seed 2558492712`).
TEST_F(ChangingTable, AsksAllWhereAReadWantsMoreOwnersThanThereAreByNow) {
  client_request r;
  r.id = 1;
  r.what = client_request::kind::get;
  r.key = "k";
  r.read = r.read_owners = {protocol::quorum_level::kind::number, 3};
  table.on_request(nullptr, r, now);
  auto old = port.sent.size();
  auto fewer = next_ring(2);
  fewer.buckets.front().n = 2;
  publish(fewer);
  ASSERT_EQ(port.sent.size(), old + 2);
  answer(old, replica_answer::kind::object);
  EXPECT_TRUE(port.replies.empty());
  answer(old + 1, replica_answer::kind::digest);
  EXPECT_EQ(only_reply(1).status, errc::ok);
  EXPECT_TRUE(table.idle());
  r.id = 2;
  table.on_request(nullptr, r, now);
  EXPECT_EQ(only_reply(2).error, "R or PR is more than N 2");
}

TEST_F(ChangingTable, WaitsForTheRingThatAReplicaKnows) {
  ask(1, client_request::kind::get);
  ask(2, client_request::kind::put, "v");
  auto put = port.sent.size() - 1;
  answer(0, replica_answer::kind::refused, errc::stale_epoch);
  answer(put, replica_answer::kind::refused, errc::stale_epoch);
  EXPECT_EQ(port.rings_wanted, 2);
  EXPECT_TRUE(port.replies.empty());
  publish_joint();
  EXPECT_TRUE(port.replies.empty());
  EXPECT_EQ(port.sent.back().second.what, replica_op::kind::put) << "Another one is asked for the dot.";
  answer(port.sent.size() - 1, replica_answer::kind::given);
  for (auto i = put + 1; i < port.sent.size(); ++i)
    if (port.sent[i].second.what == replica_op::kind::apply)
      answer(i, replica_answer::kind::written);
  EXPECT_EQ(only_reply(2).status, errc::ok);
}

TEST_F(ChangingTable, FailsAtTheDeadlineIfTheRingDoesNotCome) {
  ask(1, client_request::kind::get);
  answer(0, replica_answer::kind::refused, errc::stale_epoch);
  now += std::chrono::seconds{3};
  table.on_time(now);
  EXPECT_EQ(only_reply(1).status, errc::timeout);
}

} // namespace
} // namespace crema::request_table_test
