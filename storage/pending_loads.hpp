// The calls of store::preload() that a reader waits for.
#pragma once

#include <algorithm>
#include <chrono>
#include <future>
#include <vector>

namespace crema::storage {

class pending_loads {
public:
  void add(std::shared_future<void> load) { loads_.push_back(std::move(load)); }
  void add(const pending_loads& others) { loads_.insert(loads_.end(), others.loads_.begin(), others.loads_.end()); }
  bool empty() const { return loads_.empty(); }
  size_t size() const { return loads_.size(); }
  /// The newest load is the most likely to be running, so it is asked first.
  bool have_ended() const {
    return std::all_of(loads_.rbegin(), loads_.rend(),
                       [](const auto& x) { return x.wait_for(std::chrono::seconds{0}) == std::future_status::ready; });
  }

private:
  std::vector<std::shared_future<void>> loads_;
};

} // namespace crema::storage
