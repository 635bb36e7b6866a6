// Scripts by their SHA-1, for EVALSHA. Those of SCRIPT LOAD are shared by all nodes, and have room of their own, so
// that EVAL traffic never evicts them. Of a load and a flush at different nodes the later one wins.
#pragma once

#include "messages/client.hpp"

#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

namespace crema::gateway::resp {

std::string sha1_of(std::string_view script);

/// Thread-safe.
class script_cache {
public:
  /// @param bytes_max of loaded scripts, and again of the others. Beyond it the least recently used are evicted.
  explicit script_cache(size_t bytes_max = size_t{64} << 20) : bytes_max_(bytes_max) {}

  /// EVAL has run it.
  void add(std::string_view script);
  /// @returns what other nodes are to be told; nothing if it was loaded before.
  std::optional<script_news> load(std::string_view script, uint64_t now_ms);
  script_news flush(uint64_t now_ms);
  /// @param name in lower case. @returns null if it is not known.
  std::shared_ptr<const std::string> find(const std::string& name);

  size_t size() const {
    std::lock_guard lock{mutex_};
    return by_name_.size();
  }

  /// Takes what another node tells. @returns whether it was new.
  bool learn(const script_news& news);
  /// For a node that may have missed anything.
  std::vector<script_news> all() const;

private:
  struct entry {
    std::shared_ptr<const std::string> text;
    uint64_t loaded_ms = 0; ///< 0: it came with EVAL.
    uint64_t used = 0;
  };

  bool insert(std::string_view script, uint64_t loaded_ms);
  template <class Condition>
  void erase_if(Condition is_gone);
  size_t& bytes_of_kind(const entry& x) { return x.loaded_ms != 0 ? loaded_bytes_ : other_bytes_; }

  const size_t bytes_max_;
  mutable std::mutex mutex_;
  std::map<std::string, entry> by_name_;
  std::unordered_map<std::string_view, entry*> by_text_; ///< A script that is known needs no SHA-1.
  size_t loaded_bytes_ = 0, other_bytes_ = 0;
  uint64_t flushed_ms_ = 0, uses_ = 0;
};

} // namespace crema::gateway::resp
