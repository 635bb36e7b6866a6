// Tells in constant memory whether a key may have changed since some moment. The keys that a script reads are known
// only from its reply, and the announcement of a later change can arrive before that reply.
//
// Invariant: a change after mark() is always reported. Keys share slots, so an unchanged key can be reported too.
#pragma once

#include <cstdint>
#include <functional>
#include <string_view>
#include <vector>

namespace crema::protocol {

class recent_changes {
public:
  /// The present moment. Nothing is recorded before the first call.
  uint64_t mark() {
    slots_.resize(slot_count);
    return now_;
  }

  void add(std::string_view key, uint64_t writer) {
    if (slots_.empty())
      return;
    auto& x = slots_[slot_of_key(key)];
    x = {++now_, writer, x.writer == writer ? x.by_other_at : x.at};
  }
  void add_everything() { everything_at_ = ++now_; }

  /// @param since from mark(). @param ignored a client whose changes do not count; 0: all count.
  bool may_have_changed(std::string_view key, uint64_t since, uint64_t ignored) const {
    const auto& x = slots_[slot_of_key(key)];
    return everything_at_ > since || (ignored != 0 && x.writer == ignored ? x.by_other_at : x.at) > since;
  }

private:
  static constexpr size_t slot_count = 16'384;
  struct slot {
    uint64_t at = 0, writer = 0; // The last change.
    uint64_t by_other_at = 0;    // The last change by another writer.
  };

  static size_t slot_of_key(std::string_view key) { return std::hash<std::string_view>{}(key) % slot_count; }

  std::vector<slot> slots_;
  uint64_t now_ = 0, everything_at_ = 0;
};

} // namespace crema::protocol
