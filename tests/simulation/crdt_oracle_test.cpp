#include "apps/simulation/checkers/crdt_oracle.hpp"

#include "protocol/convergent/slot.hpp"
#include "protocol/modes/strong/request.hpp"
#include "tests/simulation/hand_made.hpp"

namespace crema::simulation::crdt_oracle_test {

namespace convergent = protocol::convergent;

class CrdtOracle : public test::hand_made {
protected:
  CrdtOracle() { cluster.buckets.front().conflict = conflict_rule::crdt; }

  /// Write `n` brings the only run to this total.
  void name_total(uint64_t n, int64_t total) {
    convergent::run x;
    x.id = {7, 1};
    x.last = {n, from_micros(1'000'000 + n), convergent::exact_sum::of_integer(total)};
    convergent::slot_writer out{{}};
    out.add({convergent::slot_kind::string, ""}, {{}, {x}}, "");
    writes[{vnode(0), dot{7, n}}] = {"k", out.take(), 0, now};
  }
  operation increment_by_five(uint64_t n, int64_t reply, const protocol::dot_clock& read) {
    auto op = next(client_request::kind::amend, 0);
    op.request.value = protocol::strong::encode_command({"incrby", "k", "5"});
    op.values.push_back({protocol::strong::encode(commands::reply::integer(reply))});
    op.context = read;
    op.written = {7, n};
    return op;
  }
  std::string verdict() {
    findings out;
    auto e = all();
    check_crdt_replies(e, model{e, out}, {}, out);
    return out.empty() ? "" : out.front().checker;
  }
  std::string verdict_on_second(int64_t total, int64_t reply, const protocol::dot_clock& read) {
    operations = {};
    name_total(1, 5);
    add(increment_by_five(1, 5, {}));
    name_total(2, total);
    add(increment_by_five(2, reply, read));
    return verdict();
  }
};

TEST_F(CrdtOracle, ChecksTheReadTheReplyAndTheDeltaOfAnIncrement) {
  EXPECT_EQ(verdict_on_second(10, 10, clock({1})), "");
  EXPECT_EQ(verdict_on_second(10, 5, {}), "quorum reads see acknowledged writes");
  EXPECT_EQ(verdict_on_second(10, 5, clock({1})), "replies follow the oracle");
  EXPECT_EQ(verdict_on_second(5, 10, clock({1})), "deltas follow the oracle");
}

TEST_F(CrdtOracle, AReplyMayCountAConcurrentIncrementOnlyAsAWhole) {
  for (auto reply : {5, 7, 10}) {
    operations = {};
    name_total(1, 5);
    name_total(2, 10);
    auto first = increment_by_five(1, 5, {}), second = increment_by_five(2, reply, {});
    first.completed = second.completed;
    add(first);
    add(second);
    EXPECT_EQ(verdict(), reply == 7 ? "replies follow the oracle" : "");
  }
}

TEST_F(CrdtOracle, AnIncrementOfUnknownOutcomeCountsAtMostOnce) {
  auto op = increment_by_five(1, 5, {});
  op.result = outcome::unknown;
  add(op);
  EXPECT_EQ(verdict(), "");
  name_total(1, 5);
  EXPECT_EQ(verdict(), "");
  name_total(2, 10);
  EXPECT_EQ(verdict(), "one write per request");
}

} // namespace crema::simulation::crdt_oracle_test
