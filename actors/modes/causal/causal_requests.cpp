#include "actors/modes/causal/causal_requests.hpp"

namespace crema {

void causal_requests::count(std::map<std::string, uint64_t>& counters) const {
  eventual_requests::count(counters);
  counters["session_replicas_behind"] += session_counts_.behind;
  counters["session_waits"] += session_counts_.waits;
  counters["session_waited_ms"] += static_cast<uint64_t>(session_counts_.waited / std::chrono::milliseconds{1});
  counters["session_unseen"] += session_counts_.unseen;
  counters["session_writes_unsettled"] += session_counts_.unsettled;
}

} // namespace crema
