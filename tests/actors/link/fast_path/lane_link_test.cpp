// Two processes of several lanes, each of them a CAF of its own in this one.
#include "actors/link/fast_path.hpp"

#include "actors/stateful.hpp"
#include "messages/register.hpp"
#include "tests/actors/link/linked_host.hpp"

#include <future>

namespace crema::test::lane_link_test {
namespace {

constexpr size_t lane_count = 4;
constexpr uint64_t batches_under_way = 200, batches_of_a_round = 2000;

struct counts {
  uint64_t sent = 0, heard = 0, left = batches_of_a_round;
};
using on_lane = stateful<counts, loop_actor>*;

std::string filling(uint64_t number) {
  size_t size = number % 1000 == 0 ? 5'000'000 : number % 5 * 7001;
  std::string bytes(size, static_cast<char>(number));
  return bytes;
}

/// Like a replica, it is not always on its lane.
caf::behavior send_back(on_lane self) {
  return {[self](log_batch& x) {
    self->stay_away(x.epoch % 7 < 2);
    send_batch(*self, caf::actor_cast<caf::actor>(self->current_sender()), std::move(x));
  }};
}

/// Keeps many batches under way. Those that come back after all links stand count towards a round.
caf::behavior keep_sending(on_lane self, const caf::actor& peer, const std::function<bool()>& stand, diary* seen) {
  auto send_more = [self, peer] {
    for (auto& st = self->state; st.sent < st.heard + std::min(batches_under_way, st.left); ++st.sent)
      send_batch(*self, peer, log_batch{message_version_newest, st.sent, {}, filling(st.sent)});
  };
  send_more();
  return {[=](const log_batch& x) {
            if (x.epoch != self->state.heard++ || x.messages != filling(x.epoch)) {
              ADD_FAILURE() << "batch " << x.epoch << " is damaged, or came in place of " << self->state.heard - 1;
              return self->quit();
            }
            if (stand() && --self->state.left == 0)
              seen->note("round");
            send_more();
          },
          [=](tick) {
            self->state.left = batches_of_a_round;
            send_more();
          }};
}

TEST(LaneLink, TakesOverWithoutOvertakingAndThenNeedsNoOtherThread) {
  auto cluster = cluster_at({free_port(), free_port()});
  cluster.peers.transport = config::transport::direct;
  diary seen;
  linked_host n1{cluster, "n1", lane_count}, n2{cluster, "n2", lane_count};
  auto there = spawn_on_loop(n2.system, n2.threads.for_actors().back(), send_back);
  n2.handles.replicas.assign(lane_count, there);
  std::promise<caf::actor> handle;
  auto root = n1.system.spawn([&handle](caf::event_based_actor*) -> caf::behavior {
    return {[&handle](const peer_linked& x) { handle.set_value(x.handles.replicas[0]); }, [](const peer_unlinked&) {},
            [](lane_link_changed) {}};
  });
  n2.listen();
  n1.links->follow(root, *n1.env->first_ring);
  std::function<bool()> stand = [count = n2.lane_links] { return *count == int{lane_count}; };
  auto* last = n1.threads.for_actors().back();
  auto here = spawn_on_loop(n1.system, last, keep_sending, handle.get_future().get(), stand, &seen);
  EXPECT_TRUE(seen.has("round"));

  std::promise<void> let_go;
  auto hold = [&seen, until = let_go.get_future().share()] {
    seen.note("held");
    until.wait();
  };
  loop_of(n1.system).post(hold);
  loop_of(n2.system).post(hold);
  EXPECT_TRUE(seen.has("held", 2));
  caf::anon_send(here, tick{});
  EXPECT_TRUE(seen.has("round", 2));
  let_go.set_value();
  for (const auto& x : {there, here, root})
    caf::anon_send_exit(x, caf::exit_reason::user_shutdown);
  n2.handles = {};
}

} // namespace
} // namespace crema::test::lane_link_test
