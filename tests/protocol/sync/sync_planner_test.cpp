#include "protocol/sync/planner/sync_planner.hpp"

#include <gtest/gtest.h>

#include <algorithm>

namespace crema::protocol::sync_planner_test {
namespace {

constexpr node_id a{0}, b{1}, c{2}, d{3};
constexpr vnode_id v{0, 0};
constexpr replica_id ra = 100, rb = 101, rc = 102, rd = 103;

dot_clock clock(std::initializer_list<dot_range> ranges) {
  dot_clock result;
  for (const auto& r : ranges)
    result.add(r);
  return result;
}

constexpr std::chrono::seconds now{1000};
vnode_note owner(dot_clock known, vnode_state state = vnode_state::complete) {
  return {v, vnode_role::owner, state, std::move(known)};
}
vnode_note temporary(dot_clock known) { return {v, vnode_role::temporary, vnode_state::complete, std::move(known)}; }

bucket bucket_of(uint32_t n, uint32_t w) {
  bucket x;
  x.n = n;
  x.w = w;
  return x;
}

/// Four nodes, the first three own the only partition that matters; node a plans, and is linked to all others.
class SyncPlanner : public testing::Test {
protected:
  explicit SyncPlanner(node_id me = a) : self(me), planner(self, make_ring()) {
    for (auto peer : {a, b, c, d})
      if (peer != self) {
        planner.linked(peer);
        planner.begin_mirror(peer, 1);
      }
    for (auto node : {a, b, c, d})
      remembers(node, {{a, 1}, {b, 1}, {c, 1}, {d, 1}});
  }
  /// Everybody's directory is called 1, unless said otherwise.
  void remembers(node_id node, const std::map<node_id, uint64_t>& first, uint64_t own = 1) {
    node == self ? planner.set_directories({own, first}) : planner.set_peer_directories(node, {own, first});
  }
  static ring_ptr make_ring() {
    auto r = std::make_shared<ring>();
    r->epoch = 1;
    for (auto id : {a, b, c, d})
      r->members.push_back({id, "n" + std::to_string(to_index(id)), "host", "", 1});
    r->owners = {{a, b, c}};
    r->buckets = {bucket_of(3, 2)};
    return r;
  }
  /// Node a and two that are away own the partition; a, b and c are to own it.
  static ring_ptr joint_ring() {
    auto joint = *make_ring();
    joint.epoch = 2;
    joint.members.push_back({node_id{4}, "n4", "host", "", 1});
    joint.members.push_back({node_id{5}, "n5", "host", "", 1});
    joint.owners = {{a, node_id{4}, node_id{5}}};
    joint.next = {{a, b, c}};
    joint.since = {2};
    return std::make_shared<const ring>(joint);
  }
  /// The owners a, b and c have had the partition since epoch 5.
  static ring_ptr moved_ring() {
    auto moved = *make_ring();
    moved.epoch = 6;
    moved.since = {5};
    return std::make_shared<const ring>(moved);
  }
  void second_owner_comes(dot_clock known) {
    planner.linked(node_id{4});
    planner.begin_mirror(node_id{4}, 1);
    planner.set_peer(node_id{4}, owner(std::move(known)));
  }
  void times(timestamp latest, uint64_t wall_ms = 1) {
    planner.set_own_time(latest, wall_ms);
    for (auto peer : {b, c, d})
      planner.set_peer_time(peer, latest, wall_ms, 0);
  }
  /// All answer what they are asked now.
  void answers() { answers(planner.ask()); }
  void answers(uint64_t asked) {
    for (auto peer : {b, c, d})
      planner.set_peer_time(peer, 1, 1, asked);
  }

  node_id self;
  sync_planner planner;
};

struct OnAFallback : SyncPlanner {
  OnAFallback() : SyncPlanner(d) {}
};

TEST_F(SyncPlanner, DoesNothingWhenAllKnowTheSame) {
  planner.set_own(owner(clock({{ra, 1, 5}})), {});
  planner.set_peer(b, owner(clock({{ra, 1, 5}})));
  planner.set_peer(c, owner(clock({{ra, 1, 5}})));
  auto plan = planner.plan(now);
  EXPECT_TRUE(plan.catch_ups.empty());
  EXPECT_TRUE(plan.refills.empty());
  EXPECT_TRUE(plan.bootstraps.empty());
}

TEST_F(SyncPlanner, CatchesUpFromWhoKnowsMoreUntilItDoes) {
  planner.set_own(owner(clock({{ra, 1, 5}})), {});
  planner.set_peer(b, owner(clock({{ra, 1, 3}, {rb, 1, 1}})));
  for (int round = 0; round < 2; ++round) { // It is named again until it is done.
    auto plan = planner.plan(now);
    ASSERT_EQ(plan.catch_ups.size(), 1U);
    EXPECT_EQ(plan.catch_ups[0].from, b);
  }
  planner.set_own(owner(clock({{ra, 1, 5}, {rb, 1, 1}})), {});
  EXPECT_TRUE(planner.plan(now).catch_ups.empty());
}

TEST_F(SyncPlanner, CatchesUpFromATemporaryVnodeAsWell) {
  planner.set_own(owner({}), {});
  planner.set_peer(d, temporary(clock({{rd, 4, 4}})));
  ASSERT_EQ(planner.plan(now).catch_ups.size(), 1U);
}

TEST_F(SyncPlanner, DoesNotAskWhoCannotGive) {
  planner.set_own(owner({}), {});
  planner.set_peer(b, owner(clock({{rb, 1, 1}}), vnode_state::filling));
  planner.set_peer(c, owner(clock({{rb, 1, 1}})));
  planner.unlinked(c);
  EXPECT_TRUE(planner.plan(now).catch_ups.empty());
  planner.linked(c);
  planner.set_peer(c, owner(clock({{rb, 1, 1}})));
  EXPECT_EQ(planner.plan(now).catch_ups.size(), 1U);
}

TEST_F(SyncPlanner, IsRefilledByTheOneWhoseLogDoesNotReachBack) {
  planner.set_own(owner(clock({{ra, 1, 1}})), {});
  planner.set_peer(b, owner(clock({{rb, 1, 9}})));
  planner.found_behind(v, b);
  auto plan = planner.plan(now);
  EXPECT_TRUE(plan.catch_ups.empty());
  ASSERT_EQ(plan.refills.size(), 1U);
  EXPECT_EQ(plan.refills[0].from, b);
  EXPECT_TRUE(plan.refills[0].behind);
  EXPECT_EQ(incomplete_vnodes(planner.mirror()), 0U) << "it stays open";
}

// docs/internals/membership.md, rule R3: a read of one owner is to find what two of three acknowledged.
TEST_F(SyncPlanner, MeetsTheOthersBeforeFewerMayLackAWrite) {
  planner.set_own(owner(clock({{ra, 1, 5}})), {});
  auto joint = *make_ring();
  joint.epoch = 2;
  joint.next = joint.owners;
  joint.since = {2};
  joint.buckets[0].other = quorums{3, 1, 3};
  for (auto& m : joint.members)
    m.directory = m.named = 1;
  planner.on_ring(std::make_shared<const ring>(joint));
  auto got = [this] {
    planner.plan(now);
    auto x = planner.moving();
    EXPECT_EQ(x.to_get, 1U);
    return x.got == 1;
  };
  EXPECT_FALSE(got());
  auto answers_of = [this](uint64_t asked, uint64_t epoch) { planner.set_peer_time(c, 1, 1, asked, epoch); };
  planner.unlinked(b); // It is not needed: two of three had acknowledged.
  planner.set_peer(c, owner(clock({{rc, 1, 1}})));
  answers_of(planner.ask(), 2);
  EXPECT_FALSE(got()) << "c has more";
  planner.set_own(owner(clock({{ra, 1, 5}, {rc, 1, 1}})), {});
  answers_of(planner.ask(), 1);
  EXPECT_FALSE(got()) << "they may acknowledge by the numbers of before";
  answers_of(planner.ask(), 2);
  EXPECT_TRUE(got());
  planner.set_peer(c, owner(clock({{rc, 1, 2}})));
  EXPECT_TRUE(got()) << "What comes now is acknowledged by three.";
  ++joint.epoch;
  joint.since = {3};
  planner.on_ring(std::make_shared<const ring>(joint));
  EXPECT_FALSE(got()) << "It is another plan.";
}

TEST_F(SyncPlanner, SendsItsFullStateOnlyWhenThePlacementChanges) {
  planner.take_news(b);
  auto next = *make_ring();
  auto sends_full_state = [&] {
    ++next.epoch;
    planner.on_ring(std::make_shared<const ring>(next));
    return planner.take_news(b).full;
  };
  next.roles[{1, 0}].primary = c;
  EXPECT_FALSE(sends_full_state());
  next.next = {{a, b, d}};
  EXPECT_TRUE(sends_full_state());
}

TEST_F(SyncPlanner, WaitsForTheRingOfAVnodeWhoseBucketItDoesNotKnow) {
  vnode_note note{{1, 0}, vnode_role::owner, vnode_state::unsure, {}};
  planner.set_own(note, {});
  planner.set_peer(b, note);
  EXPECT_TRUE(planner.plan(now).bootstraps.empty());
  auto with = *make_ring();
  with.buckets.push_back(bucket_of(3, 2));
  with.buckets.back().id = 1;
  planner.on_ring(std::make_shared<const ring>(with));
  EXPECT_EQ(planner.plan(now).bootstraps.size(), 1U);
}

TEST_F(OnAFallback, CopiesWhatItIsToOwnUnlessTheChangeIsPaused) {
  planner.set_own(owner({}, vnode_state::filling), {});
  planner.set_peer(a, owner(clock({{ra, 1, 5}})));
  auto joint = *make_ring();
  joint.next = {{a, b, d}};
  joint.job = topology_job{2, {"leave c"}, false};
  for (bool paused : {false, true, false}) {
    ++joint.epoch;
    joint.job->paused = paused;
    planner.on_ring(std::make_shared<const ring>(joint));
    EXPECT_EQ(planner.plan(now).refills.size(), paused ? 0U : 1U);
  }
}

TEST_F(SyncPlanner, IsRefilledAlsoWhileAChangeIsPaused) {
  planner.set_own(owner({}, vnode_state::filling), {});
  planner.set_peer(b, owner(clock({{rb, 1, 5}})));
  auto joint = *make_ring();
  joint.epoch = 2;
  joint.next = {{a, b, d}};
  joint.job = topology_job{2, {"leave c"}, true};
  planner.on_ring(std::make_shared<const ring>(joint));
  EXPECT_EQ(planner.plan(now).refills.size(), 1U) << "it owns what it has lost";
}

TEST_F(SyncPlanner, LearnsFromLogsBeforeItCopiesWhomever) {
  planner.set_own(owner(clock({{ra, 1, 1}})), {});
  planner.set_peer(b, owner(clock({{rb, 1, 9}}), vnode_state::catching_up));
  planner.set_peer(c, owner(clock({{rb, 1, 9}, {rc, 1, 1}})));
  planner.found_behind(v, b);
  auto plan = planner.plan(now);
  EXPECT_TRUE(plan.refills.empty());
  ASSERT_EQ(plan.catch_ups.size(), 1U);
  EXPECT_EQ(plan.catch_ups[0].from, c);
  planner.found_behind(v, c);
  plan = planner.plan(now);
  ASSERT_EQ(plan.refills.size(), 1U);
  EXPECT_EQ(plan.refills[0].from, c) << "b is a copy itself that has not met the others";
}

TEST_F(SyncPlanner, ACopyDoesNotWaitForTimesThatAreFarAhead) {
  planner.set_own(owner({}, vnode_state::catching_up), {});
  planner.set_peer(b, owner(clock({{rb, 1, 1}})));
  planner.found_skewed(v, b);
  ASSERT_EQ(planner.plan(now).refills.size(), 1U);
  // Who is open has time.
  planner.refilled(v);
  planner.set_own(owner({}), {});
  planner.found_skewed(v, b);
  EXPECT_TRUE(planner.plan(now).refills.empty());
}

TEST_F(SyncPlanner, AsksTheLogsAgainAfterARefill) {
  planner.set_own(owner({}), {});
  planner.set_peer(b, owner(clock({{rb, 1, 9}})));
  planner.set_peer(c, owner(clock({{rb, 1, 9}, {rc, 1, 1}})));
  planner.found_behind(v, b);
  planner.found_behind(v, c);
  ASSERT_EQ(planner.plan(now).refills.size(), 1U);
  planner.refilled(v);
  planner.set_own(owner(clock({{rb, 1, 9}})), {});
  auto plan = planner.plan(now);
  EXPECT_TRUE(plan.refills.empty());
  ASSERT_EQ(plan.catch_ups.size(), 1U);
  EXPECT_EQ(plan.catch_ups[0].from, c);
}

TEST_F(SyncPlanner, OpensACopyWhenItHasMetAllThatMayKnowMore) {
  auto copy = clock({{rb, 1, 9}});
  auto asked_before = planner.ask();
  planner.set_own(owner(copy, vnode_state::catching_up), {});
  planner.set_peer(b, owner(copy));
  EXPECT_TRUE(planner.plan(now).openings.empty()); // c may have what only it and this one had acknowledged.
  planner.set_peer(c, owner(clock({{rc, 1, 1}})));
  auto plan = planner.plan(now);
  EXPECT_TRUE(plan.openings.empty());
  EXPECT_EQ(plan.catch_ups.size(), 1U);
  planner.set_own(owner(clock({{rb, 1, 9}, {rc, 1, 1}}), vnode_state::catching_up), {});
  EXPECT_TRUE(planner.plan(now).openings.empty()) << "what they told may be older than what they acknowledged";
  for (auto peer : {b, c}) {
    planner.set_peer_time(peer, 1, 1, 0);
    planner.set_peer_time(peer, 1, 1, asked_before);
  }
  EXPECT_TRUE(planner.waits_for_round_of(c)) << "by a link that is slow they may tell of the past for long";
  auto asked = planner.ask();
  planner.set_peer_time(b, 1, 1, asked);
  planner.set_peer_time(c, 1, 1, asked + 1);
  EXPECT_TRUE(planner.plan(now).openings.empty()) << "that was never asked";
  planner.set_peer_time(c, 1, 1, asked);
  EXPECT_FALSE(planner.waits_for_round_of(c)) << "to hurry it would change nothing";
  EXPECT_EQ(planner.plan(now).openings.size(), 1U);
  planner.unlinked(c);
  EXPECT_TRUE(planner.plan(now).openings.empty()); // It may have learned more since.
  EXPECT_EQ(incomplete_vnodes(planner.mirror()), 1U);
}

TEST_F(SyncPlanner, OpensACopyWhenAllOthersAreEmpty) {
  planner.set_own(owner(clock({{rb, 1, 9}}), vnode_state::catching_up), {});
  planner.set_peer(b, owner({}, vnode_state::unsure));
  planner.set_peer(c, owner({}, vnode_state::filling));
  EXPECT_TRUE(planner.plan(now).openings.empty()) << "they may have told that before they learned something";
  answers();
  EXPECT_EQ(planner.plan(now).openings.size(), 1U) << "they wait for it, and it must not wait for them";
  planner.set_peer(c, owner(clock({{rc, 1, 1}}), vnode_state::filling));
  EXPECT_TRUE(planner.plan(now).openings.empty());
}

TEST_F(SyncPlanner, TellsWhetherVnodesWithoutAnOwnerThatServesAreAboutToBegin) {
  planner.set_own(owner({}, vnode_state::unsure), {});
  EXPECT_EQ(about_to_bootstrap(planner.mirror()), 1U) << "b and c are linked, and may be new as well";
  planner.set_peer(b, owner({}, vnode_state::unsure));
  EXPECT_EQ(about_to_bootstrap(planner.mirror()), 1U);
  planner.set_peer(b, owner({}));
  EXPECT_EQ(about_to_bootstrap(planner.mirror()), 0U) << "b serves";
  planner.unlinked(b);
  EXPECT_EQ(about_to_bootstrap(planner.mirror()), 1U) << "a and c are enough";
  planner.unlinked(c);
  EXPECT_EQ(about_to_bootstrap(planner.mirror()), 0U) << "who is alone cannot begin, and is not waited for";
  planner.linked(b);
  planner.set_own(owner({}), {});
  EXPECT_EQ(about_to_bootstrap(planner.mirror()), 0U);
}

// Rule R3 of docs/internals/membership.md: who did not know of the change when it told may have acknowledged more by
// the old epoch.
TEST_F(SyncPlanner, OpensACopyWhenOthersHaveToldWhatTheyHadAfterTheyKnewOfTheChange) {
  auto changed = std::make_shared<ring>(*make_ring());
  changed->epoch = 2;
  changed->since = {2};
  for (auto& m : changed->members)
    m.directory = 1;
  planner.on_ring(changed);
  auto copy = clock({{rb, 1, 9}});
  planner.set_own(owner(copy, vnode_state::catching_up), {});
  for (auto peer : {b, c})
    planner.set_peer(peer, owner(copy));
  auto asked = planner.ask();
  planner.set_peer_time(b, 1, 1, asked, 2);
  planner.set_peer_time(c, 1, 1, asked, 1);
  EXPECT_TRUE(planner.plan(now).openings.empty());
  planner.set_peer_time(c, 1, 1, asked, 2);
  EXPECT_EQ(planner.plan(now).openings.size(), 1U);
}

TEST_F(SyncPlanner, ListsHintsAndWhoIsNotKnownToHaveThem) {
  auto held = clock({{ra, 1, 3}});
  planner.set_own({v, vnode_role::temporary, vnode_state::complete, held}, {false, false, false, false, 100, 2, 42});
  planner.set_peer(b, owner(held));
  planner.set_peer(c, owner(clock({{ra, 1, 2}})));
  auto hints = hint_views(planner.mirror());
  ASSERT_EQ(hints.size(), 1U);
  EXPECT_EQ(hints[0].writes, 3U);
  EXPECT_EQ(hints[0].bytes, 100U);
  EXPECT_EQ(hints[0].keys, 2U);
  EXPECT_EQ(hints[0].since_ms, 42U);
  EXPECT_EQ(std::count(hints[0].waits_for.begin(), hints[0].waits_for.end(), b), 0);
  EXPECT_EQ(std::count(hints[0].waits_for.begin(), hints[0].waits_for.end(), c), 1);
}

TEST_F(SyncPlanner, TakesNoCopyForASourceBeforeItIsOpen) {
  planner.set_own(owner({}, vnode_state::unsure), {});
  planner.set_peer(b, owner(clock({{rb, 1, 9}}), vnode_state::catching_up));
  EXPECT_TRUE(planner.plan(now).refills.empty());
  planner.set_own(owner({}), {});
  EXPECT_EQ(planner.plan(now).catch_ups.size(), 1U);
}

TEST_F(SyncPlanner, RefillsFromAClosedCopyIfNoOwnerIsComplete) {
  // The copies cannot open without the write that only this node has, and cannot learn it from an unsure vnode.
  planner.set_own(owner(clock({{ra, 1, 1}}), vnode_state::unsure), {});
  for (auto peer : {b, c})
    planner.set_peer(peer, owner(clock({{rb, 1, 9}}), vnode_state::catching_up));
  EXPECT_EQ(planner.plan(now).refills.size(), 1U);

  planner.set_own(owner(clock({{ra, 1, 1}}), vnode_state::catching_up), {});
  planner.found_behind(v, b);
  planner.found_behind(v, c);
  EXPECT_EQ(planner.plan(now).refills.size(), 1U) << "the copies have trimmed what this one lacks";
  planner.unlinked(c);
  EXPECT_TRUE(planner.plan(now).refills.empty()) << "the owner that is away may be complete";
}

TEST_F(SyncPlanner, BeginsAnewIfTheLastSourceOfARefillIsLost) {
  planner.set_own(owner({}, vnode_state::filling), {});
  planner.set_peer(b, owner({}, vnode_state::filling));
  planner.set_peer(c, owner({}, vnode_state::unsure));
  EXPECT_EQ(planner.plan(now).bootstraps.size(), 1U);
  planner.unlinked(c);
  EXPECT_TRUE(planner.plan(now).bootstraps.empty()) << "the owner that is away may be complete";
}

TEST_F(SyncPlanner, FillsANewVnodeFromACompleteOwner) {
  planner.set_own(owner({}, vnode_state::unsure), {});
  planner.set_peer(b, owner({}, vnode_state::unsure));
  planner.set_peer(c, owner(clock({{rb, 1, 1}})));
  auto plan = planner.plan(now);
  EXPECT_TRUE(plan.bootstraps.empty());
  ASSERT_EQ(plan.refills.size(), 1U);
  EXPECT_EQ(plan.refills[0].from, c);
}

TEST_F(SyncPlanner, BeginsEmptyWhenAMajorityIsNew) {
  planner.set_own(owner({}, vnode_state::unsure), {});
  EXPECT_TRUE(planner.plan(now).bootstraps.empty()); // Alone it may be the one whose disk was lost.
  planner.set_peer(d, temporary({}));
  EXPECT_TRUE(planner.plan(now).bootstraps.empty());
  planner.set_peer(b, owner({}, vnode_state::unsure));
  EXPECT_EQ(planner.plan(now).bootstraps.size(), 1U);
  planner.unlinked(b);
  EXPECT_TRUE(planner.plan(now).bootstraps.empty());
}

TEST_F(SyncPlanner, BeginsEmptyAlthoughTheOtherWasQuicker) {
  planner.set_own(owner({}, vnode_state::unsure), {});
  auto quicker = owner({});
  planner.set_peer(b, quicker);
  EXPECT_TRUE(planner.plan(now).bootstraps.empty()) << "it may have been complete before this one lost its disk";
  quicker.bootstrapped_with_you = true;
  planner.set_peer(b, quicker);
  auto plan = planner.plan(now);
  EXPECT_EQ(plan.bootstraps.size(), 1U);
  EXPECT_TRUE(plan.refills.empty());
}

/// What it tells `peer` of its vnode.
class BootstrappedWithB : public SyncPlanner {
protected:
  BootstrappedWithB() {
    planner.set_own(owner({}, vnode_state::unsure), {});
    planner.set_peer(b, owner({}, vnode_state::unsure));
    EXPECT_EQ(planner.plan(now).bootstraps.size(), 1U);
    planner.set_own(owner({}), {});
  }
  bool tells(node_id peer) {
    planner.tell_all(peer);
    auto news = planner.take_news(peer);
    return !news.changed.empty() && news.changed[0].bootstrapped_with_you;
  }
};

// A node that owned a partition from the first day, gave it away and got it again would begin empty (`--seed 72000222
// --nodes 5 --minutes 1` of 2026-11-27: a read of one owner did not find what all had acknowledged).
TEST_F(BootstrappedWithB, TellsItNoMoreWhenBHasBegun) {
  planner.set_peer(b, owner({}));
  planner.remove_peer(b, v);
  planner.set_peer(b, owner({}, vnode_state::unsure));
  EXPECT_FALSE(tells(b));
}

TEST_F(BootstrappedWithB, TellsItNoMoreWhenBIsNoOwner) {
  auto other = *make_ring();
  other.epoch = 2;
  other.owners = {{a, c, d}};
  planner.on_ring(std::make_shared<const ring>(other));
  other.epoch = 3;
  other.owners = {{a, b, c}};
  planner.on_ring(std::make_shared<const ring>(other));
  EXPECT_FALSE(tells(b));
}

TEST_F(OnAFallback, IsNotBootstrappedAsAnOwnerToBe) {
  auto joint = *make_ring();
  joint.epoch = 2;
  joint.next = {{a, b, d}};
  planner.on_ring(std::make_shared<const ring>(joint));
  planner.set_own(owner({}, vnode_state::unsure), {});
  auto before = owner(clock({{ra, 1, 5}}));
  before.bootstrapped_with_you = true;
  planner.set_peer(a, before);
  EXPECT_TRUE(planner.plan(now).bootstraps.empty());
  EXPECT_EQ(planner.plan(now).refills.size(), 1U);
}

TEST_F(BootstrappedWithB, TellsIt) {
  EXPECT_TRUE(tells(b));
  EXPECT_FALSE(tells(c)) << "who was not there may have lost what was acknowledged since";
}

TEST_F(BootstrappedWithB, DoesNotTellAnotherProcess) {
  planner.unlinked(b);
  planner.linked(b);
  EXPECT_FALSE(tells(b)) << "it has not spoken yet";
  planner.begin_mirror(b, 1);
  EXPECT_TRUE(planner.take_news(b).changed.at(0).bootstrapped_with_you) << "told without being asked";
  planner.begin_mirror(b, 2);
  EXPECT_FALSE(tells(b));
  planner.begin_mirror(b, 1);
  EXPECT_FALSE(tells(b));
}

TEST_F(BootstrappedWithB, CountsOnlyWhoWasThereAtOnce) {
  planner.set_own(owner({}, vnode_state::unsure), {}); // As if the shard had not got to it yet.
  planner.set_peer(c, owner({}, vnode_state::unsure));
  planner.plan(now);
  planner.set_own(owner({}), {});
  EXPECT_TRUE(tells(b));
  EXPECT_FALSE(tells(c));
}

/// Node a and node b are unsure; c cannot be reached, or is not even there.
class Bootstraps : public SyncPlanner {
protected:
  Bootstraps() {
    planner.unlinked(c);
    planner.set_own(owner({}, vnode_state::unsure), {});
    planner.set_peer(b, owner({}, vnode_state::unsure));
  }
  bool begins() { return !planner.plan(now).bootstraps.empty(); }
};

TEST_F(Bootstraps, WaitForWhoMayHaveWhatALostDiskHad) {
  EXPECT_TRUE(begins()) << "both are new";
  remembers(b, {{a, 1}, {b, 1}}, 2);
  EXPECT_FALSE(begins()) << "b and c may have acknowledged something";
  planner.linked(c);
  EXPECT_FALSE(begins()) << "it has not spoken yet";
  planner.set_peer(c, owner({}, vnode_state::filling));
  EXPECT_TRUE(begins()) << "who is here and incomplete would wait for us as well";
}

TEST_F(Bootstraps, WaitForTheWriteQuorumOfACausalBucketToo) {
  auto ring = *make_ring();
  ring.buckets.front().mode = *mode_named("causal");
  planner.on_ring(std::make_shared<const protocol::ring>(ring));
  EXPECT_TRUE(begins()) << "both are new";
  remembers(b, {{a, 1}, {b, 1}}, 2);
  EXPECT_FALSE(begins()) << "b and c were a write quorum";
}

TEST_F(Bootstraps, WaitAlsoIfBothHaveLostTheirDisks) {
  remembers(a, {{a, 2}, {b, 1}}, 2);
  EXPECT_FALSE(begins()) << "b remembers another directory";
  remembers(b, {{a, 2}, {b, 2}}, 2);
  EXPECT_FALSE(begins()) << "perhaps one of them long ago, and c has what the other had acknowledged with it since";
  planner.linked(c);
  planner.set_peer(c, owner({}, vnode_state::unsure));
  EXPECT_TRUE(begins()) << "nobody is left";
}

TEST_F(Bootstraps, BelieveWhoIsNotAnOwnerAndWhoIsGone) {
  remembers(a, {{a, 2}, {b, 1}, {c, 1}}, 2);
  remembers(b, {{a, 2}, {b, 1}, {d, 1}});
  planner.unlinked(d);
  EXPECT_FALSE(begins()) << "d had said so";
}

TEST_F(Bootstraps, WaitForAMajorityThatMayKnow) {
  sync_planner fresh{a, make_ring()};
  fresh.set_own(owner({}, vnode_state::unsure), {});
  fresh.set_directories({1, {{a, 1}, {b, 1}}});
  auto begins = [&] { return !fresh.plan(now).bootstraps.empty(); };
  fresh.linked(b);
  fresh.set_peer(b, owner({}, vnode_state::unsure));
  fresh.set_peer_directories(b, {1, {{b, 1}, {a, 1}}});
  EXPECT_FALSE(begins()) << "two of four";
  fresh.linked(d);
  fresh.set_peer_directories(d, {1, {{d, 1}, {a, 1}}});
  EXPECT_FALSE(begins()) << "d has not met b yet";
  fresh.set_peer_directories(d, {1, {{d, 1}, {a, 1}, {b, 1}}});
  EXPECT_TRUE(begins());
  fresh.begin_mirror(b, 2);
  fresh.set_peer(b, owner({}, vnode_state::unsure));
  EXPECT_FALSE(begins()) << "it may be another directory by now, although nobody has noticed that the link was gone";
  fresh.linked(c);
  fresh.set_peer(c, owner({}, vnode_state::unsure));
  EXPECT_TRUE(begins()) << "all owners are here, and none has anything";
}

TEST_F(Bootstraps, TellPeersWhatIsOnDisk) {
  planner.take_news(b);
  EXPECT_FALSE(planner.take_news(b).directories);
  remembers(a, {{a, 1}, {b, 1}});
  auto told = planner.take_news(b).directories;
  ASSERT_TRUE(told);
  EXPECT_EQ(told->first.size(), 2U);
  remembers(a, {{a, 1}, {b, 1}});
  EXPECT_FALSE(planner.take_news(b).directories) << "nothing has changed";
  planner.tell_all(b);
  EXPECT_TRUE(planner.take_news(b).directories);
}

// Of three that have acknowledged something two have lost their disks; one of them is being filled.
TEST(SyncPlannerOfWideWrites, CountsLostDisksAlsoOfOwnersThatAreBeingFilled) {
  constexpr node_id e{4};
  auto r = std::make_shared<ring>();
  for (auto id : {a, b, c, d, e})
    r->members.push_back({id, "n" + std::to_string(to_index(id)), "host", "", 1});
  r->owners = {{a, b, c, d, e}};
  r->buckets = {bucket_of(5, 3)};
  sync_planner planner{a, r};
  std::map<node_id, uint64_t> met{{a, 1}, {b, 1}, {c, 1}, {d, 1}, {e, 1}};
  planner.set_own(owner({}, vnode_state::unsure), {});
  planner.set_directories({2, {{a, 2}}});
  for (auto peer : {c, d, e}) {
    planner.linked(peer);
    planner.begin_mirror(peer, 1);
    planner.set_peer_directories(peer, {peer == c ? 2U : 1U, met});
    planner.set_peer(peer, owner({}, peer == c ? vnode_state::filling : vnode_state::unsure));
  }
  EXPECT_TRUE(planner.plan(now).bootstraps.empty()) << "b may be the third";
  planner.linked(b);
  planner.set_peer(b, owner({}, vnode_state::filling));
  EXPECT_EQ(planner.plan(now).bootstraps.size(), 1U);
}

TEST(SyncPlannerOfWideWrites, BeginsEmptyOnlyWithWOwners) {
  auto r = std::make_shared<ring>();
  for (auto id : {a, b, c})
    r->members.push_back({id, "n" + std::to_string(to_index(id)), "host", "", 1});
  r->owners = {{a, b, c}};
  r->buckets = {bucket_of(3, 3)};
  sync_planner planner{a, r};
  planner.set_own(owner({}, vnode_state::unsure), {});
  for (auto peer : {b, c}) {
    EXPECT_TRUE(planner.plan(now).bootstraps.empty());
    planner.linked(peer);
    planner.set_peer(peer, owner({}, vnode_state::unsure));
  }
  EXPECT_EQ(planner.plan(now).bootstraps.size(), 1U);
}

TEST_F(SyncPlanner, CallsStableWhatEveryOwnerHas) {
  planner.set_own(owner(clock({{ra, 1, 9}})), {});
  planner.set_peer(b, owner(clock({{ra, 1, 5}})));
  EXPECT_TRUE(planner.plan(now).settles.empty()); // c was not heard.
  planner.set_peer(c, owner(clock({{ra, 1, 3}, {ra, 5, 9}})));
  auto plan = planner.plan(now);
  ASSERT_EQ(plan.settles.size(), 1U);
  EXPECT_EQ(plan.settles[0].stable, clock({{ra, 1, 3}, {ra, 5, 5}}));
  EXPECT_TRUE(planner.plan(now).settles.empty()); // Once.
  planner.unlinked(b);                            // What it knew it keeps.
  planner.set_own(owner(clock({{ra, 1, 10}})), {});
  EXPECT_TRUE(planner.plan(now).settles.empty());
  planner.set_peer(c, owner(clock({{ra, 1, 9}})));
  ASSERT_EQ(planner.plan(now).settles.size(), 1U);
}

TEST_F(SyncPlanner, CallsNothingStableWhileAnOwnerIsIncomplete) {
  planner.set_own(owner(clock({{ra, 1, 9}})), {});
  planner.set_peer(b, owner(clock({{ra, 1, 9}})));
  planner.set_peer(c, owner(clock({{ra, 1, 9}}), vnode_state::filling));
  EXPECT_TRUE(planner.plan(now).settles.empty());
}

TEST_F(SyncPlanner, GivesUpOnAnAbsentOwnerWhenTheLogIsFull) {
  planner.set_own(owner(clock({{ra, 1, 9}})), {});
  planner.set_peer(b, owner(clock({{ra, 1, 8}})));
  planner.set_peer(c, owner(clock({{ra, 1, 2}})));
  planner.plan(now);
  planner.unlinked(c);
  planner.set_own(owner(clock({{ra, 1, 9}})), {false, false, true});
  auto plan = planner.plan(now);
  ASSERT_EQ(plan.settles.size(), 1U);
  EXPECT_EQ(plan.settles[0].stable, clock({{ra, 1, 8}}));
  // Not below W: with b gone as well, nobody else is known to have anything.
  planner.unlinked(b);
  planner.set_own(owner(clock({{ra, 1, 10}})), {false, false, true});
  EXPECT_TRUE(planner.plan(now).settles.empty());
}

TEST_F(SyncPlanner, GivesUpOnAnOwnerWithAnExhaustedDiskWhenTheLogIsFull) {
  planner.set_peer(b, owner(clock({{ra, 1, 8}})));
  planner.set_peer(c, owner(clock({{ra, 1, 2}})));
  for (const auto& [exhausted, trimmed] : {std::pair{std::set<node_id>{}, 2U}, {{c}, 8U}}) {
    planner.set_exhausted(exhausted);
    planner.set_own(owner(clock({{ra, 1, 9}})), {false, false, true});
    EXPECT_EQ(planner.plan(now).settles.at(0).stable, clock({{ra, 1, trimmed}}));
  }
}

TEST_F(SyncPlanner, RaisesTheHorizonOnceAllThatWasKnownThenIsStable) {
  auto all = clock({{ra, 1, 2}});
  planner.set_own(owner(all), {true, false, false});
  planner.set_peer(b, owner(all));
  planner.set_peer(c, owner(clock({{ra, 1, 1}})));
  times(50);
  auto plan = planner.plan(now);
  ASSERT_EQ(plan.settles.size(), 1U);
  EXPECT_EQ(plan.settles[0].horizon, 0U); // Dot 2, given before 50, is not everywhere yet.
  // Before it learned of dot 2, c amended what that replaces.
  auto amended = clock({{ra, 1, 2}, {rc, 1, 1}});
  planner.set_peer(c, owner(amended));
  for (int round = 0; round < 3; ++round)
    for (const auto& task : planner.plan(now).settles)
      EXPECT_EQ(task.horizon, 0U) << "the amendment has not reached the others";
  planner.set_own(owner(amended), {true, false, false});
  planner.set_peer(b, owner(amended));
  plan = planner.plan(now);
  ASSERT_EQ(plan.settles.size(), 1U);
  EXPECT_EQ(plan.settles[0].horizon, 50U);
}

TEST_F(SyncPlanner, AWriteOnAFallbackHoldsTheHorizonBack) {
  auto all = clock({{ra, 1, 2}});
  planner.set_own(owner(all), {true, false, false});
  planner.set_peer(b, owner(all));
  planner.set_peer(c, owner(all));
  planner.set_peer(d, temporary(clock({{rd, 1, 1}})));
  planner.unlinked(d);
  times(50);
  for (int round = 0; round < 3; ++round)
    for (const auto& task : planner.plan(now).settles)
      EXPECT_EQ(task.horizon, 0U);
  // It is back, and all have learned it.
  auto more = clock({{ra, 1, 2}, {rd, 1, 1}});
  planner.set_own(owner(more), {true, false, false});
  planner.set_peer(b, owner(more));
  planner.set_peer(c, owner(more));
  timestamp time = 50;
  auto horizon = [&] {
    timestamp newest = 0;
    for (int round = 0; round < 3; ++round) {
      times(++time);
      for (const auto& task : planner.plan(now).settles)
        newest = task.horizon;
    }
    return newest;
  };
  EXPECT_EQ(horizon(), 0U); // Who reads from the fallback as well must not see what the owners have removed.
  planner.remove_peer(d, v);
  EXPECT_GE(horizon(), 50U);
}

TEST_F(SyncPlanner, AMemberThatWasNotHeardHoldsTheHorizonBack) {
  auto all = clock({{ra, 1, 2}});
  planner.set_own(owner(all), {true, false, false});
  planner.set_peer(b, owner(all));
  planner.set_peer(c, owner(all));
  planner.set_own_time(50, 1);
  planner.set_peer_time(b, 50, 1, 0);
  planner.set_peer_time(c, 50, 1, 0);
  for (int round = 0; round < 3; ++round)
    for (const auto& task : planner.plan(now).settles)
      EXPECT_EQ(task.horizon, 0U);
  EXPECT_EQ(planner.plan(now).expired_ms, 0U);
  planner.set_peer_time(d, 40, 7, 0);
  planner.plan(now);
  planner.plan(now);
  auto plan = planner.plan(now);
  ASSERT_EQ(plan.settles.size(), 1U);
  EXPECT_EQ(plan.settles[0].horizon, 40U);
  EXPECT_EQ(plan.expired_ms, 1U);
}

// Node d may have a write that lost to a tombstone. It reports that write only once it knows that node a is an owner.
TEST_F(SyncPlanner, AMemberWithOutdatedOwnersHoldsTheHorizonBack) {
  planner.on_ring(moved_ring());
  auto all = clock({{ra, 1, 2}});
  planner.set_own(owner(all), {true, false, false});
  planner.set_peer(b, owner(all));
  planner.set_peer(c, owner(all));
  times(50);
  auto horizon_at = [this](uint64_t epoch) {
    planner.set_peer_time(d, 50, 1, 0, epoch);
    timestamp horizon = 0;
    for (int round = 0; round < 3; ++round)
      for (const auto& task : planner.plan(now).settles)
        horizon = task.horizon;
    return horizon;
  };
  EXPECT_EQ(horizon_at(4), 0U);
  EXPECT_EQ(planner.settled_here().until, 0U);
  EXPECT_EQ(horizon_at(5), 50U);
  EXPECT_EQ(planner.settled_here().until, 50U);
}

TEST_F(SyncPlanner, AMemberThatIsDownHoldsTheHorizonAtItsLastTime) {
  auto all = clock({{ra, 1, 2}});
  planner.set_own(owner(all), {true, false, false});
  planner.set_peer(b, owner(all));
  planner.set_peer(c, owner(all));
  times(40, 7);
  planner.unlinked(d);
  planner.set_own_time(50, 9);
  planner.set_peer_time(b, 50, 9, 0);
  planner.set_peer_time(c, 50, 9, 0);
  timestamp horizon = 0;
  for (int round = 0; round < 3; ++round)
    for (const auto& task : planner.plan(now).settles)
      horizon = task.horizon;
  EXPECT_EQ(horizon, 40U);
  EXPECT_EQ(planner.plan(now).expired_ms, 7U);
}

TEST_F(SyncPlanner, AnOwnerThatComesBackEmptyStopsTheHorizonUntilItIsWhole) {
  auto all = clock({{ra, 1, 2}});
  planner.set_own(owner(all), {true, false, false});
  planner.set_peer(b, owner(all));
  planner.set_peer(c, owner(clock({{ra, 1, 1}})));
  times(50);
  planner.plan(now);
  planner.begin_mirror(c, 2);
  planner.set_peer(c, owner({}, vnode_state::unsure));
  EXPECT_TRUE(planner.plan(now).settles.empty());
}

TEST_F(OnAFallback, KeepsATemporaryVnodeUntilEveryOwnerHasIt) {
  planner.set_own(temporary(clock({{rd, 1, 2}})), {});
  planner.set_peer(a, owner(clock({{rd, 1, 2}})));
  planner.set_peer(b, owner(clock({{rd, 1, 2}}), vnode_state::filling));
  planner.set_peer(c, owner(clock({{rd, 1, 1}})));
  EXPECT_TRUE(planner.plan(now).drops.empty());
  planner.set_peer(c, owner(clock({{rd, 1, 9}})));
  EXPECT_TRUE(planner.plan(now).drops.empty());
  planner.set_peer(b, owner(clock({{rd, 1, 2}})));
  auto plan = planner.plan(now);
  ASSERT_EQ(plan.drops.size(), 1U);
  EXPECT_FALSE(plan.drops[0].early);
  EXPECT_EQ(plan.drops[0].covered, clock({{rd, 1, 2}}));
}

TEST_F(OnAFallback, DropsAnOverdueOneWhenAllThatAreUpHaveItAndTheyAreW) {
  planner.set_own(temporary(clock({{rd, 1, 2}})), {false, true, false});
  planner.set_peer(a, owner(clock({{rd, 1, 2}})));
  planner.unlinked(b);
  planner.unlinked(c);
  EXPECT_TRUE(planner.plan(now).drops.empty()); // W is 2.
  planner.linked(b);
  planner.set_peer(b, owner(clock({{rd, 1, 1}})));
  EXPECT_TRUE(planner.plan(now).drops.empty());
  planner.set_peer(b, owner(clock({{rd, 1, 2}})));
  auto plan = planner.plan(now);
  ASSERT_EQ(plan.drops.size(), 1U);
  EXPECT_TRUE(plan.drops[0].early);
}

// Those that are to be owners go with what they have if the change is cancelled.
TEST_F(OnAFallback, DropsNothingEarlyForTheSakeOfThoseThatAreOnlyToBeOwners) {
  planner.on_ring(joint_ring());
  planner.set_own(temporary(clock({{rd, 1, 2}})), {false, true, false});
  for (auto peer : {a, b, c})
    planner.set_peer(peer, owner(clock({{rd, 1, 2}})));
  EXPECT_TRUE(planner.plan(now).drops.empty()) << "one owner has it, and W is 2";
  second_owner_comes(clock({{rd, 1, 2}}));
  EXPECT_EQ(planner.plan(now).drops.size(), 1U);
}

TEST_F(SyncPlanner, GivesNobodyUpWithThoseThatAreOnlyToBeOwners) {
  planner.on_ring(joint_ring());
  planner.set_own(owner(clock({{ra, 1, 2}})), {false, false, true});
  for (auto peer : {b, c})
    planner.set_peer(peer, owner(clock({{ra, 1, 2}})));
  EXPECT_TRUE(planner.plan(now).settles.empty()) << "one owner of three";
  second_owner_comes(clock({{ra, 1, 2}}));
  EXPECT_EQ(planner.plan(now).settles.size(), 1U);
}

TEST_F(SyncPlanner, TellsAPeerEverythingAtFirstAndThenWhatChanges) {
  planner.set_own(owner(clock({{ra, 1, 1}})), {});
  auto news = planner.take_news(b);
  EXPECT_TRUE(news.full);
  EXPECT_EQ(news.changed.size(), 1U);
  news = planner.take_news(b);
  EXPECT_FALSE(news.full);
  EXPECT_TRUE(news.changed.empty());
  planner.set_own(owner(clock({{ra, 1, 2}})), {});
  news = planner.take_news(b);
  ASSERT_EQ(news.changed.size(), 1U);
  EXPECT_EQ(news.changed[0].clock, clock({{ra, 1, 2}}));
  planner.linked(b);
  EXPECT_TRUE(planner.take_news(b).full);
}

TEST_F(SyncPlanner, TellsAFallbackOnlyOfWhatItHoldsForIt) {
  planner.set_own(owner(clock({{ra, 1, 1}})), {});
  EXPECT_TRUE(planner.take_news(d).changed.empty());
  planner.set_peer(d, temporary(clock({{rd, 1, 1}})));
  EXPECT_EQ(planner.take_news(d).changed.size(), 1U);
  planner.set_own(owner(clock({{ra, 1, 1}, {rd, 1, 1}})), {});
  EXPECT_EQ(planner.take_news(d).changed.size(), 1U);
  planner.remove_peer(d, v);
  planner.set_own(owner(clock({{ra, 1, 2}, {rd, 1, 1}})), {});
  EXPECT_TRUE(planner.take_news(d).changed.empty());
}

TEST_F(OnAFallback, TellsHowAllThatHaveAVnodeStand) {
  EXPECT_TRUE(standings(planner.mirror(), v).empty());
  planner.set_own(temporary(clock({{rd, 1, 2}})), {});
  planner.set_peer(a, owner(clock({{ra, 1, 3}, {rd, 1, 1}})));
  planner.set_peer(b, owner({}));
  std::map<node_id, standing> found;
  for (const auto& s : standings(planner.mirror(), v))
    found.emplace(s.node, s);
  ASSERT_EQ(found.size(), 3U) << "c has told nothing";
  EXPECT_EQ(found.at(a).lacks, 1U);
  EXPECT_EQ(found.at(b).lacks, 5U);
  EXPECT_EQ(found.at(d).role, vnode_role::temporary);
  EXPECT_EQ(found.at(d).writes, 2U);
  planner.remove_own(v);
  EXPECT_TRUE(standings(planner.mirror(), v).empty()) << "what the others told is old from now on";
}

TEST_F(OnAFallback, CountsWhatNoOwnerIsKnownToHave) {
  EXPECT_EQ(only_on_fallbacks(planner.mirror()), 0U);
  planner.set_own(temporary(clock({{rd, 1, 5}})), {});
  EXPECT_EQ(only_on_fallbacks(planner.mirror()), 5U);
  planner.set_peer(a, owner(clock({{rd, 1, 2}})));
  planner.set_peer(c, owner(clock({{rd, 2, 3}, {ra, 1, 9}})));
  EXPECT_EQ(only_on_fallbacks(planner.mirror()), 2U);
  planner.unlinked(a);
  EXPECT_EQ(only_on_fallbacks(planner.mirror()), 2U) << "it is down, and has them";
}

TEST_F(SyncPlanner, KnowsTheFoundingOnlyWhileAllHaveTheirFirstDirectories) {
  const std::map<node_id, uint64_t> first{{a, 5}, {b, 6}, {c, 7}, {d, 8}};
  sync_planner fresh{a, make_ring()};
  fresh.set_directories({5, first});
  fresh.set_peer_directories(b, {6, first});
  fresh.set_peer_directories(c, {7, first});
  EXPECT_EQ(founding_id(fresh.mirror()), 0U) << "d may remember other directories";
  fresh.set_peer_directories(d, {8, {{d, 8}}});
  EXPECT_EQ(founding_id(fresh.mirror()), 0U) << "d may forget what it has met";
  fresh.set_peer_directories(d, {8, first});
  EXPECT_EQ(founding_id(fresh.mirror()), 5U);
  fresh.set_peer_directories(d, {9, {{d, 9}}});
  EXPECT_EQ(founding_id(fresh.mirror()), 0U) << "d has lost its disk, and a may have lost one before";
  auto without_d = *make_ring();
  without_d.members.pop_back();
  without_d.removed.push_back({d, "n3", 9});
  fresh.on_ring(std::make_shared<const ring>(without_d));
  EXPECT_EQ(founding_id(fresh.mirror()), 0U) << "who has left may have been the last to remember";
}

// Seed 869 of the simulator: a node that had been restarted told that another had a new directory, the one it had met
// first, and a member that had lost its disk, or only had the name of one before it, was to be known by the wrong one.
TEST_F(SyncPlanner, TellsTheFirstDirectoryOfNobodyWhomTheRingNames) {
  EXPECT_EQ(present_directories(planner.mirror()).count(b), 1U);
  auto named = std::make_shared<ring>(*make_ring());
  named->epoch = 2;
  named->members[1].directory = 2;
  planner.on_ring(named);
  planner.unlinked(b);
  EXPECT_EQ(present_directories(planner.mirror()).count(b), 0U);
  EXPECT_EQ(present_directories(planner.mirror()).count(c), 1U);
  planner.linked(b);
  planner.set_peer_directories(b, {3, {}});
  EXPECT_EQ(present_directories(planner.mirror()).at(b), 3U);
}

// Seed 12 of the first simulator with joins and leaves: a node whose joining was cancelled was switched off while it
// had a copy, and nothing deleted was ever removed again.
TEST_F(SyncPlanner, WaitsForNobodyWhoIsNoMemberAnyMoreAndGone) {
  vnode_facts deleted;
  deleted.has_due_entries = true;
  planner.set_own(owner(clock({{ra, 1, 5}})), deleted);
  planner.set_peer(b, owner(clock({{ra, 1, 5}})));
  planner.set_peer(c, owner(clock({{ra, 1, 5}})));
  planner.set_peer(d, temporary(clock({{ra, 1, 4}, {rd, 1, 1}})));
  timestamp time = 10;
  auto removes_up_to = [&] {
    timestamp horizon = 0;
    for (int round = 0; round < 3; ++round) {
      times(++time);
      for (const auto& s : planner.plan(now).settles)
        horizon = std::max(horizon, s.horizon);
    }
    return horizon;
  };
  EXPECT_EQ(removes_up_to(), 0U) << "what is removed would come back from there";
  auto without = std::make_shared<ring>(*make_ring());
  without->epoch = 2;
  without->members.pop_back();
  planner.on_ring(without);
  EXPECT_EQ(removes_up_to(), 0U) << "it still is there";
  planner.unlinked(d);
  EXPECT_GE(removes_up_to(), 10U);
}

TEST_F(OnAFallback, TellsOwnersWhenATemporaryVnodeComesAndGoes) {
  planner.take_news(a);
  planner.set_own(temporary(clock({{rd, 1, 1}})), {});
  EXPECT_EQ(planner.take_news(a).changed.size(), 1U);
  planner.remove_own(v);
  EXPECT_EQ(planner.take_news(a).gone, std::vector<vnode_id>{v});
}

/// All three owners know of rd, which is no more, dots 1 to 3 and 5.
class LostWrites : public SyncPlanner {
protected:
  LostWrites() {
    planner.set_own(owner(with_gap), {});
    planner.set_peer(b, owner(with_gap));
    planner.set_peer(c, owner(with_gap));
  }
  dot_clock closed_at(std::chrono::nanoseconds time) {
    planner.plan(time);
    answers();
    return closed(time);
  }
  dot_clock closed(std::chrono::nanoseconds time) {
    auto plan = planner.plan(time);
    return plan.closings.empty() ? dot_clock{} : plan.closings[0].lost;
  }
  static constexpr auto later = now + sync_planner::lost_after_least;
  dot_clock with_gap = clock({{rd, 1, 3}, {rd, 5, 5}});
};

TEST_F(LostWrites, AreNotConfirmedByAMemberWithOutdatedOwners) {
  planner.on_ring(moved_ring());
  auto overdue = now + sync_planner::lost_after_least;
  planner.plan(now);
  planner.plan(overdue);
  answers();
  planner.set_peer_time(d, 1, 1, planner.ask(), 4);
  EXPECT_TRUE(closed(overdue).empty());
  planner.set_peer_time(d, 1, 1, planner.ask(), 5);
  EXPECT_FALSE(closed(overdue).empty());
}

TEST_F(LostWrites, AreClosedWhenNobodyHasHadThemForLong) {
  EXPECT_TRUE(closed_at(now).empty());
  EXPECT_TRUE(closed_at(later - std::chrono::seconds{1}).empty());
  auto asked_before = planner.ask();
  EXPECT_TRUE(closed(later).empty());
  for (int round = 0; round < 5; ++round)
    answers(asked_before);
  EXPECT_TRUE(closed(later).empty()) << "what they tell, however often, may be older than half a minute";
  auto asked = planner.ask();
  for (auto peer : {b, c})
    planner.set_peer_time(peer, 1, 1, asked);
  EXPECT_TRUE(closed(later).empty()) << "d is no owner, and may stand in for one";
  planner.set_peer_time(d, 1, 1, asked);
  EXPECT_EQ(closed(later), clock({{rd, 4, 4}}));
  EXPECT_EQ(closed(later), clock({{rd, 4, 4}})) << "until it is done";
  planner.set_own(owner(clock({{rd, 1, 5}})), {});
  EXPECT_TRUE(closed_at(later).empty());
}

TEST_F(LostWrites, AreNotLostWhileAnybodyHasThem) {
  planner.plan(now);
  planner.set_peer(d, temporary(clock({{rd, 4, 4}})));
  EXPECT_TRUE(closed_at(later).empty()) << "a fallback";
  planner.remove_peer(d, v);
  planner.plan(later);
  EXPECT_TRUE(closed_at(later).empty()) << "it may have told somebody";
  EXPECT_EQ(closed_at(later + sync_planner::lost_after_least), clock({{rd, 4, 4}}));
}

TEST_F(LostWrites, WaitForEveryMember) {
  planner.plan(now);
  planner.unlinked(d);
  EXPECT_TRUE(closed_at(later).empty()) << "it may hold a temporary vnode";
  planner.linked(d);
  planner.set_peer_time(d, 1, 1, planner.ask());
  EXPECT_TRUE(closed(later).empty()) << "it has not told yet what it has";
  planner.begin_mirror(d, 2);
  EXPECT_TRUE(closed_at(later).empty());
  EXPECT_FALSE(closed_at(later + sync_planner::lost_after_least).empty());
}

// It may have stood still, and sends what it has to send when it goes on.
TEST_F(LostWrites, WaitAnewAfterSilence) {
  planner.plan(now);
  planner.gaps_may_fill();
  EXPECT_TRUE(closed_at(later).empty());
  EXPECT_TRUE(closed_at(later + sync_planner::lost_after_least - std::chrono::seconds{1}).empty());
  EXPECT_EQ(closed_at(later + sync_planner::lost_after_least), clock({{rd, 4, 4}}));
}

TEST_F(LostWrites, WaitForOwnersThatAreFilledAndForCopies) {
  planner.plan(now);
  planner.set_peer(b, owner(with_gap, vnode_state::catching_up));
  EXPECT_TRUE(closed_at(later).empty());
  auto copying = owner(with_gap);
  copying.copying = true;
  planner.set_peer(b, copying);
  EXPECT_TRUE(closed_at(later).empty()) << "its copy may have what no clock tells";
  planner.set_peer(b, owner(with_gap));
  EXPECT_TRUE(closed_at(later).empty());
  EXPECT_FALSE(closed_at(later + sync_planner::lost_after_least).empty());
  planner.set_own(copying, {});
  EXPECT_TRUE(closed_at(later + sync_planner::lost_after_least).empty());
}

TEST_F(LostWrites, AreClosedInParts) {
  auto much = clock({{rc, 1'000'000'000, 1'000'000'000}, {rd, 1, 1}, {rd, 1'000'000, 1'000'000}});
  planner.set_own(owner(much), {});
  planner.set_peer(b, owner(much));
  planner.set_peer(c, owner(much));
  planner.plan(now);
  EXPECT_EQ(closed_at(later), clock({{rd, 2, 4097}})) << "and what is beyond belief stays";
}

TEST_F(SyncPlanner, CountsHowFarAPeerIsAheadAndBehind) {
  planner.set_own(owner(clock({{ra, 1, 5}})), {});
  planner.set_peer(b, owner(clock({{ra, 1, 3}, {rb, 1, 4}})));
  EXPECT_EQ(dots_behind(planner.mirror(), b), 4U);
  EXPECT_EQ(dots_ahead(planner.mirror(), b), 2U);
  EXPECT_EQ(dots_ahead(planner.mirror(), c), 5U); // Nothing is known of it.
}

TEST_F(SyncPlanner, KnowsForHowLongAnythingHasDiffered) {
  using std::chrono::seconds;
  auto age = [&](seconds later) {
    planner.plan(now + later);
    return planner.lags().oldest_difference(planner.mirror(), now + later);
  };
  auto know = [&](node_id node, const dot_clock& known) {
    if (node == a)
      planner.set_own(owner(known), {});
    else
      planner.set_peer(node, owner(known));
  };
  for (auto node : {a, b, c})
    know(node, clock({{ra, 1, 5}}));
  EXPECT_EQ(age(seconds{0}), seconds{0});
  know(a, clock({{ra, 1, 6}}));
  EXPECT_EQ(age(seconds{1}), seconds{0});
  know(b, clock({{ra, 1, 6}}));
  EXPECT_EQ(age(seconds{3}), seconds{2}) << "c lacks it still";
  know(a, clock({{ra, 1, 8}}));
  know(c, clock({{ra, 1, 6}}));
  EXPECT_EQ(age(seconds{4}), seconds{0}) << "that one is everywhere; others have come";
  planner.unlinked(c);
  EXPECT_EQ(age(seconds{9}), seconds{5}) << "also of who is away";
  know(b, clock({{ra, 1, 8}}));
  know(c, clock({{ra, 1, 8}}));
  EXPECT_EQ(age(seconds{10}), seconds{0});
  planner.set_peer(d, temporary(clock({{rd, 1, 1}})));
  age(seconds{11});
  EXPECT_EQ(age(seconds{12}), seconds{1}) << "what only a fallback has";
}

TEST_F(SyncPlanner, KnowsWhichOwnersAreCompleteAndInReach) {
  EXPECT_TRUE(complete_owners(planner.mirror(), v).empty());
  planner.set_own(owner({}), {});
  planner.set_peer(b, owner({}, vnode_state::catching_up));
  planner.set_peer(c, owner({}));
  planner.set_peer(d, temporary({}));
  EXPECT_EQ(complete_owners(planner.mirror(), v), (std::vector<node_id>{a, c}));
  planner.set_peer(b, owner({}));
  planner.unlinked(c);
  EXPECT_EQ(complete_owners(planner.mirror(), v), (std::vector<node_id>{a, b}));
  EXPECT_EQ(owned_vnodes(planner.mirror()), std::vector<vnode_id>{v});
}

TEST_F(SyncPlanner, TellsWhatIsSettledInBucketsWithSessions) {
  auto ring = *make_ring();
  ring.buckets.front().mode = *mode_named("causal");
  planner.on_ring(std::make_shared<const protocol::ring>(ring));
  auto round = [&](const dot_clock& mine, const dot_clock& theirs, timestamp time) {
    planner.set_own(owner(mine), {});
    planner.set_own_time(time, 1);
    for (auto peer : {b, c, d}) {
      if (peer != d)
        planner.set_peer(peer, owner(theirs));
      planner.set_peer_time(peer, time, 1, 0);
    }
    planner.plan(now);
    return planner.settled_here().until;
  };
  auto first = clock({{ra, 1, 1}}), second = clock({{ra, 1, 2}});
  EXPECT_EQ(round(first, first, 10), 10U);
  EXPECT_EQ(round(second, first, 20), 10U) << "two owners lack the second one";
  EXPECT_EQ(round(second, first, 30), 10U);
  EXPECT_EQ(round(second, second, 40), 20U) << "what there was then";
  EXPECT_EQ(planner.settled().until, 0U) << "others own what this node does not";
  for (auto peer : {b, c, d})
    planner.set_peer_settled(peer, {peer == d ? 15U : 50U, {}});
  EXPECT_EQ(planner.settled().until, 15U);
}

TEST_F(SyncPlanner, SettlesWithoutTheWritesThatADamagedOwnerHasGivenUp) {
  auto ring = *make_ring();
  ring.buckets.front().mode = *mode_named("causal");
  planner.on_ring(std::make_shared<const protocol::ring>(ring));
  auto kept = clock({{ra, 1, 1}});
  auto round = [&](const vnode_note& of_b, timestamp time) {
    planner.set_own(owner(kept), {});
    planner.set_own_time(time, 1);
    planner.set_peer(b, of_b);
    planner.set_peer(c, owner(kept));
    for (auto peer : {b, c, d})
      planner.set_peer_time(peer, time, 1, 0);
    planner.plan(now);
    return planner.settled_here().until;
  };
  EXPECT_EQ(round(owner(clock({{ra, 1, 2}}), vnode_state::damaged), 10), 0U);
  EXPECT_EQ(round(owner(kept), 20), 20U);
}

/// Pooling puts sound keys in doubt, so the copies first get their turn to repair each other.
TEST_F(SyncPlanner, PoolsNoCopiesWhileOneThatHasReturnedMayRepairTheOthers) {
  auto damaged = owner(clock({{ra, 1, 1}}), vnode_state::damaged);
  planner.set_own(damaged, {});
  planner.set_peer(c, damaged);
  planner.unlinked(b);
  std::chrono::nanoseconds time = now;
  auto pools_within = [&](int tries) {
    for (auto end = time + std::chrono::minutes{5}; tries > 0 && time < end; time += std::chrono::milliseconds{250})
      for (const auto& task : planner.plan(time).refills) {
        if (!task.pooled.empty())
          return true;
        planner.failed(v);
        --tries;
      }
    return false;
  };
  EXPECT_FALSE(pools_within(11)) << "b is away";
  planner.linked(b);
  planner.begin_mirror(b, 2);
  planner.set_peer(b, damaged);
  EXPECT_FALSE(pools_within(3)) << "b has only just returned";
  auto refilling = damaged;
  refilling.copying = true;
  planner.set_peer(b, refilling);
  EXPECT_FALSE(pools_within(10)) << "b is being refilled";
  planner.set_peer(b, damaged);
  EXPECT_TRUE(pools_within(2));
}

TEST_F(SyncPlanner, OpensACopyWhenAllOthersAreEmptyOrGone) {
  auto ring = *make_ring();
  ring.members[2].state = member_state::gone;
  planner.on_ring(std::make_shared<const protocol::ring>(ring));
  planner.set_own(owner(clock({{rb, 1, 9}}), vnode_state::catching_up), {});
  planner.set_peer(b, owner({}, vnode_state::unsure));
  EXPECT_TRUE(planner.plan(now).openings.empty());
  answers();
  EXPECT_EQ(planner.plan(now).openings.size(), 1U);
}

TEST_F(SyncPlanner, WaitsForNobodyWhoIsGoneForGood) {
  auto ring = *make_ring();
  ring.buckets.front().w = 1;
  ring.members[2].state = member_state::gone;
  planner.on_ring(std::make_shared<const protocol::ring>(ring));
  planner.set_own(owner(clock({{rb, 1, 5}}), vnode_state::catching_up), {});
  planner.plan(now);
  planner.unlinked(c);
  auto asked = planner.ask();
  planner.set_peer(b, owner(clock({{rb, 1, 5}})));
  planner.set_peer_time(b, 1, 1, asked);
  EXPECT_EQ(planner.plan(now).openings.size(), 1U);
}

} // namespace
} // namespace crema::protocol::sync_planner_test
