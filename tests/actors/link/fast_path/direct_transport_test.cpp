// Batches between two processes, each of them a CAF of its own in this one.
#include "actors/link/fast_path.hpp"

#include "actors/loop/links_loop.hpp"
#include "actors/stateful.hpp"
#include "messages/register.hpp"
#include "tests/actors/link/linked_host.hpp"

#include <caf/io/middleman.hpp>

#include <future>

namespace crema::test::direct_transport_test {
namespace {

struct nothing {};
using on_loop = stateful<nothing, loop_actor>*;

constexpr uint64_t batches = 3000;

log_batch numbered(uint64_t number) {
  log_batch x;
  x.epoch = number;
  x.messages.assign(number % 100 == 0 ? 300'000 : number % 7, 'x');
  return x;
}

/// Tells the sender of each batch its number.
caf::behavior echo(on_loop self) {
  return {[self](const log_batch& x) {
    answer_batch answer;
    answer.epoch = x.messages == numbered(x.epoch).messages ? x.epoch : 0;
    send_batch(*self, caf::actor_cast<caf::actor>(self->current_sender()), answer);
  }};
}

/// Sends some at a time, and in between one by the broker.
caf::behavior ask(on_loop self, const caf::actor& peer, diary* seen) {
  auto sent = std::make_shared<uint64_t>(0), heard = std::make_shared<uint64_t>(0);
  auto send_some = [=] {
    for (int i = 0; i < 3; ++i)
      ++*sent % 11 == 0 ? self->send(peer, numbered(*sent)) : send_batch(*self, peer, numbered(*sent));
  };
  send_some();
  return {[=](const answer_batch& x) {
    EXPECT_EQ(x.epoch, ++*heard);
    if (*heard == batches)
      seen->note("all");
    else if (*heard == *sent)
      send_some();
  }};
}

TEST(DirectTransport, KeepsBatchesWholeAndInOrderWhicheverWayEachTakes) {
  auto cluster = cluster_at({free_port(), free_port()});
  cluster.peers.transport = config::transport::direct;
  diary seen;
  linked_host n1{cluster, "n1"}, n2{cluster, "n2"};
  auto there = spawn_on_loop(n2.system, &loop_of(n2.system), echo);
  std::promise<caf::actor> handle;
  auto root = n1.system.spawn([&handle](caf::event_based_actor*) -> caf::behavior {
    return {[&handle](const peer_linked& x) { handle.set_value(x.handles.gossiper); }, [](const peer_unlinked&) {}};
  });
  n2.handles.gossiper = there;
  n2.listen();
  n1.links->follow(root, *n1.env->first_ring);
  auto here = spawn_on_loop(n1.system, &loop_of(n1.system), ask, handle.get_future().get(), &seen);
  EXPECT_TRUE(seen.has("all"));
  for (const auto& x : {there, here, root})
    caf::anon_send_exit(x, caf::exit_reason::user_shutdown);
  n2.handles = {};
}

TEST(LoopActor, IsRemindedInTheOrderOfTimesAndFlushesBehindItsMailbox) {
  diary seen;
  std::string order;
  caf::actor_system_config settings;
  configure_caf(settings, config::transport::direct);
  caf::actor_system system{settings};
  auto x = spawn_on_loop(system, &loop_of(system), [&](on_loop self) -> caf::behavior {
    auto flushed = [&] { order += "F"; };
    self->flush_by(flushed);
    self->remind(std::chrono::hours{1}, caf::make_message(std::string{"never"}));
    self->remind(std::chrono::milliseconds{1}, caf::make_message(std::string{"a"}));
    return {[&, self](const std::string& text) {
              order += text;
              if (text == "a")
                self->send(self, std::string{"b"});
              if (text != "b")
                self->flush_soon();
              order += ".";
              if (text == "b")
                self->remind({}, caf::make_message(std::string{"c"}));
              if (text == "c")
                self->send(self, tick{});
            },
            [flushed](flush) { flushed(); }, [&](tick) { seen.note(order); }};
  });
  EXPECT_TRUE(seen.has("a.b.Fc.F"));
  caf::anon_send_exit(x, caf::exit_reason::user_shutdown);
}

} // namespace
} // namespace crema::test::direct_transport_test
