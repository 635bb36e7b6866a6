// The put of Dynamo's section 4.5: one owner, the dot source, gives the write its dot and applies it. The other owners
// get the resulting delta, and the value rule replies after W acknowledgements. If an owner has a newer value, a second
// round repeats the write. protocol::put_quorum decides whom to ask, and when the acknowledgements suffice.
#pragma once

#include "actors/modes/eventual/operation_parts.hpp"
#include "protocol/modes/eventual/held_deltas.hpp"
#include "protocol/modes/eventual/put_quorum.hpp"

namespace crema {

class write_phase final : operation_part, protocol::put_outbox {
public:
  using operation_part::operation_part;

  /// @param answerer a node that has just answered a read. @param needs_deadline the request has a read's deadline.
  void start(std::optional<node_id> answerer, bool needs_deadline);
  void stop();
  void on_answer(node_id from, replica_answer& answer);
  void on_refused(node_id from, errc why) { put_->refused(from, why, *this); }
  /// Handles a refusal as `stale_epoch`. @returns false if the write has to wait for the newer ring.
  bool replaces_stale_dot_source(node_id from);
  void on_arrived(node_id node) { put_->arrived(node, *this); }
  void on_lost(node_id node) { put_->lost(node, *this); }
  void on_ring();
  void on_reminder();
  void on_deadline() { put_->deadline_passed(*this); }
  void send_delta(node_id to) override;

  bool is_running() const { return put_.has_value(); }
  bool done() const { return !put_ || put_->done(); }
  /// From 1 to 4. Tells the answers to the present request for a dot from those to earlier ones.
  int stage() const { return 1 + (any_time_ ? 1 : 0) + (again_ ? 2 : 0); }
  bool has_dot() const { return put_ && put_->has_dot(); }
  /// True if the reply may still depend on this owner. @pre is_running()
  bool may_need(node_id owner) const { return !put_->replied() && !put_->is_spare(owner); }
  bool all_have_it() const;
  bool others_may_answer() const { return put_ && !put_->done_nearby(); }
  dot given() const { return given_; }
  std::string_view delta() const { return delta_; }
  timestamp given_time() const { return time_; }
  void explain(explanation::fields& summary) const;

private:
  protocol::write_set write_set_of(std::vector<node_id> nodes, bool is_beside) const;
  protocol::write_set present_owners();
  protocol::write_set other_holders();
  bool zone_suffices_without(node_id owner) const;
  void review_held();
  void send_put(node_id to, timestamp after, bool any_time) override;
  bool admit_spare_delta(node_id to) override;
  std::optional<node_id> next_fallback() override;
  bool is_unfit(node_id node) const override;
  void reply_written() override;
  void reply_failed(errc why, const protocol::shortfall& missing) override;

  std::optional<protocol::put_quorum> put_;
  protocol::held_deltas held_;
  bool stays_in_zone_ = false;              // The quorum is local.
  bool any_time_ = false;                   // The dot source was asked to give the dot even if its clock is ahead.
  bool again_ = false;                      // This is the second round.
  uint64_t asked_epoch_ = 0;                // The ring epoch in which the dot was requested.
  std::optional<node_id> refused_as_stale_; // The dot source that has refused that epoch as stale.
  dot given_;
  timestamp time_ = 0;
  std::string delta_;
};

} // namespace crema
