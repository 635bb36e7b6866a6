// Scripts by their SHA-1, for EVALSHA. Of this node: a client that is told NOSCRIPT sends the script itself.
#pragma once

#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <string_view>
#include <unordered_set>

namespace crema::gateway::resp {

std::string sha1_of(std::string_view script);

/// Thread-safe.
class script_cache {
public:
  static constexpr size_t bytes_max = size_t{64} << 20; ///< Beyond that all are forgotten.

  void add(std::string_view script) {
    std::lock_guard lock{mutex_};
    if (texts_.count(script) > 0)
      return;
    if (bytes_ + script.size() > bytes_max)
      forget_all();
    bytes_ += script.size();
    texts_.insert(*scripts_.emplace(sha1_of(script), std::make_shared<std::string>(script)).first->second);
  }
  /// @param name in small letters. @returns null if it is not known.
  std::shared_ptr<const std::string> find(const std::string& name) const {
    std::lock_guard lock{mutex_};
    auto found = scripts_.find(name);
    return found != scripts_.end() ? found->second : nullptr;
  }
  void clear() {
    std::lock_guard lock{mutex_};
    forget_all();
  }

private:
  void forget_all() {
    texts_.clear();
    scripts_.clear();
    bytes_ = 0;
  }

  mutable std::mutex mutex_;
  std::map<std::string, std::shared_ptr<const std::string>> scripts_;
  std::unordered_set<std::string_view> texts_; // Of scripts_: one that is known needs no SHA-1.
  size_t bytes_ = 0;
};

} // namespace crema::gateway::resp
