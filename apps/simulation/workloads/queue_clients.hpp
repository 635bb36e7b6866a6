// Producers and blocked consumers of queues in strong buckets. They come in bursts, so that pushes, timeouts and
// clients that hang up meet within milliseconds. Each group of queues has these keys:
//
//   a, b    lists for BLPOP, BRPOP, BLMOVE and LPOP
//   m       a list for BLMOVE only, so no fault excuses a loss
//   moved   the destination of BLMOVE
//   s       a stream for XREADGROUP, whose entries are never acknowledged and so stay pending
#pragma once

#include "apps/simulation/checkers/queue_ledger.hpp"
#include "apps/simulation/faults/faults.hpp"
#include "apps/simulation/workloads/simulated_poller.hpp"

#include <list>

namespace crema::simulation {

class queue_clients final : simulated_poller::observer {
public:
  /// @param pause_max the longest time between two bursts.
  queue_clients(world& w, random_stream random, sim_time pause_max);
  void start();
  /// Consumers without a timeout stay blocked.
  void stop();
  /// Checks, once the faults have healed, that no consumer is blocked beside an element: first as the queues are, and
  /// then after a push for each consumer. Runs the simulation, and ends all consumers. @returns false on a violation.
  bool serve_blocked();
  /// Reads what is left in all queues. These reads must succeed.
  void read_everything(const std::vector<size_t>& nodes);
  void check(const fault_log& faults, std::vector<violation>& out) const;

private:
  struct group {
    bucket_id bucket = 0;
    std::string tag;
    queue_ledger ledger{};
  };
  struct consumer {
    group* queues = nullptr;
    std::vector<std::string> keys;
    commands::arguments command;
    std::chrono::milliseconds timeout{};
    size_t node = 0;
    simulated_poller* poller = nullptr;
    sim_time began{};
    bool left = false;
    vnode_id where{};

    bool pops() const { return command.front().contains("POP"); }
    bool blocks() const { return command.front() != "LPOP"; }
  };

  group& group_of(bucket_id bucket, const std::string& name);
  void burst();
  void push(group& g, const std::string& key, uint64_t count, size_t node);
  void consume(group& g, char queue);
  /// @returns the number of the client, or 0 if the node does not run.
  uint64_t block(consumer x, size_t node);
  uint64_t block_for_ever(group& g, size_t node);
  void keep_one_blocked(group& g, uint64_t client);
  void leave(uint64_t client, bool is_noticed);
  bool dismiss(size_t node);
  /// The consumers that are connected to a member.
  std::map<uint64_t, consumer> still_blocked();
  bool nobody_waits_needlessly();
  std::string describe_consumer(uint64_t client, const consumer& x) const;
  bool advance(sim_time by) { return w_.run_until(w_.now() + by); }

  bool has_left(uint64_t client) override { return !consumers_.contains(client) || consumers_.at(client).left; }
  void begins_pop(uint64_t client) override;
  void attempted(uint64_t client, const commands::reply* told) override;
  void has_put_back(const simulated_poller& by, const commands::arguments& command) override;
  void ended(uint64_t client, const result<commands::reply>& outcome) override;

  world& w_;
  random_stream random_;
  sim_time pause_max_;
  std::vector<bucket_id> buckets_;
  std::map<std::string, group> groups_; // By their tags.
  std::list<simulated_poller> pollers_;
  std::map<size_t, simulated_poller*> poller_of_node_;
  std::map<uint64_t, consumer> consumers_; // Including those that have ended.
  std::set<uint64_t> blocked_;
  struct visit {
    const simulated_poller* poller = nullptr;
    bool is_put_back = false;
  };
  std::map<std::string, std::vector<visit>> pollers_of_; // By element, in the order in which it has reached them.
  uint64_t elements_ = 0;
  bool stopped_ = false;
};

} // namespace crema::simulation
