#include "protocol/clients/note_streams.hpp"

#include <gtest/gtest.h>

#include <algorithm>
#include <random>
#include <set>

namespace crema::protocol::note_streams_test {
namespace {

using namespace std::chrono_literals;

/// One of two nodes. Its state is a text that it shares, and it announces each change of a value to a tracking peer.
struct gateway final : note_streams::port {
  void transmit(node_id /*to*/, std::string note) override { sent.push_back(std::move(note)); }
  std::vector<std::string> snapshot() override { return {"", state}; }
  void apply(node_id /*from*/, std::string_view content) override {
    if (content == "changed")
      cached.reset();
    else if (!content.empty())
      state_of_peer = content;
  }
  void forget(node_id /*from*/) override { state_of_peer.clear(); }
  void distrust(std::optional<node_id> /*lost*/) override {
    cached.reset();
    ++distrusted;
  }
  void restart(uint64_t seed) {
    streams.emplace(seed, *this);
    state_of_peer.clear();
    cached.reset();
    reaches = false;
  }

  std::optional<note_streams> streams;
  std::deque<std::string> sent;
  std::string state = "first", state_of_peer;
  std::optional<int> cached;
  bool reaches = false;
  int distrusted = 0;
};

class NoteStreams : public testing::Test {
protected:
  static constexpr node_id peer{7}; // Each knows the other by this id.

  void SetUp() override {
    a.restart(1000);
    b.restart(2000);
    link();
  }
  void reach(gateway& x, bool on) {
    x.reaches = on;
    x.streams->on_peers(on ? std::map<node_id, bool>{{peer, true}} : std::map<node_id, bool>{}, now);
  }
  void link() {
    reach(a, true);
    reach(b, true);
    deliver_all();
  }
  void deliver(gateway& from, size_t index = 0) {
    auto note = std::move(from.sent[index]);
    from.sent.erase(from.sent.begin() + static_cast<std::ptrdiff_t>(index));
    (&from == &a ? b : a).streams->on_note(peer, note, now);
  }
  void deliver_all() {
    for (int notes = 0; !a.sent.empty() || !b.sent.empty(); ++notes) {
      ASSERT_LT(notes, 10'000) << "the nodes answer each other for ever";
      deliver(a.sent.empty() ? b : a);
    }
  }
  void tick() {
    now += 250ms;
    a.streams->on_tick(now);
    b.streams->on_tick(now);
  }
  void calm(int ticks) {
    for (int i = 0; i < ticks; ++i) {
      tick();
      deliver_all();
    }
  }
  std::weak_ptr<void> await(gateway& x) {
    note_streams::ticket held = std::make_shared<bool>();
    x.streams->await(peer, held, now);
    return held;
  }

  gateway a, b;
  note_streams::monotonic now{1s};
};

TEST_F(NoteStreams, AreSilentWhileNobodyTracks) {
  EXPECT_EQ(a.state_of_peer, "first");
  tick();
  EXPECT_TRUE(a.sent.empty() && b.sent.empty());
}

TEST_F(NoteStreams, EndAWaitWhenThePeerHasAppliedTheNote) {
  a.streams->send(peer, "second");
  auto wait = await(a);
  deliver(a);
  EXPECT_FALSE(wait.expired());
  deliver(b);
  EXPECT_TRUE(wait.expired());
  EXPECT_EQ(b.state_of_peer, "second");
}

TEST_F(NoteStreams, WaitForASlowPeerOnceUntilItHasCaughtUp) {
  a.streams->send(peer, "second");
  auto wait = await(a);
  for (auto until = now + note_streams::patience; now < until; tick())
    EXPECT_FALSE(wait.expired());
  EXPECT_TRUE(wait.expired());
  a.streams->send(peer, "third");
  EXPECT_TRUE(await(a).expired());
  deliver_all();
  a.streams->send(peer, "fourth");
  wait = await(a);
  EXPECT_FALSE(wait.expired());
  reach(a, false);
  EXPECT_TRUE(wait.expired());
}

TEST_F(NoteStreams, TrustAHealthyPeerAndNoOlderOne) {
  auto before = a.distrusted;
  a.streams->set_tracking(true);
  calm(40);
  EXPECT_EQ(a.distrusted, before);
  a.streams->on_peers({{peer, false}}, now);
  calm(8);
  before = a.distrusted;
  calm(8);
  EXPECT_EQ(a.distrusted, before + 2);
}

/// Node `a` caches a value that `b` changes, while notes are lost and reordered, links break and `b` restarts.
TEST_F(NoteStreams, LeaveNoStaleCacheAndNoStaleState) {
  std::mt19937 random{1};
  int value = 0, kept = 0;
  auto tracks = false, may_read = false;
  std::weak_ptr<void> confirmation;
  for (int round = 0; round < 3000 && !HasFailure(); ++round) {
    for (auto steps = random() % 40; steps > 0; --steps) {
      auto& x = random() % 2 == 0 ? a : b;
      auto dice = random() % 100;
      may_read = tracks && (may_read || confirmation.expired());
      if (dice < 35 && !x.sent.empty()) {
        deliver(x, dice < 2 ? random() % x.sent.size() : 0);
      } else if (dice >= 35 && dice < 40 && !x.sent.empty()) {
        x.sent.pop_front();
      } else if (dice >= 40 && dice < 60) {
        tick();
      } else if (dice >= 60 && dice < 75 && may_read && a.reaches && !a.cached) {
        a.cached = value;
      } else if (dice >= 75 && dice < 85) {
        ++value;
        if (!b.streams->trackers().empty())
          b.streams->send(peer, "changed");
      } else if (dice >= 85 && dice < 92) {
        x.streams->send(peer, x.state = std::to_string(random()));
      } else if (dice >= 92 && dice < 95) {
        reach(x, !x.reaches);
      } else if (dice == 95) {
        b.restart(uint64_t{random()} << 32);
      } else if (dice > 95) {
        a.streams->set_tracking(tracks = !tracks);
        confirmation = await(a);
        may_read = false;
        a.cached.reset();
      }
    }
    link();
    calm(2 * note_streams::silent_ticks_max);
    EXPECT_EQ(a.cached.value_or(value), value) << "round " << round;
    EXPECT_EQ(a.state_of_peer, b.state) << "round " << round;
    EXPECT_EQ(b.state_of_peer, a.state) << "round " << round;
    EXPECT_TRUE(a.streams->is_covered(peer) && b.streams->is_covered(peer)) << "round " << round;
    kept += a.cached ? 1 : 0;
  }
  EXPECT_GT(kept, 100) << "a cache that is always empty proves nothing";
}

} // namespace
} // namespace crema::protocol::note_streams_test
