// A range read at its coordinator, with the pages of the replicas in the test's hands.
#include "protocol/data/past.hpp"
#include "protocol/range/range_page.hpp"
#include "protocol/range/replica_page.hpp"
#include "tests/actors/coordinator/request_table_fixture.hpp"
#include "tests/actors/modes/causal/causal_env.hpp"

namespace crema::range_rule_test {
namespace {

constexpr vnode_id where{0, 0};

/// Write number `n` of replica 7. An empty text is a tombstone.
std::string stored(uint64_t n, const std::string& text, protocol::expiry_ms expires_at = 0,
                   const std::string& past = {}) {
  return protocol::encode_lww({n, {7, n}, expires_at, text.empty(), text, past});
}

struct replica {
  std::map<std::string, std::string> objects;
  std::vector<uint64_t> collected{}; // Writes that it has applied, and of which nothing is left.
};

class RangeRead : public RequestTable {
protected:
  explicit RangeRead(env_ptr e = make_env()) : RequestTable(std::move(e)) {
    up(1);
    up(2);
  }

  void ask_range(uint64_t limit, bool reverse = false) {
    request.is_range = true;
    request.partition = where.partition;
    request.key = "{t}";
    request.value = protocol::range_query{{"{t}", "{t~", reverse}, limit}.encode();
    table.on_request(nullptr, request, now);
  }

  /// Answers all operations, also those that the answers cause. The nodes take their states in the order of `all`.
  void serve(const std::vector<replica>& all) {
    for (; served < port.sent.size(); ++served) {
      auto [to, op] = port.sent[served];
      auto query = protocol::range_query::decode(op.data).value();
      const auto& x = all.at(places.emplace(to, places.size()).first->second);
      protocol::replica_page_writer page{query, conflict_rule::lww};
      auto scan = [&x](const span_visitor& offer) {
        for (const auto& [key, object] : x.objects)
          offer(key, object);
      };
      visit_span(query.keys, scan, [&](std::string_view key, std::string_view object) {
        auto is_admitted = page.admit(key, object);
        if (is_admitted)
          page.add({key, object, true}, protocol::digest_lww(protocol::decode_lww(object)));
        return is_admitted;
      });
      protocol::dot_clock clock;
      for (const auto& entry : x.objects)
        clock.add(protocol::decode_lww(entry.second)->id);
      for (auto n : x.collected)
        clock.add(dot{7, n});
      replica_answer a;
      a.request = op.request;
      a.what = query.digest_only ? replica_answer::kind::digest : replica_answer::kind::page;
      a.digest = page.digest();
      a.data = page.finish(clock, query.now_ms, false);
      table.on_answer(to, std::move(a), now);
    }
  }

  /// "a=1 b=2 until b"
  std::string shown() {
    const auto& reply = only_reply(0);
    if (reply.values.empty())
      return reply.error;
    auto page = protocol::range_page::decode(reply.values.front().value).value();
    std::string text;
    page.for_each(
        [&](const auto& x) { text.append(x.key.substr(3)).append("=").append(x.values.front().bytes) += ' '; });
    return text + (page.ended_at().empty() ? "end" : "until " + std::string{page.ended_at().substr(3)});
  }

  client_request request;
  std::map<node_id, size_t> places;
  size_t served = 0;
};

TEST_F(RangeRead, TakesOneRoundWithOnePageIfTheLiveValuesAgree) {
  ask_range(2, true);
  replica all{{{"{t}a", stored(1, "1")}, {"{t}b", stored(2, "2")}, {"{t}d", stored(4, "4")}}};
  auto with_tombstone = all;
  with_tombstone.objects["{t}c"] = stored(3, "");
  serve({all, with_tombstone});
  EXPECT_EQ(shown(), "d=4 b=2 until b");
  ASSERT_EQ(port.sent.size(), 2U);
  EXPECT_TRUE(protocol::range_query::decode(port.sent[1].second.data)->digest_only);
  EXPECT_TRUE(port.repairs.empty());
}

TEST_F(RangeRead, JoinsValuesTombstonesAndExpiriesAndRepairsTheStaleCopies) {
  ask_range(9);
  serve(
      {{{{"{t}a", stored(1, "old")}, {"{t}b", stored(2, "old")}, {"{t}c", stored(3, "old")}, {"{t}e", stored(8, "8")}}},
       {{{"{t}a", stored(4, "4")},
         {"{t}b", stored(5, "")},
         {"{t}c", stored(6, "6", 1000)},
         {"{t}d", stored(7, "7")}}}});
  EXPECT_EQ(shown(), "a=4 d=7 e=8 end");
  ASSERT_EQ(port.repairs.size(), 5U);
  EXPECT_EQ(port.repairs.front().stale, port.sent[0].first);
  EXPECT_EQ(port.repairs.back().stale, port.sent[1].first);
}

TEST_F(RangeRead, DoesNotReviveAValueWhoseTombstoneWasCollectedBetweenTwoAnswers) {
  ask_range(9);
  serve({{{{"{t}a", stored(1, "old")}}}, {{}, {1, 2}}});
  EXPECT_EQ(shown(), "end");
}

TEST_F(RangeRead, EndsWhereTheShorterPageEnds) {
  std::string large(protocol::page_limiter::bytes_max(), 'x');
  ask_range(9);
  serve({{{{"{t}c", stored(1, "old")}}},
         {{{"{t}a", stored(2, "2")}, {"{t}b", stored(3, large)}, {"{t}c", stored(4, "")}}}});
  EXPECT_EQ(shown(), "a=2 until a");
}

TEST_F(RangeRead, FillsThePageAlthoughAStaleReplicaHasDeletedKeys) {
  ask_range(2, true);
  replica stale;
  for (uint64_t n = 1; n <= 5; ++n)
    stale.objects["{t}" + std::to_string(n)] = stored(n, "v");
  auto fresh = stale;
  fresh.objects["{t}4"] = stored(6, "");
  fresh.objects["{t}5"] = stored(7, "");
  serve({stale, fresh});
  EXPECT_EQ(shown(), "3=v 2=v until 2");
}

TEST_F(RangeRead, WaitsForForegroundRepairs) {
  request.repair = protocol::read_repair::foreground;
  ask_range(9);
  serve({{}, {{{"{t}a", stored(1, "1")}, {"{t}b", stored(2, "2")}}}});
  ASSERT_EQ(port.repairs.size(), 2U);
  for (const auto& x : port.repairs) {
    EXPECT_TRUE(port.replies.empty());
    table.on_repaired({x.request, x.stale, x.source, true}, now);
  }
  EXPECT_EQ(shown(), "a=1 b=2 end");
}

TEST_F(RangeRead, FailsIfAForegroundRepairFailsOrIsLate) {
  request.repair = protocol::read_repair::foreground;
  for (auto is_late : {false, true}) {
    port.replies.clear();
    ask_range(9);
    serve({{}, {{{"{t}a", stored(1, "1")}}}});
    const auto& x = port.repairs.back();
    is_late ? table.on_time(now + env->config.read_timeout)
            : table.on_repaired({x.request, x.stale, x.source, false}, now);
    EXPECT_EQ(only_reply(0).status, is_late ? errc::timeout : errc::no_quorum);
  }
}

TEST_F(RangeRead, SendsNoRangeToAnOlderNode) {
  table.on_version(node_id{2}, first_with_ranges - 1);
  ask_range(9);
  for (size_t i = 0; i < port.sent.size(); ++i) {
    EXPECT_NE(port.sent[i].second.what, replica_op::kind::range);
    answer(i, replica_answer::kind::object);
  }
  EXPECT_EQ(shown(), "n3 runs an older release without range reads: upgrade it first");
}

class CausalRangeRead : public RangeRead {
protected:
  CausalRangeRead() : RangeRead(causal_env()) {}

  static std::string past_with(const std::map<std::string, uint64_t>& writes) {
    protocol::past all;
    for (const auto& [key, n] : writes)
      all.add(where, key, {7, n}, n);
    return all.encode();
  }
};

TEST_F(CausalRangeRead, CollectsTheSessionsWritesFromSeveralOwners) {
  request.seen.of_key = past_with({{"{t}a", 1}, {"{t}b", 2}});
  ask_range(9);
  serve({{{{"{t}a", stored(1, "1")}}}, {{{"{t}b", stored(2, "2")}}}});
  EXPECT_EQ(shown(), "a=1 b=2 end");
}

TEST_F(CausalRangeRead, DoesNotWaitForAWriteThatWasReplaced) {
  request.seen.of_key = past_with({{"{t}a", 1}});
  ask_range(9);
  serve({{{{"{t}a", stored(2, "2")}}}});
  EXPECT_EQ(shown(), "a=2 end");
}

TEST_F(CausalRangeRead, ShowsNoAnswerWithoutItsQuestion) {
  ask_range(9);
  serve({{{{"{t}b", stored(2, "answer", 0, past_with({{"{t}a", 1}}))}}}, {{{"{t}a", stored(1, "question")}}}});
  EXPECT_EQ(shown(), "a=question b=answer end");
}

TEST_F(CausalRangeRead, IsRefusedWhileNoOwnerHasWhatTheSessionHasSeen) {
  request.seen.of_key = past_with({{"{t}a", 1}});
  ask_range(9);
  serve({{}, {}, {}});
  table.on_time(now + env->config.read_timeout);
  EXPECT_EQ(only_reply(0).status, errc::unseen);
}

TEST_F(CausalRangeRead, AddsValuesAndTombstonesToTheSession) {
  ask_range(9);
  serve({{{{"{t}a", stored(1, "1")}, {"{t}b", stored(2, "")}}}});
  auto learned = protocol::past::decode(only_reply(0).past).value();
  EXPECT_TRUE(learned.of_key(where, "{t}a").contains({7, 1}) && learned.of_key(where, "{t}b").contains({7, 2}));
  EXPECT_EQ(only_reply(0).latest, 2U);
}

} // namespace
} // namespace crema::range_rule_test
