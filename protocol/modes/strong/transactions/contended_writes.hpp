// The keys and scripts whose writes have lately met others. Only speed depends on them.
#pragma once

#include "base/tunable.hpp"

#include <map>
#include <string>

namespace crema::protocol::strong {

template <class Key>
class contention_marks {
public:
  bool empty() const { return reads_left_.empty(); }
  bool has(const Key& key) const { return reads_left_.contains(key); }
  void add(const Key& key) {
    if (reads_left_.size() >= keys_max() && !has(key))
      reads_left_.clear();
    reads_left_[key] = reads_max;
  }
  /// A key is forgotten when a few attempts in a row have left it unchanged.
  void on_use(const Key& key, bool is_changed) {
    auto found = reads_left_.find(key);
    if (found == reads_left_.end())
      return;
    found->second = is_changed ? reads_max : found->second - 1;
    if (found->second == 0)
      reads_left_.erase(found);
  }

private:
  static constexpr tunable<size_t> keys_max{64, 1, 3};
  static constexpr unsigned reads_max = 4;

  std::map<Key, unsigned> reads_left_;
};

/// The keys on which attempts of one home have failed to upgrade a lock, and the undeclared keys on which members of a
/// group have met. Later attempts lock them exclusively at once, so that scripts that change them do not all run twice.
using contended_writes = contention_marks<std::string>;

/// The scripts that change such a key without declaring it, by writing_script_of().
class contended_scripts : contention_marks<uint64_t> {
public:
  using contention_marks::empty, contention_marks::has;
  void on_run(uint64_t script, bool is_contended) { is_contended ? add(script) : on_use(script, false); }
};

} // namespace crema::protocol::strong
