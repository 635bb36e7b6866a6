// Decides, by the flags of a command, whether it runs now, waits, is queued for EXEC or is rejected.
#pragma once

#include "gateway/admin/redirection.hpp"
#include "gateway/dispatch/requester.hpp"

#include <string_view>

namespace crema::gateway::resp {

class dispatcher {
public:
  dispatcher(client_state& client, pipeline& in_flight, requester& requests)
      : client_(client), pipeline_(in_flight), requests_(requests) {}

  /// @param text the command as the client sent it. @param overdue it has waited too long, and may be answered BUSY.
  /// @returns false if the command has to wait. It is then to be offered again.
  bool try_run(const argument_views& parsed, std::string_view text, bool overdue);
  /// True while a command waits until the node has started.
  bool waits_for_node() const { return waits_for_node_ && (!client_.env.ready() || doubts_users()); }
  /// Writes the errors of the overdue commands that were shed since the last reply.
  void report_shed();
  /// Answers input that is not a valid command.
  void reject(std::string_view error);
  void break_off(std::string_view error);

  /// True if the client has got what it took the connection for. A pool checks a connection only then: not after PING
  /// or SELECT, inside a transaction, or before the client has its session token back.
  bool has_done_its_work() const;
  /// True if the client has sent only the commands of operators.
  bool asked_by_operator() const { return asked_by_operator_ && !asked_for_data_; }
  const redirection& redirects() const { return redirects_; }

private:
  const argument_views& look_up(const argument_views& args);
  bool doubts_users() const { return client_.env.doubts_users(client_.stats.now_us); }
  bool shed();
  bool must_wait(const command& spec, const argument_views& args);
  bool keeps_order_in_line(const command& spec, const argument_views& args, size_t keys) const;
  std::string_view busy_text_for(const command& spec) const;
  bool is_sent_away(const argument_views& args);
  void run(const argument_views& args, std::string_view text);
  void run_unknown(const argument_views& args);
  result<void> admit(call& c);
  void start(call& c);
  bool answer_http(const argument_views& args, writer& out);
  void write_errors(std::string_view error, size_t times);

  client_state& client_;
  pipeline& pipeline_;
  requester& requests_;
  redirection redirects_{client_};
  const command* current_ = nullptr; // The command that runs, or ran last; null if it is unknown.
  argument_views explained_args_;    // Not empty if current_ is the argument of KV.EXPLAIN.
  size_t shed_ = 0;                  // Overdue commands whose errors are not written yet.
  bool waits_for_node_ = false;
  bool asked_for_data_ = false, asked_by_operator_ = false;
  bool asked_as_sentinel_ = false;
};

} // namespace crema::gateway::resp
