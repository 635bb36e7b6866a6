// A thread of the gateway's own for connections of clients.
#pragma once

#include "messages/client_loop.hpp"

#include <mutex>
#include <thread>
#include <vector>

namespace crema::gateway {

class client_thread final : public client_loop {
public:
  client_thread();
  client_thread(const client_thread&) = delete;
  client_thread& operator=(const client_thread&) = delete;
  ~client_thread() override;

  void start();
  /// What was posted before is still done. Not from the thread itself; may be called twice.
  void stop();

  void post(std::function<void()> what) override;
  void watch(int socket, watcher& who, directions awaited) override;
  void close(int socket) override;

private:
  struct place {
    watcher* who = nullptr;
    directions awaited;
  };
  void run();
  void look_at_sockets(bool wait);
  void work();
  bool fall_asleep();

  int epoll_, alarm_; // The latter is written to when there is work for a thread that sleeps.
  std::thread thread_;
  std::vector<place> places_; // By socket.
  bool over_ = false;
  std::vector<std::function<void()>> now_; // Reused.
  std::mutex mutex_;
  std::vector<std::function<void()>> posted_;
  bool asleep_ = false;
};

} // namespace crema::gateway
