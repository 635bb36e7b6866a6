// Client-side caching for the connections of one thread (docs/internals/clients.md): which of them have read which
// keys, and the invalidations on their way to them.
//
// An invalidation is held until the commands that were in flight at its arrival have been answered. One of them may
// have read the old value, and the client would cache that value if it came later.
#pragma once

#include "gateway/context/tracking.hpp"
#include "gateway/resp/timer.hpp"
#include "protocol/clients/recent_changes.hpp"
#include "protocol/clients/tracking_table.hpp"

#include <array>
#include <deque>
#include <mutex>
#include <unordered_map>

namespace crema::gateway::resp {

class client_socket;
class worker;

class key_tracker {
public:
  explicit key_tracker(worker& home);

  /// Thread-safe.
  void deliver(const std::shared_ptr<const tracking_news>& news);

  // On the worker's thread:
  void add(client_socket& s);
  void remove(client_socket& s);
  /// The tracking options of the client have changed.
  void follow_options(client_socket& s);
  /// Tells a tracking client to drop its cache, and reports no more changes of the keys that it has read so far.
  void forget_reads(client_socket& s);
  // These three are as in request_port.
  void track_key(uint64_t client, std::string_view key);
  uint64_t mark_changes() { return recent_.mark(); }
  void track_finished(uint64_t client, const finished_reads& reads);
  /// Call it between reading commands and running them. A command that was sent after a write had been acknowledged is
  /// then answered after the invalidations of that write.
  void catch_up() {
    if (has_news_)
      take_news();
  }
  /// Commands of the client may have been answered.
  void on_progress(client_socket& s) {
    if (!held_.empty())
      release(s);
  }
  void stop() { timer_.cancel(); }

private:
  struct tracker {
    client_socket* socket = nullptr;
    size_t prefixes = 0;
    bool is_empty = false; // The client was told to drop everything, and has not read since.
  };
  struct held_invalidation {
    uint64_t until = 0; // Earlier sequence numbers have to be answered first.
    uint64_t tick = 0;
    invalidation what;
  };
  struct backlog {
    std::deque<held_invalidation> messages;
    size_t bytes = 0;
  };

  void take_news();
  void on_changes(const std::vector<protocol::key_change>& changes);
  void broadcast(client_socket& s, const std::vector<protocol::key_change>& changes);
  void invalidate_key(const std::string& key, uint64_t spared);
  void invalidate_everything();
  void send(client_socket& s, invalidation x);
  void release(client_socket& s);
  void emit(client_socket& s, invalidation x);
  void break_redirect(client_socket& s);
  void want_turn();
  void turn();
  void want_tick();
  void show_totals();

  worker& home_;
  timer timer_;
  bool ticks_ = false, turn_is_posted_ = false;
  uint64_t tick_ = 0;

  std::mutex mutex_; // For the next two.
  std::vector<std::shared_ptr<const tracking_news>> inbox_;
  size_t inbox_bytes_ = 0;
  std::atomic<bool> has_news_{false}, has_trackers_{false};

  // All by client id.
  std::unordered_map<uint64_t, client_socket*> sockets_;
  std::map<uint64_t, tracker> trackers_;
  std::set<uint64_t> broadcast_;
  std::map<uint64_t, backlog> held_;
  std::map<uint64_t, bool> touched_; // They are written to in the next turn; true: and then closed.
  protocol::tracking_table table_;
  protocol::recent_changes recent_;
  size_t prefixes_ = 0;
  std::array<size_t, 3> shown_{}; // This thread's part of the node's keys, items and prefixes.
};

} // namespace crema::gateway::resp
