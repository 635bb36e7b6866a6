// Nodes that share one `--join` list found a cluster only together (docs/internals/membership.md, "One cluster").
//
// Invariant: a node founds only if, at one moment, every listed node was without a ring and saw the same nodes. Only
// one empty node does it: that with the least name, among those with files of Redis if there are any. No node has
// other data in its files than the founder.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

namespace crema::protocol {

/// A node without a ring, as it describes itself. On the wire.
struct newcomer {
  enum class kind : uint8_t {
    empty = 0,
    candidate = 1, ///< It has begun a data directory for a cluster that has not admitted it.
    returning = 2, ///< It remembers members, or a member calls it.
  };
  std::string name;
  uint64_t incarnation = 0; ///< Random, and new whenever the node has stopped waiting in between.
  kind state = kind::empty;
  std::string view;       ///< joint_founding::view().
  bool has_files = false; ///< It would load files of Redis as the founder. Constant during an incarnation.
  std::string data{};     ///< A digest of the data in those files. Older releases send none.
};

/// The result of asking one address. A place may have several addresses, and one answer is enough for it.
struct sighting {
  std::string place;
  std::optional<newcomer> node;
  std::string failure; ///< The reason, if there is no node.
};

class joint_founding {
public:
  /// @param nodes_min the places must lead to at least so many different nodes.
  explicit joint_founding(size_t nodes_min) : nodes_min_(nodes_min) {}

  /// Takes the answers of all places, among which was no member of a cluster. A round begins after the last has ended.
  /// @returns what the node `own_incarnation` waits for; nothing: it founds the cluster.
  std::optional<std::string> on_round(uint64_t own_incarnation, const std::vector<sighting>& round);

  /// The names of the founders, if the last round found all of them; else empty.
  const std::string& view() const { return view_; }
  size_t founders() const { return founders_; }

private:
  using nodes_by_name = std::map<std::string, newcomer>;

  std::string why_incomplete(uint64_t own_incarnation, const std::vector<sighting>& round, nodes_by_name& nodes) const;

  size_t nodes_min_;
  std::string view_;
  size_t founders_ = 0;
  std::vector<uint64_t> agreed_; // The incarnations of the last round, if it allowed this node to found.
};

} // namespace crema::protocol
