#include "actors/link/peer_socket.hpp"

#include "actors/link/fast_path.hpp"
#include "actors/link/wide_scribe.hpp"

#include <caf/all.hpp>
#include <caf/io/all.hpp>
#include <caf/io/basp_broker.hpp>
#include <caf/io/network/doorman_impl.hpp>

#include <sys/socket.h>
#include <unistd.h>

#include <string_view>

namespace crema {

namespace {

using protocol::basp_gate;

/// The most output that an unauthenticated peer may leave unread.
constexpr size_t unread_max = size_t{1} << 20;
/// The broker gets a frame after so many bytes: else it would take a slow link, full of batches, for a silent one.
constexpr size_t unseen_max = size_t{256} << 10;

/// The broker asks for a header, then for as many bytes as it says, and so on. An unauthenticated peer's frame is held
/// back until it is whole and has been looked at, and so is one that may take the fast path.
class peer_socket final : public wide_scribe {
public:
  peer_socket(links_loop& loop, int fd, basp_gate::side by, std::shared_ptr<pending_peers> pending,
              std::unique_ptr<tls::socket> tls, std::vector<std::string> certified)
      : wide_scribe(loop, fd, std::move(tls)), gate_(by, bytes_of(loop.system().node())),
        pending_peers_(std::move(pending)), certified_(std::move(certified)) {
    if (by == basp_gate::side::accepted)
      pending_peers_->heard(fd, now());
  }
  peer_socket(const peer_socket&) = delete;
  peer_socket& operator=(const peer_socket&) = delete;
  ~peer_socket() override {
    pending_peers_->leave(stream_.fd());
    if (lane_end_)
      caf::anon_send(lane_end_, lane_connected{std::make_shared<open_connection>(release())});
  }

  bool consume(caf::execution_unit* loop, const void* data, size_t size) override {
    std::string_view bytes{static_cast<const char*>(data), size};
    if (!std::exchange(begun_, false))
      return begin(loop, bytes);
    if (held_back_.empty())
      return wide_scribe::consume(loop, data, size);
    return gate_.known() ? finish_known(loop, bytes) : finish(loop, bytes);
  }

private:
  static pending_peers::time_point now() { return std::chrono::steady_clock::now(); }

  bool begin(caf::execution_unit* loop, std::string_view header) {
    if (!gate_.known() && pending_peers_->knows(gate_.peer())) {
      gate_.recognise();
      pending_peers_->leave(stream_.fd());
    }
    if (gate_.peer().empty() && header.front() == tls::first_byte)
      return leave(loop); // A node that tries TLS first, and goes on without it next.
    if (gate_.peer().empty() && header.front() == secret_exchange::prefix.front())
      return refuse(loop, "it offers a cluster secret, and this node has no peers.secret_file");
    auto size = gate_.begin(header);
    if (!size)
      return refuse(loop, "not a header that a node sends");
    if (auto ticket = gate_.ticket())
      return leave_for_lane(loop, *ticket);
    begun_ = *size > 0;
    unseen_ += *size;
    if (gate_.known() && (loop_.fast() == nullptr || !gate_.plain_message() || unseen_ > unseen_max)) {
      unseen_ = 0;
      return wide_scribe::consume(loop, header.data(), header.size());
    }
    if (!gate_.known() && wr_buf().size() > unread_max)
      return refuse(loop, "it does not read what it is answered");
    held_back_.assign(header.begin(), header.end());
    if (!begun_)
      return finish(loop, {});
    stream_.configure_read(caf::io::receive_policy::exactly(*size));
    return true;
  }

  bool finish_known(caf::execution_unit* loop, std::string_view payload) {
    return !detached() && loop_.fast()->deliver(*this, *gate_.plain_message(), payload) ? skip() : pass(loop, payload);
  }

  bool finish(caf::execution_unit* loop, std::string_view payload) {
    auto said = gate_.words();
    auto verdict = gate_.judge(payload);
    if (verdict == basp_gate::verdict::close)
      return refuse(loop, "not what a node begins with");
    if (!certified_.empty() && !gate_.peer().empty())
      pending_peers_->vouch(gate_.peer(), std::exchange(certified_, {}));
    if (gate_.words() != said) {
      pending_peers_->heard(stream_.fd(), now());
      pending_peers_->note_source(gate_.peer(), addr());
    }
    if (gate_.known()) // By what it has just said.
      pending_peers_->recognise(gate_.peer());
    return verdict == basp_gate::verdict::skip ? skip() : pass(loop, payload);
  }

  /// The broker does not hear of the frame that was held back.
  bool skip() {
    held_back_.clear();
    stream_.configure_read(caf::io::receive_policy::exactly(basp_gate::header_bytes));
    return true;
  }

  bool pass(caf::execution_unit* loop, std::string_view payload) {
    auto header = std::exchange(held_back_, {});
    // The broker takes what it is given out of the buffer that the socket is read into.
    rd_buf().swap(header);
    if (!wide_scribe::consume(loop, rd_buf().data(), basp_gate::header_bytes) || detached())
      return false;
    rd_buf().swap(header);
    return payload.empty() || wide_scribe::consume(loop, payload.data(), payload.size());
  }

  bool refuse(caf::execution_unit* loop, const char* why) {
    pending_peers_->refused(addr(), why, now());
    return leave(loop);
  }

  bool leave(caf::execution_unit* loop) {
    ::shutdown(stream_.fd(), SHUT_RDWR); // Also if something is still to be written.
    io_failure(loop, caf::io::network::operation::read);
    return false;
  }

  /// The broker takes the connection for closed. The lane gets it when nothing here refers to it any more.
  bool leave_for_lane(caf::execution_unit* loop, uint64_t ticket) {
    lane_end_ = pending_peers_->take_ticket(ticket);
    if (!lane_end_)
      return refuse(loop, "a ticket that no lane has given");
    io_failure(loop, caf::io::network::operation::read);
    return false;
  }

  basp_gate gate_;
  caf::actor lane_end_;
  std::shared_ptr<pending_peers> pending_peers_;
  std::vector<std::string> certified_; // The names in the peer's certificate, until its id is known.
  bool begun_ = false;                 // The header has come, and more will.
  std::vector<char> held_back_;        // The header, until the frame has been looked at.
  size_t unseen_ = 0;                  // Bytes that the broker may not have heard of.
};

class peer_doorman final : public caf::io::network::doorman_impl {
public:
  peer_doorman(links_loop& loop, int fd, std::shared_ptr<pending_peers> pending, std::shared_ptr<peer_acceptor> first)
      : doorman_impl(loop, fd), pending_peers_(std::move(pending)), first_(std::move(first)) {}

  bool new_connection() override {
    if (detached())
      return false;
    auto fd = acceptor_.accepted_socket();
    if (!first_)
      return let_in(fd, nullptr);
    caf::io::network::nonblocking(fd, true);
    first_->receive(fd, [self = caf::intrusive_ptr<peer_doorman>(this)](int x, std::unique_ptr<tls::socket> tls) {
      self->acceptor_.backend().post([self, x, tls = std::move(tls)]() mutable {
        if (self->detached())
          ::close(x);
        else
          self->let_in(x, std::move(tls));
      });
    });
    return true;
  }

private:
  bool let_in(int fd, std::unique_ptr<tls::socket> tls) {
    auto& loop = acceptor_.backend();
    auto socket = make_peer_socket(loop.system(), fd, basp_gate::side::accepted, pending_peers_, std::move(tls));
    auto handle = socket->hdl();
    parent()->add_scribe(std::move(socket));
    return doorman::new_connection(&loop, handle);
  }

  std::shared_ptr<pending_peers> pending_peers_;
  std::shared_ptr<peer_acceptor> first_;
};

} // namespace

caf::io::scribe_ptr make_peer_socket(caf::actor_system& system, int fd, basp_gate::side by,
                                     std::shared_ptr<pending_peers> pending, std::unique_ptr<tls::socket> tls) {
  auto certified = tls ? tls::names_in(tls->shown()) : std::vector<std::string>{};
  return caf::make_counted<peer_socket>(loop_of(system), fd, by, std::move(pending), std::move(tls),
                                        std::move(certified));
}

caf::io::doorman_ptr make_peer_doorman(caf::actor_system& system, int fd, std::shared_ptr<pending_peers> pending,
                                       std::shared_ptr<peer_acceptor> first) {
  return caf::make_counted<peer_doorman>(loop_of(system), fd, std::move(pending), std::move(first));
}

} // namespace crema
