// Causal sessions while a member is down, after the crash of a machine, and around a vacating.
#include "protocol/modes/causal/session.hpp"
#include "protocol/ring/slot.hpp"
#include "tests/simulation/small_worlds.hpp"

namespace crema::simulation::causal_outages_test {
namespace {

using protocol::causal::session;
using std::chrono::seconds;
constexpr auto all_rules = {conflict_rule::lww, conflict_rule::siblings, conflict_rule::crdt};

struct outage_world : small_world {
  static options with(conflict_rule rule, bool vacates) {
    auto o = three_causal_nodes();
    o.cluster.buckets[0].conflict = rule;
    o.cluster.buckets[0].durability = durability::interval;
    if (vacates) {
      auto& spare = o.cluster.nodes.emplace_back();
      spare.name = spare.host = "n4";
      o.cluster.vacate_after = seconds{20};
    }
    return o;
  }
  explicit outage_world(conflict_rule rule, bool vacates = false) : small_world(with(rule, vacates)) {
    set_network({std::chrono::microseconds{50}, std::chrono::microseconds{50}, 0});
    run(seconds{5});
  }

  client_reply ask(session& s, size_t node, client_request::kind what, const std::string& key) {
    std::string why;
    s = session::resume({}, s.token({}), why).value();
    settle(node, s.seen());
    client_request r;
    r.what = what;
    r.key = key;
    r.value = what == client_request::kind::put ? "v" : "";
    r.read_first = what == client_request::kind::remove ||
                   (what == client_request::kind::put && cluster().buckets[0].conflict != conflict_rule::lww);
    r.seen = {s.latest(), s.seen().excerpt({0, protocol::partition_of(key, cluster().partitions)}, key).encode(),
              s.encoded_past()};
    auto got = std::make_shared<std::optional<client_reply>>();
    EXPECT_TRUE(submit(
        node, r, [got](const client_reply& x) { *got = x; }, [] {}));
    for (int i = 0; i < 9000 && !*got; ++i)
      run(std::chrono::milliseconds{1});
    for (const auto* past : {&got->value().past, &got->value().shown})
      s.take(got->value().latest, *past);
    return got->value();
  }
  errc put(session& s, size_t node, const std::string& key) {
    return ask(s, node, client_request::kind::put, key).status;
  }
  errc get(session& s, size_t node, const std::string& key) {
    auto reply = ask(s, node, client_request::kind::get, key);
    EXPECT_EQ(reply.values.size(), reply.status == errc::ok ? 1U : 0U) << key;
    return reply.status;
  }
  /// Writes the keys "0" to "99" through the first node, and then "last".
  void write_many(session& s) {
    for (int i = 0; i < 100; ++i)
      EXPECT_EQ(put(s, 0, std::to_string(i)), errc::ok);
    run(seconds{4}); // The members agree on the format.
    EXPECT_EQ(put(s, 0, "last"), errc::ok);
  }
  size_t past_bytes_of(const std::string& key) const {
    for (const auto& [id, write] : writes())
      if (write.key == key)
        return protocol::past_of(write.delta).size();
    return SIZE_MAX;
  }
  void isolate(size_t node) {
    for (size_t other = 0; other < nodes(); ++other)
      if (other != node) {
        cut(node, other);
        cut(other, node);
      }
    run(seconds{7});
  }
};

TEST(CausalOutages, WritesStaySmallAndOnlyTheAbsentOwnerRefusesTheirReaders) {
  for (auto rule : all_rules) {
    outage_world w{rule};
    session author, reader;
    w.isolate(2);
    w.write_many(author);
    EXPECT_LT(w.past_bytes_of("last"), 32U);
    w.crash_process(0);
    w.run(seconds{3});
    EXPECT_EQ(w.get(reader, 1, "last"), errc::ok);
    EXPECT_EQ(w.get(reader, 1, "0"), errc::ok);
    EXPECT_EQ(w.get(reader, 2, "99"), errc::unseen);
    w.heal_all();
    w.run(seconds{15});
    w.crash_process(1);
    w.run(seconds{3});
    EXPECT_EQ(w.get(reader, 2, "99"), errc::ok) << "it has met one of the two witnesses";
  }
}

TEST(CausalOutages, ALoneOwnerServesNewSessionsAfterACrashOfItsMachine) {
  for (auto rule : all_rules) {
    outage_world w{rule};
    session older, newer;
    EXPECT_EQ(w.put(older, 0, "kept"), errc::ok);
    w.run(seconds{2});
    EXPECT_EQ(w.put(older, 0, "lost"), errc::ok);
    w.crash_machine(2, 0);
    w.isolate(2);
    w.start(2);
    w.run(seconds{15});
    for (const auto* key : {"a", "b", "a"})
      EXPECT_EQ(w.put(newer, 2, key), errc::ok);
    EXPECT_EQ(w.get(newer, 2, "b"), errc::ok);
    EXPECT_EQ(w.get(newer, 2, "kept"), errc::ok);
    EXPECT_NE(w.get(older, 2, "lost"), errc::ok);
    if (rule != conflict_rule::lww)
      continue;
    EXPECT_EQ(w.ask(older, 2, client_request::kind::remove, "kept").status, errc::ok);
    EXPECT_EQ(w.put(older, 2, "answer"), errc::ok);
    EXPECT_EQ(w.get(older, 2, "answer"), errc::ok);
    EXPECT_EQ(w.get(newer, 2, "answer"), errc::ok);
    EXPECT_NE(w.get(newer, 2, "lost"), errc::ok) << "the answer depends on it";
  }
}

TEST(CausalOutages, ACrashedWitnessVouchesOnlyForTheSummariesOnItsDisk) {
  outage_world w{conflict_rule::lww};
  session author, older, newer;
  w.crash_process(2);
  w.write_many(author);
  EXPECT_EQ(w.get(older, 0, "last"), errc::ok);
  w.run(seconds{2});
  w.crash_process(0);
  w.crash_machine(1, 0);
  w.start(1);
  w.run(seconds{15});
  EXPECT_EQ(w.get(newer, 1, "last"), errc::ok);
  EXPECT_EQ(w.get(newer, 1, "0"), errc::ok);
  w.start(2);
  w.run(seconds{15});
  EXPECT_EQ(w.get(older, 1, "0"), errc::unseen);
  w.start(0);
  w.run(seconds{5});
  EXPECT_EQ(w.get(older, 1, "0"), errc::ok);
}

TEST(CausalOutages, AVacatingEndsTheDependenciesAndBarsOlderRings) {
  outage_world w{conflict_rule::lww, true};
  session author, reader;
  w.isolate(3);
  w.write_many(author);
  w.run(seconds{60});
  ASSERT_NE(w.newest_ring().last_vacating, 0U);
  EXPECT_EQ(w.get(reader, 1, "last"), errc::ok);
  EXPECT_EQ(w.put(reader, 1, "by reader"), errc::ok);
  EXPECT_EQ(w.put(author, 0, "by author"), errc::ok);
  EXPECT_EQ(w.past_bytes_of("by reader"), 0U);
  EXPECT_EQ(w.past_bytes_of("by author"), 0U);
  EXPECT_EQ(w.get(reader, 3, "0"), errc::unseen);
  EXPECT_EQ(w.put(author, 3, "0"), errc::unseen);
  w.heal_all();
  w.run(seconds{15});
  EXPECT_EQ(w.get(reader, 3, "0"), errc::ok);
}

} // namespace
} // namespace crema::simulation::causal_outages_test
