// Before CAF hears of a connection to the peer port: does it prove, by TLS or the cluster secret, that a node is there?
// On a thread of its own, which waits for all of them together: one that says nothing keeps nobody waiting.
//
// CAF's protocol begins with a word of the side that was dialled, both proofs with one of the side that dials. So a
// connection over which nothing comes for a moment is one without a proof.
#pragma once

#include "actors/link/peer_credentials.hpp"
#include "actors/link/pending_peers.hpp"
#include "actors/link/secret_exchange.hpp"
#include "config/tls/socket.hpp"

#include <atomic>
#include <chrono>
#include <functional>
#include <list>
#include <memory>
#include <mutex>
#include <optional>
#include <thread>

namespace crema {

class peer_acceptor {
public:
  /// Gets a connection that may go on. @param tls null: it is not encrypted.
  using admission = std::function<void(int socket, std::unique_ptr<tls::socket> tls)>;

  /// @param limit of a handshake. A quarter of it is waited for the first byte, if connections may do without a proof.
  peer_acceptor(peer_credentials own, std::shared_ptr<pending_peers> pending, std::chrono::milliseconds limit);
  ~peer_acceptor();
  peer_acceptor(const peer_acceptor&) = delete;
  peer_acceptor& operator=(const peer_acceptor&) = delete;

  /// Takes an accepted socket, which does not block. Thread-safe.
  /// @param admit called on the acceptor's thread; else the socket is closed.
  void receive(int socket, admission admit);
  /// Lets later connections prove the former keys of config::peer_secret, or ends that. Thread-safe.
  void take_former_keys(bool on) { takes_former_keys_ = on; }
  /// Closes those that have not been admitted, and all that come later.
  void stop();

private:
  using clock = std::chrono::steady_clock;
  struct guest {
    int socket;
    admission admit;
    clock::time_point until;
    std::unique_ptr<tls::socket> tls; ///< Null: it has not begun with TLS.
    short waits_for;                  ///< POLLIN or POLLOUT.
    std::optional<secret_exchange> secret{};
  };

  void run();
  /// @returns false if it has left, one way or the other.
  bool attend(guest& x, bool ready);
  bool shake_hands(guest& x);
  bool check_secret(guest& x);
  bool admit_without_proof(guest& x, const char* why);
  bool admit(guest& x);
  bool refuse(guest& x, const std::string& why);

  const peer_credentials own_;
  const std::shared_ptr<pending_peers> pending_;
  const std::chrono::milliseconds limit_;
  std::atomic<bool> takes_former_keys_{false};
  int wake_[2]{-1, -1}; ///< A pipe.
  std::mutex mutex_;
  std::list<guest> arrived_;
  bool stopping_ = false;
  std::list<guest> guests_; ///< Of the thread alone.
  std::thread thread_;
};

} // namespace crema
