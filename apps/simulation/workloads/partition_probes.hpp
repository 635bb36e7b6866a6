// Clients that try every partition of every bucket. Each write creates a key of its own, so the keys on a disk show
// which acknowledged writes it holds.
#pragma once

#include "apps/simulation/checkers/lasting_service.hpp"
#include "apps/simulation/world/world.hpp"

namespace crema::simulation::lasting {

class partition_probes {
public:
  partition_probes(world& w, random_stream random);

  /// The partitions. An index into this list names a partition in all other functions.
  const std::vector<vnode_id>& vnodes() const { return vnodes_; }
  /// Writes a new key to each partition and reads an old one, through any of these nodes, and waits for the answers.
  /// Reports a read that misses an acknowledged write, if the bucket rules that out. The copies stay 0.
  std::vector<partition_outcome> send_round(const std::vector<size_t>& nodes);

  const std::vector<std::string>& acknowledged(size_t partition) const { return acknowledged_[partition]; }
  /// The acknowledged keys on the node's disk, by partition.
  std::vector<std::set<std::string>> keys_on(size_t node) const;
  /// Expects only these keys from now on, because a fault has destroyed all copies of the others.
  void keep_only(size_t partition, const std::set<std::string>& keys);

private:
  /// The error, which is empty after a success, and the value that was read.
  using answer_fn = std::function<void(const std::string& error, const std::string& value)>;
  void send(size_t node, bucket_id bucket, const std::string& key, bool writes, const answer_fn& done);
  std::string new_key(vnode_id vnode);

  world& w_;
  random_stream random_;
  std::vector<vnode_id> vnodes_;
  std::vector<std::vector<std::string>> acknowledged_;
  uint64_t next_key_ = 0;
};

} // namespace crema::simulation::lasting
