// The get of Dynamo's section 4.5: ask the owners for the object or its digest, hand the result of R answers to the
// value rule, and repair the stale owners. protocol::get_quorum decides whom to ask, and when the answers suffice.
//
// A *probe* is a read that only finds an owner that answers, for the write that follows. It has the write's deadline.
#pragma once

#include "actors/modes/eventual/operation_parts.hpp"
#include "protocol/modes/eventual/get_quorum.hpp"
#include "protocol/modes/eventual/zone_tries.hpp"

namespace crema {

class read_phase final : operation_part, protocol::get_outbox {
public:
  /// Every 16th read asks all owners, for read repair, and to learn how fast they are.
  static constexpr uint64_t ask_all_every = 16;
  /// A read that replicas refuse as busy is repeated for this many read timeouts. After that the client gets BUSY.
  static constexpr int disk_wait_timeouts = 5;

  using operation_part::operation_part;

  void become_probe();
  /// Begins a try, which replaces the last one.
  void start();
  /// Ends the phase. @returns a node that has answered, an owner if possible.
  std::optional<node_id> stop();
  void on_answer(node_id from, replica_answer& answer);
  void on_arrived(node_id node) { get_->arrived(node, *this); }
  void on_lost(node_id node) { get_->failed(node, errc::no_quorum, *this); }
  void on_repaired(const repair_done& ended) { get_->repaired(ended.stale, ended.source, ended.done, *this); }
  /// Makes `stale` copy the key from `source`. @param is_awaited the end goes to value_rule::on_repaired().
  void begin_repair(std::string_view key, node_id stale, node_id source, bool is_awaited);
  /// To be called first at the end of each awaited repair.
  void note_repaired(const repair_done& ended);
  /// Later tries do not ask this owner.
  void pass_over(node_id owner) { passed_over_.push_back(owner); }
  void hedge(bool soon);
  void on_deadline() { get_->deadline_passed(*this); }
  void reply_failed(errc why, const protocol::shortfall& missing) override;
  /// For a command that has found nothing to remove or change. Fallbacks have only hints, so it fails unless an owner
  /// has answered. @returns true if it has failed.
  bool fails_without_owner();
  /// Gives the read another timeout at its next deadline, unless it has waited too long already.
  void extend() { is_extended_ = is_extended_ || may_wait(); }
  bool take_extension() { return std::exchange(is_extended_, false); }

  bool may_wait() const;
  bool is_probe() const { return is_probe_; }
  bool is_running() const { return get_.has_value(); }
  bool repairs_in_foreground() const { return foreground_; }
  bool awaits_repairs() const { return awaited_repairs_ > 0; }
  bool done() const { return !get_ || get_->done(); }
  /// @pre is_running()
  const protocol::get_quorum& quorum() const { return *get_; }
  void explain(explanation::fields& summary) const;

private:
  void ask_for(node_id to, replica_op::kind what, bool by_clock);
  void judge_witnesses();
  bool needs_values() const;
  void send_get(node_id to) override;
  void send_digest(node_id to) override;
  std::optional<node_id> next_fallback() override;
  void reply_object(const std::string& object) override;
  void repair(node_id stale, node_id source) override;

  // These belong to one try.
  std::optional<protocol::get_quorum> get_;
  std::optional<protocol::clock_witnesses> witnesses_; // If unset, every node that is asked reads the key.
  std::optional<node_id> answerer_;                    // The first node that returned an object.
  uint32_t asked_late_ = 0;                            // Bit i: node i was asked after the try began.
  bool stays_in_zone_ = false;                         // The quorum is local.
  bool foreground_ = false;                            // The reply waits for repairs.
  // These last for all tries.
  bool is_probe_ = false, is_extended_ = false, hedged_ = false;
  protocol::zone_tries zone_;
  uint32_t repairs_ = 0, awaited_repairs_ = 0;
  std::vector<node_id> passed_over_;
};

} // namespace crema
