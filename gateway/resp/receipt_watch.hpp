// Finds out which replies to pops have reached a client. A reply that the socket has taken can still be lost: if the
// node closes the connection and the client sends again, the reset discards all that the client's host has not
// acknowledged.
//
// A reply counts as received if that host has acknowledged it, or if the client hangs up after it was written.
#pragma once

#include "gateway/connection/connection.hpp"
#include "gateway/resp/timer.hpp"

namespace crema::gateway::resp {

class worker;

class receipt_watch {
public:
  /// The connection and its socket outlive the watch.
  receipt_watch(worker& home, connection& client, int socket);

  /// Call it before replies are written while the connection has unsent pops. @returns true if the client has hung up.
  bool before_write();
  void on_written(size_t bytes);
  /// Ends the output, and waits for the client to take what was written. `done` is called later, and closes the socket.
  /// @returns false, and never calls `done`, if no reply is in doubt.
  bool linger(std::function<void()> done);
  bool lingers() const { return done_ != nullptr; }

private:
  void confirm_later();
  void look_again();
  bool is_over();

  worker& home_;
  connection& client_;
  int socket_;
  timer timer_;
  bool is_timer_set_ = false;
  std::optional<size_t> written_late_; // The bytes that were written after the client had hung up.
  // While it lingers.
  std::function<void()> done_;
  std::shared_ptr<void> hold_;
  size_t unreceived_ = 0;
  int looks_ = 0, quiet_looks_ = 0;
};

} // namespace crema::gateway::resp
