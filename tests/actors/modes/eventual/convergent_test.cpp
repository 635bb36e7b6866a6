// Requests for a crdt bucket, on the coordinators and replicas of three owners. The test carries their messages.
#include "actors/coordinator/request_table.hpp"
#include "actors/replica/shard.hpp"
#include "protocol/convergent/causes.hpp"
#include "protocol/convergent/object.hpp"
#include "protocol/convergent/read.hpp"
#include "protocol/convergent/write.hpp"
#include "protocol/modes/strong/request.hpp"
#include "protocol/range/range_page.hpp"
#include "protocol/range/range_query.hpp"
#include "protocol/sync/scrub.hpp"
#include "storage/memory_store.hpp"
#include "tests/actors/coordinator/recording_port.hpp"
#include "tests/actors/modes/causal/causal_env.hpp"
#include "tests/protocol/convergent/command_lines.hpp"

#include <gtest/gtest.h>

#include <deque>

namespace crema::convergent_replication_test {
namespace {

namespace convergent = protocol::convergent;
using command = std::vector<std::string_view>;
using protocol::dot_clock;

constexpr vnode_id here{0, 0}, elsewhere{1, 0};
constexpr uint64_t start_ms = 1'700'000'000'000;
constexpr timestamp far_horizon = from_micros((start_ms + 60'000) * 1000);

struct owner {
  owner(const env_ptr& of_node, replica_id self)
      : env(of_node), replica(env, store, self, 0, 1, {}), table(env, port, {}) {}

  env_ptr env;
  std::shared_ptr<storage::store> store = storage::open_memory(storage::make_memory_disk());
  shard replica;
  recording_port port;
  request_table table;
};

struct ConvergentBucket : testing::TestWithParam<bool> {
  void start(const char* mode, uint32_t r, uint32_t w, uint32_t complete = 3) {
    for (uint32_t i = 0; i < 3; ++i) {
      auto env = std::const_pointer_cast<node_env>(causal_env());
      auto ring = std::make_shared<protocol::ring>(*env->first_ring);
      ring->buckets[0].mode = *protocol::mode_named(mode);
      ring->buckets[0].conflict = conflict_rule::crdt;
      ring->buckets[0].set({3, r, w});
      auto& other = ring->buckets.emplace_back(ring->buckets[0]);
      other.id = elsewhere.bucket;
      other.name = "other";
      if (GetParam())
        ring->settings =
            ring->settings.with({{protocol::stored_formats[protocol::stored_format::periods].setting, "on"}});
      env->first_ring = ring;
      env->self = node_id{i};
      env->own_time = [this] { return lease_instant{now}; };
      auto& x = owners.emplace_back(env, i + 1);
      if (i < complete)
        x.replica.bootstrap({here, elsewhere}, nobody);
      for (uint32_t peer = 0; peer < 3; ++peer)
        x.table.on_node(node_id{peer}, true, "heard");
    }
  }

  std::vector<replica_answer> handle(size_t to, const std::vector<replica_op>& sent) {
    std::vector<replica_answer> answers;
    answer_fn collect = [&answers](size_t, replica_answer a) { answers.push_back(std::move(a)); };
    std::vector<replica_op> ops;
    EXPECT_TRUE(decode(encode(sent), ops));
    for (auto& op : ops)
      owners[to].replica.handle(0, std::move(op), collect);
    EXPECT_TRUE(owners[to].replica.flush(collect).ok());
    bytes += encode(sent).size() + encode(answers).size();
    return answers;
  }
  /// One round trip of each coordinator, with one batch per replica.
  void exchange() {
    for (auto& x : owners) {
      std::map<node_id, std::vector<replica_op>> batches;
      for (auto& [to, op] : std::exchange(x.port.sent, {}))
        (op.what == replica_op::kind::apply && deaf.contains(to_index(to)) ? withheld : batches[to]).push_back(op);
      for (const auto& [to, ops] : batches)
        for (auto& a : handle(to_index(to), ops))
          x.table.on_answer(to, std::move(a), now);
      for (const auto& wanted : std::exchange(x.port.repairs, {})) {
        auto is_done = !unrepairable.contains(to_index(wanted.stale));
        if (is_done)
          catch_up(to_index(wanted.stale), to_index(wanted.source));
        if (wanted.request != 0)
          x.table.on_repaired({wanted.request, wanted.stale, wanted.source, is_done}, now);
      }
    }
  }
  void deliver() {
    for (int round = 0; round < 12; ++round) {
      exchange();
      now += std::chrono::milliseconds{2};
      for (auto& x : owners)
        if (x.port.sent.empty())
          x.table.on_time(now);
    }
  }
  void submit(size_t at, client_request r) {
    r.key = "k";
    r.partition = here.partition;
    owners[at].table.on_request(nullptr, std::move(r), now);
  }
  void begin(size_t at, const command& args) {
    client_request r;
    r.what = client_request::kind::amend;
    r.value = protocol::strong::encode_command(args);
    submit(at, std::move(r));
  }
  client_reply reply_of(size_t at) {
    deliver();
    for (int i = 0; i < 100 && owners[at].port.replies.empty(); ++i) // A large write is planned in slices.
      deliver();
    return std::exchange(owners[at].port.replies, {}).at(0);
  }
  int64_t run(size_t at, const command& args) {
    begin(at, args);
    auto r = reply_of(at);
    EXPECT_EQ(r.status, errc::ok) << r.error;
    return protocol::strong::decode_reply(r.values.at(0).value).value().number;
  }
  /// Several commands are a transaction.
  void begin_all(size_t at, const std::string& line) {
    auto all = convergent::commands_in(line);
    client_request r;
    r.what = client_request::kind::amend;
    r.value = protocol::strong::encode(protocol::strong::request{all, all.size() > 1, {}});
    submit(at, std::move(r));
  }
  std::multiset<std::string> replies_of(size_t at) {
    deliver();
    std::multiset<std::string> all;
    for (const auto& r : std::exchange(owners[at].port.replies, {}))
      all.insert(convergent::text_of(protocol::strong::decode_reply(r.values.at(0).value).value()));
    return all;
  }
  void catch_up(size_t to, size_t from) {
    auto request = page_request{}.about(1, here);
    auto theirs = owners[to].replica.clock_of(here);
    if (!theirs)
      return; // The vnode is being filled.
    request.clock = *theirs;
    auto page = owners[from].replica.pages().make_page(request, nobody, 0).value();
    bytes += page.bytes();
    EXPECT_TRUE(owners[to].replica.pages().apply_page(page, nobody));
  }
  void clean(size_t at, timestamp horizon, uint64_t expired_everywhere_ms = 0) {
    settlement all{{{here, {}, horizon, true, expired_everywhere_ms}}, start_ms + 60'000 + ++cleanings, horizon};
    owners[at].replica.tombstones().settle(all, nobody);
  }
  dot_clock clock(size_t at) { return dot_clock::decode(owners[at].replica.clock_of(here).value()).value(); }
  std::string stored(size_t at) { return owners[at].store->get(here, "k").object.value_or(""); }
  std::string value(size_t at) { return convergent::visible(stored(at), start_ms).value().value; }
  void add_members(int from, int to) {
    std::deque<std::string> members;
    command args{"SADD", "k"};
    for (int i = from; i < to; ++i)
      args.emplace_back(members.emplace_back("member" + std::to_string(i)));
    EXPECT_EQ(run(0, args), to - from);
  }

  protocol::monotonic now{};
  answer_fn nobody = [](size_t, const replica_answer&) {};
  std::deque<owner> owners;
  std::set<size_t> deaf; // Deltas for these owners go to `withheld`.
  std::set<size_t> unrepairable;
  std::vector<replica_op> withheld;
  size_t bytes = 0, cleanings = 0;
};
INSTANTIATE_TEST_SUITE_P(, ConvergentBucket, testing::Bool(),
                         [](const auto& x) { return x.param ? "WithPeriods" : "InAnUpgrade"; });

struct ConvergentPeriods : ConvergentBucket {};
INSTANTIATE_TEST_SUITE_P(, ConvergentPeriods, testing::Values(true));

TEST_P(ConvergentPeriods, ARangeHidesAKeyThatHasExpiredByTheCoordinatorsClock) {
  start("eventual", 3, 2);
  add_members(0, 100);
  deaf = {0};
  EXPECT_EQ(run(1, {"DEL", "k"}), 1); // The excerpt of owner 0 then joins with no other copy.
  EXPECT_EQ(run(1, {"SADD", "k", "missed"}), 1);
  EXPECT_EQ(run(1, {"PEXPIRE", "k", "5"}), 1);
  auto keys_in_range = [this] {
    client_request r;
    r.is_range = true;
    r.repair = protocol::read_repair::none;
    r.value = protocol::range_query{{"k", "l", false}}.encode();
    submit(0, std::move(r));
    auto reply = reply_of(0);
    size_t keys = 0;
    protocol::range_page::decode(reply.values.at(0).value).value().for_each([&keys](const auto&) { ++keys; });
    return keys;
  };
  EXPECT_EQ(keys_in_range(), 1U);
  std::const_pointer_cast<node_env>(owners[0].env)->wall_micros = [] { return (start_ms + 10) * 1000; };
  EXPECT_EQ(keys_in_range(), 0U);
}

TEST_P(ConvergentBucket, CountsIncrementsThatShareABatchWithoutGrowing) {
  start("eventual", 2, 2);
  std::vector<size_t> sizes;
  for (int round = 0; round < 4; ++round) {
    for (size_t i = 0; i < 15; ++i)
      begin(i % 3, {"INCR", "k"});
    deliver();
    sizes.push_back(stored(0).size());
  }
  for (size_t at = 0; at < 3; ++at)
    EXPECT_EQ(value(at), "60");
  EXPECT_LE(sizes.back(), sizes.front());
}

TEST_P(ConvergentBucket, GivesEachIncrementOfABurstItsOwnReply) {
  const std::pair<const char*, std::multiset<std::string>> bursts[] = {
      {"incr", {"1", "2", "3"}},
      {"decrby 2", {"-2", "-4", "-6"}},
      {"incrbyfloat 0.5", {"0.5", "1", "1.5"}},
      {"zincrby 2 a", {"2", "4", "6"}},
      {"incr, expire 60", {"1 1", "2 1", "3 1"}},
      {"hdel old, hincrby a 1, hincrby a 1, hget a", {"0 1 2 2", "0 3 4 4", "0 5 6 6"}},
      {"get, set 0, incr", {"OK 1", "OK 1", "OK 1"}},
      {"incrby 9223372036854775807", {"9223372036854775807", "9223372036854775807", "9223372036854775807"}}};
  for (const auto* mode : {"eventual", "causal"})
    for (const auto& [line, replies] : bursts) {
      owners.clear();
      start(mode, 2, 2);
      for (int i = 0; i < 3; ++i)
        begin_all(0, line);
      for (int round_trip = 0; round_trip < 3; ++round_trip) // The read, the dot and the delta.
        exchange();
      EXPECT_EQ(owners[0].port.replies.size(), 3U);
      EXPECT_EQ(replies_of(0), replies) << mode << ": " << line;
    }
}

TEST_P(ConvergentBucket, KeepsItsDotSourceWhicheverOwnerAnswersFirst) {
  start("causal", 2, 2);
  begin(0, {"INCR", "k"});
  begin(0, {"INCR", "k"});
  auto reads = std::exchange(owners[0].port.sent, {});
  std::swap(reads.at(2), reads.at(3));
  for (const auto& [to, read] : reads)
    owners[0].table.on_answer(to, handle(to_index(to), {read}).at(0), now);
  EXPECT_EQ(replies_of(0), (std::multiset<std::string>{"1", "2"}));
}

TEST_P(ConvergentBucket, CountsABurstOnALargeKey) {
  start("eventual", 2, 2);
  begin_all(0, "hset" + convergent::numbers(1000));
  replies_of(0);
  for (int i = 0; i < 3; ++i)
    begin_all(0, "hincrby new 1, hlen");
  EXPECT_EQ(replies_of(0), (std::multiset<std::string>{"1 501", "2 501", "3 501"}));
}

TEST_P(ConvergentBucket, KeepsCountingAnIncrementThatOnlyAnEarlierReadHasSeen) {
  start("eventual", 2, 1);
  deaf = {0, 1, 2};
  EXPECT_EQ(run(1, {"INCR", "k"}), 1);
  EXPECT_EQ(run(0, {"INCR", "k"}), 2) << "the dot source lacks what the quorum has read";
  owners[0].table.on_node(node_id{1}, false, "lost");
  EXPECT_EQ(run(0, {"INCR", "k"}), 3);
  owners[0].table.on_node(node_id{1}, true, "heard");
  deaf.clear();
  run(0, {"DEL", "k"});
  EXPECT_EQ(run(0, {"INCR", "k"}), 1);
}

TEST_P(ConvergentBucket, MakesASessionDependOnWhatTheCountedIncrementsHadSeen) {
  start("causal", 1, 1);
  protocol::past post;
  post.add(elsewhere, "post", {9, 1}, from_micros(start_ms * 1000));
  client_request first;
  first.what = client_request::kind::amend;
  first.value = protocol::strong::encode_command(command{"INCR", "k"});
  first.seen.past = post.encode();
  submit(0, first);
  begin(0, {"INCR", "k"});
  deliver();
  const auto& second = owners[0].port.replies.at(1);
  EXPECT_EQ(protocol::strong::decode_reply(second.values.at(0).value).value().number, 2);
  EXPECT_TRUE(protocol::past::decode(second.past).value().of_partition(elsewhere).contains({9, 1}));
}

TEST_P(ConvergentBucket, RepairsOnlyTheMissingScoresInTheForeground) {
  start("eventual", 2, 1);
  begin_all(0, "zadd" + convergent::numbers(4000));
  reply_of(0);
  auto best = [this](size_t at) {
    client_request r;
    auto query = protocol::strong::encode_command(command{"ZREVRANGE", "k", "0", "0"});
    r.value = convergent::selection{{}, false, false, false, query}.encode();
    r.repair = protocol::read_repair::foreground;
    submit(at, r);
    auto reply = reply_of(at);
    EXPECT_EQ(reply.status, errc::ok) << reply.error;
    return reply.values.at(0);
  };
  auto holders = [this](size_t writes) {
    return count_if(std::array{0, 1, 2}, [&](int i) { return clock(i).size() == writes; });
  };
  deaf = {0, 1, 2};
  run(0, {"ZADD", "k", "5000", "ann"});
  bytes = 0;
  auto shown = best(0);
  EXPECT_EQ(holders(2), 2);
  if (!GetParam())
    return; // Release 0.4 has no large keys.
  EXPECT_EQ(convergent::text_of(protocol::strong::decode_reply(shown.value).value()), "ann");
  EXPECT_LT(bytes, 2000U);

  run(0, {"ZADD", "k", "6000", "bob"});
  unrepairable = {1};
  bytes = 0;
  EXPECT_EQ(convergent::text_of(protocol::strong::decode_reply(best(0).value).value()), "bob");
  EXPECT_EQ(clock(2).size(), 3U) << "another owner takes the place of the one that cannot be repaired";
  EXPECT_LT(bytes, 4000U);
}

TEST_P(ConvergentBucket, RefusesABoundedScoreWhileAMemberMayBeTooOld) {
  start("eventual", 2, 2);
  auto& gate = owners[0].env->shared.write().formats.at(protocol::stored_format::score_bounds);
  gate.set({commands::collection_support::refused, "n3"});
  begin(0, {"ZADD", "k", "GT", "1", "a"});
  EXPECT_EQ(reply_of(0).status, errc::unknown_version);
  EXPECT_EQ(stored(0), "");
  gate.set({commands::collection_support::refused}); // A minority of upgraded members.
  EXPECT_EQ(run(0, {"ZADD", "k", "GT", "1", "a"}), 1);
  EXPECT_TRUE(gate.wanted);
}

TEST_P(ConvergentBucket, CountsRepeatedAndReorderedDeltasOnce) {
  start("eventual", 2, 2);
  deaf = {2};
  EXPECT_EQ(run(0, {"INCRBY", "k", "5"}), 5);
  EXPECT_EQ(run(0, {"INCRBY", "k", "2"}), 7);
  handle(2, {withheld.at(1), withheld.at(0), withheld.at(1)});
  EXPECT_EQ(value(2), "7");
}

TEST_P(ConvergentBucket, AsksNoSecondOwnerAfterTheDotSourceIsLost) {
  start("eventual", 2, 2);
  begin(0, {"INCR", "k"});
  exchange();
  auto [source, put] = std::exchange(owners[0].port.sent, {}).at(0);
  ASSERT_EQ(put.what, replica_op::kind::put);
  owners[0].table.on_node(source, false, "lost");
  EXPECT_TRUE(owners[0].port.sent.empty());
  EXPECT_TRUE(reply_of(0).outcome_unknown);
}

TEST_P(ConvergentBucket, SendsNoMoreBytesForALargerSetWhileOwnersDiffer) {
  start("eventual", 2, 2);
  auto bytes_of_write = [this](std::string_view missed, std::string_view member) {
    deaf = {2};
    run(0, {"SADD", "k", missed});
    deaf.clear();
    bytes = 0;
    EXPECT_EQ(run(2, {"SADD", "k", missed, member}), 1);
    return bytes;
  };
  add_members(0, 200);
  auto small = bytes_of_write("a", "b");
  add_members(200, 2000);
  EXPECT_LT(bytes_of_write("c", "d"), small * 3 / 2);
}

TEST_P(ConvergentBucket, KeepsNothingOfRemovedMembers) {
  start("eventual", 2, 2);
  run(0, {"SADD", "k", "stays"});
  auto before = stored(1);
  run(1, {"SADD", "k", "a", "b"});
  EXPECT_EQ(run(2, {"SREM", "k", "a", "b"}), 2);
  EXPECT_EQ(stored(1), before);
}

TEST_P(ConvergentBucket, CatchUpRevivesNoMemberThatSharesADot) {
  start("eventual", 1, 1);
  run(0, {"SADD", "k", "a", "b", "c"});
  deaf = {0, 1, 2};
  run(0, {"SREM", "k", "a"});
  run(1, {"SREM", "k", "b"});
  catch_up(0, 1);
  catch_up(1, 0);
  EXPECT_EQ(run(0, {"SCARD", "k"}), 1);
  EXPECT_EQ(stored(0), stored(1));
}

TEST_P(ConvergentBucket, CollectsAResetRunAtTheHorizonAndForGood) {
  start("eventual", 2, 2);
  run(0, {"INCR", "k"});
  auto backup = stored(0);
  auto backup_clock = clock(0);
  run(1, {"DEL", "k"});
  clean(0, 1);
  EXPECT_NE(stored(0), "");
  clean(0, far_horizon);
  EXPECT_EQ(stored(0), "");
  EXPECT_EQ(protocol::vnode(here, conflict_rule::crdt, 1, clock(0)).joined("", backup, backup_clock), "");
}

TEST_P(ConvergentBucket, RevivesNoRunThatIsCollectedBetweenTwoAnswers) {
  start("eventual", 2, 2);
  run(0, {"INCRBY", "k", "5"});
  begin(0, {"INCR", "k"});
  auto reads = std::exchange(owners[0].port.sent, {});
  auto answer = [this](const auto& read) {
    owners[0].table.on_answer(read.first, handle(to_index(read.first), {read.second}).at(0), now);
  };
  answer(reads.at(0));
  begin(1, {"SET", "k", "100"});
  for (int round = 0; round < 4; ++round)
    exchange();
  clean(to_index(reads.at(1).first), far_horizon);
  answer(reads.at(1));
  EXPECT_EQ(protocol::strong::decode_reply(reply_of(0).values.at(0).value).value().number, 101);
}

TEST_P(ConvergentBucket, PurgesByAWriteOfTheFirstOwnerWhenNoPersistCanBeMissing) {
  start("eventual", 2, 2);
  run(0, {"SADD", "k", "a"});
  run(0, {"PEXPIRE", "k", "100"});
  auto before = stored(0);
  clean(0, far_horizon, start_ms + 99);
  clean(1, far_horizon, start_ms + 200);
  EXPECT_EQ(stored(0), before);
  EXPECT_EQ(stored(1), before);
  clean(0, far_horizon, start_ms + 200);
  catch_up(1, 0);
  EXPECT_EQ(stored(1), "");
}

TEST_P(ConvergentBucket, ServesPlainRequestsButRefusesAContext) {
  start("eventual", 2, 2);
  client_request r;
  r.what = client_request::kind::put;
  r.value = "41";
  submit(0, r);
  r.context = reply_of(0).context;
  EXPECT_EQ(run(1, {"INCR", "k"}), 42);
  submit(0, r);
  EXPECT_EQ(reply_of(0).status, errc::invalid_context);
  submit(2, {});
  EXPECT_EQ(reply_of(2).values.at(0).value, "42");
  EXPECT_EQ(owners[0].replica.count_keys(here).value(), 1U);
  r = {};
  r.what = client_request::kind::remove;
  submit(1, r);
  EXPECT_TRUE(reply_of(1).existed);
  EXPECT_EQ(owners[0].replica.count_keys(here).value(), 0U);
}

TEST_P(ConvergentBucket, ScrubRestoresALostObjectAndAnOldTotal) {
  start("eventual", 2, 2);
  run(0, {"HINCRBY", "k", "n", "1"});
  auto old = stored(0);
  run(0, {"HINCRBY", "k", "n", "1"});
  run(1, {"HSET", "k", "f", "v"});
  std::vector<protocol::scrub_copy> copies;
  for (const auto& object : {old, stored(1), std::string{}})
    copies.push_back({protocol::hash_content(conflict_rule::crdt, object, 0).held, object});
  std::vector<protocol::scrub_clocks> clocks(3, {clock(0), clock(0)});
  auto verdict = protocol::scrub_judge{conflict_rule::crdt, 3, clocks, start_ms}.judge(copies);
  EXPECT_EQ(verdict.wrong, (std::vector<size_t>{0, 2}));
  EXPECT_EQ(protocol::restored(conflict_rule::crdt, clock(0), verdict.right), stored(1));
}

TEST_P(ConvergentBucket, TrimsALongRangeAndCountsAllItsSteps) {
  start("eventual", 2, 2);
  const int count = GetParam() ? 17'000 : 1000;
  for (const auto& [first, last] : {std::pair{3, count - 6}, {3 - count, -6}}) {
    for (int from = 0; from < count; from += 250) {
      std::deque<std::string> numbers;
      command args{"ZADD", "k"};
      for (int i = from; i < from + 250; ++i)
        args.insert(args.end(), 2, numbers.emplace_back(std::to_string(i)));
      run(0, args);
    }
    auto writes = clock(0).size();
    EXPECT_EQ(run(0, {"ZREMRANGEBYRANK", "k", std::to_string(first), std::to_string(last)}), count - 8);
    EXPECT_EQ(clock(0).size() - writes, GetParam() ? 2U : 1U);
    EXPECT_EQ(run(1, {"ZREM", "k", "2", "3", std::to_string(count - 5)}), 2);
  }
}

TEST_P(ConvergentBucket, AppliesACausalDeltaOnlyAfterItsCause) {
  start("causal", 1, 1);
  deaf = {2};
  run(0, {"SADD", "k", "question"});
  run(1, {"SADD", "k", "answer"});
  EXPECT_EQ(handle(2, {withheld.at(1)}).at(0).status, errc::behind);
  EXPECT_EQ(stored(2), "");
  handle(2, {withheld.at(0)});
  EXPECT_EQ(stored(2), stored(0));
}

TEST_P(ConvergentBucket, AFillingVnodeTakesADeltaBeforeItsCauseOnlyForTheQuorum) {
  for (uint32_t w : {1, 2}) {
    owners.clear();
    start("causal", 1, w, 2);
    deaf = {2};
    run(0, {"SADD", "k", "question"});
    deaf = {1};
    EXPECT_EQ(run(0, {"SADD", "k", "answer"}), 1);
    EXPECT_EQ(stored(2).empty(), w == 1);
  }
}

TEST_P(ConvergentBucket, RepairsAnOwnerThatACausalQuorumNeeds) {
  start("causal", 1, 2);
  deaf = {2};
  run(0, {"INCR", "k"});
  deaf = {1};
  EXPECT_EQ(run(0, {"INCR", "k"}), 2);
  EXPECT_EQ(value(2), "2");
}

TEST_P(ConvergentBucket, CountsOnceIfTheDotSourceLacksWhatWasRead) {
  start("causal", 3, 1);
  deaf = {0, 1, 2};
  for (size_t at = 0; at < 3; ++at)
    begin(at, {"INCR", "k"});
  deliver();
  owners[0].port.replies.clear();
  deaf.clear();
  EXPECT_EQ(run(0, {"INCR", "k"}), 4);
  submit(1, {});
  deliver();
  EXPECT_EQ(owners[1].port.replies.back().values.at(0).value, "4");
}

TEST_P(ConvergentBucket, MakesASessionDependOnARemoval) {
  start("causal", 1, 1);
  run(0, {"SADD", "k", "a"});
  deaf = {2};
  run(0, {"SREM", "k", "a"});
  EXPECT_EQ(convergent::causes_of(stored(0)).latest.size(), 1U);
  submit(1, {});
  client_request later;
  later.seen.of_key = reply_of(1).shown;
  submit(2, later);
  auto r = reply_of(2);
  EXPECT_EQ(r.status, errc::ok);
  EXPECT_TRUE(r.values.empty());
  clean(0, far_horizon);
  EXPECT_EQ(stored(0), "");
}

TEST_P(ConvergentBucket, KeepsOlderReleasesOutOfTheCluster) {
  protocol::ring ring;
  ring.buckets.emplace_back().conflict = conflict_rule::crdt;
  EXPECT_FALSE(ring.is_readable_by(first_with_convergent_types - 1));
  EXPECT_TRUE(ring.is_readable_by(first_with_convergent_types));
}

TEST_P(ConvergentBucket, ALargeWriteLetsOthersPassOrTimesOutUnwritten) {
  start("eventual", 2, 2);
  std::vector<std::string> words{"ZADD", "k"};
  for (int i = 0; i < 32'000; ++i)
    words.push_back(std::to_string(i));
  begin(0, {words.begin(), words.end()});
  exchange();
  begin(0, {"ZADD", "k", "1", "small"});
  for (int round = 0; round < 4; ++round)
    exchange();
  EXPECT_EQ(std::exchange(owners[0].port.replies, {}).size(), 1U);
  now += std::chrono::minutes{1};
  EXPECT_EQ(reply_of(0).status, errc::busy);
  begin(0, {words.begin(), words.end()});
  for (int round = 0; round < 20; ++round)
    deliver();
  EXPECT_EQ(protocol::strong::decode_reply(reply_of(0).values.at(0).value).value().number, 16'000);
}

TEST_P(ConvergentBucket, ResetsManyCountersOnceForConcurrentRemovals) {
  start("eventual", 2, 2);
  for (int i = 0; i < 50; ++i)
    run(0, {"HINCRBY", "k", std::string(400, 'f') + std::to_string(i), "1"});
  client_request removal;
  removal.what = client_request::kind::remove;
  for (int i = 0; i < 4; ++i)
    submit(0, removal);
  for (int round = 0; round < 5; ++round)
    deliver();
  ASSERT_EQ(owners[0].port.replies.size(), 4U);
  auto removed = 0;
  for (const auto& x : owners[0].port.replies) {
    EXPECT_EQ(x.status, errc::ok) << x.error;
    removed += x.existed ? 1 : 0;
  }
  EXPECT_EQ(removed, 1);
}

TEST_P(ConvergentBucket, ServesAnotherBucketWhileAJobIsPaused) {
  start("eventual", 2, 2);
  add_members(0, 200);
  auto& replica = owners[0].replica;
  replica.wait_with([](const storage::status& /*written*/) {});
  auto long_pass = [](const answer_fn& /*answer*/) { pacing::charge(2 * sliced_thread::slice_units_max()); };
  replica.convergent().turns().add({here, long_pass}, nobody);
  replica.go_on(nobody);
  ASSERT_TRUE(replica.has_paused());

  replica_op read, write;
  read.key = write.key = "k";
  write.what = replica_op::kind::put;
  write.data = convergent::plan_put({}, start_ms, "v", 0).value().intent;
  auto held = handle(0, {write});
  EXPECT_EQ(held.size(), GetParam() ? 1U : 0U);
  for (const auto& x : held)
    EXPECT_EQ(x.what, replica_answer::kind::progress) << "the job holds its vnode";
  EXPECT_EQ(handle(0, {read}).at(0).what, replica_answer::kind::object);
  write.bucket = elsewhere.bucket;
  EXPECT_EQ(handle(0, {write}).at(0).what, replica_answer::kind::given);
  while (replica.has_paused())
    replica.go_on(nobody);
  EXPECT_EQ(handle(0, {}).at(0).what, replica_answer::kind::given);
}

} // namespace
} // namespace crema::convergent_replication_test
