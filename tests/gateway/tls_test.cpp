// Clients that use TLS, and some that do not, at one port.
#include "config/tls/credentials.hpp"
#include "config/tls/socket.hpp"
#include "gateway/resp/server.hpp"

#include "dialogue.hpp"
#include "memory_backend.hpp"
#include "test_client.hpp"
#include "tests/support/certificates.hpp"

#include <csignal>

namespace crema::gateway::tls_test {
namespace {

/// A blocking client that uses TLS.
class tls_client {
public:
  tls_client(uint16_t port, const tls::credentials& own) : fd_(::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0)) {
    std::signal(SIGPIPE, SIG_IGN);
    sockaddr_in to{};
    to.sin_family = AF_INET;
    to.sin_port = htons(port);
    to.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    EXPECT_EQ(::connect(fd_, reinterpret_cast<sockaddr*>(&to), sizeof to), 0);
    tls_.emplace(own.connection(tls::credentials::role::client), fd_, tls::socket::side::dialled);
  }
  tls_client(const tls_client&) = delete;
  tls_client& operator=(const tls_client&) = delete;
  ~tls_client() { ::close(fd_); }

  /// @returns what comes, or why nothing does.
  std::string call(std::string_view command, size_t reply_bytes) {
    size_t size = 0;
    if (tls_->handshake() != tls::socket::state::done ||
        tls_->write(command.data(), command.size(), size) != tls::socket::state::done)
      return tls_->error();
    std::string reply(reply_bytes, '\0');
    return tls_->read(reply.data(), reply.size(), size) == tls::socket::state::done ? reply : tls_->error();
  }

private:
  int fd_;
  std::optional<tls::socket> tls_;
};

class TlsServer : public testing::Test {
protected:
  void start(tls::use clients, tls::use certificates) {
    files.add("n1");
    tls::settings how;
    how.clients = clients;
    how.client_certificates = certificates;
    auto opts = resp::test_options();
    opts.threads = 1;
    opts.wall_clock_ms = nullptr;
    opts.tls = tls::credentials::open(files.used_in({}, how), "n1").made;
    ASSERT_NE(opts.tls, nullptr);
    env.emplace(std::move(opts));
    server.emplace(*env, backend);
    ASSERT_FALSE(server->start());
  }

  test::certificates files;
  memory_backend backend;
  std::optional<resp::environment> env;
  std::optional<resp::server> server;
};

TEST_F(TlsServer, TakesBothWhereTlsIsAllowed) {
  start(tls::use::allow, tls::use::allow);
  test_client plain{server->port()};
  EXPECT_EQ(plain.call("PING\r\n", 7), "+PONG\r\n");
  tls_client encrypted{server->port(), *env->opts().tls};
  EXPECT_EQ(encrypted.call("PING\r\n", 7), "+PONG\r\n");
  std::vector<std::string> names;
  for (const auto& c : env->clients.all())
    names.push_back(c.info.certificate);
  EXPECT_EQ(names, (std::vector<std::string>{"", "n1"}));
}

TEST_F(TlsServer, SaysWhatIsMissingWhereTlsIsRequired) {
  start(tls::use::require, tls::use::off);
  test_client plain{server->port()};
  plain.send("PING\r\n");
  EXPECT_EQ(plain.receive_all().rfind("-ERR this node takes clients by TLS only", 0), 0U);
  tls_client encrypted{server->port(), *env->opts().tls};
  EXPECT_EQ(encrypted.call("PING\r\n", 7), "+PONG\r\n");
}

} // namespace
} // namespace crema::gateway::tls_test
