// The base of the parts of a leaderless_operation, and the interfaces of the two rules that plug into it.
#pragma once

#include "actors/modes/eventual/eventual_requests.hpp"

namespace crema {

namespace protocol {
struct replica_page;
}

/// The step that a part asks for. It may destroy the running quorum machine, so it is taken after that has returned.
enum class next_step : uint8_t { wait, read_again, begin_write };

class operation_part {
public:
  operation_part(leaderless_operation& op, eventual_requests::counts& counts) : op_(op), counts_(counts) {}

protected:
  inline operation_context& context() const;
  inline client_request& request() const;
  /// Makes `stale` copy the request's key from `source`, without waiting for that.
  void ask_for_repair(node_id stale, node_id source);
  /// Asks the members to record the format in the ring. The write does not wait for that, as it would need a majority.
  /// @returns the members that are not known to read the format. Empty: it may be written.
  std::string use_format(protocol::stored_format::id format);

  leaderless_operation& op_;
  eventual_requests::counts& counts_;
};

/// Decides how a request uses the object that it has read, what it writes, and what it replies.
class value_rule {
public:
  virtual ~value_rule() = default;
  virtual result<void> start() { return {}; }

  /// Selects the part of the object that a replica is to read.
  virtual void prepare_read(replica_op& /*op*/) const {}
  /// True if the owners are asked for objects in place of digests.
  virtual bool needs_each_object() const { return false; }
  /// May turn the answer into a refusal.
  virtual void before_read_answer(node_id /*from*/, replica_answer& /*answer*/) {}
  /// Receives the result of the read quorum.
  virtual result<next_step> after_read(const std::string& object) = 0;
  /// @returns nothing if the read quorum is to handle the end of this repair.
  virtual std::optional<result<next_step>> on_repaired(const repair_done& /*ended*/) { return std::nullopt; }
  virtual void before_reading_again() {}

  /// True if the write needs room on the disk.
  virtual bool adds_data() const = 0;
  /// True if the write has a deadline that may have been counted from this node's time.
  virtual bool sets_deadline() const { return false; }
  /// Makes the write replace these versions as well as those that it reads. They count as existing values.
  virtual void also_replace(const protocol::dot_clock& /*writes*/) {}
  virtual void prepare_put(node_id to, replica_op& op) = 0;
  /// Receives the answer of the dot source, before the delta is sent to other owners.
  virtual void on_delta(node_id /*source*/, dot /*given*/, const std::string& /*delta*/) {}
  virtual void prepare_delta(node_id /*to*/, replica_op& /*op*/) const {}
  /// @returns nothing if the write quorum is to handle this answer.
  virtual std::optional<result<next_step>> on_write_answer(node_id, replica_answer&) { return std::nullopt; }
  virtual void after_write(dot given) = 0;
  /// The last dot source that lacked a cause of the write, which then started over.
  virtual std::optional<node_id> lagging_dot_source() const { return std::nullopt; }

  /// True if the write is one step of a long removal, so that another read follows it.
  virtual bool is_step() const { return false; }
  virtual bool has_removed_part() const { return false; }
  /// True while long work on a large key keeps the deadlines from ending the request.
  virtual bool is_patient() const { return false; }
  virtual result<next_step> on_reminder() { return next_step::wait; }
  /// These two return true if the rule has handled the event.
  virtual bool on_progress() { return false; }
  virtual bool on_deadline() { return false; }
};

std::unique_ptr<value_rule> make_amend_rule(const operation_part& part);
std::unique_ptr<value_rule> make_range_rule(const operation_part& part);
std::unique_ptr<value_rule> make_convergent_rule(const operation_part& part);

/// Adds the guarantees of a client's session (actors/modes/causal). This base adds none. A function named takes_...
/// is called before the operation handles the event, and returns true if the operation is not to handle it.
class session_rule {
public:
  virtual ~session_rule() = default;
  virtual bool takes_start() { return false; }
  virtual bool takes_put(node_id /*to*/) { return false; }
  virtual bool takes_answer(const replica_answer& /*answer*/) { return false; }
  virtual bool takes_failed_read() { return false; }
  virtual bool takes_reply(client_reply& /*r*/) { return false; }
  virtual bool takes_ring() { return false; }
  virtual bool takes_deadline() { return false; }

  /// Adds the session's fields to a message before it is sent.
  virtual void prepare(replica_op& /*op*/) {}
  virtual void before_read_answer(node_id /*from*/, const replica_answer& /*answer*/) {}
  virtual void before_write_answer(node_id /*from*/, const replica_answer& /*answer*/) {}
  virtual void before_loss(node_id /*node*/) {}
  /// Receives the object that the value rule has accepted as the result of the read.
  virtual void on_object(const std::string& /*object*/) {}
  /// The same for each key that the page of a range read covers. @param is_fresh as replica_answer::fresh.
  virtual void on_key_of_page(std::string_view /*key*/, std::string_view /*object*/, bool /*is_fresh*/) {}
  /// The writes that the pages of a range read still lack.
  virtual protocol::dot_clock unseen_in(const std::vector<const protocol::replica_page*>& /*pages*/) const {
    return {};
  }
  /// Called after an answer to the write, a lost node or a new ring.
  virtual void after_quorum_event() {}
  virtual void after_reminder() {}
  virtual void after_deadline() {}

  virtual bool is_outdated(const protocol::ring& /*ring*/) const { return false; }
  virtual timestamp latest() const { return 0; }
  virtual void explain(explanation::fields& /*summary*/) const {}
};

} // namespace crema
