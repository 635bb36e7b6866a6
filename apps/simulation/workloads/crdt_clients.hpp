// The clients of crdt buckets. They come in bursts, in which several of them use one key at different nodes. A key
// lasts for a minute and gets the commands of one type, or of all types. Some bursts also begin a story
// (crdt_stories.hpp).
#pragma once

#include "apps/simulation/workloads/crdt_stories.hpp"
#include "apps/simulation/workloads/workload.hpp"

#include <deque>

namespace crema::simulation {

class crdt_clients {
public:
  crdt_clients(world& w, history& h, random_stream random, const workload::options& opts);
  void start();
  void stop() {
    stopped_ = true;
    stories_.stop();
  }
  /// Reads each key from all its owners. These reads must succeed.
  void read_everything();

private:
  struct target {
    bucket_id bucket;
    std::string key;
    size_t mix;
  };

  void burst();
  void send(client_connection& client, const target& at, uint64_t count);
  client_request random_read(const target& at);
  client_request random_write(const target& at);
  std::string argument_for(std::string_view placeholder);

  world& w_;
  history& h_;
  random_stream random_;
  uint64_t operations_max_;
  std::deque<client_connection> clients_;
  std::vector<size_t> mixes_; // Each run uses few, so that its keys are busy.
  std::set<std::pair<bucket_id, std::string>> used_;
  crdt_stories stories_;
  int64_t numbers_ = 0;
  bool stopped_ = false;
};

} // namespace crema::simulation
