// ACL LOG: who was refused, and what for. Of this node, the newest first.
#pragma once

#include <algorithm>
#include <cstdint>
#include <deque>
#include <mutex>
#include <string>
#include <vector>

namespace crema::gateway::acl {

struct denied {
  std::string reason; ///< "auth", "command", "bucket", "key", "channel"
  std::string object; ///< The command, bucket, key or channel.
  std::string user;
  std::string client; ///< As CLIENT LIST shows it.
  bool in_transaction = false;
  uint64_t at_ms = 0;
  uint64_t count = 1;
  uint64_t id = 0, first_ms = at_ms; ///< They stay when the denial is repeated.
};

/// Thread-safe.
class denials {
public:
  static constexpr size_t entries_max = 128, text_bytes_max = 4096;
  static constexpr uint64_t counted_together_ms = 60'000;

  void add(denied x) {
    for (auto* text : {&x.object, &x.user, &x.client}) // The client chooses their sizes.
      text->substr(0, text_bytes_max).swap(*text);
    std::lock_guard lock{mutex_};
    for (auto old = entries_.begin(); old != entries_.end(); ++old) {
      if (x.at_ms > old->at_ms + counted_together_ms)
        break;
      if (old->reason != x.reason || old->object != x.object || old->user != x.user ||
          old->in_transaction != x.in_transaction)
        continue;
      x.count = old->count + 1;
      x.id = old->id;
      x.first_ms = old->first_ms;
      entries_.erase(old);
      break;
    }
    if (x.count == 1)
      x.id = next_id_++;
    entries_.push_front(std::move(x));
    if (entries_.size() > entries_max)
      entries_.pop_back();
  }
  std::vector<denied> newest(size_t count) const {
    std::lock_guard lock{mutex_};
    return {entries_.begin(), entries_.begin() + static_cast<std::ptrdiff_t>(std::min(count, entries_.size()))};
  }
  void clear() {
    std::lock_guard lock{mutex_};
    entries_.clear();
  }

private:
  mutable std::mutex mutex_;
  std::deque<denied> entries_;
  uint64_t next_id_ = 0;
};

} // namespace crema::gateway::acl
