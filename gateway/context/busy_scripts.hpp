// The scripts of the whole cluster that have run for longer than busy-reply-threshold, as each node has last told them.
// The knowledge lags by some milliseconds. The primary itself refuses the writers that get through meanwhile.
#pragma once

#include "base/types.hpp"
#include "commands/arguments.hpp"
#include "messages/long_scripts.hpp"

#include <atomic>
#include <map>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace crema::gateway::resp {

struct busy_script {
  bucket_id bucket = 0;
  bool is_function = false;
  uint64_t began_us = 0;    ///< By environment::steady_us().
  commands::arguments call; ///< As in long_scripts::script::call.

  bool declares_no_keys() const { return call.size() > 2 && call[2] == "0"; }
};

/// Thread-safe.
class busy_scripts {
public:
  /// A script's reply can overtake the news of its end. The bucket counts as free for so long after such a reply.
  static constexpr uint64_t grace_us = 100'000;

  /// Takes no lock.
  bool empty() const { return empty_.load(std::memory_order_relaxed); }
  /// The text after the code BUSY; empty if the bucket has no busy script.
  /// @param is_sharded then only a script that declares no keys counts, because it stands for the whole bucket.
  std::string_view busy_text(bucket_id bucket, uint64_t now_us, bool is_sharded = false) const;
  /// The busy function that has run for the longest.
  std::optional<busy_script> oldest_function() const;
  /// True if the node has told its scripts. Older releases do not, and cannot kill one.
  bool has_heard(node_id node) const;

  void set(node_id node, std::vector<busy_script> scripts);
  void forget(node_id node);
  /// A client of this node has the reply of a script in this bucket.
  void note_reply(bucket_id bucket, uint64_t now_us);

private:
  void update_empty();

  std::atomic<bool> empty_{true};
  mutable std::mutex mutex_;
  std::map<node_id, std::vector<busy_script>> by_node_;
  std::map<bucket_id, uint64_t> free_until_us_;
};

busy_script busy_script_of(const long_scripts::script& x, uint64_t now_us);
/// Nodes share no clock, so the encoding holds the age of each script.
std::string encode_busy(const std::vector<busy_script>& scripts, uint64_t now_us);
std::vector<busy_script> decode_busy(std::string_view text, uint64_t now_us);

} // namespace crema::gateway::resp
