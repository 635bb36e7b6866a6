// The scripts that run in slices on the primaries of this node. The shards list them here, and the gateway reads the
// list to answer BUSY and to carry out SCRIPT KILL. Thread-safe.
#pragma once

#include "base/types.hpp"
#include "commands/arguments.hpp"

#include <algorithm>
#include <atomic>
#include <chrono>
#include <functional>
#include <memory>
#include <mutex>
#include <string_view>
#include <vector>

namespace crema {

class long_scripts {
public:
  struct script {
    script(vnode_id partition, bool function, commands::arguments command = {})
        : where(partition), is_function(function), call(std::move(command)) {}

    const vnode_id where;
    const bool is_function;         ///< It was called with FCALL.
    const commands::arguments call; ///< From call_of().
    const std::chrono::steady_clock::time_point began = std::chrono::steady_clock::now();
    std::atomic<bool> is_busy{false};   ///< Set by the shard: it has run for longer than busy-reply-threshold.
    std::atomic<bool> is_killed{false}; ///< Set by the gateway. The shard then ends it before its next slice.
  };
  using script_ptr = std::shared_ptr<script>;

  /// The beginning of a script's call, without its text. @param function empty for EVAL.
  /// @param sent the command as it reaches the primary.
  static commands::arguments call_of(const std::string& function, const commands::arguments& sent) {
    constexpr size_t arguments_max = 32, argument_bytes_max = 256;
    commands::arguments call{function.empty() ? "eval" : "fcall", function};
    for (size_t i = 2; i < std::min(sent.size(), arguments_max); ++i)
      call.push_back(sent[i].substr(0, argument_bytes_max));
    return call;
  }

  /// Redis' text after the code BUSY.
  static constexpr std::string_view busy_text(bool is_function) {
    return is_function ? "Redis is busy running a script. You can only call FUNCTION KILL or SHUTDOWN NOSAVE."
                       : "Redis is busy running a script. You can only call SCRIPT KILL or SHUTDOWN NOSAVE.";
  }

  /// `on_add` is called by add(), and must not call this object. Null ends that.
  void watch(std::function<void()> on_add) {
    std::lock_guard lock{mutex_};
    on_add_ = std::move(on_add);
  }
  void add(script_ptr x) {
    std::lock_guard lock{mutex_};
    all_.push_back(std::move(x));
    size_ = all_.size();
    if (on_add_)
      on_add_();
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
  std::function<void()> on_add_;
  std::atomic<size_t> size_{0};
};

} // namespace crema
