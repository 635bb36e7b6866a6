// Callbacks that wait until a number, such as the epoch of the view, has reached a value.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <mutex>
#include <utility>

namespace crema::gateway::resp {

/// Thread-safe.
class view_news {
public:
  void heard(uint64_t epoch) {
    std::multimap<uint64_t, std::function<void()>> ready;
    {
      std::lock_guard lock{mutex_};
      newest_ = epoch;
      while (!waiting_.empty() && waiting_.begin()->first <= epoch)
        ready.insert(waiting_.extract(waiting_.begin()));
    }
    for (auto& [at, tell] : ready)
      tell();
  }
  /// Calls it, perhaps at once.
  void when(uint64_t epoch, std::function<void()> tell) {
    {
      std::lock_guard lock{mutex_};
      if (newest_ < epoch) {
        waiting_.emplace(epoch, std::move(tell));
        return;
      }
    }
    tell();
  }

private:
  std::mutex mutex_;
  uint64_t newest_ = 0;
  std::multimap<uint64_t, std::function<void()>> waiting_;
};

} // namespace crema::gateway::resp
