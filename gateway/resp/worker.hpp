// Connections of clients that one thread serves, and their requests in flight.
//
// What all its connections ask for in one turn of the loop travels to the backend as one batch; replies come back by
// batches too, one wake-up each at most, and every connection they concern is written to once.
#pragma once

#include "gateway/connection/connection.hpp"
#include "gateway/resp/blocking_adapter.hpp"
#include "gateway/resp/client_thread.hpp"
#include "gateway/resp/key_tracker.hpp"
#include "gateway/resp/open_sockets.hpp"
#include "gateway/resp/operator_seats.hpp"
#include "gateway/resp/undelivered_messages.hpp"
#include "gateway/resp/window.hpp"

#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/tcp.hpp>

#include <array>
#include <atomic>
#include <deque>
#include <future>
#include <map>
#include <memory>
#include <mutex>
#include <unordered_map>
#include <vector>

namespace crema::gateway::resp {

class client_socket;
class worker;

/// Where the backend's replies arrive, from any thread. Outlives its worker as long as the backend holds on to it.
class inbox : public reply_sink {
public:
  explicit inbox(worker& owner) : owner_(&owner) {}
  void deliver(std::vector<client_reply> replies) override;
  void check_client(uint64_t request, const std::function<void()>& on_gone) override;
  /// Drops everything from now on.
  void detach();
  /// The batches that have arrived since the last call.
  void take(std::vector<std::vector<client_reply>>& batches);

private:
  std::mutex mutex_;
  worker* owner_;
  std::vector<std::vector<client_reply>> arrived_;
};

class worker : public request_port {
public:
  /// @param clock runs on a thread of its own (timer.hpp).
  /// @param index among the threads of the gateway.
  worker(environment& env, client_backend& backend, size_t index, boost::asio::io_context& clock);
  ~worker() override;
  worker(const worker&) = delete;
  worker& operator=(const worker&) = delete;

  void start();
  /// Lets commands in flight finish, for `grace` at most, then closes all connections. Pops are waited for until
  /// their elements have been sent or pushed back.
  void stop(std::chrono::milliseconds grace);
  /// Waits until that is done.
  void join();

  /// Runs it on the worker's thread, unless that has stopped by then. It waits while environment::doubts_users(),
  /// because it may pass a message or an element to a client. Thread-safe.
  void post(std::function<void()> what);
  /// Of a connection that was just accepted. Thread-safe.
  void adopt_later(boost::asio::ip::tcp::socket socket, client_info info);
  /// environment::drained() has changed. Thread-safe.
  void drained();
  /// environment::ready() has become true, or doubts_users() false. Thread-safe.
  void ready();
  /// Posts a probe to the thread. @returns false if the thread has not run the previous one yet. Thread-safe.
  bool probe();
  open_sockets& sockets() { return sockets_; }

  /// Ends those of these connections that are its own. Thread-safe.
  void close_clients(const std::vector<uint64_t>& ids);
  /// As server_hooks::unblock_client, if the connection is its own. Thread-safe.
  void unblock_client(uint64_t id, const commands::reply& last);
  /// As server_hooks::follow_pause, for its own connections. Thread-safe.
  void follow_pause(uint64_t spared, std::function<void()> then);
  /// As gateway::await_revoked_writes(), for its own connections. Thread-safe.
  void await_revoked_writes(std::function<void()> then);
  /// To those of its connections that have said MONITOR. Thread-safe.
  void tell_monitors(const std::shared_ptr<const std::string>& line);

  /// To those of its connections that listen to the channel. Thread-safe.
  void tell_listeners(const std::shared_ptr<const published>& x);

  // On the worker's thread:
  client_loop& loop() { return loop_; }
  boost::asio::io_context& clock() { return clock_; }
  void destroy(client_socket& s);
  /// A connection has been closed; its session may live on until its requests are answered.
  void closed(client_socket& s);
  void on_arrived();
  /// Applies changed users to all connections, unless that has been done. It may destroy connections.
  void follow_users();
  /// Enforces environment::idle_timeout_s, now and every second while it is set.
  void close_idle_clients();
  /// The connection that waits for this request; null: none does.
  client_socket* client_of(uint64_t request) const;
  blocking_adapter& poller() { return poller_; }
  /// Ends a stopping worker that has nothing left to deliver or push back.
  void end_if_settled();
  key_tracker& tracking() { return tracking_; }
  /// Adds a request that has its id to the next batch.
  void send(client_request&& request);
  /// Passes a reply to its connection in a later turn.
  void deliver(client_reply reply);
  /// Room to read into, shared by all connections: an idle connection holds no buffer.
  std::array<char, 65536>& read_buffer() { return read_buffer_; }
  statistics& stats() { return stats_; }
  environment& env() { return env_; }
  void look_at_clock() { stats_.look_at_clock(env_.steady_us()); }

  void submit(reply_address from, client_request&& request) override;
  void ask(reply_address from, node_request request) override;
  void watch_commands(connection& who, bool on) override;
  void listen(connection& who, subscription kind, const std::string& name, bool on) override;
  void send_to_channel(std::string channel, std::string text, bool sharded) override;
  std::vector<undelivered_messages::message> take_undelivered(uint64_t client) override {
    return undelivered_.take_for(client);
  }
  void follow_tracking(connection& who) override;
  void track_key(uint64_t client, std::string_view key) override { tracking_.track_key(client, key); }
  uint64_t mark_changes() override { return tracking_.mark_changes(); }
  void track_finished(uint64_t client, const finished_reads& reads) override {
    tracking_.track_finished(client, reads);
  }
  size_t window() const override { return window_of(in_flight_ - poller_.size(), refusing); }

  size_t refusing = 0; ///< Its sessions that are behind, and have refused commands lately.

private:
  /// A request in flight. Its id is (generation, index), so that a reply that comes twice finds nobody.
  struct slot {
    reply_address from;
    uint32_t generation = 0;
    uint32_t next_free = 0;
  };
  /// A pause or a change of users that waits for writes in flight.
  struct write_wait {
    std::function<bool()> is_over;
    std::function<void()> then;
  };
  static constexpr uint32_t no_slot = UINT32_MAX;

  void adopt(int socket, client_info info);
  uint64_t new_id(reply_address from);
  void remind(uint64_t id);
  void run_step();
  void pass_reply(client_reply&& reply);
  void flush();
  void begin_drain(std::chrono::milliseconds grace);
  void end_revoked_waits(client_socket& s);
  void send_idle_away();
  void review_paused();
  void poll_write_waits();
  /// Does it with every connection, and forgets those that are finished then.
  template <class F>
  void for_each_session(F what);
  void send_away(client_socket& s);
  using listeners = std::map<std::string, std::vector<client_socket*>, std::less<>>;
  void pass_on(const published& x, const by_subscription<listeners>& to);
  void close_after(std::chrono::milliseconds grace);
  void end();

  environment& env_;
  client_backend& backend_;
  statistics& stats_;
  boost::asio::io_context& clock_;
  std::optional<client_thread> own_; // Unless options::loop is given.
  client_loop& loop_;
  std::shared_ptr<bool> stopped_ = std::make_shared<bool>(false); // Looked at on the thread, also by what comes later.
  std::promise<void> end_;
  std::future<void> ended_; // Once it has been started.
  timer grace_timer_{clock_, loop_};
  timer idle_timer_{clock_, loop_}; // While the node is drained.
  timer timeout_timer_{clock_, loop_};
  timer reminder_timer_{clock_, loop_};
  std::vector<uint64_t> reminders_;                       // The ids of the replies that are due then.
  std::deque<std::pair<uint64_t, stepped_work>> stepped_; // With the ids of their replies.
  timer step_timer_{clock_, loop_};
  timer pause_timer_{clock_, loop_}, writes_timer_{clock_, loop_};
  std::vector<write_wait> write_waits_;
  /// The connections that were writing when their rights changed, each with its next sequence number at that time.
  std::unordered_map<client_socket*, uint64_t> revoked_;
  operator_seats seats_{clock_, loop_, [this](client_socket& s) { send_away(s); }};
  std::shared_ptr<inbox> inbox_ = std::make_shared<inbox>(*this);
  blocking_adapter poller_{*this};
  key_tracker tracking_{*this};
  std::vector<std::function<void()>> held_; // Posted while the users were in doubt.
  bool draining_ = false;
  uint64_t users_version_ = 0;
  size_t open_ = 0; // Connections.
  open_sockets sockets_;
  std::atomic<bool> is_probed_{false};

  std::unordered_map<client_socket*, std::unique_ptr<client_socket>> sessions_;
  std::vector<slot> slots_;
  uint32_t free_slot_ = no_slot;
  size_t in_flight_ = 0;
  std::vector<client_request> outgoing_;
  size_t last_batch_ = 0;
  bool flush_posted_ = false;
  std::vector<std::vector<client_reply>> batches_; // Reused.
  std::vector<client_socket*> monitors_;
  std::atomic<bool> has_monitors_{false};
  by_subscription<listeners> listeners_, sentinel_listeners_;
  std::atomic<bool> has_listeners_{false};
  undelivered_messages undelivered_;    // For `listeners_`.
  std::vector<client_socket*> touched_; // By the replies being handled.
  std::array<char, 65536> read_buffer_;
};

} // namespace crema::gateway::resp
