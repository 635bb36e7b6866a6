#include "protocol/modes/strong/blocking/awaited_notes.hpp"

#include <gtest/gtest.h>

namespace crema::protocol::strong::awaited_notes_test {
namespace {

using namespace std::chrono_literals;

class AwaitedNotes : public testing::Test {
protected:
  AwaitedNotes() {
    own.begin(node_id{3}, 0x1234'5678'9abc'def0);
    peer.begin(node_id{4}, 0);
  }
  void tell(lease_instant now) { peer.hear(node_id{3}, {own.client(), own.settled_below()}, now); }

  awaited_notes own, peer;
};

TEST_F(AwaitedNotes, AReplyIsSettledOnlyWhenItsNodeSaysSo) {
  auto first = own.open({0, 1}), second = own.open({0, 2});
  EXPECT_TRUE(is_awaited(first));
  EXPECT_EQ(own.lowest_open({0, 2}), second);
  EXPECT_FALSE(peer.is_settled(own.client(), first, lease_instant{0s})) << "the node has never been heard";
  own.close({0, 2}, second, lease_instant{1s});
  tell(lease_instant{1s});
  EXPECT_FALSE(peer.is_settled(own.client(), first, lease_instant{0s}));
  EXPECT_TRUE(own.is_settled(own.client(), second, lease_instant{0s}) &&
              !own.is_settled(own.client(), first, lease_instant{0s}));
  own.close({0, 1}, first, lease_instant{2s});
  tell(lease_instant{2s});
  EXPECT_TRUE(peer.is_settled(own.client(), first, lease_instant{0s}) &&
              peer.is_settled(own.client(), second, lease_instant{0s}));
}

TEST_F(AwaitedNotes, ALaterProcessOfTheNodeSettlesAllRepliesOfEarlierOnes) {
  auto client = own.client(), number = own.open({});
  own = {};
  own.begin(node_id{3}, ~uint64_t{0});
  tell(lease_instant{5s});
  EXPECT_TRUE(peer.is_settled(client, number, lease_instant{4s}));
  EXPECT_FALSE(peer.is_settled(client, number, lease_instant{5s})) << "the heartbeat may be one of an earlier process";
  EXPECT_FALSE(peer.has_older_peer());
  peer.hear(node_id{3}, {}, lease_instant{6s});
  EXPECT_TRUE(peer.has_older_peer());
}

TEST_F(AwaitedNotes, ANodeThatStopsIsNeededForThePopsThatWereOpenThen) {
  auto before = own.open({});
  peer.begin_stop({});
  EXPECT_TRUE(own.hear(node_id{4}, peer.note(true, lease_instant{1s}), lease_instant{1s}));
  EXPECT_FALSE(own.hear(node_id{4}, peer.note(true, lease_instant{1s}), lease_instant{1s}));
  own.open({});
  peer.hear(node_id{3}, own.note(false, lease_instant{1s}), lease_instant{1s});
  EXPECT_TRUE(peer.is_needed_by_peer());
  own.close({}, before, lease_instant{2s});
  EXPECT_FALSE(own.note(false, lease_instant{2s}).needs_peers);
  peer.lose(node_id{3});
  EXPECT_FALSE(peer.is_needed_by_peer());
}

TEST_F(AwaitedNotes, AMemberIsRemovedOnlyAfterItsLastPop) {
  EXPECT_TRUE(peer.prepare_removal(true, lease_instant{10s})) << "a node without pops need not wait";
  auto number = own.open({});
  EXPECT_FALSE(own.prepare_removal(true, lease_instant{10s}));
  EXPECT_TRUE(own.takes_pops());
  EXPECT_FALSE(own.prepare_removal(true, lease_instant{20s}));
  EXPECT_FALSE(own.takes_pops());
  own.close({}, number, lease_instant{21s});
  EXPECT_FALSE(own.prepare_removal(true, lease_instant{21s})) << "a push-back may follow";
  auto hold = own.hold();
  EXPECT_FALSE(own.prepare_removal(true, lease_instant{22s})) << "a reply has not reached its client";
  hold.reset();
  EXPECT_TRUE(own.prepare_removal(true, lease_instant{22s}));
  EXPECT_FALSE(own.prepare_removal(false, lease_instant{23s}));
  EXPECT_TRUE(own.takes_pops());
}

} // namespace
} // namespace crema::protocol::strong::awaited_notes_test
