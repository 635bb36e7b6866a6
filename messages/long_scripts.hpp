// The scripts that run in slices on the primaries of this node. The shards list them here, and the gateway reads the
// list to answer BUSY and to carry out SCRIPT KILL. Thread-safe.
#pragma once

#include "base/types.hpp"

#include <algorithm>
#include <atomic>
#include <memory>
#include <mutex>
#include <string_view>
#include <vector>

namespace crema {

class long_scripts {
public:
  struct script {
    script(vnode_id partition, bool function) : where(partition), is_function(function) {}

    const vnode_id where;
    const bool is_function;             ///< It was called with FCALL.
    std::atomic<bool> is_busy{false};   ///< Set by the shard: it has run for longer than busy-reply-threshold.
    std::atomic<bool> is_killed{false}; ///< Set by the gateway. The shard then ends it before its next slice.
  };
  using script_ptr = std::shared_ptr<script>;

  /// Redis' text after the code BUSY.
  static constexpr std::string_view busy_text(bool is_function) {
    return is_function ? "Redis is busy running a script. You can only call FUNCTION KILL or SHUTDOWN NOSAVE."
                       : "Redis is busy running a script. You can only call SCRIPT KILL or SHUTDOWN NOSAVE.";
  }

  void add(script_ptr x) {
    std::lock_guard lock{mutex_};
    all_.push_back(std::move(x));
    size_ = all_.size();
  }
  void remove(const script_ptr& x) {
    std::lock_guard lock{mutex_};
    all_.erase(std::remove(all_.begin(), all_.end(), x), all_.end());
    size_ = all_.size();
  }
  /// Takes no lock.
  bool empty() const { return size_.load(std::memory_order_relaxed) == 0; }
  std::vector<script_ptr> all() const {
    std::lock_guard lock{mutex_};
    return all_;
  }

private:
  mutable std::mutex mutex_;
  std::vector<script_ptr> all_;
  std::atomic<size_t> size_{0};
};

} // namespace crema
