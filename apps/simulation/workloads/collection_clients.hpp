// Clients that work on collections and large strings in strong buckets. They come in bursts of concurrent transactions
// on one group of two keys, through any nodes. collection_history.hpp says how their replies are checked.
#pragma once

#include "apps/simulation/checkers/collection_history.hpp"
#include "apps/simulation/faults/faults.hpp"
#include "apps/simulation/workloads/collection_commands.hpp"

namespace crema::simulation {

class collection_clients {
public:
  /// @param pause_max the longest time between two bursts.
  collection_clients(world& w, random_stream random, sim_time pause_max);
  void start();
  void stop() { stopped_ = true; }
  /// Reads every key and every journal. These reads must succeed.
  void read_everything(const std::vector<size_t>& nodes);
  void check(const fault_log& faults, std::vector<violation>& out) const;

private:
  struct group {
    bucket_id bucket;
    std::string tag;
    collection_commands draw;
    std::set<std::string> mistyped{}; // Keys that SET has made strings. The next change deletes them.
  };

  group& some_group();
  void change(group& g);
  void read(group& g);
  /// @param journal_command APPEND without its value, STRLEN or GET.
  void send(group& g, size_t node, const std::string& journal_command, std::vector<std::vector<std::string>> all);
  std::string name_of_node(size_t node) const { return w_.cluster().nodes[node].name; }

  world& w_;
  random_stream random_;
  sim_time pause_max_;
  std::vector<bucket_id> buckets_;
  std::map<std::pair<bucket_id, std::string>, group> groups_;
  std::vector<collection_step> steps_;
  std::vector<bucket_id> buckets_of_steps_;
  bool stopped_ = false;
};

} // namespace crema::simulation
