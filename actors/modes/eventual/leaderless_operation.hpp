// A request for an eventual or causal bucket (Dynamo, section 4.5). This class passes each event to the present phase,
// and switches between the phases: read_phase is Dynamo's get, and write_phase its put. A value_rule chooses the path:
//
//   plain_rule, get     reading ──▶ reply
//     put, remove       [reading, if read_first or as a probe ──▶] writing ──▶ reply
//   range_rule          reading pages ──▶ reply
//   amend_rule          reading ──▶ writing, if the command changes something ──▶ reply
//                                     └── once more, if the value has been replaced meanwhile
//   convergent_rule     reading ──▶ writing, if the request has an intent ──▶ reply
//                          └─────────┘ for each step of the removal of many counters
#pragma once

#include "actors/modes/eventual/plain_rule.hpp"
#include "actors/modes/eventual/read_phase.hpp"
#include "actors/modes/eventual/replica_set.hpp"
#include "actors/modes/eventual/write_phase.hpp"

#include <variant>

namespace crema {

class leaderless_operation : public operation {
public:
  leaderless_operation(operation_context& context, request_state t, eventual_requests::counts& counts);

  void start() override;
  void on_answer(node_id from, replica_answer answer) override;
  void on_arrived(node_id node) override;
  void on_lost(node_id node) override;
  void on_repaired(const repair_done& ended) override;
  /// Restarts a read. A write that already has its dot is sent to all owners again.
  void on_ring() override;
  void hedge(bool soon) override;
  void on_reminder() override;
  void on_deadline() override;
  bool take_more_time() override;

  bool writing() const override { return writing_; }
  bool has_removed_part() const override { return rule().has_removed_part(); }
  bool has_deadline_of_write() const override { return has_deadline_of_write_; }
  bool is_outdated(const protocol::ring& x) const override {
    return session_->is_outdated(x) || operation::is_outdated(x);
  }
  bool done() const override { return writing_ ? write.done() : read.done(); }
  uint8_t round() const override {
    return static_cast<uint8_t>(replicas.round() << 3 | (writing_ ? write.stage() : 0));
  }
  timestamp latest() const override { return session_->latest(); }
  void explain(explanation::fields& summary) const override;

  // The remaining public members are for the phases and rules.
  using operation::index_of;
  vnode_id vnode() const { return {bucket->id, partition}; }
  const value_rule& rule() const {
    return rule_.index() == 0 ? std::get<0>(rule_) : std::as_const(*std::get<1>(rule_));
  }
  value_rule& rule() { return rule_.index() == 0 ? std::get<0>(rule_) : *std::get<1>(rule_); }
  session_rule& session() { return *session_; }
  /// Schedules a step for the end of the present event. An error becomes the reply.
  void then(result<next_step> step);
  /// Sends the client the result of the read, or the acknowledgement of the write.
  void finish(client_reply r);
  void read_again();
  /// Lowers the quorum of a write's read to what the client has chosen for the write. The bucket's R is tried first,
  /// because it sees more of what the write replaces. @returns false if there is nothing to lower.
  bool lower_read_quorum();

  replica_set replicas;
  read_phase read;
  write_phase write;

protected:
  void plug_in(session_rule& session) { session_ = &session; }

private:
  friend class operation_part; // For context_.
  friend class replica_set;    // No other part changes nodes_ or sends to them.
  using any_rule = std::variant<plain_rule, std::unique_ptr<value_rule>>; // A plain request allocates no rule.
  any_rule choose_rule(const operation_part& part) const;
  bool dot_source_may_be_silent() const;
  void start_write();
  void take_next_step();

  any_rule rule_;
  session_rule* session_;
  bool writing_;
  bool has_deadline_of_write_ = writing_; // Stays set if the write returns to reading.
  next_step next_ = next_step::wait;
};

inline operation_context& operation_part::context() const { return op_.context_; }
inline client_request& operation_part::request() const { return op_.request; }

} // namespace crema
