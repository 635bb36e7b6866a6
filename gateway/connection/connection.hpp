// One RESP client without its socket: bytes in, requests to the node out; replies in, bytes out.
//
//   bytes ─▶ parser ─▶ dispatcher ─▶ handler or route ─▶ requester ─▶ node
//   bytes ◀──────────── pipeline ◀──────── completion ◀─ requester ◀─┘
#pragma once

#include "gateway/connection/dispatcher.hpp"
#include "gateway/wire/parser.hpp"

#include <functional>
#include <string_view>

namespace crema::gateway::resp {

class connection {
public:
  /// A subscriber or monitor that has more than this to read is disconnected.
  static constexpr size_t unasked_bytes_max = size_t{32} * 1024 * 1024;

  connection(environment& env, statistics& stats, request_port& port, client_info info);
  connection(const connection&) = delete;
  connection& operator=(const connection&) = delete;

  /// Runs the commands at the front of `input` that may run now. @returns the number of bytes consumed. The rest is to
  /// be offered again when more has arrived or wants_input() has become true.
  /// @param overdue commands on keys that end within this many bytes are answered BUSY.
  size_t consume(std::string_view input, size_t overdue = 0);
  /// See requester::input_owner().
  void set_input_owner(std::shared_ptr<const std::string> x) { requests_.set_input_owner(std::move(x)); }
  void on_reply(uint64_t sequence, uint32_t part, client_reply&& reply) {
    requests_.on_reply(sequence, part, std::move(reply));
  }
  /// True if the limits and the order of commands allow another command to start.
  bool wants_input() const;

  std::string_view unsent() const { return pipeline_.unsent(); }
  /// The socket has taken `size` bytes of unsent().
  void sent(size_t size);
  void confirm_sent(size_t unreceived) { pipeline_.confirm_sent(unreceived); }
  bool has_written_pop() const { return pipeline_.has_written_pop(); }
  unsent_pops& pops() { return pipeline_.pops(); }
  size_t output_memory() const { return pipeline_.output_memory(); }
  /// Writes a message that the client has not asked for, behind the replies that are in flight.
  void tell(const std::function<void(writer& out)>& write);
  /// The same, in front of those replies.
  void tell_at_once(const std::function<void(writer& out)>& write);
  /// Logs that the connection is closed although messages are due. @param why as for dropped_client_log.
  void log_drop(std::string_view why);
  /// Adopts changed users and buckets, which may end the connection.
  void follow_view();
  /// Sends an error and closes the connection after it.
  void break_off(std::string_view error) { dispatcher_.break_off(error); }
  /// The socket is gone, so replies are dropped from now on. Those of pops are kept in pops().
  void abandon();

  /// Its blocking command has found nothing, and waits.
  void mark_blocked() { client_.set_blocked(true); }
  bool paused() const { return client_.paused(); }
  bool blocked() const { return client_.blocked(); }

  bool is_logged_in() const { return client_.user() != nullptr; }
  bool closing() const { return client_.closing; }
  bool nothing_in_flight() const { return pipeline_.empty(); }
  /// The sequence number of the next command that will be in flight.
  uint64_t next_sequence() const { return pipeline_.first() + pipeline_.size(); }
  bool has_answered_before(uint64_t sequence) const { return pipeline_.first() >= sequence; }
  /// True if the only command in flight may wait for long, and returns no value from before that: BLPOP or WAIT.
  bool is_parked();
  /// A blocking command that has found nothing does not count.
  bool has_write_in_flight();
  /// True if the oldest command in flight is a script or EXEC that began before this time.
  bool awaits_script_since(uint64_t began_us);
  bool idle() const { return nothing_in_flight() && unsent().empty(); }
  /// Requests that the node has not answered yet.
  size_t outstanding() const { return requests_.outstanding(); }
  /// True if the socket is gone, and the node may still carry out some of its requests.
  bool has_abandoned_requests() const { return requests_.abandoned() && outstanding() > 0; }
  bool has_done_its_work() const { return dispatcher_.has_done_its_work(); }
  bool asked_by_operator() const { return dispatcher_.asked_by_operator(); }
  const redirection& redirects() const { return dispatcher_.redirects(); }

  environment& env() const { return client_.env; }
  client_state& client() { return client_; }
  const client_info& info() const { return client_.info; }
  void show_activity(size_t waiting) { client_.show_activity(waiting); }
  void log_in_by_certificate(std::string name);

private:
  size_t run_commands(std::string_view input, size_t overdue);
  void encode_ahead(std::string_view unfinished);
  void drop_if_behind();

  request_parser parser_;
  pipeline pipeline_;
  client_state client_;
  requester requests_;
  dispatcher dispatcher_;
};

} // namespace crema::gateway::resp
