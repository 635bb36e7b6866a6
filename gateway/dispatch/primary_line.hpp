// The commands of one connection that wait to be sent to the primaries of strong buckets.
//
// Commands leave in their order. One leaves when no earlier one that conflicts with it is in flight; in a bucket with
// one partition or ordered pipelines, when none is in flight at all. The commands behind it within its scope leave with
// it, as one transaction. So they take effect in their order whichever primary receives them, and they share one
// commit.
#pragma once

#include "messages/client.hpp"

#include <map>
#include <string>
#include <vector>

namespace crema::gateway::resp {

class requester;

struct batched_command {
  /// The commands that can share a batch, and that keep their order.
  enum class scope : uint8_t {
    slot,         ///< A batch has one slot, and order holds per key.
    ordered_slot, ///< A batch has one slot, and order holds across slots.
    partition,    ///< The whole bucket, which has one partition.
    bucket,       ///< The whole bucket, across its partitions.
  };

  uint64_t sequence = 0;
  bucket_id bucket = 0;
  std::string key;     ///< The first key, which selects the primary.
  std::string request; ///< From strong::encode_command().
  bool follower_read = false;
  scope within = scope::slot;
  bool pops = false;
  bool crosses = false;                        ///< Its keys are in several partitions.
  std::shared_ptr<const std::string> script{}; ///< Set if the request has only its digest.
  std::ptrdiff_t batch_size_max = 256;         ///< Lowered when a batch with this command is refused as a whole.

  size_t bytes() const { return request.size() + (script ? script->size() : 0); }
};

class primary_line {
public:
  bool empty() const { return waiting_.empty(); }
  void add(batched_command x) { waiting_.push_back(std::move(x)); }
  void drop_waiting() { waiting_.clear(); }
  void send_ready(requester& requests);
  /// Splits the reply among the commands of a batch. @returns false if `sequence` is not the first of a batch.
  bool take_batch_reply(uint64_t sequence, client_reply& reply, requester& requests);

private:
  using batch = std::vector<batched_command>;
  void send(batch::iterator first, batch::iterator end, requester& requests);

  batch waiting_;
  std::map<uint64_t, batch> in_flight_; // Batches of several commands, by the sequence number of the first.
};

} // namespace crema::gateway::resp
