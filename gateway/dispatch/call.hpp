// What handlers and completions work with.
#pragma once

#include "gateway/client/client_state.hpp"
#include "gateway/dispatch/errors.hpp"
#include "gateway/dispatch/families.hpp"
#include "gateway/dispatch/reply_writer.hpp"

#include <utility>

namespace crema::gateway::resp {

using commands::parse_integer, commands::syntax_error, commands::wrong_arity;

class requester;
struct peer_step;

/// One command that is being run. Its handler either writes to `reply` or starts one request through `requests`.
struct call {
  client_state& client;
  requester& requests;
  environment& env;
  const command& spec;
  const argument_views& args;
  writer reply;
  std::string_view text{}; ///< The command as the client sent it.
  uint64_t began_us = 0;
  bool explained = false;         ///< The command is the argument of KV.EXPLAIN.
  bool in_exec = false;           ///< The command runs as a part of EXEC, so it cannot start a request.
  bool asked = false;             ///< A request was started, and its completion writes the reply.
  bool pushes = false;            ///< The reply is a message, which CLIENT REPLY does not suppress.
  peer_step* postponed = nullptr; ///< With in_exec: where the command leaves a question to the other nodes.
};

/// A reply of the node to a pending command.
struct completion {
  client_state& client;
  requester& requests;
  pending_command& command;
  uint64_t sequence;
  uint32_t part;
  client_reply& reply;
  writer out;

  /// The text that a node_request was answered with.
  std::string_view text() const { return reply.values.empty() ? std::string_view{} : reply.values.front().value; }
  /// The error for the client. Completes `reply` with what the client is told, for KV.TRACE.
  std::string failure_line(bool is_write) {
    reply.set_failure(told_failure(reply.to_failure(), is_write));
    return error_line(reply.to_failure());
  }
  void write_failure() { out.error(failure_line(command.write)); }
  /// Ends the reply with these steps. The first is written now.
  void write_steps(reply_steps steps);
  /// Writes text(), which is the reply of a primary, and may take it out of `reply`.
  void write_encoded();
};

/// The completion of a single request: `write(completion&)` if it succeeded, and the error otherwise. It allocates
/// nothing if `write` captures at most two plain words.
template <class Write>
completion_fn on_success(Write write) {
  return [write = std::move(write)](completion& done) {
    if (done.reply.status == errc::ok)
      write(done);
    else
      done.write_failure();
    return true;
  };
}

inline completion_fn reply_ok() {
  return on_success([](completion& done) { done.out.ok(); });
}

/// Runs the handler of a command that has passed all checks, and writes its failure, if any.
void execute(call& c);
/// Runs a data command that uses no key.
result<void> run_locally(call& c);
unexpected unknown_subcommand(const call& c);

} // namespace crema::gateway::resp
