// Listings of eventual and causal buckets while owners are away: who answers, and what travels between the nodes.
#include "protocol/modes/causal/session.hpp"
#include "protocol/ring/slot.hpp"
#include "tests/simulation/small_worlds.hpp"

namespace crema::simulation::listings_test {
namespace {

using protocol::quorum_level;
using std::chrono::seconds;
using keys = std::vector<std::string>;
constexpr auto all_rules = {conflict_rule::lww, conflict_rule::siblings, conflict_rule::crdt};
constexpr quorum_level one{quorum_level::kind::one, 0}, two{quorum_level::kind::number, 2};

/// Five nodes, and keys with the tag {a}.
struct listing_world : small_world {
  static options with_five_nodes(options o, conflict_rule rule) {
    o.cluster.buckets[0].conflict = rule;
    for (const auto* name : {"n4", "n5"}) {
      auto& node = o.cluster.nodes.emplace_back();
      node.name = node.host = name;
    }
    return o;
  }
  explicit listing_world(conflict_rule rule, options o = three_nodes(conflict_rule::lww))
      : small_world(with_five_nodes(std::move(o), rule)) {
    set_network({std::chrono::microseconds{50}, std::chrono::microseconds{50}, 0});
    run(seconds{5});
    query.partition = protocol::partition_of("{a}", cluster().partitions);
    for (auto node : newest_ring().preference_list(query.partition, newest_ring().buckets[0]))
      order.push_back(to_index(node));
  }

  template <class T>
  T await(const std::shared_ptr<std::optional<T>>& got) {
    for (int i = 0; i < 9000 && !*got; ++i)
      run(std::chrono::milliseconds{1});
    return got->value();
  }
  client_reply ask(size_t node, client_request::kind what, const std::string& key, uint64_t ttl_ms = 0) {
    client_request r;
    r.what = what;
    r.key = key;
    r.ttl_ms = ttl_ms;
    r.value = what == client_request::kind::put ? "v" : "";
    r.read_first = what != client_request::kind::get && cluster().buckets[0].conflict != conflict_rule::lww;
    if (what == client_request::kind::get)
      r.seen = {session.latest(), session.seen().excerpt({0, query.partition}, key).encode(), {}};
    auto got = std::make_shared<std::optional<client_reply>>();
    EXPECT_TRUE(submit(node, r, [got](const client_reply& x) { *got = x; }, [] {}));
    return await(got);
  }
  void put(size_t node, const std::string& key, uint64_t ttl_ms = 0) {
    EXPECT_EQ(ask(node, client_request::kind::put, key, ttl_ms).error, "");
  }
  void remove(size_t node, const std::string& key) {
    EXPECT_EQ(ask(node, client_request::kind::remove, key).error, "");
  }
  /// Leaves this many deleted keys, and as many expired ones.
  void make_history(size_t node, int count) {
    for (int i = 0; i < count; ++i) {
      put(node, "{a}deleted" + std::to_string(i));
      remove(node, "{a}deleted" + std::to_string(i));
      put(node, "{a}expired" + std::to_string(i), 500);
    }
    run(seconds{5});
  }
  key_page page(size_t node) {
    auto got = std::make_shared<std::optional<key_page>>();
    list(node, query, [got](key_page x) { *got = std::move(x); });
    auto told = await(got);
    session.take(told.latest, told.past);
    return told;
  }
  /// @param ranks in the preference list.
  void take_down(std::initializer_list<size_t> ranks) {
    for (auto rank : ranks)
      stop(order[rank]);
    run(seconds{5});
  }

  std::vector<size_t> order; ///< The three owners, and then the two fallbacks.
  key_query query;
  protocol::causal::session session;
};

TEST(Listings, AreServedByFallbacksLikeReadsUnlessTheyDemandOwners) {
  for (auto rule : all_rules) {
    listing_world w{rule};
    auto at = w.order[4];
    w.put(at, "{a}before");
    w.put(at, "{a}gone");
    w.take_down({0, 1});
    w.put(at, "{a}during");
    w.remove(at, "{a}gone");
    EXPECT_EQ(w.page(at).keys, (keys{"{a}before", "{a}during"}));
    w.query.read_owners = two;
    EXPECT_EQ(w.page(at).status, errc::no_quorum);
    w.query.read_owners = {};
    w.take_down({2});
    w.put(at, "{a}only at fallbacks");
    EXPECT_EQ(w.page(at).status, errc::no_quorum);
    w.query.read_owners = {quorum_level::kind::number, 0};
    EXPECT_EQ(w.page(at).keys, (keys{"{a}during", "{a}only at fallbacks"}));
    w.query.scope.reachable = true;
    EXPECT_NE(w.page(at).left_out, "");
  }
}

TEST(Listings, OfAStrictBucketNeedTheOwnersThatTheyChoose) {
  auto strict = three_nodes(conflict_rule::lww);
  strict.cluster.buckets[0].sloppy = false;
  listing_world w{conflict_rule::lww, strict};
  w.put(w.order[4], "{a}1");
  w.take_down({0, 1});
  EXPECT_EQ(w.page(w.order[4]).status, errc::no_quorum);
  w.query.read = one;
  EXPECT_EQ(w.page(w.order[4]).keys, keys{"{a}1"});
  w.query.read = {quorum_level::kind::number, 4};
  EXPECT_EQ(w.page(w.order[4]).error, "R or PR is more than N 3");
}

TEST(Listings, FollowThePrOfTheBucket) {
  auto o = three_nodes(conflict_rule::lww);
  o.cluster.buckets[0].pr = 2;
  listing_world w{conflict_rule::lww, o};
  w.take_down({0, 1});
  EXPECT_EQ(w.page(w.order[4]).status, errc::no_quorum);
  w.query.read_owners = one;
  EXPECT_EQ(w.page(w.order[4]).status, errc::ok);
}

TEST(Listings, ThatFlushNeedTheOwnersOfTheBucketWhateverTheyChoose) {
  listing_world w{conflict_rule::lww};
  w.put(w.order[4], "{a}1");
  w.take_down({0, 1});
  w.query.what = key_query::kind::remove;
  w.query.read = w.query.write = one;
  EXPECT_EQ(w.page(w.order[4]).status, errc::no_quorum);
}

TEST(Listings, SendNoKeysThatThePresentOwnersHaveDeletedOrSeenExpire) {
  for (auto rule : all_rules)
    for (const auto& mode : {three_nodes(rule), three_causal_nodes()}) {
      listing_world w{rule, mode};
      auto at = w.order[4];
      w.take_down({0});
      w.make_history(at, 300);
      w.put(at, "{a}live");
      w.query.keys_max = 10;
      auto bytes_before = w.bytes();
      auto told = w.page(at);
      EXPECT_LT(w.bytes() - bytes_before, 600U * 10) << "fewer than ten bytes for each of these keys";
      EXPECT_EQ(told.keys, keys{"{a}live"});
      EXPECT_TRUE(told.end);
    }
}

TEST(Listings, NeverShowTheValueOfAnOwnerThatMissedTheDelete) {
  for (auto rule : all_rules) {
    listing_world w{rule};
    w.put(w.order[0], "{a}deleted0");
    w.put(w.order[0], "{a}expired0");
    w.take_down({0});
    w.make_history(w.order[1], 1);
    w.start(w.order[0]);
    for (int i = 0; i < 20; ++i) { // Before, during and after its catch-up.
      auto told = w.page(w.order[0]);
      EXPECT_EQ(told.error, "");
      EXPECT_EQ(told.keys, keys{});
      w.run(std::chrono::milliseconds{100});
    }
  }
}

TEST(Listings, KeepASessionFromReadingAKeyThatTheyHaveOmitted) {
  for (auto rule : {conflict_rule::lww, conflict_rule::crdt}) {
    listing_world w{rule, three_causal_nodes()};
    w.put(w.order[0], "{a}deleted0");
    w.take_down({0});
    w.make_history(w.order[1], 300);
    ASSERT_EQ(w.page(w.order[4]).keys, keys{});
    w.take_down({1, 2});
    w.start(w.order[0]);
    w.run(seconds{5});
    EXPECT_EQ(w.ask(w.order[0], client_request::kind::get, "{a}deleted0").status, errc::unseen);
    w.session = {};
    EXPECT_EQ(w.ask(w.order[0], client_request::kind::get, "{a}deleted0").values.size(), 1U);
  }
}

} // namespace
} // namespace crema::simulation::listings_test
