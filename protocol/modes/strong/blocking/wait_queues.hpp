// The clients that are blocked on the keys of one partition, as its primary knows them. The queues live in memory only:
// after a failover the pollers register their clients again, with their old tickets.
//
// The primary never pops for a client. When a key changes, it tries the waiting commands on a scratch keyspace, oldest
// first, and sends an offer to each client that would be served. The client's poller then runs the command again.
//
// Invariants:
//   * Nothing here changes a key, so losing any of it can delay a client but never lose an element.
//   * While a key has open offers, no younger client's attempt on that key runs, and no further offers are made for it.
#pragma once

#include "base/lease_clock.hpp"
#include "base/tunable.hpp"
#include "protocol/modes/strong/asked.hpp"
#include "protocol/modes/strong/blocking/wait_orders.hpp"
#include "protocol/modes/strong/request_budget.hpp"

#include <deque>
#include <map>
#include <set>

namespace crema::protocol::strong {

/// Bounds the trial runs of one call of make_offers(). The client whose trial it ends gets an offer.
class offer_budget final : public request_budget {
public:
  static constexpr tunable<uint64_t> units_max{5'000'000, 500, 5000};

  offer_budget() : request_budget(units_max()) {}
  bool is_spent() const { return spent() >= units_max(); }

private:
  void on_work(uint64_t /*units*/) override {
    if (is_spent())
      throw commands::request_aborted{};
  }
};

class wait_queues {
public:
  /// A poll is answered after this time at the latest, well before its coordinator gives up.
  static constexpr tunable_time poll_held{std::chrono::seconds{3}, 100, 1000};
  /// A poller that leaves an offer open for this long is passed over until it polls again.
  static constexpr tunable_time offer_open_max{std::chrono::milliseconds{500}, 5, 200};
  static constexpr tunable_time reply_held_max{std::chrono::milliseconds{50}, 1, 20};
  /// The clients of a poller that has not been heard for this long are forgotten.
  static constexpr tunable_time poller_kept{std::chrono::seconds{15}, 1200, 3000};

  /// @param term of the primary. @param counter counts the tickets and generations that this replica has given.
  wait_queues(uint64_t term, uint64_t& counter) : term_(term), counter_(counter) {}
  bool empty() const { return pollers_.empty() && holds_.empty() && answers_.empty(); }

  /// True while older clients have open offers for the keys of an attempt. take_released() then returns its id later.
  bool has_to_wait(const wait_ticket& ticket, const arguments& args, request_id attempt);
  /// The youngest of the older clients that have an open offer for the key.
  std::optional<wait_ticket> older_offer(const wait_ticket& ticket, const std::string& key) const;
  bool has_offer(const wait_ticket& ticket) const {
    auto x = waiters_.find(ticket);
    return x != waiters_.end() && x->second.offered;
  }
  /// An order behind that of every waiter, also of those that got theirs from another partition.
  uint64_t next_order();
  std::vector<request_id> take_released();
  /// An attempt has found nothing. The client keeps its place, or gets one.
  wait_registration enter(wait_ticket ticket, const arguments& command, commands::blocked_on wait, node_id node,
                          lease_instant now);
  /// The client was served, or waits no longer.
  void leave(const wait_ticket& ticket);
  void poll(const wait_order& order, asker from, lease_instant now);

  void on_changed(const std::string& key) {
    if (auto queue = queues_.find(key); queue != queues_.end()) {
      queue->second.changed_at = ++changes_;
      changed_.insert(key);
    }
  }
  void on_flushed() {
    for (const auto& queue : queues_)
      on_changed(queue.first);
  }
  /// Makes the offers that changes allow, as far as the budget of `scratch` goes. The next call makes the others.
  /// @param writer if not null, the answer to the request that has made the
  /// changes. It is held until the offers are claimed, so that the writer's next command sees what it would in Redis.
  /// @returns whether that answer is held.
  bool make_offers(const std::function<keyspace()>& scratch, const offer_budget& budget, answer* writer,
                   lease_instant now);
  void on_unlinked(node_id node);
  void on_time(lease_instant now);

  /// The answers to polls, which wait for no commit.
  std::vector<answer> take_answers() { return std::exchange(answers_, {}); }
  bool has_answers() const { return !answers_.empty(); }
  /// The answers of writers that are held no longer.
  std::vector<answer> take_writers(lease_instant now);

private:
  struct waiter {
    arguments command;
    commands::blocked_on wait;
    uint64_t tried_at = 0; // The command finds nothing unless one of its keys has changed after this.
    std::optional<lease_instant> offered{};
    std::vector<request_id> behind{}; // These attempts wait for this offer.
  };
  struct key_queue {
    std::set<wait_ticket> waiting, offered;
    size_t ending_on_removal = 0;
    uint64_t changed_at = 0;
  };
  struct poller {
    std::string generation; // Changes when the primary forgets the poller's clients.
    node_id node{};
    lease_instant heard{};
    std::optional<asker> poll{};
    bool silent = false;
    std::vector<uint64_t> wakes{};
    std::map<uint64_t, uint64_t> orders{}; // By client.
  };
  struct held_reply {
    answer reply;
    std::set<wait_ticket> open;
    lease_instant until;
    bool inherits = false; // One of its offers was just claimed. It also waits for the offers which that claim causes.
  };

  poller& poller_of(uint64_t id, node_id node, lease_instant now);
  void answer_poll(poller& x);
  void silence(uint64_t id, poller& x);
  void close_offer(const wait_ticket& ticket, waiter& x);
  std::vector<wait_ticket> servable(const std::string& key, const key_queue& queue, keyspace& scratch);

  uint64_t term_;
  uint64_t& counter_;
  uint64_t last_order_ = 0;
  uint64_t changes_ = 0; // Counts the changes of keys that have waiters.
  std::map<uint64_t, poller> pollers_;
  std::map<wait_ticket, waiter> waiters_;
  std::map<std::string, key_queue> queues_;
  std::set<std::string> changed_; // Keys with waiters that have to be looked at.
  std::set<std::string> claimed_; // The keys of the offers that were closed since the last make_offers().
  std::deque<std::pair<lease_instant, wait_ticket>> offers_; // In the order in which they were made; some are closed.
  std::vector<request_id> released_;
  std::map<std::string, std::vector<request_id>> newcomers_; // These attempts wait until their key has no offer.
  std::set<std::string> closed_;                             // The keys of newcomers_ for which an offer has closed.
  std::vector<held_reply> holds_;
  std::vector<answer> answers_;
};

} // namespace crema::protocol::strong
