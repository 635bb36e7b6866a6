// What the partitions of a shard have to say to other replicas, encoded as it is said.
#pragma once

#include "protocol/modes/strong/log_message.hpp"

#include <string>
#include <string_view>
#include <vector>

namespace crema {

class log_outbox {
public:
  void add(node_id to, vnode_id vnode, const protocol::strong::log_message& m) {
    protocol::strong::append_message(bytes_, vnode, m);
    said_.push_back({to, vnode.partition, bytes_.size()});
  }
  /// Calls `visit(node, partition, bytes)` for each message in its order, and forgets them.
  template <class Visit>
  void take(Visit visit) {
    size_t begin = 0;
    for (const auto& x : said_) {
      visit(x.to, x.partition, std::string_view{bytes_}.substr(begin, x.end - begin));
      begin = x.end;
    }
    said_.clear();
    bytes_.clear();
    if (bytes_.capacity() > bytes_kept)
      bytes_.shrink_to_fit();
  }

private:
  static constexpr size_t bytes_kept = size_t{1} << 20;
  struct said {
    node_id to;
    partition_id partition;
    size_t end; // In bytes_.
  };
  std::string bytes_;
  std::vector<said> said_;
};

} // namespace crema
