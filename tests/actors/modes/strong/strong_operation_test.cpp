// Whom a request for a strong bucket asks, without actors. n1, this node, and n2 own everything; n2 is the primary.
#include "actors/request/request_desk.hpp"
#include "tests/actors/recording_port.hpp"

#include <gtest/gtest.h>
#include <spdlog/sinks/null_sink.h>

namespace crema::strong_operation_test {
namespace {

using kind = replica_op::kind;
using std::chrono::milliseconds;

constexpr node_id self{0}, primary{1};

class StrongOperation : public testing::Test {
protected:
  StrongOperation() {
    auto x = std::make_shared<node_env>();
    x->name = "n1";
    x->self = self;
    x->own_time = [this] { return now; };
    x->wall_micros = [] { return uint64_t{1'700'000'000'000'000}; };
    x->log = std::make_shared<spdlog::logger>("test", std::make_shared<spdlog::sinks::null_sink_mt>());
    auto ring = std::make_shared<protocol::ring>();
    ring->epoch = 1;
    ring->buckets.emplace_back().mode = *protocol::mode_named("strong");
    ring->members = {{self, "n1", "h", "", 1}, {primary, "n2", "h", "", 1}};
    ring->owners.assign(8, {self, primary});
    ring->roles[{0, 0}] = {1, 1, primary, {self, primary}};
    x->first_ring = ring;
    desk = std::make_unique<request_desk>(x, port);
    desk->on_node(self, true, "heard");
    desk->on_node(primary, true, "heard");
  }
  void ask(bool only_looks) {
    client_request r;
    r.what = client_request::kind::run;
    r.key = "k";
    r.partition = 0;
    r.value = "commands";
    r.only_looks = only_looks;
    desk->on_request(nullptr, std::move(r), now);
  }
  void answer(replica_answer a) {
    a.request = port.sent.back().second.request;
    desk->on_answer(port.sent.back().first, std::move(a), now);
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

  recording_port port;
  protocol::monotonic now{std::chrono::seconds{1}};
  std::unique_ptr<request_desk> desk;
};

TEST_F(StrongOperation, IsCountedAsWhatItIs) {
  ask(true);
  ask(false);
  ask(false);
  auto counters = desk->counters();
  EXPECT_EQ(counters["strong_reads"], 1U);
  EXPECT_EQ(counters["strong_writes"], 2U);
  EXPECT_EQ(counters["removes"], 0U);
}

TEST_F(StrongOperation, IsNotSentAgainAfterTwoPrimariesWereLostWithIt) {
  ask(false);
  for (const auto* why : {"silent for 1000 ms", "connection lost", "connection lost", "connection lost"}) {
    desk->on_node(primary, false, why);
    desk->on_node(primary, true, "heard");
    desk->on_time(now += std::chrono::seconds{1});
  }
  EXPECT_EQ(port.sent.size(), 3U);
  ASSERT_EQ(port.replies.size(), 1U);
  EXPECT_NE(port.replies.front().error.find("twice"), std::string::npos);
}

TEST_F(StrongOperation, LooksAtHomeAsLongAsThePrimaryHasSaid) {
  let_look();
  ask(true);
  EXPECT_EQ(port.sent.back().first, self);
  const auto& op = port.sent.back().second;
  EXPECT_EQ(op.what, kind::look);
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
