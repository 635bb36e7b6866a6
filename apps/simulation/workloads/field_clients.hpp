// Clients that set, extend, persist and delete hash fields in strong buckets, and read just after a deadline.
#pragma once

#include "apps/simulation/checkers/field_ledger.hpp"
#include "apps/simulation/workloads/lock_clients.hpp"

namespace crema::simulation {

class field_clients {
public:
  /// There is one client for each of strong_buckets() with fsync.
  field_clients(world& w, random_stream random, lock_clients::hooks h) : w_(w), random_(random), hooks_(std::move(h)) {}
  /// Most runs begin later, so that faults also strike while the members agree on the format.
  void start(sim_time duration);
  void stop() { stopped_ = true; }

private:
  struct client {
    bucket_id bucket = 0;
    field_ledger ledger{};
    std::set<sim_time> reads_due{};
  };
  using replies = std::vector<commands::reply>;

  void go_on(client& c);
  /// 0: no expiry.
  std::chrono::milliseconds draw_ttl();
  void add_fields(client& c);
  void change_field(client& c);
  /// Runs a command that gives the fields this time to live, and notes their deadline.
  void write(client& c, commands::arguments command, const std::vector<std::string>& fields,
             std::chrono::milliseconds ttl);
  void read(client& c);
  /// Calls `then` if there are replies, and then goes on.
  void send(client& c, std::vector<commands::arguments> all, std::function<void(const replies&)> then);

  world& w_;
  random_stream random_;
  lock_clients::hooks hooks_;
  std::list<client> clients_;
  uint64_t names_ = 0;
  bool stopped_ = false;
};

} // namespace crema::simulation
