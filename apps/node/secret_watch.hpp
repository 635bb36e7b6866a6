// A node reads the cluster secret only at its start. This looks at the file meanwhile, so that the stop check knows
// whether the node could start and link again.
#pragma once

#include "apps/node/shared_value.hpp"
#include "config/peer_secret.hpp"

#include <filesystem>
#include <string>
#include <utility>

namespace crema {

/// Thread-safe.
class secret_watch {
public:
  /// @param running null if links do not depend on the secret. @param file empty if the secret comes from no file.
  secret_watch(const config::peer_secret* running, std::string file) : file_(std::move(file)) {
    if (std::error_code unknown; !std::filesystem::is_regular_file(file_, unknown)) // A pipe can be read only once.
      file_.clear();
    if (running != nullptr)
      state_.set({running->fingerprints(), running->fingerprints()});
  }

  bool has_file() const { return !file_.empty(); }
  config::secret_state state() const { return state_.get(); }
  /// Reads the file. @returns a warning if it has just become unusable.
  std::string look() {
    auto now = state_.get();
    auto keys = config::peer_secret::read(file_);
    auto was_unusable = std::exchange(now.is_unusable, !keys);
    if (keys && !now.running.empty())
      now.next = config::peer_secret{std::move(*keys), true}.fingerprints();
    state_.set(now);
    return now.is_unusable && !was_unusable ? "this node could not start again: " + keys.error().text : "";
  }

private:
  std::string file_;
  shared_value<config::secret_state> state_;
};

} // namespace crema
