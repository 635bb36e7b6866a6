// Causal sessions while a member is down, after the crash of a machine, around a vacating, and between sites.
#include "apps/simulation/sites/site_faults.hpp"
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
  explicit outage_world(conflict_rule rule, bool vacates = false) : outage_world(with(rule, vacates)) {}
  explicit outage_world(options o) : small_world(std::move(o)) {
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
    r.write = write_quorum;
    r.value = what == client_request::kind::put ? "v" : "";
    r.read_first = what == client_request::kind::remove ||
                   (what == client_request::kind::put && cluster().buckets[0].conflict != conflict_rule::lww);
    r.seen = {s.latest(), s.seen().excerpt({0, protocol::partition_of(key, cluster().partitions)}, key).encode(),
              s.encoded_past()};
    auto got = std::make_shared<std::optional<client_reply>>();
    EXPECT_TRUE(submit(node, r, [got](const client_reply& x) { *got = x; }, [] {}));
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

  protocol::quorum_level write_quorum;
};

TEST(VacatedOwners, DeliverTheWritesThatTheyTrimmedFromTheirLogs) {
  for (auto rule : all_rules) {
    auto o = outage_world::with(rule, true);
    auto& spare = o.cluster.nodes.emplace_back();
    spare.name = spare.host = "n5";
    o.cluster.sync.log_entries_max = 10;
    outage_world w{o};
    auto owners = w.owners(0, "k");
    cut_off(w, {owners[0], owners[1]});
    session writer;
    for (int i = 0; i < 30; ++i)
      EXPECT_EQ(w.put(writer, owners[0], "k"), errc::ok);
    w.run(seconds{30});
    ASSERT_NE(w.newest_ring().last_vacating, 0U);
    w.heal_all();
    w.run(seconds{10});
    EXPECT_EQ(w.get(writer, owners[2], "k"), errc::ok);
  }
}

TEST(CausalOutages, WritesStaySmallAndOnlyTheAbsentOwnerRefusesTheirReaders) {
  for (auto rule : all_rules) {
    outage_world w{rule};
    session author, reader;
    w.isolate(2);
    w.write_many(author);
    EXPECT_LT(w.past_bytes_of("last"), 64U) << "a summary with the prefixes of its keys";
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

/// Nodes 0 to 2 are one site, and nodes 3 to 5 the other. Each site has two copies of a key.
struct two_sites : outage_world {
  static options with_zones(conflict_rule rule) {
    auto o = with(rule, false);
    o.cluster.nodes.resize(6);
    for (size_t i = 0; i < 6; ++i) {
      auto& node = o.cluster.nodes[i];
      node.name = node.host = "n" + std::to_string(i + 1);
      node.zone = i < 3 ? "east" : "west";
    }
    o.cluster.buckets[0].set({4, 1, 1, {2, false, false}});
    o.zone_delay = std::chrono::milliseconds{40};
    return o;
  }
  explicit two_sites(conflict_rule rule) : outage_world(with_zones(rule)) { run(seconds{5}); }

  void cut_link() {
    for (size_t east = 0; east < 3; ++east)
      for (size_t west = 3; west < 6; ++west) {
        cut(east, west);
        cut(west, east);
      }
  }
  void restart_west_after_power_failure() {
    for (size_t node = 3; node < 6; ++node)
      crash_machine(node, 0);
    for (size_t node = 3; node < 6; ++node)
      start(node);
    run(seconds{10});
  }
};

TEST(CausalOutages, ASiteServesItsSessionsHoweverBrieflyTheLinkReturns) {
  constexpr size_t keys = 24;
  for (auto rule : all_rules) {
    two_sites w{rule};
    session author, reader;
    size_t written = 0;
    auto write_for = [&](sim_time time) {
      for (auto until = w.now() + time; w.now() < until; w.run(std::chrono::milliseconds{50}))
        EXPECT_EQ(w.put(author, 0, std::to_string(written++ % keys)), errc::ok);
    };
    write_for(seconds{3});
    for (int up_ms = 100; up_ms < 7000; up_ms += up_ms / 2) {
      w.cut_link();
      write_for(seconds{7});
      for (size_t i = 0; i < 2 * keys; ++i)
        ASSERT_EQ(w.get(reader, 3 + i % 3, std::to_string(i % keys)), errc::ok) << "before a return of " << up_ms;
      w.heal_all();
      write_for(std::chrono::milliseconds{up_ms});
    }
    EXPECT_EQ(w.put(author, 0, "last"), errc::ok);
    write_for(seconds{5});
    EXPECT_EQ(w.get(reader, 3, "last"), errc::ok) << "the hold ends while writes go on";
  }
}

TEST(CausalOutages, WritesCrossALinkThatIsTooSlowForRequests) {
  auto o = two_sites::with_zones(conflict_rule::lww);
  o.cluster.nodes.pop_back(); // The east is a majority, and finds the west too slow.
  outage_world w{std::move(o)};
  for (size_t east = 0; east < 3; ++east)
    for (size_t west = 3; west < 5; ++west) {
      w.slow_link(east, west, std::chrono::milliseconds{450});
      w.slow_link(west, east, std::chrono::milliseconds{450});
    }
  session in_east, in_west;
  for (int i = 0; i < 100; ++i) {
    EXPECT_EQ(w.put(in_east, 0, "east" + std::to_string(i)), errc::ok);
    EXPECT_EQ(w.put(in_west, 4, "west" + std::to_string(i)), errc::ok);
    w.run(std::chrono::milliseconds{250});
  }
  session east_reader, west_reader;
  EXPECT_EQ(w.get(east_reader, 0, "west70"), errc::ok);
  EXPECT_EQ(w.get(west_reader, 4, "east70"), errc::ok);
}

TEST(CausalOutages, SitesThatHoldEachOtherBackFetchFromEverySource) {
  auto o = outage_world::with(conflict_rule::lww, false);
  for (auto& node : o.cluster.nodes)
    node.zone = node.name;
  o.cluster.buckets[0].set({3, 1, 1, {1, false, false}});
  outage_world w{std::move(o)};
  w.isolate(0);
  w.isolate(1);
  for (size_t node = 0; node < 3; ++node) {
    session author;
    EXPECT_EQ(w.put(author, node, "{tag}" + std::to_string(node)), errc::ok);
  }
  w.run(seconds{15});
  w.heal_all();
  w.run(seconds{15});
  for (size_t node = 0; node < 3; ++node)
    EXPECT_EQ(keys_of(w, node), 3U);
}

TEST(CausalOutages, TokensStaySmallInACutAndWorkAtTheOtherSiteAfterIt) {
  two_sites w{conflict_rule::lww};
  session author;
  w.cut_link();
  w.run(seconds{7});
  for (int i = 0; i < 300; ++i) {
    ASSERT_EQ(w.put(author, 0, std::to_string(i)), errc::ok);
    ASSERT_LT(author.token({}).size(), 1500U);
  }
  EXPECT_EQ(w.get(author, 3, "0"), errc::unseen);
  w.heal_all();
  w.run(seconds{10});
  w.cut_link();
  EXPECT_EQ(w.get(author, 3, "0"), errc::ok);
}

TEST(CausalOutages, ASiteRecoversAloneOnlyIfTheCutCameBeforeThePowerFailure) {
  for (auto is_cut_first : {true, false}) {
    two_sites w{conflict_rule::lww};
    session older;
    EXPECT_EQ(w.put(older, 3, "first"), errc::ok);
    EXPECT_EQ(w.put(older, 3, "second"), errc::ok);
    w.run(seconds{1});
    w.cut_link();
    if (is_cut_first)
      w.run(seconds{7});
    for (int failures = 0; failures < 2; ++failures) {
      w.restart_west_after_power_failure();
      EXPECT_EQ(w.get(older, 4, "first") == errc::ok, is_cut_first);
    }
  }
}

TEST(CausalOutages, SessionsKeepAWriteThatASiteTookBeforeTheEndOfItsCutWasOnDisk) {
  two_sites w{conflict_rule::lww};
  w.cut_link();
  w.run(seconds{7});
  for (size_t node = 3; node < 6; ++node)
    w.hang_disk(node, seconds{6});
  w.heal_all();
  w.run(seconds{4});
  w.write_quorum = protocol::quorum_level::parse("all").value();
  session from_east, from_west;
  ASSERT_EQ(w.put(from_east, 0, "east"), errc::ok);
  ASSERT_EQ(w.put(from_west, 3, "west"), errc::ok);
  w.cut_link();
  w.restart_west_after_power_failure();
  EXPECT_EQ(w.get(from_east, 4, "east"), errc::unseen);
  EXPECT_EQ(w.get(from_west, 4, "west"), errc::unseen);
  w.heal_all();
  w.run(seconds{10});
  EXPECT_EQ(w.get(from_west, 4, "west"), errc::ok);
  session later;
  EXPECT_EQ(w.put(later, 3, "later"), errc::ok);
  EXPECT_EQ(later.seen().writes(), 0U) << "acknowledgements count again";
}

TEST(CausalOutages, AHeldWriteGetsItsQuorumAtTheOtherSiteIfALocalOwnerFails) {
  for (auto rule : all_rules)
    for (auto dies : {true, false}) {
      auto o = two_sites::with_zones(rule);
      o.cluster.buckets[0].w = 2;
      outage_world w{std::move(o)};
      auto owners = w.owners(0, "k");
      std::sort(owners.begin(), owners.end());
      cut_off(w, {0, 1, 2});
      w.run(seconds{7});
      w.heal_all();
      cut_off(w, {3 - owners[0] - owners[1]}, {3, 4, 5}); // The hold lasts while the sites hear different members.
      w.run(seconds{4});
      session author;
      ASSERT_EQ(w.put(author, owners[0], "{k}held"), errc::ok);
      w.run(seconds{1});
      ASSERT_EQ(keys_of(w, owners[2]), 0U);
      w.pause(owners[1], seconds{5});
      if (dies)
        w.after(std::chrono::milliseconds{150}, [&] { w.crash_process(owners[1]); });
      EXPECT_EQ(w.put(author, owners[0], "k"), errc::ok) << "dies: " << dies;
    }
}

} // namespace
} // namespace crema::simulation::causal_outages_test
