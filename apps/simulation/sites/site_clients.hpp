// Clients that write through one node and read through another at once: in the same zone, or with their session across
// a cut. Each key is written for a few seconds only, so no later write hides a lost write or a revived key.
#pragma once

#include "apps/simulation/workloads/client_connection.hpp"
#include "apps/simulation/workloads/workload.hpp"

#include <deque>

namespace crema::simulation {

class site_clients {
public:
  site_clients(world& w, history& h, random_stream random, workload::options opts)
      : w_(w), h_(h), random_(random), options_(std::move(opts)) {}

  void start();
  void stop() { stopped_ = true; }
  /// While this is set, a failed request with local quorums is a violation, unless it waits for its session's past.
  void expect_local_service(bool expected) { expects_service_ = expected; }
  /// A new session writes a new key in each leaderless partition that one of these nodes owns, through that node.
  /// @param is_local asks for local quorums in all buckets that allow them, also in read_probes().
  void write_probes(const std::vector<size_t>& nodes, bool is_local = false);
  /// The session of the last write_probes() takes its token to each of these nodes, and reads all its keys there.
  void read_probes(const std::vector<size_t>& nodes);
  /// Reads each key from all owners. These reads must succeed.
  void read_everything();

private:
  struct visitor {
    client_connection connection;
    std::vector<std::pair<bucket_id, std::string>> written{};
    bool is_local = false;
  };

  visitor& add_visitor();
  bool has_ended() const;
  client_request new_write(visitor& c, const protocol::bucket& b, std::string key, bool removes);
  void write_later(visitor& c);
  void write(visitor& c, const protocol::bucket& b);
  void read(visitor& c, uint64_t count);
  void send(visitor& c, client_request r, const std::function<void()>& then);

  world& w_;
  history& h_;
  random_stream random_;
  workload::options options_;
  std::deque<visitor> clients_; // Callbacks refer to them, so they must not move.
  uint64_t writes_ = 0;
  bool stopped_ = false, expects_service_ = false;
};

} // namespace crema::simulation
