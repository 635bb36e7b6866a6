// A command or transaction that waits in the command_line of its connection.
#pragma once

#include "base/types.hpp"

#include <memory>
#include <string>
#include <vector>

namespace crema::protocol {

struct lined_command {
  /// The commands that can share a batch, and that keep their order.
  enum class scope : uint8_t {
    slot,         ///< A batch has one slot, and order holds per key.
    ordered_slot, ///< A batch has one slot, and order holds across slots.
    partition,    ///< The whole bucket, which has one partition.
    bucket,       ///< The whole bucket, across its partitions.
  };

  bucket_id bucket = 0;
  std::string key;            ///< The first key, which selects the primary.
  partition_id partition = 0; ///< The partition of `key`.
  std::string request;        ///< From encode_command(), or from encode_transaction() without watched keys.
  bool follower_read = false;
  scope within = scope::slot;
  bool pops = false;
  bool crosses = false;                        ///< Its keys are in several partitions.
  std::shared_ptr<const std::string> script{}; ///< Set if the request has only its digest.
  size_t queued = 0;                           ///< The number of commands of a transaction. 0: it is none.
  bool has_script = false;                     ///< It may use keys in any partition.
  uint64_t sequence = 0;                       ///< Grows with each command of the connection.

  // The line sets these.
  size_t batch_commands_max = 0; ///< Lowered when a batch with this command is refused as a whole.
  bool stays_apart = false;      ///< It shares no batch with other partitions, because one of them may be down.
  unsigned timeouts = 0;         ///< The requests that have timed out since it was added.

  size_t commands() const { return queued > 0 ? queued : 1; }
  size_t bytes() const { return request.size() + (script ? script->size() : 0); }
  bool is_within(partition_id wanted) const { return !crosses && partition == wanted; }
};

using lined_commands = std::vector<lined_command>;

} // namespace crema::protocol
