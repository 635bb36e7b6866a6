// Whom a request for a strong bucket asks, without actors. n1, this node, and n2 own everything; n2 is the primary.
#include "actors/coordinator/request_table.hpp"
#include "protocol/modes/strong/primary/internal_commands.hpp"
#include "tests/actors/coordinator/recording_port.hpp"

#include <gtest/gtest.h>
#include <spdlog/sinks/null_sink.h>

namespace crema::strong_operation_test {
namespace {

using kind = replica_op::kind;
using std::chrono::milliseconds;

constexpr node_id self{0}, primary{1};
constexpr std::chrono::hours slept{1}; // The own time of a host goes on while it is suspended.

class StrongOperation : public testing::Test {
protected:
  StrongOperation() {
    auto x = std::make_shared<node_env>();
    x->name = "n1";
    x->self = self;
    x->own_time = [this] { return lease_instant{now + slept}; };
    x->wall_micros = [] { return uint64_t{1'700'000'000'000'000}; };
    x->log = std::make_shared<spdlog::logger>("test", std::make_shared<spdlog::sinks::null_sink_mt>());
    auto ring = std::make_shared<protocol::ring>();
    ring->epoch = 1;
    ring->buckets.emplace_back().mode = *protocol::mode_named("strong");
    ring->members = {{self, "n1", "h", "", 1}, {primary, "n2", "h", "", 1}};
    ring->owners.assign(8, {self, primary});
    ring->roles[{0, 0}] = {1, 1, primary, {self, primary}};
    x->first_ring = first_ring = ring;
    x->shared = shared;
    settings = &x->config;
    transactions = &shared.write().formats.at(protocol::stored_format::transactions);
    table = std::make_unique<request_table>(x, port);
    table->on_node(self, true, "heard");
    table->on_node(primary, true, "heard");
  }
  void ask(bool read_only) {
    client_request r;
    r.what = client_request::kind::run;
    r.key = "k";
    r.partition = 0;
    r.value = "commands";
    r.read_only = read_only;
    table->on_request(nullptr, std::move(r), now);
  }
  void pop() {
    client_request r;
    r.what = client_request::kind::run;
    r.partition = 0;
    r.value = lpop;
    r.needs_outcome = true;
    table->on_request(nullptr, std::move(r), now);
  }
  void answer_with(const commands::reply& x) {
    replica_answer a;
    a.what = replica_answer::kind::ran;
    a.data = protocol::strong::encode(x);
    answer(a);
  }
  /// Refuses every copy of the request until the client has its reply. @returns the error.
  std::string refuse_all(bool is_first_not_run) {
    for (size_t refused = 0; port.replies.empty(); table->on_time(now += milliseconds{10}))
      if (refused < port.sent.size()) {
        replica_answer a;
        a.status = errc::late;
        a.not_run = refused++ > 0 || is_first_not_run;
        a.data = "too few owners";
        answer(a);
      }
    return port.replies.front().error;
  }
  void answer(replica_answer a) {
    a.request = port.sent.back().second.request;
    table->on_answer(port.sent.back().first, std::move(a), now);
  }
  void report_progress(bool is_long) {
    replica_answer a;
    a.what = replica_answer::kind::progress;
    a.is_long = is_long;
    if (const auto& op = port.sent.back().second; op.what == kind::probe)
      a.set_probed_at(op.probed_at());
    answer(a);
  }
  /// Makes this node the primary.
  void fail_over(std::set<node_id> deposed) {
    auto ring = std::make_shared<protocol::ring>(*first_ring);
    ring->epoch = 2;
    ring->roles[{0, 0}] = {2, 2, self, {self}, std::move(deposed)};
    table->on_ring(ring);
  }
  void let_look() {
    ask(true);
    ASSERT_EQ(port.sent.back().first, primary);
    replica_answer a;
    a.what = replica_answer::kind::ran;
    a.time = 480;
    a.dot_replica = 1;
    a.dot_counter = 9;
    answer(a);
  }

  const std::string lpop = protocol::strong::encode_command({"lpop", "jobs"});
  shared_handle shared;
  protocol::ring_ptr first_ring;
  recording_port port;
  protocol::monotonic now{std::chrono::seconds{1}};
  config::cluster_config* settings = nullptr;
  format_gate* transactions = nullptr;
  std::unique_ptr<request_table> table;
};

TEST_F(StrongOperation, IsCountedAsWhatItIs) {
  ask(true);
  ask(false);
  ask(false);
  auto counters = table->counters();
  EXPECT_EQ(counters["strong_reads"], 1U);
  EXPECT_EQ(counters["strong_writes"], 2U);
  EXPECT_EQ(counters["removes"], 0U);
}

TEST_F(StrongOperation, LearnsOfWritesAcrossPartitionsFromAnAnswer) {
  for (auto has_crossed : {false, true}) {
    ask(false);
    replica_answer a;
    a.what = replica_answer::kind::ran;
    a.has_crossed = has_crossed;
    answer(a);
    transactions->set({commands::collection_support::ready}); // The next tick of a ring manager that lacks the ring.
    EXPECT_EQ(transactions->is_enabled(), has_crossed);
  }
}

TEST_F(StrongOperation, IsNotSentAgainAfterTwoPrimariesWereLostWithIt) {
  ask(false);
  for (auto loss : {link_loss::silent, link_loss::broken, link_loss::broken, link_loss::broken}) {
    table->on_node(primary, false, "gone", loss);
    table->on_node(primary, true, "heard");
    table->on_time(now += std::chrono::seconds{1});
  }
  EXPECT_EQ(port.sent.size(), 3U);
  ASSERT_EQ(port.replies.size(), 1U);
  EXPECT_NE(port.replies.front().error.find("twice"), std::string::npos);
}

TEST_F(StrongOperation, OutlastsItsDeadlineOnlyWhileProbesAreAnswered) {
  ask(false);
  for (auto second = 0; second < 60; ++second) {
    report_progress(true);
    table->on_time(now += std::chrono::seconds{1});
    ASSERT_EQ(port.sent.back().second.what, kind::probe);
  }
  EXPECT_TRUE(port.replies.empty());
  auto sent = port.sent.size();
  table->on_node(primary, false, "connection lost", link_loss::broken);
  table->on_node(primary, true, "heard");
  table->on_time(now += std::chrono::seconds{4});
  EXPECT_EQ(port.sent.size(), sent) << "the reply to the first copy may have been forgotten";
  ASSERT_EQ(port.replies.size(), 1U);
  EXPECT_TRUE(port.replies.front().outcome_unknown);
}

TEST_F(StrongOperation, ProbesInTimeUnderALongReadTimeout) {
  settings->read_timeout = std::chrono::minutes{1};
  ask(false);
  report_progress(false);
  table->on_time(now += std::chrono::seconds{2});
  EXPECT_EQ(port.sent.back().second.what, kind::probe);
}

TEST_F(StrongOperation, KeepsWaitingForLocksDuringMostOfAStop) {
  ask(false);
  shared.write().awaited.locked()->begin_stop(lease_instant{now + slept});
  for (auto expected : {kind::probe, kind::probe, kind::run}) {
    report_progress(false);
    table->on_time(now += milliseconds{900});
    ASSERT_EQ(port.sent.back().second.what, expected);
  }
  EXPECT_EQ(port.sent.back().second.data, protocol::strong::internal::inquiry());
}

TEST_F(StrongOperation, WaitsForALongCommitButSendsNoCopyAfterItsDeadline) {
  ask(false);
  replica_answer commits;
  commits.what = replica_answer::kind::progress;
  commits.durable = true;
  for (auto second = 0; second < 30; ++second) {
    answer(commits);
    table->on_time(now += std::chrono::seconds{1});
  }
  EXPECT_TRUE(port.replies.empty());
  auto sent = port.sent.size();
  fail_over({});
  table->on_time(now += std::chrono::seconds{10});
  EXPECT_EQ(port.sent.size(), sent);
  ASSERT_EQ(port.replies.size(), 1U);
  EXPECT_TRUE(port.replies.front().outcome_unknown);
}

TEST_F(StrongOperation, ThatSilencedItsPrimaryIsNotSentToTheNext) {
  ask(false);
  report_progress(true);
  fail_over({primary});
  EXPECT_EQ(port.sent.back().second.data, protocol::strong::internal::inquiry());
  answer_with(protocol::strong::internal::not_run_reply());
  EXPECT_EQ(port.sent.size(), 2U);
  ASSERT_EQ(port.replies.size(), 1U);
  EXPECT_NE(port.replies.front().error.find("not sent again; nothing was done"), std::string::npos);
}

TEST_F(StrongOperation, ThatOnlyWaitedAtASilentPrimaryIsSentToTheNext) {
  ask(false);
  report_progress(false);
  fail_over({primary});
  EXPECT_EQ(port.sent.back().first, self);
  EXPECT_EQ(port.sent.back().second.data, "commands");
}

TEST_F(StrongOperation, ThatIsLongFollowsAPlannedHandover) {
  ask(false);
  report_progress(true);
  fail_over({});
  EXPECT_EQ(port.sent.back().second.data, "commands");
}

TEST_F(StrongOperation, IsBusyOnlyIfNoCopyMayHaveRun) {
  replica_answer busy;
  busy.status = errc::busy;
  busy.not_run = true;
  ask(false);
  answer(busy);
  ASSERT_EQ(port.replies.size(), 1U);
  EXPECT_EQ(port.replies.front().status, errc::busy);
  ask(false);
  fail_over({primary});
  answer(busy);
  EXPECT_EQ(port.replies.size(), 1U);
}

TEST_F(StrongOperation, ThatWasAlwaysRefusedHasDoneNothing) {
  ask(false);
  EXPECT_EQ(refuse_all(true), "the primary of partition 0, n2, refuses: too few owners; nothing was done");
}

TEST_F(StrongOperation, ThatMayHaveRunOnceHasAnUnknownOutcome) {
  ask(false);
  EXPECT_EQ(refuse_all(false), "the primary of partition 0, n2, refuses: too few owners; outcome unknown");
}

TEST_F(StrongOperation, APopThatWasAlwaysRefusedEndsAtItsDeadline) {
  pop();
  EXPECT_NE(refuse_all(true).find("nothing was done"), std::string::npos);
}

TEST_F(StrongOperation, APopAsksUnderOneIdUntilItKnowsItsOutcome) {
  pop();
  for (int i = 0; i < 100; ++i)
    table->on_time(now += std::chrono::seconds{1});
  ASSERT_EQ(port.replies.size(), 0U);
  const auto &first = port.sent.front().second, &last = port.sent.back().second;
  EXPECT_EQ(last.data, protocol::strong::internal::inquiry());
  EXPECT_EQ(std::tie(last.dot_replica, last.dot_counter), std::tie(first.dot_replica, first.dot_counter));
  EXPECT_EQ(shared->awaited.locked()->settled_below(), first.dot_counter);
  auto number = first.dot_counter;
  answer_with(protocol::strong::internal::not_run_reply());
  EXPECT_EQ(port.sent.back().second.data, lpop);
  answer_with(commands::reply::bulk("job"));
  ASSERT_EQ(port.replies.size(), 1U);
  EXPECT_EQ(port.replies[0].values.at(0).value, protocol::strong::encode(commands::reply::bulk("job")));
  EXPECT_GT(shared->awaited.locked()->settled_below(), number);
}

TEST_F(StrongOperation, APopThatHasLostTwoPrimariesIsOnlyAskedAbout) {
  pop();
  for (int i = 0; i < 3; ++i) {
    table->on_node(primary, false, "gone", link_loss::broken);
    table->on_node(primary, true, "heard");
    table->on_time(now += std::chrono::seconds{1});
  }
  EXPECT_EQ(std::count_if(port.sent.begin(), port.sent.end(), [this](auto& x) { return x.second.data == lpop; }), 2);
  answer_with(protocol::strong::internal::not_run_reply());
  ASSERT_EQ(port.replies.size(), 1U);
  EXPECT_NE(port.replies[0].error.find("not sent again; nothing was done"), std::string::npos);
}

TEST_F(StrongOperation, APopDoesNotRunAgainIfAnOlderPrimaryMayHaveForgottenIt) {
  shared.write().awaited.locked()->hear(primary, {}, lease_instant{now + slept});
  pop();
  table->on_time(now += std::chrono::seconds{5});
  answer_with(protocol::strong::internal::not_run_reply());
  ASSERT_EQ(port.replies.size(), 1U);
  EXPECT_TRUE(port.replies[0].outcome_unknown);
}

TEST_F(StrongOperation, APopWaitsWhileAStoppingOwnerMayBeTakenBackInSync) {
  fail_over({});
  shared.write().awaited.locked()->hear(primary, {1, 0, true}, lease_instant{now + slept});
  pop();
  table->on_time(now += milliseconds{1000});
  EXPECT_TRUE(port.sent.empty());
  table->on_time(now += milliseconds{1000});
  EXPECT_EQ(port.sent.size(), 1U);
}

TEST_F(StrongOperation, APopThatWasSentLateEndsWithItsRefusal) {
  replica_answer refusal;
  refusal.status = errc::late;
  refusal.not_run = true;
  pop();
  answer(refusal);
  table->on_time(now += milliseconds{2000});
  table->on_time(now += milliseconds{4500});
  ASSERT_EQ(port.sent.size(), 2U) << "a primary without a lease would never answer an inquiry";
  answer(refusal);
  table->on_time(now += milliseconds{1000});
  ASSERT_EQ(port.replies.size(), 1U);
  EXPECT_NE(port.replies[0].error.find("nothing was done"), std::string::npos);
}

TEST_F(StrongOperation, LooksAtHomeAsLongAsThePrimaryHasSaid) {
  let_look();
  ask(true);
  EXPECT_EQ(port.sent.back().first, self);
  const auto& op = port.sent.back().second;
  EXPECT_EQ(op.what, kind::follower_read);
  EXPECT_EQ(std::tie(op.data, op.dot_replica, op.dot_counter), std::make_tuple("commands", 1U, 9U));
  replica_answer a;
  a.what = replica_answer::kind::ran;
  a.data = "reply";
  answer(a);
  ASSERT_EQ(port.replies.size(), 2U);
  EXPECT_EQ(port.replies[1].values.front().value, "reply");
  now += milliseconds{479};
  ask(true);
  EXPECT_EQ(port.sent.back().first, self);
  now += milliseconds{1};
  ask(true);
  EXPECT_EQ(port.sent.back().first, primary);
}

TEST_F(StrongOperation, AsksThePrimaryForWhatMayHaveChangedAndForWrites) {
  let_look();
  ask(true);
  replica_answer a;
  a.status = errc::behind;
  answer(a);
  EXPECT_EQ(port.sent.back().first, primary);
  EXPECT_EQ(port.sent.back().second.what, kind::run);
  EXPECT_EQ(port.replies.size(), 1U);
  ask(false);
  EXPECT_EQ(port.sent.back().first, primary);
}

} // namespace
} // namespace crema::strong_operation_test
