// The recent events of a cluster, ordered by time.
// Invariant: an event displaces only an event of its own kind, and a repeated one only its own repetitions.
#pragma once

#include "protocol/health/event.hpp"

#include <vector>

namespace crema::protocol {

/// Cuts long fields, and replaces all bytes but printable ASCII, so that a client cannot forge a log line.
event printable(event x);

class event_list {
public:
  static constexpr size_t per_kind_max = 64;
  static constexpr size_t repetitions_max = 10; ///< Events with the same text and user.
  static constexpr size_t text_bytes_max = 300, name_bytes_max = 64;

  /// @returns false if the list has the event already.
  bool add(event x);
  /// Oldest first.
  const std::vector<event>& all() const { return events_; }

private:
  std::vector<event> events_;
};

} // namespace crema::protocol
