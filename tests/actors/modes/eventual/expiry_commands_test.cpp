// EXPIRE, GETEX, GETDEL and KEEPTTL on whole nodes, with each conflict rule in both leaderless modes.
#include "protocol/modes/strong/request.hpp"
#include "tests/actors/test_cluster.hpp"

namespace crema::test::expiry_commands {
namespace {

using commands::reply;
using std::chrono::seconds;
using texts = std::vector<std::string>;

struct bucket_kind {
  conflict_rule rule;
  bool is_causal;
};

/// N is 3, and R and W are 2.
class ExpiryCommands : public testing::TestWithParam<bucket_kind> {
protected:
  static config::bucket_config only_bucket() {
    auto b = bucket("b", 0, GetParam().rule, durability::fsync, 3, 2, 2);
    b.mode = protocol::mode_named(GetParam().is_causal ? "causal" : "eventual").value();
    return b;
  }
  static client_request command(const commands::arguments& args) {
    auto r = get("k");
    r.what = client_request::kind::amend;
    r.value = protocol::strong::encode({{args}, false, {}});
    return r;
  }
  static client_request set(const std::string& value, uint64_t ttl_ms = 0) {
    auto r = put("k", value);
    r.read_first = true;
    r.ttl_ms = ttl_ms;
    return r;
  }
  static client_request alone(client_request r) {
    r.read = r.write = {protocol::quorum_level::kind::one, 0};
    return r;
  }
  client_reply ok(size_t at, client_request r) {
    auto answer = c.ask(at, std::move(r));
    EXPECT_EQ(answer.status, errc::ok) << answer.error;
    return answer;
  }
  reply run(size_t at, client_request r) {
    return protocol::strong::decode_reply(ok(at, std::move(r)).values.at(0).value).value();
  }
  void cut_off_node_2() {
    for (size_t other : {0, 1}) {
      c.unlink(2, other);
      c.unlink(other, 2);
    }
    c.run_for(seconds{1});
  }
  texts values_after_healing() {
    c.link_all();
    c.run_for(seconds{10});
    auto first = values(ok(0, alone(get("k"))));
    for (size_t at : {1, 2})
      EXPECT_EQ(values(ok(at, alone(get("k")))), first) << at;
    return first;
  }

  test_cluster c{3, {only_bucket()}};
};

TEST_P(ExpiryCommands, AStaleOwnerRenewsAValueWhoseOwnCopyHasExpired) {
  ok(0, set("v", 3000));
  cut_off_node_2();
  EXPECT_EQ(run(0, command({"EXPIRE", "k", "100"})), reply::integer(1));
  c.run_for(seconds{20});
  c.link_all();
  c.sched().run();
  auto renewal = command({"GETEX", "k", "EX", "200"});
  renewal.repair = protocol::read_repair::none;
  EXPECT_EQ(run(2, renewal), reply::bulk("v"));
  c.run_for(seconds{100});
  EXPECT_EQ(values_after_healing(), texts{"v"});
  c.run_for(seconds{100});
  EXPECT_EQ(values_after_healing(), texts{});
}

TEST_P(ExpiryCommands, ALaterRenewalInAPartitionRevivesNoReplacedValue) {
  ok(0, set("old"));
  cut_off_node_2();
  ok(0, set("new"));
  EXPECT_EQ(run(2, alone(command({"GETEX", "k", "EX", "100"}))), reply::bulk("old"));
  EXPECT_EQ(values_after_healing(), texts{"new"});
  EXPECT_EQ(ok(2, get("k")).values.at(0).expires_at, 0U);
}

TEST_P(ExpiryCommands, GetdelWinsOverALaterRenewalOfItsValue) {
  ok(0, set("v"));
  cut_off_node_2();
  EXPECT_EQ(run(0, command({"GETDEL", "k"})), reply::bulk("v"));
  EXPECT_EQ(run(1, command({"GETDEL", "k"})), reply{});
  EXPECT_EQ(run(2, alone(command({"EXPIRE", "k", "100"}))), reply::integer(1));
  EXPECT_EQ(values_after_healing(), texts{});
}

TEST_P(ExpiryCommands, GetdelLeavesAnEarlierWriteThatItHasNotRead) {
  ok(0, set("old"));
  cut_off_node_2();
  ok(0, set("new"));
  EXPECT_EQ(run(2, alone(command({"GETDEL", "k"}))), reply::bulk("old"));
  EXPECT_EQ(values_after_healing(), texts{"new"});
}

TEST_P(ExpiryCommands, ConcurrentRenewalsLeaveOneValueWithTheLaterExpiry) {
  ok(0, set("v", 60'000));
  cut_off_node_2();
  EXPECT_EQ(run(0, command({"EXPIRE", "k", "100", "GT"})), reply::integer(1));
  c.run_for(seconds{1});
  EXPECT_EQ(run(2, alone(command({"PERSIST", "k"}))), reply::integer(1));
  EXPECT_EQ(values_after_healing(), texts{"v"});
  EXPECT_EQ(ok(0, get("k")).values.at(0).expires_at, 0U);
}

TEST_P(ExpiryCommands, APutCanKeepTheExpiry) {
  auto keeping = set("kept");
  keeping.keeps_expiry = true;
  ok(0, keeping);
  EXPECT_EQ(ok(1, get("k")).values.at(0).expires_at, 0U);
  run(0, command({"PEXPIREAT", "k", "1800000000000"}));
  ok(1, keeping);
  EXPECT_EQ(ok(2, get("k")).values.at(0).expires_at, 1'800'000'000'000U);
}

INSTANTIATE_TEST_SUITE_P(AllBuckets, ExpiryCommands,
                         testing::Values(bucket_kind{conflict_rule::lww, false}, bucket_kind{conflict_rule::lww, true},
                                         bucket_kind{conflict_rule::siblings, false},
                                         bucket_kind{conflict_rule::siblings, true}));

class SiblingExpiry : public ExpiryCommands {};

TEST_P(SiblingExpiry, AppliesToEachSiblingAndKeepsOrderAndContexts) {
  ok(0, put("k", "older"));
  auto newer = put("k", "newer");
  newer.expires_at = 1'900'000'000'000;
  ok(0, newer);
  auto merged = put("k", "merged");
  merged.context = ok(1, get("k")).context;
  EXPECT_EQ(run(1, command({"PEXPIREAT", "k", "1800000000000", "NX"})), reply::integer(0)) << "as for the newest";
  auto read = ok(2, get("k"));
  ASSERT_EQ(values(read), (texts{"newer", "older"}));
  EXPECT_EQ(read.values[0].expires_at, 1'900'000'000'000U);
  EXPECT_EQ(read.values[1].expires_at, 1'800'000'000'000U);
  EXPECT_EQ(run(2, command({"GETEX", "k", "PERSIST"})), reply::bulk("newer"));
  for (const auto& x : ok(0, get("k")).values)
    EXPECT_EQ(x.expires_at, 0U);
  ok(0, merged);
  EXPECT_EQ(values_after_healing(), texts{"merged"});
}

INSTANTIATE_TEST_SUITE_P(BothModes, SiblingExpiry,
                         testing::Values(bucket_kind{conflict_rule::siblings, false},
                                         bucket_kind{conflict_rule::siblings, true}));

class SessionExpiry : public ExpiryCommands {};

TEST_P(SessionExpiry, ReadsNothingOlderThanItsSessionsRenewal) {
  ok(0, set("v"));
  cut_off_node_2();
  auto renewed = ok(0, command({"EXPIRE", "k", "100"}));
  auto keeping = set("kept");
  keeping.keeps_expiry = true;
  for (auto r : {get("k"), command({"GETEX", "k", "EX", "5"}), command({"GETDEL", "k"}), keeping}) {
    r.seen = {renewed.latest, renewed.shown, renewed.shown};
    EXPECT_EQ(c.ask(2, alone(r)).status, errc::unseen);
  }
}

TEST_P(SessionExpiry, PassesTheDependenciesOfItsSessionToReaders) {
  ok(0, set("v"));
  cut_off_node_2();
  auto cause = ok(0, put("cause", "v"));
  auto renewal = command({"EXPIRE", "k", "100"});
  renewal.seen = {cause.latest, {}, cause.shown};
  ok(0, renewal);
  auto dependent = alone(get("cause"));
  dependent.seen.of_key = ok(1, get("k")).past;
  dependent.seen.latest = cause.latest;
  EXPECT_EQ(c.ask(2, dependent).status, errc::unseen);
}

INSTANTIATE_TEST_SUITE_P(BothRules, SessionExpiry,
                         testing::Values(bucket_kind{conflict_rule::lww, true},
                                         bucket_kind{conflict_rule::siblings, true}));

} // namespace
} // namespace crema::test::expiry_commands
