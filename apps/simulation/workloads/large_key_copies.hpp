// A feed consumer's copies of the large keys of a crdt bucket. Like a continuous backup, the consumer reads only the
// changed members of a key that it already has.
#pragma once

#include "apps/simulation/world/world.hpp"
#include "protocol/changes/feed_call.hpp"

namespace crema::simulation {

class large_key_copies {
public:
  /// Reads the large keys of a reply from the disks of their owners. The cursor learns what these may have shown, as it
  /// does from a call with COUNT 0.
  void take(const world& w, const protocol::bucket& bucket, protocol::feed_result& found);
  /// Empty: each copy has the members of its key. @pre The cluster is at rest.
  std::string difference(const world& w, const protocol::bucket& bucket) const;

private:
  struct collection {
    commands::value_type type{};
    std::map<std::string, std::string> members{};
    protocol::dot_clock clock{}; ///< The owner's vnode clock at the time of the read.
  };
  static std::optional<collection> read(const world& w, size_t node, vnode_id id, const std::string& key);

  std::map<std::string, collection> copies_;
};

} // namespace crema::simulation
