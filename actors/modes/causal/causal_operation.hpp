// A request for a causal bucket (docs/internals/causal.md). It reads and writes as in an eventual one, with quorums of
// one unless the bucket says otherwise, and sees to it that its session never goes back in time:
//
//   read   An owner refuses if its version is older than one that the session has seen. The next one is asked, and the
//          first one learns from it. If none in reach has it, all are asked again and again until the deadline.
//   write  takes along what the session has seen. It is answered when all owners have it, or those in reach have had a
//          few milliseconds: in the first case nobody need remember it. An owner that has not been heard of late is
//          asked to name it only after it has answered a read.
//
// Both first wait for the ring of the last vacating that the session has seen.
#pragma once

#include "actors/modes/causal/causal_requests.hpp"
#include "actors/modes/eventual/eventual_operation.hpp"
#include "protocol/data/past.hpp"

#include <algorithm>
#include <optional>
#include <set>
#include <string>

namespace crema {

class causal_operation final : public eventual_operation {
public:
  causal_operation(operation_context& context, request_state t, eventual_requests::counts& counts,
                   causal_requests::session_counts& sessions);

  void start() override;
  void on_answer(node_id from, replica_answer answer) override;
  void on_lost(node_id node) override;
  void on_ring() override;
  void on_reminder() override;
  void on_deadline() override;
  bool is_outdated(const protocol::ring& ring) const override;
  timestamp latest() const override { return std::max(latest_, given_time()); }
  void explain(explanation::fields& summary) const override;

private:
  void prepare(replica_op& op) override;
  void send_put(node_id to, timestamp after, bool any_time) override;
  void on_read_answer(node_id from, replica_answer& answer) override;
  void on_object(const std::string& object) override;
  void on_write_answer(node_id from, replica_answer& answer) override;
  void finish(client_reply r) override;
  void reply_failed(errc why, const protocol::shortfall& missing) override;

  vnode_id vnode() const { return {bucket->id, partition}; }
  bool dot_source_may_be_silent() const;
  bool has_absent_owner() const;
  std::string past_to_store();
  void note_source(const replica_answer& answer);
  void note_present();
  void reply_to_session(client_reply r);
  void write_unseen();
  void reply_unseen();
  void count_wait();
  void finish_write();
  bool is_everywhere() const;
  void look_who_has_it();

  causal_requests::session_counts& sessions_;
  protocol::past wanted_; // What the session has seen of the key.
  protocol::past past_;   // The session's dependencies. A write stores them, joined with `read_` and `shown_`.
  std::string read_;      // client_reply::past
  protocol::past shown_;  // client_reply::shown
  timestamp latest_ = 0;
  protocol::read_mark mark_;
  protocol::session_marks marks_; // The session's marks, updated by each answer.
  bool awaits_ring_ = false;
  bool met_incomplete_ = false; // Such an owner may be recovering from a crash.
  bool reads_blind_ = false;    // The write needs nothing that the session has seen from its read.

  bool fresh_ = false;         // Some owner may lack what was read.
  std::set<node_id> behind_;   // They lack what the session has seen.
  std::set<node_id> repaired_; // In this try.
  std::optional<node_id> has_it_;
  uint32_t tries_ = 0; // That came to nothing.
  uint32_t pause_ = 0; // So many reminders until the next one.

  std::optional<client_reply> written_; // Waits until others have it, too.
  size_t lingered_ = 0;                 // For so many reminders.
  bool mentioned_ = false;              // That all have it.
  uint32_t acked_ = 0;                  // Bit i: nodes_[i] has the write.
  timestamp clock_lead_ = 0;            // The largest of their answers.
  bool met_cut_off_mark_ = false;       // An answer had replica_answer::has_cut_off_mark.
  bool spans_rings_ = false;            // The acknowledgements may come from different sets of owners.
};

} // namespace crema
