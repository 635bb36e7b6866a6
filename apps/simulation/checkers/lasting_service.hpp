// Checks that after a lasting fault, whatever the running nodes could serve is served again without an operator.
//
// The input is what the simulated nodes and disks hold just after the fault, and the promises are those of docs/guide.
// They are derived once, so nothing that the cluster does afterwards can take one back. Nodes cannot look at a disk
// that is away, so a promise never relies on a write that might be only there.
#pragma once

#include "protocol/ring/bucket.hpp"

#include <set>
#include <string>
#include <vector>

namespace crema::simulation::lasting {

struct node_facts {
  enum class standing : uint8_t { outside, joining, member, leaving, removed };
  standing is = standing::member;
  std::string zone{};
  bool is_able = true; ///< It runs at full speed, and reaches the other able nodes.
  bool has_room = true;
  bool has_new_disk = false; ///< It has lost its disk, and no majority has had the time to admit the new one.
  bool is_replaced = false;  ///< It has been away since the others took over its vote and its partitions.
};

/// The owners of a partition, and how many of them a read and a write need.
struct replica_set {
  std::vector<size_t> nodes;
  size_t r = 1, w = 1;
};

struct partition_facts {
  std::string name;
  bool has_primary = false;
  bool is_per_zone = false;      ///< The bucket has n_per_zone.
  std::vector<replica_set> sets; ///< The owners. While the partition moves, also the next or the former ones.
  std::set<size_t> harmed{};     ///< A fault has taken acknowledged writes from the disks of these nodes.
  std::set<size_t> behind{};     ///< These nodes were away or full, and have not had the chance to catch up.
};

struct situation {
  enum class job_kind : uint8_t { none, admission, of_operator };
  std::vector<node_facts> nodes;
  std::vector<partition_facts> partitions;
  job_kind job = job_kind::none;
};

struct partition_promise {
  bool reads = false, writes = false;
  bool catches_up = false; ///< Each able owner with room gets what it lacks.
  size_t copies = 0;       ///< So many able owners hold the acknowledged writes.
};

struct promises {
  std::vector<partition_promise> partitions; ///< In the order of the situation.
  bool job_ends = false;
};

/// The observed results of requests to a partition, and its stored copies. An empty error means success.
struct partition_outcome {
  std::string read_error{}, write_error{};
  size_t copies = 0;
};

bool has_majority(const std::vector<node_facts>& nodes);
/// @pre vacating is on.
promises promises_in(const situation& s);
/// The first promise that is not kept, in words. Empty: all are kept.
std::string broken_promise(const situation& s, const promises& due, const std::vector<partition_outcome>& seen,
                           bool job_has_ended);

} // namespace crema::simulation::lasting
