// Answers the parts of read rounds at one shard (round_operation.hpp). A part waits for the disk or for the next flush,
// but never for a lock or a commit. It is refused as `behind` if a primary may do better, and as `late` if the request
// needs locks.
#pragma once

#include "actors/modes/strong/held_partitions.hpp"
#include "protocol/modes/strong/reads/round_part.hpp"

#include <deque>

namespace crema {

class round_reader {
public:
  /// @param held outlives the reader.
  round_reader(shard_context context, held_partitions& held) : context_(context), held_(held) {}

  void handle(size_t source, replica_op& op, const answer_fn& answer);
  /// Begins a new turn with the parts that have waited.
  void on_flush(const answer_fn& answer);
  /// The loading thread does not wake the shard, so it looks again soon.
  std::optional<lease_instant> poll_due() const;
  bool owes_answers() const { return !ready_.empty() || !loading_.empty(); }

private:
  struct part {
    size_t source;
    replica_op op;
    lease_instant tried{};
    unsigned tries = 0;
    storage::pending_loads loads{}; // The records that the last try has asked for.
  };

  void run(part x, const answer_fn& answer);
  /// The encoded answer, which is void if the part has loads.
  result<std::string> read_all(part& x);
  result<void> read_one(part& x, const protocol::strong::round_question& what, const protocol::strong::request& command,
                        protocol::strong::wall_time wall, protocol::byte_writer& out);
  void wait(std::deque<part>& queue, part x, const answer_fn& answer);
  part take_first(std::deque<part>& queue);
  bool has_time() const;
  bool has_loaded() const;

  shard_context context_;
  held_partitions& held_;
  std::deque<part> ready_, loading_;
  size_t waiting_bytes_ = 0;
  uint64_t units_ = 0, turn_began_ = 0; // The work so far, and at the last flush.
};

} // namespace crema
