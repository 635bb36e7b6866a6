// Catch-up and refill of this node's vnodes: ask a peer's replica for a page, hand it to our own, ask for the next. One
// page is under way per session, and the sessions of one source share a window (protocol/sync/page_sizes.hpp). A
// session that fails is forgotten; the planner names its task again.
//
//   catch-up   our clock ──▶ [page from the peer ──▶ applied here, new clock ──▶] ... until nothing is missing
//   refill     begin ──▶ data pages ──▶ log pages ──▶ what changed meanwhile, until one page has it all
#pragma once

#include "actors/handoff/sync_rounds.hpp"
#include "protocol/link/copy_window.hpp"

#include <deque>
#include <set>

namespace crema {

struct sync_session;

class sync_sessions {
public:
  static constexpr size_t sessions_max = 8; ///< Catch-ups and refills at once, if their sources are near.
  /// Refills among these sessions. The rest is left to catch-ups, which a long queue of refills must not starve.
  static constexpr protocol::tunable<size_t> refills_max{6, 1, 3, protocol::limit_kind::overload};
  static constexpr protocol::tunable<size_t> fill_tries_max{15, 1, 3};
  static constexpr std::chrono::seconds fill_retry_after{1};
  /// A catch-up page is a quarter of a refill page, because each of its keys is looked up. At a reduced pace, pages
  /// shrink to keep `pages_per_s`, so that a client request waits less behind one.
  static constexpr uint32_t page_bytes_part = 4, pages_per_s = 256, page_bytes_least = 4 * 1024;
  /// A page is given up after this, even if its source has answered no probe.
  static constexpr std::chrono::seconds page_timeout_max{600};
  static constexpr std::chrono::seconds stuck_memory{60}; ///< How long a stuck page limits a source to one session.

  sync_sessions(sync_context& context, sync_rounds& rounds) : ctx_(context), rounds_(rounds) {}

  /// Replaces the tasks that wait, and starts as many as there is room for.
  void start(const std::vector<protocol::refill_task>& refills, const std::vector<protocol::catch_up_task>& catch_ups);
  /// Lets vnodes that had a session have another, and speeds up the refills that writers outrun.
  void begin_round();
  /// The ring has changed. The next plan names the refills that are still wanted.
  void forget_due_refills() { refills_due_.clear(); }
  /// Finds out whether the pages that are long overdue were lost.
  void probe_stuck();
  void stop_waiting_for(node_id peer);
  /// Logs one line for each source of refills, once no more follow.
  void tell_refills();
  void log_progress() const;

  bool running() const { return !sessions_.empty(); }
  bool refilling() const { return !refilling_.empty(); }
  /// A page is stuck if its source has not answered within sync_context::page_timeout.
  bool has_stuck_page() const;
  void count(std::map<std::string, uint64_t>& counters) const;

private:
  using session_ptr = std::shared_ptr<sync_session>;
  /// Sends the request for a page of this size.
  using ask_fn = std::function<void(uint32_t bytes_max)>;
  struct page_source {
    std::shared_ptr<protocol::copy_window> window;
    std::deque<std::pair<session_ptr, ask_fn>> queued; // These sessions wait for room in the window.
    size_t oversize = 0;                               // The recent size of pages whose single key exceeded the limit.
  };
  page_source& source_of(node_id node);
  void ask_in_turn(const session_ptr& s, size_t usual_bytes, ask_fn ask);
  void ask_queued(node_id from);
  void confirm_page(sync_session& s, size_t bytes);
  void leave_window(sync_session& s);
  void finish(const session_ptr& s, const std::string& error);
  void give_up_or_wait(const session_ptr& s, const std::string& why);
  void no_answer(const session_ptr& s, const std::string& why);
  void probe(const session_ptr& s);
  void mark_stuck(const session_ptr& s);
  template <class Reply, class Request, class Next>
  void step(const session_ptr& s, node_id to, Request request, const Next& next);
  uint32_t catch_up_bytes(const sync_session& s, const std::string& clock);
  void fetch_page(const session_ptr& s, const std::string& clock);
  void after_part(const session_ptr& s, const fill_page& page);
  void store_page(const session_ptr& s, page_message page);
  void hold_page(const session_ptr& s, page_message page);
  void store_part(const session_ptr& s, const fill_page& page);
  void fetch_part(const session_ptr& s);
  bool is_busy(node_id from) const;
  session_ptr open_session(vnode_id vnode, node_id from);
  void start_catch_up(const protocol::catch_up_task& task);
  void start_refill(const protocol::refill_task& task);
  void start_sessions();

  sync_context& ctx_;
  sync_rounds& rounds_;
  std::deque<protocol::refill_task> refills_due_;
  std::deque<protocol::catch_up_task> catch_ups_due_;
  std::map<vnode_id, session_ptr> sessions_;
  std::map<node_id, page_source> sources_;
  std::set<vnode_id> refilling_;
  std::set<vnode_id> resting_;              // These had a session in this round.
  std::map<node_id, size_t> refilled_from_; // Finished refills that are not logged yet, by source.
  bool has_repaired_ = false;               // A refill in refilled_from_ has copied keys outside a topology change.
  uint64_t refills_seen_ = 0;               // refills_done_ at the last tick.
  uint64_t catch_ups_ = 0, refills_ = 0, refills_done_ = 0, sessions_failed_ = 0;
  uint64_t bytes_caught_up_ = 0, bytes_handed_over_ = 0, bytes_refilled_ = 0;
};

} // namespace crema
