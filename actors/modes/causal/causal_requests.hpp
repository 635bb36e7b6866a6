// Requests for causal buckets at one coordinator.
#pragma once

#include "actors/modes/eventual/eventual_requests.hpp"

namespace crema {

class causal_requests final : public eventual_requests {
public:
  using eventual_requests::eventual_requests;

  std::unique_ptr<operation> begin(request_state t) override;
  void count(std::map<std::string, uint64_t>& counters) const override;

  struct session_counts {
    uint64_t behind = 0;          ///< Replicas that lacked what a session had seen.
    uint64_t waits = 0;           ///< Reads for which nobody in reach had it at once,
    uint64_t unseen = 0;          ///< or before their deadline.
    protocol::monotonic waited{}; ///< By all of those.
    uint64_t unsettled = 0;       ///< Writes that were answered before all owners had them.
  };

private:
  session_counts session_counts_;
};

} // namespace crema
