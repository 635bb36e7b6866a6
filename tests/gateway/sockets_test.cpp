#include "gateway/wire/sockets.hpp"

#include <gtest/gtest.h>

#include <netinet/tcp.h>
#include <sys/socket.h>

namespace crema::gateway::sockets_test {
namespace {

TEST(Sockets, ADeadClientIsNoticedAfterFiveMinutes) {
  boost::asio::io_context loop;
  boost::asio::ip::tcp::socket socket(loop, boost::asio::ip::tcp::v4());
  watch_for_life(socket.native_handle());
  auto option = [&](int level, int name) {
    int value = -1;
    socklen_t size = sizeof value;
    getsockopt(socket.native_handle(), level, name, &value, &size);
    return value;
  };
  EXPECT_EQ(option(SOL_SOCKET, SO_KEEPALIVE), 1);
  EXPECT_EQ(option(IPPROTO_TCP, TCP_KEEPIDLE) + option(IPPROTO_TCP, TCP_KEEPCNT) * option(IPPROTO_TCP, TCP_KEEPINTVL),
            300);
}

} // namespace
} // namespace crema::gateway::sockets_test
