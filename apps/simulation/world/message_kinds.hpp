// Tells the kinds of messages apart, for faults that aim at one step of a protocol.
#pragma once

#include "apps/simulation/world/world.hpp"

#include <caf/message.hpp>

namespace crema::simulation {

enum class message_kind : uint8_t {
  other,
  // Quorums.
  put,
  apply,
  read,
  answer,
  sync_report,
  sync_page,
  // Strong partitions.
  run,
  entries,
  taken,
  // Sharding jobs.
  copy,
  agreement,
  // Requests across partitions.
  lock,
  granted,
  prepare,
  confirm,
  vote,
  decision,
  resolved,
  ask,
  round_read,
};

struct message_part {
  message_kind kind;
  caf::message content;
};

/// Splits a log_batch into one batch for each of its messages. Any other batch has the kind of its first item.
std::vector<message_part> parts_of(const caf::message& whole);

} // namespace crema::simulation
