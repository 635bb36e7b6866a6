#include "protocol/modes/strong/request.hpp"
#include "tests/simulation/hand_made.hpp"

namespace crema::simulation::test {
namespace {

/// The parameter is the bucket: 0 has registers, and 1 siblings. Write 1 is the value, which expires at 6000.
class RenewalCheckers : public hand_made, public testing::WithParamInterface<bucket_id> {
protected:
  void SetUp() override {
    named(GetParam(), 1, "c0-1", {}, 6000);
    auto op = next(client_request::kind::put, GetParam());
    op.request.value = "c0-1";
    op.request.ttl_ms = 1000;
    op.in_session = true;
    op.context = clock({1});
    add(std::move(op));
  }

  /// A GETEX that returns the value and becomes write `n`. 0: it returns nil.
  operation getex(uint64_t n, protocol::expiry_ms deadline, uint64_t wall_ms) {
    const protocol::write_place value{from_micros(1'000'001), {7, 1}}, own{from_micros(1'000'000 + n), {7, n}};
    protocol::siblings_object amended{{{value.id, value.time, deadline, "c0-1", own}}, {}};
    if (n != 0)
      writes[{vnode(GetParam()), own.id}] = {
          "k",
          GetParam() == 0 ? protocol::encode_lww({own.time, own.id, deadline, false, "c0-1", {}, value})
                          : protocol::encode_siblings(amended),
          0, now + milliseconds{5}};
    auto op = next(client_request::kind::amend, GetParam());
    op.request.expires_at = deadline;
    op.wall_invoked = op.wall_completed = wall_ms;
    op.written = n != 0 ? own.id : dot{};
    op.context = n != 0 ? clock({n}) : clock({});
    op.values.push_back({protocol::strong::encode(n != 0 ? commands::reply::bulk("c0-1") : commands::reply{})});
    op.in_session = true;
    return op;
  }
  operation read_at(uint64_t wall_ms, std::initializer_list<uint64_t> returned, const protocol::dot_clock& context) {
    auto op = read(GetParam(), returned, context);
    op.wall_invoked = op.wall_completed = wall_ms;
    return op;
  }
  static operation with_r_one(operation op) {
    op.request.read = {protocol::quorum_level::kind::one, 0};
    return op;
  }
};

TEST_P(RenewalCheckers, AcceptAValueThatLivesUntilItsLastDeadline) {
  add(getex(2, 9000, 5000));
  add(read_at(7000, {2}, clock({1, 2})));
  add(getex(3, 12'000, 8000));
  add(read_at(12'000, {}, clock({1, 2, 3})));
  add(getex(0, 20'000, 12'000));
  EXPECT_EQ(finding(), "");
}

TEST_P(RenewalCheckers, TellTwoRenewalsWithOneTimeApart) {
  add(getex(2, 9000, 5000));
  auto between = read_at(5500, {2}, clock({1, 2}));
  add(getex(3, 12'000, 5500));
  if (auto& delta = writes.at({vnode(GetParam()), {7, 3}}).delta; GetParam() == 0) {
    auto x = protocol::decode_lww(delta).value();
    x.time = from_micros(1'000'002);
    delta = protocol::encode_lww(x);
  }
  add(std::move(between));
  add(read_at(5500, {3}, clock({1, 2, 3})));
  EXPECT_EQ(finding(), "");
}

TEST_P(RenewalCheckers, FindARenewalThatMissesALiveValue) {
  add(getex(2, 9000, 5000));
  add(getex(0, 12'000, 7000));
  EXPECT_EQ(finding(), "renewals see acknowledged writes");
}

TEST_P(RenewalCheckers, FindAValueThatEndsAtItsOldDeadline) {
  add(getex(2, 9000, 5000));
  add(read_at(7000, {}, clock({1})));
  EXPECT_EQ(finding(), GetParam() == 0 ? "quorum reads see acknowledged writes" : "renewed values stay readable");
}

TEST_P(RenewalCheckers, FindARenewalThatReturnsADeletedValue) {
  put(GetParam(), 2, "", clock({1}));
  add(getex(3, 9000, 5000));
  EXPECT_EQ(finding(), "renewals see acknowledged writes");
}

TEST_P(RenewalCheckers, FindARenewalThatReturnsAnExpiredValue) {
  add(getex(2, 9000, 7000));
  EXPECT_EQ(finding(), "renewals see acknowledged writes");
}

TEST_P(RenewalCheckers, LetOnlyOtherSessionsMissARenewalWithoutAQuorum) {
  cluster.buckets[GetParam()].mode = protocol::mode_named("causal").value();
  auto in_sessions = [this] {
    findings out;
    auto e = all();
    check_sessions(e, model{e, out}, {}, out);
    return out.empty() ? "" : out.front().checker;
  };
  add(getex(2, 9000, 5000));
  auto stranger = with_r_one(getex(0, 12'000, 7000));
  stranger.client = 1;
  add(stranger);
  EXPECT_EQ(finding() + in_sessions(), "");
  add(with_r_one(getex(0, 13'000, 7000)));
  EXPECT_EQ(in_sessions(), "sessions never go back in time");
}

INSTANTIATE_TEST_SUITE_P(RegistersAndSiblings, RenewalCheckers, testing::Values(0, 1));

} // namespace
} // namespace crema::simulation::test
