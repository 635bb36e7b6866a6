// The messages that cost a sync, waiting at a node whose disk is slow. Quick voters can decide many values during one
// such sync, so only the newest decision and each proposer's last request are kept. The agreement allows for lost
// messages.
//
// Invariant: a decision that has arrived is stored after at most one other sync, however many came before it.
#pragma once

#include "protocol/agreement/agreement_message.hpp"

#include <map>
#include <optional>
#include <utility>

namespace crema::protocol {

class agreement_backlog {
public:
  using entry = std::pair<node_id, agreement_message>;

  static bool takes(const agreement_message& m);
  /// @pre takes(m)
  void add(node_id from, agreement_message m);
  /// The decision, or else the request that would outbid the others.
  std::optional<entry> take_next();

private:
  std::optional<entry> decision_;
  std::map<node_id, agreement_message> requests_;
};

} // namespace crema::protocol
