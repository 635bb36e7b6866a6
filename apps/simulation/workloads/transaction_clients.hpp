// Clients whose requests cross the partitions of the sharded bucket, beside requests for one key, listings and backup
// cuts. They come in bursts on one group of keys (transaction_commands.hpp), which changes every few seconds. In
// half of the groups, some transactions are scripts that leave all but one of their keys undeclared.
#pragma once

#include "apps/simulation/faults/faults.hpp"
#include "apps/simulation/workloads/transaction_commands.hpp"

namespace crema::simulation {

class transaction_clients {
public:
  /// @param pause_max the longest time between two bursts.
  transaction_clients(world& w, random_stream random, sim_time pause_max);
  void start();
  void stop() { stopped_ = true; }
  /// Checks, once the faults have healed, that many conflicting requests all succeed while other clients keep their
  /// keys busy. Runs the simulation. @returns false on a violation.
  bool contend();
  /// Reads the final values. Runs the simulation. @returns false on a violation.
  bool read_everything();
  void check(const fault_log& faults, std::vector<violation>& out) const;

private:
  using outcome = result<commands::reply>;
  using done_fn = std::function<void(size_t number, const outcome&)>;

  void act();
  void crowd();
  void write_and_look();
  void watch_and_write();
  void list(const std::string& created);
  void read_as_range(size_t node, const std::string& name);
  void cut();
  void list_cut();
  void list_snapshot(size_t node, size_t number, const std::string& name, const std::string& id);
  void chase_next();
  void overtake(size_t slow, const std::string& group, char letter);
  void keep_busy(const std::function<std::vector<commands::arguments>()>& next);
  void send(size_t node, std::vector<commands::arguments> all, const done_fn& done = {},
            std::vector<protocol::strong::watched_key> watched = {});
  /// @returns the number of the new request.
  size_t invoke(size_t node, const std::string& text);
  void note_reply(size_t number, const protocol::strong::request& sent, const outcome& told);
  void require_success(const char* rule, size_t number, const outcome& told);
  /// Its commands belong to the request that is invoked next.
  transaction_commands draw() { return {random_, groups_.back(), history_.requests.size()}; }
  void begin_group();
  char any_letter() { return checked_letters[random_.below(checked_letters.size())]; }
  size_t any_member();
  partition_id partition_of(const std::string& key) const;

  world& w_;
  random_stream random_;
  sim_time pause_max_;
  bool stopped_;
  std::vector<std::string> groups_;
  uint64_t scripts_in_4_ = 0; // The share of the last group's transactions that are sent as scripts.
  size_t contenders_ = 0;     // The open requests of contend().
  serial_history history_;
};

} // namespace crema::simulation
