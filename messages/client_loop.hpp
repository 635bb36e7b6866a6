// A thread on which connections of clients are served. It is the gateway's own, or a lane, which also
// runs a coordinator and a replica.
#pragma once

#include <functional>

namespace crema {

class client_loop {
public:
  struct directions {
    bool in = false, out = false;
  };
  class watcher {
  public:
    /// The socket may be read from or written to without waiting, or it is broken. Also told for what is not waited for
    /// any more.
    virtual void on_socket(directions ready) = 0;

  protected:
    ~watcher() = default;
  };

  virtual ~client_loop() = default;
  /// From any thread. Runs behind the sockets that are ready now, in the order of the calls.
  virtual void post(std::function<void()> what) = 0;

  // On its thread:

  /// `who` is told as long as the socket is ready for what is `awaited`.
  virtual void watch(int socket, watcher& who, directions awaited) = 0;
  /// Closes a socket that was watched. Its watcher is told no more, and may go.
  virtual void close(int socket) = 0;
};

} // namespace crema
