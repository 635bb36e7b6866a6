// Repeats a task on a thread of its own.
#pragma once

#include "config/start_thread.hpp"

#include <chrono>
#include <future>

namespace crema::config {

class periodic_thread {
public:
  using duration = std::chrono::microseconds;

  ~periodic_thread() { stop(); }

  /// Calls `task` after `first_pause`, and again after each `pause`, until it returns false. Call this at most once.
  /// @param name as for start_thread().
  template <class Task>
  void start(const char* name, duration first_pause, duration pause, Task task) {
    thread_ = start_thread(name, [=, ending = ending_.get_future().share()] {
      auto next = first_pause;
      while (ending.wait_for(next) == std::future_status::timeout && task())
        next = pause;
    });
  }

  /// Waits for the running call.
  void stop() {
    if (!thread_.joinable())
      return;
    ending_.set_value();
    thread_.join();
  }

private:
  std::promise<void> ending_;
  std::thread thread_;
};

} // namespace crema::config
