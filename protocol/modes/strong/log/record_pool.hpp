// Ends the damage of a primary whose lost ranges no other replica can fill (docs/internals/damage.md).
//
//   proving ──▶ erasing                    The sound records match the log's counts, so the lost ranges are empty.
//      └──────▶ pooling ──▶ checking       The newest record of all holders counts, and the ranges are reported.
//                  ▲───────────┴──▶ stuck  The records differ from the counts, or a collection is broken.
#pragma once

#include "protocol/modes/strong/checks/collection_check.hpp"
#include "protocol/modes/strong/checks/recount.hpp"
#include "protocol/modes/strong/log/log_leader.hpp"
#include "protocol/modes/strong/replica_parts.hpp"

namespace crema::protocol::strong {

class record_pool {
public:
  using send_fn = log_leader::send_fn;

  /// @param replica outlives it. Only this object changes its copy meanwhile.
  explicit record_pool(replica_parts& replica) : replica_(replica) {}

  /// A holder's answer.
  static log_message answer(log_store& store, const log_message& question, size_t bytes_max);

  /// The holder has no sound record to give. @param common the last entry that both logs share, if any.
  void on_fruitless_fetch(node_id from, std::optional<position> common, const send_fn& send);
  /// @returns true if records were stored.
  bool on_answer(node_id from, const log_message& m, const send_fn& send);

  bool has_work() const { return stage_ != stage::pooling && stage_ != stage::stuck && !replica_.copy.whole(); }
  /// @pre has_work(), and the store has written everything. @returns true if the copy has changed.
  bool step();

private:
  enum class stage : uint8_t { proving, erasing, pooling, checking, stuck };
  struct holder {
    key_ranges unread;
    key_ranges trusted; // Where it may add a key, because this log has not deleted any since.
  };

  std::optional<partition_counts> logged_counts() const;
  std::optional<partition_counts> count_on(recount::measure_fn measure);
  void prove();
  bool check();
  void check_counts(const partition_counts& held);
  bool is_flushing() const;
  void give_up(const std::string& why);
  void go_on_with(node_id node, const send_fn& send);
  bool is_better(const key_state& x, bool may_add) const;

  replica_parts& replica_;
  stage stage_ = stage::proving;
  std::optional<recount> count_;
  partition_counts held_;
  std::optional<collection_check> collections_; // Set once `held_` has passed its check.
  std::map<node_id, holder> holders_;
  bool trusts_old_copies_ = false; // Set once keys are missing without them.
};

} // namespace crema::protocol::strong
