// Answers an inspect_request from the records of one vnode, in any mode.
//
// The JSON about one key has the fields of KV.REPLICAS that a replica knows by itself. Each of its `values` has the dot
// as `replica` and `counter`, and replicas that hold the same have the same `digest`. The JSON about the largest keys
// is
// {"examined": n, "sizes": [{"type", "bytes", "elements"}]}.
#pragma once

#include "actors/replica/vnode_table.hpp"
#include "messages/sync.hpp"
#include "protocol/changes/change.hpp"

#include <nlohmann/json_fwd.hpp>

namespace crema {

/// One key, as far as people want to see it.
struct key_outline {
  struct value {
    std::string text; ///< Only its beginning is shown.
    uint64_t bytes = 0;
    dot id{};
    timestamp time = 0;
    expiry_ms expires_at = 0;
  };
  std::string holds = "nothing"; ///< Or "tombstone", or a type.
  std::vector<value> values{};   ///< The siblings, newest first. A collection and a tombstone have one.
  std::optional<uint64_t> elements{};
  uint64_t digest = 0; ///< 0 if a read finds nothing.

  /// Binary data is escaped.
  static std::string beginning_of(std::string_view bytes);
  /// The elements of a small collection, as the arguments of the commands that build it.
  static std::string text_of(const protocol::change& x);
};

class inspected_vnode {
public:
  using visitor = std::function<bool(std::string_view key, std::string_view record)>;

  /// Empty: there is none.
  virtual result<std::string> read(const std::string& key) = 0;
  /// Visits the keys and gaps after this key.
  virtual result<void> scan(const std::string& after, const visitor& visit) = 0;
  /// True if most of the key is stored outside this record.
  virtual bool has_parts(std::string_view record) const = 0;
  /// @param record is not empty.
  virtual key_outline outline_of(const std::string& key, std::string_view record) = 0;

protected:
  ~inspected_vnode() = default;
};

/// @param standing the fields about the vnode itself, with "state": "complete" if it has all keys.
result<inspect_reply> inspect_vnode(inspected_vnode& vnode, nlohmann::json standing, const inspect_request& request,
                                    uint64_t now_ms);
/// @pre The batch is written.
result<inspect_reply> inspect_leaderless(vnode_table& vnodes, group_commit& commit, const inspect_request& request,
                                         uint64_t now_ms);

} // namespace crema
