// Into which buckets of a cluster a backup goes, and what these have to be like. The cluster may have another number of
// nodes than the one that was backed up.
#pragma once

#include "apps/backup/point.hpp"

#include <nlohmann/json.hpp>

#include <set>
#include <string>
#include <vector>

namespace crema::cli {

struct restore_step {
  const saved_bucket* saved = nullptr;
  std::string into;           ///< The name of the bucket.
  nlohmann::json create;      ///< What create-bucket takes; null: the bucket is there.
  std::string note;           ///< What is not as it was; empty: nothing.
  uint64_t db = 0;            ///< The bucket's number in the cluster.
  uint64_t shards = 0;        ///< Not 0: the bucket is sharded into so many partitions before it gets its keys.
  uint64_t extra_keys = 0;    ///< The keys that --exact removes, once they are counted.
  uint64_t absent_budget = 0; ///< The maxmemory in the backup, if the bucket is there and has none.

  bool is_strong() const;
};

struct restore_plan {
  std::vector<restore_step> steps;
  std::vector<std::string> refusals;    ///< With a cure each. Nothing may be done if there are any.
  std::set<std::string> sharing_budget; ///< The buckets of the cluster to which the maxmemory of `crema serve` applies.
};

struct restore_choice {
  std::string bucket;              ///< Only this one; empty: all.
  std::string into;                ///< Another name or db for it; empty: its own name.
  std::set<uint64_t> dbs_of_users; ///< A bucket that needs another db avoids these, to which users have rights.
};

/// @param topology as KV.TOPOLOGY SHOW tells it. @param status as KV.STATUS tells it.
restore_plan plan_restore(const backup_point& point, const nlohmann::json& topology, const nlohmann::json& status,
                          const restore_choice& chosen);

} // namespace crema::cli
