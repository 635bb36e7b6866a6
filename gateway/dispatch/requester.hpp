// Sends the requests of one connection to the node, and passes each reply to the completion of its command.
#pragma once

#include "gateway/dispatch/arriving_command.hpp"
#include "gateway/dispatch/call.hpp"
#include "gateway/dispatch/primary_line.hpp"

#include <map>

namespace crema::gateway::resp {

/// A command with more arguments runs alone on its connection, because locking its keys would hold up the thread.
constexpr size_t arguments_locked_max = 20'000;

/// A command of this size may keep the input buffer instead of copying its arguments.
constexpr size_t shared_input_bytes_min = size_t{4} << 20;

class requester {
public:
  requester(connection& owner, client_state& client, pipeline& in_flight, request_port& port)
      : owner_(owner), client_(client), pipeline_(in_flight), port_(port) {}

  /// Puts the command into the pipeline. @returns its sequence number.
  uint64_t begin(call& c, completion_fn complete);
  /// The same, and notes the keys that the row of the command names, which the caller may then lock.
  uint64_t begin_with_keys(call& c, completion_fn complete);
  /// The command becomes one request about its key, which is locked until the reply.
  void ask(call& c, client_request&& request, completion_fn complete);
  void ask(call& c, node_request request, completion_fn complete) {
    send({begin(c, std::move(complete)), 0}, std::move(request));
  }

  // Further requests of a command that has begun.
  using place = causal_session::place;
  /// Adds what the route of the command needs. @param alone no other request of the session is in flight.
  void send(place at, client_request&& request, bool alone);
  void send_as_is(place at, client_request&& request);
  void send(place at, node_request request);
  /// Sends stepped_work. has_steps() is true until its last step.
  void run_in_steps(place at, std::function<bool()> step);
  bool has_steps() const { return stepped_ > 0; }

  /// True if the commands in flight are a chain of causal writes that the next write can join. The coordinator then
  /// keeps their order (actors/coordinator/write_chain.hpp).
  bool may_chain() const { return chained_ > 0 && chained_ < chain_max && chained_ == pipeline_.size(); }
  /// A chain must reach its coordinator in one batch, so it ends with the input that has been read.
  void end_chain() { chained_ = 0; }

  /// Adds the command to the line for the primaries. Sets its sequence number, and may widen its scope.
  void line_up(call& c, lined_command x, completion_fn complete);
  /// Runs a deferrable command when all earlier ones have been answered. @pre has_only_lined_up()
  void defer(call& c);
  /// Runs this deferrable part of the last transaction if that commits after its client has left.
  void keep_for_commit(commands::arguments args);
  /// True if all commands in the pipeline are lined up, deferred or answered.
  bool has_only_lined_up() const { return pipeline_.first() > last_outside_line_; }
  /// True while the pipeline has a command that only those in the line may follow.
  bool is_fenced() const { return pipeline_.first() <= last_fence_; }
  bool may_have_script_in_flight() const { return pipeline_.first() <= last_script_; }
  const primary_line& line() const { return line_; }
  void send_lined_up();
  void on_reply(uint64_t sequence, uint32_t part, client_reply&& reply);
  /// Passes a reply to the completion of its command, and finishes the command if that has written its reply.
  void complete(place at, client_reply& reply);

  /// Set while a large input is consumed. A command that keeps this pointer may keep its views of the input.
  const std::shared_ptr<const std::string>& input_owner() const { return input_owner_; }
  void set_input_owner(std::shared_ptr<const std::string> x) { input_owner_ = std::move(x); }
  /// Set while a large command for a strong bucket arrives and runs.
  std::unique_ptr<arriving_command>& arriving() { return arriving_; }

  pipeline& in_flight() { return pipeline_; }
  request_port& port() const { return port_; }
  size_t outstanding() const { return outstanding_; }
  void abandon();
  bool abandoned() const { return abandoned_; }

  using cleanup_fn = std::function<void(uint32_t part, client_reply&& reply)>;
  /// Sets the function that takes the remaining replies of a command if its client leaves. An empty one removes it.
  void set_cleanup(uint64_t sequence, cleanup_fn cleanup);

private:
  static constexpr size_t chain_max = 16; // Each value is stored with about 15 bytes per write before it.

  uint64_t push(call& c, completion_fn complete, bool writes);
  /// @returns false if the command has no keys that could be locked.
  bool note_keys(const call& c, uint64_t sequence);
  void write_reply(place at, client_reply& reply);
  void run_due_commands();
  void run_first_deferred(writer out);
  void complete_abandoned(place at, client_reply& reply);
  void run_abandoned_before(uint64_t sequence);
  void publish_unanswered(uint64_t sequence, client_reply& reply);
  bool repeat_outdated_reads(place at, const client_reply& reply);

  connection& owner_;
  client_state& client_;
  pipeline& pipeline_;
  request_port& port_;
  primary_line line_{*this};
  std::multimap<uint64_t, commands::arguments> deferred_; // By their own sequence number, or that of their EXEC.
  uint64_t last_outside_line_ = 0, last_fence_ = 0, last_script_ = 0; // Sequence numbers. 0: there has been none.
  uint64_t first_unanswered_ = 0;                                     // All commands before it have been answered.
  std::shared_ptr<const std::string> input_owner_;
  std::unique_ptr<arriving_command> arriving_;
  std::map<uint64_t, cleanup_fn> cleanups_;
  size_t outstanding_ = 0, chained_ = 0, stepped_ = 0;
  bool abandoned_ = false;
};

void write_explanation(writer& out, const client_reply& reply);

} // namespace crema::gateway::resp
