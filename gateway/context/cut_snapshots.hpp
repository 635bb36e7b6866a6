// The snapshots from which a listing of a sharded strong bucket reads one moment (docs/internals/transactions.md).
#pragma once

#include "messages/client.hpp"

#include <map>
#include <string>
#include <vector>

namespace crema::gateway::resp {

class cut_snapshots {
public:
  /// Adds a partition to the current cut. An empty partition has no snapshot, and an empty id.
  void add(vnode_id where, const std::string& id) {
    ids_[where.partition] = id;
    if (id.empty())
      return;
    auto& closing = closings_.emplace_back();
    closing.what = key_query::kind::close;
    closing.bucket = where.bucket;
    closing.partition = where.partition;
    closing.snapshot = id;
  }
  /// Gives up the current cut. Its snapshots still have to be closed.
  void drop_cut() { ids_.clear(); }
  bool has_cut() const { return !ids_.empty(); }
  /// Empty: the current cut has no snapshot of the partition.
  std::string id_of(partition_id partition) const {
    auto found = ids_.find(partition);
    return found != ids_.end() ? found->second : "";
  }
  bool is_beyond_cut(partition_id partition) const { return has_cut() && !ids_.contains(partition); }

  bool has_open() const { return !closings_.empty(); }
  /// Returns the queries that close up to `most` snapshots, also of earlier cuts.
  std::vector<key_query> take_closings(size_t most) {
    std::vector<key_query> taken;
    for (; !closings_.empty() && taken.size() < most; closings_.pop_back())
      taken.push_back(std::move(closings_.back()));
    return taken;
  }

private:
  std::map<partition_id, std::string> ids_;
  std::vector<key_query> closings_;
};

} // namespace crema::gateway::resp
