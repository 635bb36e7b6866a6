// The sockets of one gateway thread, so that another thread can end the connections while this one is blocked.
#pragma once

#include <atomic>
#include <mutex>
#include <unordered_set>

#include <sys/socket.h>

namespace crema::gateway::resp {

/// Thread-safe.
class open_sockets {
public:
  void add(int socket) {
    std::lock_guard lock{mutex_};
    sockets_.insert(socket);
  }
  /// Must be called before the socket is closed, because its number is then reused.
  void remove(int socket) {
    std::lock_guard lock{mutex_};
    sockets_.erase(socket);
  }
  /// Each client receives what has been written and then the end of its connection. Later writes fail, so elements
  /// that were popped for these clients are pushed back.
  void end_output() {
    std::lock_guard lock{mutex_};
    for (auto socket : sockets_)
      ::shutdown(socket, SHUT_WR); // Fails only if the client has left.
    sockets_.clear();
    has_ended_any_ = true;
  }
  /// True if end_output() has ended this connection. @pre it has not been removed.
  bool has_ended(int socket) {
    if (!has_ended_any_)
      return false;
    std::lock_guard lock{mutex_};
    return !sockets_.contains(socket);
  }

private:
  std::atomic<bool> has_ended_any_{false};
  std::mutex mutex_;
  std::unordered_set<int> sockets_;
};

} // namespace crema::gateway::resp
