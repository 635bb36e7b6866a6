// The keys as a script sees them. What it changes stays here until keep(), so that a script can be given up.
#pragma once

#include "protocol/modes/strong/commands.hpp"

#include <cstddef>
#include <optional>
#include <set>
#include <string>
#include <unordered_map>
#include <utility>
#include <vector>

namespace crema {

class script_keys final : protocol::strong::stored_keys {
public:
  /// @param all outlives it.
  script_keys(protocol::strong::key_changes& all, bool read_only);

  /// All other keys are refused.
  void allow_only(std::set<std::string> keys) { allowed_ = std::move(keys); }
  /// KEYS, FLUSHDB and their like are refused.
  void refuse_all_keys() { all_refused_ = true; }
  bool wanted_all_keys() const { return all_wanted_; }

  /// What redis.call does. Errors are worded as Redis does for scripts.
  protocol::strong::reply run(const protocol::strong::arguments& args);
  /// Hands over what was changed. @returns the script's result, with what it has published.
  protocol::strong::reply keep(protocol::strong::reply result);
  /// Memory for the keys that were read or changed.
  size_t bytes() const { return bytes_; }

private:
  std::optional<protocol::strong::entry> read(const std::string& key) override;
  std::optional<protocol::strong::key_names> names(uint64_t /*now_ms*/) override { return all_.names(); }
  protocol::strong::reply publish(const protocol::strong::arguments& args);
  bool is_allowed(const std::string& key) const { return !allowed_ || allowed_->count(key) > 0; }
  void measure(const std::string& key, const protocol::strong::entry* x);

  protocol::strong::key_changes& all_;
  protocol::strong::key_changes changes_;
  bool read_only_;
  bool all_refused_ = false, all_wanted_ = false;
  std::optional<std::set<std::string>> allowed_;
  bool strayed_ = false; // The command asks for another one.
  std::unordered_map<std::string, size_t> sizes_;
  std::vector<protocol::strong::reply> published_; // Channel and text in turns.
  size_t bytes_ = 0;
};

} // namespace crema
