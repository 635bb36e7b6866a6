// The two questions that a node asks its peers when a client changes users or settings (docs/internals/membership.md):
// whether its ring is the newest one, and whether the peers have applied a ring to their clients. Nothing is written,
// and no proposal is disturbed.
//
// Invariant: if a call confirms an epoch, no later epoch had been chosen when the call began. A majority of that
// epoch's voters would have accepted its successor, and one of them would have reported so.
#pragma once

#include "protocol/agreement/agreement.hpp"

#include <map>
#include <vector>

namespace crema::protocol {

class roll_calls {
public:
  struct report {
    uint64_t call = 0;      ///< The report was made after this call and all earlier ones had begun.
    uint64_t applied = 0;   ///< The epoch that holds for the sender's clients.
    uint64_t accepted = 0;  ///< The highest epoch that the sender knows or has voted for.
    uint64_t directory = 0; ///< The sender's data directory, to which its vote belongs.
  };

  /// @returns the number of the new call.
  uint64_t begin();
  void end(uint64_t call) { open_.erase(call); }
  uint64_t last_call() const { return last_call_; }

  void on_report(node_id from, const report& x);
  /// The peer may return with an older ring.
  void on_unlinked(node_id peer) { applied_.erase(peer); }

  /// The voters that have not reported since the call began, or may know an epoch after `epoch`.
  /// @param voters as the ring of `epoch` names them. @pre The call is open.
  std::vector<node_id> unconfirmed(uint64_t call, uint64_t epoch, const std::vector<voter>& voters) const;
  bool confirms(uint64_t call, uint64_t epoch, const std::vector<voter>& voters) const {
    return 2 * unconfirmed(call, epoch, voters).size() < voters.size();
  }
  bool has_applied(node_id node, uint64_t epoch) const;

private:
  uint64_t last_call_ = 0;
  /// By call, the first report of each node. Later reports could stay ahead of this node for as long as epochs follow
  /// each other.
  std::map<uint64_t, std::map<node_id, report>> open_;
  std::map<node_id, uint64_t> applied_;
};

} // namespace crema::protocol
