// One client's conversation, without its socket: bytes in, requests to the backend out; replies in, bytes out, in the
// order of the commands.
//
// Program order: commands run concurrently unless one writes a key that another reads or writes; then the later one,
// and all behind it, wait. So a pipelined "SET k 1, GET k" returns 1. Strong buckets keep more of it
// (conversation_primaries.cpp).
#pragma once

#include "gateway/connection/key_locks.hpp"
#include "gateway/connection/pending.hpp"
#include "gateway/connection/replica_wait.hpp"
#include "gateway/connection/transaction.hpp"
#include "gateway/context/causal_session.hpp"
#include "gateway/context/environment.hpp"
#include "gateway/resp/parser.hpp"
#include "gateway/resp/writer.hpp"

#include <boost/container/small_vector.hpp>

#include <set>
#include <string>
#include <string_view>
#include <vector>

namespace crema::gateway::resp {

struct call;
struct command;
class conversation;

using key_list = boost::container::small_vector<std::string_view, 2>;

/// What is to become of the users, or why nothing.
struct users_wanted {
  std::vector<protocol::user_change> changes;
  std::string refused;
};

/// Of a client beyond any of these no more commands are begun until it is below them again.
constexpr size_t unsent_bytes_max = size_t{1024} * 1024;
constexpr size_t commands_in_flight_max = 1024;
constexpr size_t bytes_in_flight_max = size_t{32} * 1024 * 1024;
/// Reads in flight are limited such that, by the sizes seen lately, their replies stay below this together.
constexpr size_t read_bytes_expected_max = size_t{4} * 1024 * 1024;

/// Where a conversation's requests go. Each is answered by conversation::on_reply with the same sequence and part.
class request_port {
public:
  virtual ~request_port() = default;
  virtual void submit(conversation& from, uint64_t sequence, uint32_t part, client_request&& request) = 0;
  virtual void ask_status(conversation& from, uint64_t sequence) = 0;
  virtual void sync_point(conversation& from, uint64_t sequence, uint64_t id) = 0;
  virtual void repair(conversation& from, uint64_t sequence, const repair_order& order) = 0;
  virtual void topology(conversation& from, uint64_t sequence, topology_order order) = 0;
  virtual void count_keys(conversation& from, uint64_t sequence, bucket_id bucket) = 0;
  /// Answered by reply_of() the page.
  virtual void list_keys(conversation& from, uint64_t sequence, key_query query) = 0;
  /// options::count_keys. The reply is `info`, and what it says of the keyspace.
  virtual void info_with_keys(conversation& from, uint64_t sequence, std::string info) = 0;
  /// Is this user's password right?
  virtual void check_password(conversation& from, uint64_t sequence, acl::user_ptr who, std::string digest) = 0;
  /// Changes them on all nodes. @param prepare is slow. @param answer the value of the reply.
  virtual void change_users(conversation& from, uint64_t sequence, std::function<users_wanted()> prepare,
                            std::string answer) = 0;
  /// Answered after some milliseconds by an empty reply, which is not ok if the client has closed the connection.
  virtual void remind(conversation& from, uint64_t sequence) = 0;
  /// It wants to see what everybody asks for, or no more.
  virtual void watch_commands(conversation& /*who*/, bool /*on*/) {}
  /// It wants the messages of a channel, or of all whose names fit a pattern; or no more.
  virtual void listen(conversation& /*who*/, const std::string& /*name*/, bool /*is_pattern*/, bool /*on*/) {}
  /// To whoever listens, at any node.
  virtual void send_to_channel(std::string name, std::string text) = 0;
  /// Tells the other nodes. Unless `from` is null, the reply comes when they know it, and its value is `answer`.
  virtual void share_script(conversation* from, uint64_t sequence, script_news news, std::string answer) = 0;
  /// How many commands one conversation may have in flight: fewer, the more there are of all. What the node cannot do
  /// yet waits with its client, and nobody's deadline passes in a queue.
  virtual size_t window() const { return commands_in_flight_max; }
};

class conversation {
public:
  /// Of a connection that listens: with more that it has not read it is closed.
  static constexpr size_t unasked_bytes_max = size_t{32} * 1024 * 1024;

  conversation(environment& env, statistics& stats, request_port& port, client_info info);
  conversation(const conversation&) = delete;
  conversation& operator=(const conversation&) = delete;
  ~conversation();

  /// Runs the commands at the front of `input` that may run now. @returns the number of bytes that are done with; the
  /// rest is to be offered again, when there is more of it or wants_input() has become true.
  /// @param overdue commands on keys that end within so many bytes are refused as BUSY.
  size_t consume(std::string_view input, size_t overdue = 0);
  /// The backend has answered a request.
  void on_reply(uint64_t sequence, uint32_t part, client_reply&& reply);

  /// May more commands be taken in, by the limits above and by program order?
  bool wants_input() const;
  /// What is to be written to the socket.
  std::string_view unsent() const { return std::string_view(out_).substr(sent_); }
  /// The socket has taken `size` bytes of it.
  void sent(size_t size);
  /// Memory held by the output (for tests).
  size_t output_memory() const { return out_.capacity(); }
  /// The client asked to leave, or broke the protocol: close when all is written.
  bool closing() const { return closing_; }
  /// Sends the client away with an error.
  void break_off(std::string_view error) {
    reply_out_of_turn(error);
    closing_ = true;
  }
  /// Nothing is in flight, and nothing waits to be written.
  bool idle() const { return queue_.empty() && unsent().empty(); }
  bool nothing_in_flight() const { return queue_.empty(); }
  /// Has the client got what it took the connection for? A pool looks at it again only then: not behind a PING or a
  /// SELECT, within a transaction, or before it has its session back.
  bool has_done_its_work() const;
  /// Has it asked only for what operators want to know?
  bool asked_by_operator() const { return asked_by_operator_ && !asked_for_data_; }
  /// Requests that the backend has not answered yet.
  size_t outstanding() const { return outstanding_; }
  /// The socket is gone: replies to come are dropped.
  void abandon();

  // For the commands.
  environment& env() { return env_; }
  const environment& env() const { return env_; }
  const protocol::bucket& bucket() const { return *bucket_; }
  /// @param by_db the client named its number, or nothing: should it be dropped, the next one of that number is meant.
  void select(const protocol::bucket& bucket, bool by_db = true);
  void set_resp3(bool resp3);
  bool resp3() const { return info_.resp3; }
  /// To be followed by publish() when changed.
  client_info& info() { return info_; }
  const client_info& info() const { return info_; }
  void publish() { env_.clients.update(info_, board_); }
  client_activity activity() const;
  /// Has CLIENT LIST show what the connection is about. Cheap, and yet for a batch of commands, not for each.
  /// @param waiting bytes that were read and not consumed.
  void show_activity(size_t waiting = 0);
  /// Who has logged in, or need not; null: nobody yet.
  const acl::user_ptr& user() const { return user_; }
  using welcome_fn = std::function<void(conversation& self, writer& out)>;
  /// Writes the reply, by `welcome` if the password is right. What follows waits for it.
  void log_in(writer& out, std::string_view name, std::string_view password, welcome_fn welcome);
  /// The client has shown a certificate for this name: the user that is called so needs no password then.
  void log_in_by_certificate(std::string name);
  void log_out() { become(view_->users->stranger()); }
  /// Changes users on all nodes, and what follows waits for it. @param how set_ok or integer.
  void ask_users(std::function<users_wanted()> prepare, shape how, std::string answer = {});
  void note_denied(std::string reason, std::string object, std::string user);
  /// CLIENT REPLY.
  enum class replies : uint8_t { on, off, skip_next, skipping };
  void set_replies(replies x) { replies_ = x == replies::skip_next && replies_ == replies::off ? replies_ : x; }
  /// MONITOR.
  void watch_commands(bool on);
  /// Something between the replies.
  void tell(const std::function<void(writer& out)>& write);
  /// SUBSCRIBE and its like.
  void listen(const std::string& name, bool is_pattern, bool on);
  void listen_no_more();
  const std::set<std::string>& listens_to(bool patterns) const { return patterns ? patterns_ : channels_; }
  size_t subscriptions() const { return channels_.size() + patterns_.size(); }
  void send_to_channel(std::string name, std::string text) { port_.send_to_channel(std::move(name), std::move(text)); }
  /// A command that is carried out as a part of EXEC.
  void count_queued(const std::string& name);
  void close_after_reply() { closing_ = true; }
  /// Has MULTI been refused? Then what follows was meant to happen together or not at all, and nothing of it is carried
  /// out until the client ends the transaction.
  bool multi_refused() const { return multi_refused_; }
  void set_multi_refused(bool refused) { multi_refused_ = refused; }
  /// The client has brought a session, and will ask for its token.
  void set_token_due(bool due) { token_due_ = due; }

  /// The command becomes one request to the backend.
  void ask(client_request&& request, shape how, vnode_id where = {});
  /// ... or one for each item.
  void ask(std::unique_ptr<wide_command> wide, shape how);
  /// ... or one to the primary of a strong partition, about these keys; without any it may be about all.
  void ask_primary(client_request&& request, const key_list& keys, shape how);
  /// ... or one for each page of all keys.
  void ask(std::unique_ptr<key_walk> walk);
  transaction& current_transaction() { return transaction_; }
  client_session& session() { return session_; }
  const replica_wait& replicas() const { return replicas_; }
  void wait_for_replicas(replica_wait::goal goal, shape how);
  void ask_status();
  void ask_sync_point(uint64_t id);
  void ask_repair(const repair_order& order);
  void ask_topology(topology_order order);
  /// @returns false if the caller is to write the reply, because a part of EXEC cannot wait.
  bool share_script(script_news news, shape how, std::string answer);
  void ask_count();
  void ask_info_with_keys(std::string info);
  uint64_t hash_of(std::string_view key) const;

private:
  size_t run_commands(std::string_view input, size_t overdue);
  bool is_sent_away();
  const std::vector<std::string_view>& find_current();
  void run(const std::vector<std::string_view>& args);
  bool must_wait(const command& c, const std::vector<std::string_view>& args);
  bool still_blocked() const;
  void follow_view();
  /// Could its user still begin all its subscriptions, and MONITOR if it has?
  bool may_hear_on() const;
  uint64_t push(shape how);
  void send_items(uint64_t sequence, pending_command& command);
  void submit(uint64_t sequence, uint32_t part, client_request&& request, bool alone);
  bool ask_again(uint64_t sequence, uint32_t part, const client_reply& reply);
  void compare_items(uint64_t sequence, wide_command& wide);
  void take_reply(uint64_t sequence, uint32_t part, client_reply&& reply);
  bool lines_up(const command& c) const;
  bool may_leave(const lined_up& x);
  void send_line();
  void send_together(std::vector<lined_up>::iterator first, std::vector<lined_up>::iterator end);
  void submit_to_primary(uint64_t sequence, client_request&& request);
  void on_reply_to_all(std::vector<lined_up> all, client_reply&& reply);
  void on_evaluated(writer& out, const pending_command& command, const client_reply& reply);
  void publish_for_script(const protocol::strong::reply& x, const acl::user_ptr& by, std::string_view bucket);
  void lock(pending_command& command);
  void unlock(pending_command& command);
  void adapt_read_window(size_t reply_bytes);
  void on_watched(const client_reply& reply);
  void on_executed(writer& out, const pending_command& command, const client_reply& reply);
  void send_page(uint64_t sequence, const key_walk& walk);
  bool take_page(uint64_t sequence, key_walk& walk, client_reply& reply);
  bool go_on_waiting(uint64_t sequence, uint32_t part, const client_reply& reply);
  void finish(uint64_t sequence, pending_command& command);
  bool refuse_as_overdue();
  void tell_refused();
  void note_refusal();
  void reply_out_of_turn(std::string_view error, size_t times = 1);
  void put_behind_others();
  bool carry_out(call& c);
  /// @returns whether the command was a part of the guard of a dump (dump_guard.hpp), and is answered.
  bool follow_dump_guard(call& c);
  bool is_permitted(call& c, bool refused);
  bool may_run_while_listening(call& c);
  void become(acl::user_ptr who);
  void end_login(writer& out, bool is_right);
  void answered_at_once(std::string& target, size_t start, uint64_t micros, bool carried_out);
  void answered(uint64_t sequence, pending_command& command, std::string_view reply, const client_reply& from);
  void count_error(const command* spec, std::string_view reply);
  void count(const command& spec, uint16_t bucket, uint64_t micros, bool failed, const command_head* head);
  void keep_trace(uint64_t sequence, const pending_command& command, uint64_t micros, std::string_view reply,
                  const client_reply& from);
  bool sent_away_http(const std::vector<std::string_view>& args, writer& out);
  void unknown_command(const std::vector<std::string_view>& args, writer& out);

  environment& env_;
  statistics& stats_;
  request_port& port_;
  client_info info_;
  const cluster_view* view_;
  const protocol::bucket* bucket_; // Of the view, or dropped since.
  bool by_db_ = true;              // How it was selected.
  uint16_t timed_as_ = 0;          // Its place in bucket_times.
  bool multi_refused_ = false;
  bool in_dump_guard_ = false;
  acl::user_ptr user_;
  struct login {
    std::string name;
    welcome_fn welcome;
  };
  login login_;              // While a password is looked at.
  bool others_wait_ = false; // For what is in flight: it may concern any key, or change what this client may do.
  transaction transaction_;  // In a strong bucket.
  client_session session_;   // Of all causal buckets.
  replica_wait replicas_;    // Of all strong buckets.

  request_parser parser_;
  std::string out_;
  size_t sent_ = 0; // Of out_.
  replies replies_ = replies::on;
  activity_board board_;
  bool watches_ = false;
  std::set<std::string> channels_, patterns_; // SUBSCRIBE, PSUBSCRIBE.
  bool closing_ = false;
  bool asked_for_data_ = false, asked_by_operator_ = false;
  bool token_due_ = false;
  bool abandoned_ = false;

  command_queue queue_;
  std::vector<lined_up> line_; // Of the queue, and not sent yet.
  key_locks locks_;
  size_t outstanding_ = 0;
  size_t bytes_in_flight_ = 0;
  size_t bytes_ready_ = 0; // Replies that wait for an earlier one.
  size_t reads_in_flight_ = 0;
  size_t read_window_ = 4; // This many reads may be in flight. Grows with small replies, shrinks with large ones.

  enum class blocked : uint8_t { no, by_key, until_drained, until_ready };
  blocked blocked_ = blocked::no;
  uint64_t blocked_hash_ = 0;
  bool blocked_write_ = false;

  // The command being run, or the last one.
  const command* current_ = nullptr;
  bool explaining_ = false; // It came as the argument of KV.EXPLAIN; its own arguments are these.
  std::vector<std::string_view> explained_args_;
  std::string_view current_text_; // As the client sent it.
  uint64_t began_us_ = 0;
  uint64_t last_us_ = 0; // When the newest one came.
  size_t input_waiting_ = 0;
  bool asked_ = false;
  size_t refused_ = 0;           // Overdue commands whose replies are not written yet.
  std::vector<uint64_t> hashes_; // Of its keys.
  std::string scratch_;
};

} // namespace crema::gateway::resp
