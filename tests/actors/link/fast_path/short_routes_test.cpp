#include "actors/link/fast_path/direct_transport.hpp"

#include "actors/link/caf_links.hpp"
#include "actors/link/wide_scribe.hpp"

#include <caf/all.hpp>
#include <caf/io/all.hpp>
#include <caf/io/basp_broker.hpp>
#include <gtest/gtest.h>

#include <sys/socket.h>
#include <unistd.h>

#include <array>
#include <chrono>
#include <future>
#include <optional>

namespace crema::test::short_routes_test {
namespace {

/// A connection that the broker reads, and whose other end stays silent.
class silent_link {
public:
  silent_link(links_loop& loop, caf::io::basp_broker& broker) {
    EXPECT_EQ(::socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends_.data()), 0);
    scribe = caf::make_counted<wide_scribe>(loop, ends_[0], nullptr);
    broker.add_scribe(scribe);
    scribe->configure_read(caf::io::receive_policy::exactly(protocol::basp_gate::header_bytes));
  }
  silent_link(const silent_link&) = delete;
  silent_link& operator=(const silent_link&) = delete;
  ~silent_link() { ::close(ends_[1]); }

  void hear_heartbeat(links_loop& loop) const {
    auto& header = scribe->rd_buf();
    header.assign(protocol::basp_gate::header_bytes, 0);
    header.front() = static_cast<char>(caf::io::basp::message_type::heartbeat);
    scribe->consume(&loop, header.data(), header.size());
  }
  void lose(links_loop& loop) const { scribe->io_failure(&loop, caf::io::network::operation::read); }

  caf::intrusive_ptr<wide_scribe> scribe;

private:
  std::array<int, 2> ends_{};
};

TEST(ShortRoutes, LeadOverTheLinkThatTheBrokerWouldTake) {
  caf::actor_system_config settings;
  configure_caf(settings, config::transport::direct);
  caf::actor_system system{settings};
  auto handle = system.middleman().named_broker<caf::io::basp_broker>(caf::atom("BASP"));
  auto& broker = *static_cast<caf::io::basp_broker*>(caf::actor_cast<caf::abstract_actor*>(handle));
  auto& loop = loop_of(system);
  auto when_idle = [&](const std::function<void()>& step) {
    auto deadline = std::chrono::steady_clock::now() + std::chrono::seconds{30};
    for (auto done = false; !done;) {
      ASSERT_LT(std::chrono::steady_clock::now(), deadline) << "the broker stays busy";
      std::promise<bool> idle;
      loop.post([&] {
        auto is = broker.mailbox().blocked();
        if (is)
          step();
        idle.set_value(is);
      });
      done = idle.get_future().get();
    }
  };
  std::optional<silent_link> first, second;
  auto node = *caf::make_node_id(1, std::string(40, 'a'));
  auto& table = broker.instance.tbl();
  caf::strong_actor_ptr there;
  auto taken = [&] { return direct_transport::of(loop).routes.link_to(*there); };

  when_idle([&] {
    table.add_direct(first.emplace(loop, broker).scribe->hdl(), node);
    table.add_alternative(second.emplace(loop, broker).scribe->hdl(), node);
    there = broker.proxies().get_or_put(node, 5);
  });
  when_idle([&] {
    EXPECT_EQ(taken(), first->scribe.get());
    EXPECT_EQ(direct_transport::of(loop).routes.link_to(*broker.ctrl()), nullptr);
    table.select_alternative(second->scribe->hdl(), node);
    second->hear_heartbeat(loop); // In place of the handshake that selects it.
    EXPECT_EQ(taken(), second->scribe.get());
    second->lose(loop);
    EXPECT_EQ(taken(), nullptr) << "the broker has a message about that";
  });
  when_idle([&] {
    EXPECT_EQ(taken(), first->scribe.get());
    first->lose(loop);
  });
  when_idle([&] { EXPECT_EQ(taken(), nullptr); });
}

} // namespace
} // namespace crema::test::short_routes_test
