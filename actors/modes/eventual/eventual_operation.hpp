// A request for an eventual bucket: quorums of the key's owners (Dynamo, section 4.5).
//
//   get             reading ──▶ reply
//   put, remove     [reading, if read_first ──▶] writing [──▶ writing again, if a newer write was met] ──▶ reply
//   amend           reading ──▶ writing, if the command changes something ──▶ reply
//                                 └── once more, if the value has been replaced meanwhile
//   in a crdt bucket  reading ──▶ writing, if the request has an intent ──▶ reply
//                        └─────────┘ for each step of the removal of many counters
#pragma once

#include "actors/modes/eventual/eventual_requests.hpp"
#include "protocol/convergent/write.hpp"
#include "protocol/modes/eventual/get_quorum.hpp"
#include "protocol/modes/eventual/put_quorum.hpp"
#include "protocol/ring/quorum_demand.hpp"

#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace crema {

class eventual_operation : public operation, protected protocol::get_outbox, protected protocol::put_outbox {
public:
  /// Every 16th read asks all owners, for read repair, and to learn how fast they are.
  static constexpr uint64_t ask_all_every = 16;
  /// A read that slow disks refuse is repeated for this many read timeouts. After that the client gets BUSY.
  static constexpr int disk_wait_timeouts = 5;
  /// A request that a replica has queued as long work on a large key does not time out before this.
  static constexpr std::chrono::seconds patience{6};

  eventual_operation(operation_context& context, request_state t, eventual_requests::counts& counts);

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
  bool has_removed_part() const override { return convergent_ && convergent_->steps > 0; }

  bool writing() const override { return at_ != stage::reading; }
  bool has_deadline_of_write() const override {
    return writing() || looks_for_dot_source_ || (convergent_ && convergent_->behind) || has_removed_part();
  }
  bool done() const override { return writing() ? !put_ || put_->done() : !get_ || get_->done(); }
  uint8_t round() const override;
  void explain(explanation::fields& summary) const override;

protected:
  // Hooks and helpers for the causal mode, which builds on this one.
  /// Adds the mode's fields to an operation before it is sent.
  virtual void prepare(replica_op& /*op*/) {}
  /// Sends the client the result of the read, or the acknowledgement of the write.
  virtual void finish(client_reply r) { context_.reply(*this, std::move(r)); }
  virtual void on_object(const std::string& /*object*/) {}
  virtual void on_read_answer(node_id from, replica_answer& answer);
  virtual void on_write_answer(node_id from, replica_answer& answer);
  void reply_failed(errc why, const protocol::shortfall& missing) override;
  void send_put(node_id to, timestamp after, bool any_time) override;
  /// Describes the nodes for an error text, such as "n2 down, n3 silent".
  std::string missing_nodes(std::vector<node_id> nodes, bool has_waited = true) const;
  void read_again();
  /// Makes a write read first, within the write's deadline, only to find an owner that answers.
  /// Call it before the operation is added to the request table.
  void look_for_dot_source();
  /// Makes the write replace these versions as well as those that it reads. They count as existing values.
  void also_replace(const protocol::dot_clock& writes) {
    causal_context_.join(writes);
    existed_ = existed_ || !writes.empty();
  }
  bool all_have_it() const { return put_ && put_->has_dot() && put_->acks() == holders_; }
  bool others_may_answer() const { return put_ && !put_->done_nearby(); }
  size_t owners() const { return owners_; }
  dot given() const { return given_; }
  timestamp given_time() const { return time_; }

private:
  /// The stages of a request, in order.
  enum class stage : uint8_t { reading, writing, writing_at_any_time, writing_again, writing_again_at_any_time };

  // eventual_operation.cpp: the transitions between stages, and the choice of nodes.
  void place();
  void reset_nodes();
  protocol::quorum_demand demand_on(const std::vector<node_id>& nodes, bool is_beside) const;
  void go_on();
  void on_stale(node_id from);
  void send(node_id to, replica_op op);
  std::optional<node_id> next_fallback() override;

  // eventual_read.cpp
  void start_read();
  bool may_wait_for_disk() const;
  bool gives_up_on_zone();
  void ask_for(node_id to, replica_op::kind what, bool by_clock);
  void judge_witnesses();
  void send_get(node_id to) override;
  void send_digest(node_id to) override;
  void reply_object(const std::string& object) override;
  void repair(node_id stale, node_id source) override;
  bool read_values(const std::string& object, client_reply& r) const;

  // eventual_write.cpp
  void start_write();
  bool adds_data() const {
    return writing() && (convergent_ ? convergent_->adds_content : request.what == client_request::kind::put);
  }
  /// A write passes over such a node as if it were down.
  bool lacks_room(node_id node) const;
  protocol::write_set write_set_of(std::vector<node_id> nodes, bool is_beside) const;
  protocol::write_set present_owners();
  protocol::write_set other_holders();
  void write_again(bool any_time);
  bool may_be_held_by(node_id to) const;
  void review_held();
  void send_delta(node_id to) override;
  bool admit_spare_delta(node_id to) override;
  void reply_written() override;

  // eventual_amendment.cpp
  bool amends() const { return request.what == client_request::kind::amend && !convergent_; }
  void amend(const std::string& object);
  void amend_newer(const std::string& object);

  // eventual_convergent.cpp and eventual_convergent_read.cpp
  struct planning;
  struct convergent_state {
    std::shared_ptr<const protocol::convergent::program> program;
    std::shared_ptr<const protocol::convergent::program> rest; // Replaces it when the present step is written.
    std::shared_ptr<planning> queued;                          // Set while the write waits for the plan_queue.
    std::string selection, intent;
    bool reads_whole = false, adds_content = false;
    timestamp newest_read = 0;
    node_id dot_source{};
    uint32_t rereads = 0;
    bool has_revived_run = false; // A read repair has joined answers from before a reset and after its collection.
    struct search {               // For one replica that can answer for the quorum.
      protocol::dot_clock needed; // The union of the clocks in the first round's answers.
      uint32_t rounds = 0;
      std::optional<node_id> repaired{};
      std::set<node_id> sources{}; // The source nodes of the repairs that are still running.
    };
    std::optional<search> leader;
    uint32_t steps = 0;                                 // The number of acknowledged steps of a removal.
    bool is_step = false;                               // The intent is such a step.
    protocol::monotonic patient_until{};                // No deadline ends the request before this.
    std::shared_ptr<const eventual_operation*> removal; // This request's entry in counts::removals.
    bool awaits_removal = false;
    // Only causal buckets use the rest.
    protocol::dot_clock causes;    // The dot source must have these writes.
    std::optional<node_id> behind; // The last dot source that lacked one.
    uint32_t restarts = 0;
    std::set<node_id> sent_again; // These owners have refused the delta once.
    std::set<node_id> lagging;    // These get it again at the next reminder.
  };
  result<void> prepare_convergent();
  bool needs_each_object() const;
  void before_convergent_repair();
  void look_for_leader();
  bool repair_leader();
  void on_leader_repaired(const repair_done& ended);
  bool waits_for_leader() const { return convergent_ && convergent_->leader && !convergent_->leader->sources.empty(); }
  result<void> use_convergent_read(const std::string& object, uint64_t now_ms);
  void go_on_after_step();
  result<void> on_convergent_read(const std::string& object);
  result<void> plan_write(const std::string& object, uint64_t now_ms);
  result<void> await_plan();
  result<void> on_plan(std::optional<protocol::convergent::write_plan> plan);
  unexpected too_busy_to_plan() const;
  void send_intent(node_id to, bool any_time);
  void on_dot_source_behind(node_id source);
  void on_owner_behind(node_id owner);

  // eventual_removal.cpp
  bool yields_to_removal(std::string_view read);
  bool has_rival_removal() const;
  void await_removal();

  // eventual_failure.cpp: the error texts for a missed quorum.
  std::vector<node_id> could_have_been_asked(const protocol::shortfall& missing);
  bool said_incomplete(size_t at) const { return (incomplete_ >> at & 1) != 0; }

  eventual_requests::counts& counts_;
  std::optional<protocol::get_quorum> get_;
  std::optional<protocol::put_quorum> put_;
  std::unique_ptr<convergent_state> convergent_; // Set in a crdt bucket.
  stage at_;
  uint64_t rebased_ = 0; // Incremented to invalidate the answers to earlier messages. Part of round().
  // nodes_: the owners, nearest first, then other holders, then the fallbacks that were taken.
  size_t owners_ = 0;
  size_t holders_ = 0;                      // Owners, and next or former owners if they are written to as well.
  uint64_t asked_epoch_ = 0;                // The ring epoch in which the dot was requested.
  std::optional<node_id> refused_as_stale_; // The dot source that has refused that epoch as stale.
  size_t fallbacks_seen_ = 0;               // How far next_fallback() is in the preference list.
  bool used_fallbacks_ = false;
  bool stays_in_zone_ = false; // The quorum of the present stage is local.
  bool met_behind_ = false;    // In this try, an owner lacked what the session has seen.
  uint32_t tries_behind_ = 0;  // The number of earlier tries of which that is true.
  bool zone_has_it_ = false;   // In this try, a local owner has answered.
  uint32_t incomplete_ = 0;    // Bit i: nodes_[i] has reported that its vnode is incomplete.
  bool met_full_disk_ = false; // A node has refused the write for lack of space.
  uint32_t held_by_ = 0;       // Bit i: nodes_[i] holds the delta back, and the quorum may still need it.
  uint32_t must_apply_ = 0;    // Bit i: nodes_[i] may no longer hold it back.
  std::string refusal_;        // The reason that a node gave for its refusal.

  protocol::monotonic asked_at_{}; // When the read began, or the deltas were sent.
  uint32_t asked_late_ = 0;        // Bit i: nodes_[i] was asked after that.
  bool foreground_ = false;        // The reply waits for repairs.
  bool hedged_ = false;
  bool waits_for_disk_ = false; // A slow disk has refused the read since the last deadline.
  bool read_next_ = false;      // Slow disks have left the read without a quorum, and it is to be repeated.
  std::optional<protocol::clock_witnesses> witnesses_; // If unset, every node that is asked reads the key.
  uint32_t repairs_ = 0;
  bool write_next_ = false;           // The read of read_first is done.
  bool looks_for_dot_source_ = false; // The read only finds an owner that answers.
  std::optional<node_id> answerer_;   // The first node that returned an object.

  protocol::dot_clock causal_context_; // The versions that the write replaces; later, the context of the reply.
  bool has_context_ = false;
  bool existed_ = false;
  dot given_;
  timestamp time_ = 0;
  std::string delta_;
  std::string amended_; // The register whose expiry the request changes.
  std::string reply_;   // The reply to the command that changes the expiry.
};

} // namespace crema
