// One client's socket around its connection. Reads and writes are tried at once; only when the socket would block
// does it wait for it.
#pragma once

#include "config/tls/socket.hpp"
#include "gateway/connection/connection.hpp"
#include "gateway/resp/backlog.hpp"
#include "gateway/resp/receipt_watch.hpp"
#include "gateway/resp/timer.hpp"

#include <memory>
#include <string>

namespace crema::gateway::resp {

class worker;

class client_socket final : public connection, private client_loop::watcher {
public:
  /// @param info its descriptor belongs to the session from now on.
  client_socket(worker& home, client_info info);

  void start();
  /// Something has changed (replies, room to write): take in what may be taken in, write what there is.
  void pump();
  /// Takes in no more; closes when all that is in flight is answered and written.
  void drain();
  /// The node is drained: closes, unless something is on its way. Called once a second.
  void leave_if_idle();
  /// Closes at once; the client learns why if it can be told without waiting.
  void send_away(std::string_view error);
  /// Closes at once.
  void close();
  /// Logs an exception that handling this connection has thrown, and closes it.
  void fail(const std::exception& e);
  /// Its blocking command has begun to wait. It must not be closed from here, because the poller is calling.
  void on_blocked();
  /// The client will send nothing more, even if some of its commands have not been read yet.
  bool has_hung_up() const;
  /// The client has closed its side, or the connection is closed.
  bool is_gone() const;
  /// True while a request is in flight that may have taken an element for this client.
  bool awaits_outcome();
  /// True while the reply to a script that may have written is not in the socket yet, unless the client has stopped
  /// reading.
  bool owes_script_reply();
  /// True if elements may have to be pushed back for this client, or its socket still delivers some.
  bool holds_pops() { return !pops().empty() || lingers(); }
  /// The time since the last byte in either direction. 0 while the client waits for a reply or for messages.
  uint64_t idle_us();
  /// Closed, and nothing refers to it any more.
  bool finished() const { return closed_ && turns_ == 0 && outstanding() == 0 && !lingers(); }

  bool touched = false; ///< Is in the worker's list of sessions to pump.

private:
  void on_socket(client_loop::directions ready) override;
  /// Where clients may use TLS, their first byte says whether they do. @returns false while commands cannot be read.
  bool begin();
  bool shake_hands();
  void on_readable();
  /// @returns false if there is no more to read for now.
  bool read_once();
  /// Runs what may run of the input and then of `fresh`, which follows it. @returns whether anything was consumed.
  bool take_in(std::string_view fresh);
  size_t run_commands(std::string_view input);
  void count_input();
  /// Answers the commands that have not begun with one error, and then ends the connection.
  void drop_input(std::string_view error);
  /// A client that sends more than may_keep() allows before it reads a reply gets an error, instead of waiting for
  /// ever.
  void watch_for_deadlock();
  /// The time since the last read or write.
  uint64_t quiet_us(uint64_t now_us) const { return now_us - std::min(now_us, std::max(read_at_us_, written_at_us_)); }
  void look_at_backlog();
  void measure_backlog();
  bool may_read() const { return !eof_ && (wants_input() || may_keep()); }
  /// Many clients send all they have before they read a reply. Both sides would wait for ever. A blocked client is
  /// read too, so that its end is noticed.
  bool may_keep() const;
  void write();
  /// Is what is to be written the end of all that was asked, on a node that is drained?
  bool leaves_after_this();
  /// In its next turn, once, unless the connection is closed by then.
  void later(bool& waiting, void (client_socket::*go_on)());
  /// Replaces the previous call, if that is still pending.
  void after(std::chrono::milliseconds delay, void (client_socket::*go_on)());
  void await(client_loop::directions wanted);
  void check_end();
  /// Closes a blocked connection, unless an open attempt may still serve it.
  void close_blocked();
  bool lingers() const { return receipts_ && receipts_->lingers(); }

  worker& home_;
  const int socket_;
  std::unique_ptr<tls::socket> tls_;        // Null: the connection is not encrypted.
  std::unique_ptr<timer> timer_;            // For after().
  std::unique_ptr<receipt_watch> receipts_; // From the first pop on.
  int seconds_sent_away_ = 0;
  uint64_t read_at_us_, written_at_us_ = 0;
  bool begun_;         // It is known whether it is.
  std::string input_;  // Bytes read, but not consumed yet.
  size_t used_ = 0;    // ... of which these, at the front, are consumed.
  size_t counted_ = 0; // The input bytes that are included in client_counters.
  bool kept_ = false;  // They count as `kept`, and not as `unfinished`.
  bool eof_ = false;   // Nothing is read any more.
  bool closed_ = false;
  backlog backlog_;
  bool behind_ = false;   // It counts in client_counters::behind.
  bool refusing_ = false; // It counts in worker::refusing.
  client_loop::directions awaited_;
  bool pumping_ = false, reading_more_ = false; // Wait for its next turn:
  int turns_ = 0;                               // so many of them.
};

} // namespace crema::gateway::resp
