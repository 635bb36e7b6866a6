// Decides how a node with damaged files goes on (docs/internals/damage.md).
//
// A node whose own records are intact copies its sound data, and needs nobody's consent. Any other node has to start
// empty. Anti-entropy then decides when its vnodes have met enough copies to serve, as after a lost disk.
//
// Invariant: a node starts empty only if a running member has vouched for a source of each of its partitions. A damaged
// vnode is no source, so two emptied nodes never count on each other.
#pragma once

#include "protocol/ring/ring.hpp"

#include <map>
#include <set>
#include <string>

namespace crema::protocol {

/// A sound member's answer to a damaged one.
struct member_copies {
  uint64_t directory = 0;
  bool is_sealed = false;      ///< It may vote although the ring names no directory of it.
  std::set<vnode_id> complete; ///< Its complete vnodes, and the strong partitions of which it has lost no record.
};
/// On the wire: u64 directory | u8 sealed | per vnode: varint bucket, varint partition.
std::string encode(const member_copies& x);
std::optional<member_copies> decode_member_copies(std::string_view bytes);

struct repair_facts {
  struct answer {
    protocol::ring ring;
    std::optional<member_copies> copies; ///< Nothing: the member is unfit, damaged, or of an older release.
  };
  std::string self;
  uint64_t origin = 0;                   ///< Answers from clusters with another one do not count. 0: not known.
  std::map<std::string, answer> answers; ///< By the name of the member.
  uint32_t recent_repairs = 0;           ///< As in incidents.
  size_t kept_databases = 0;             ///< Databases set aside earlier, which may hold the only copy of a write.
  bool has_room = true;                  ///< The disk can hold a second database beside the damaged one.
  bool may_have_own_records = false;     ///< No attempt has shown that its own records or its logs are damaged.
};

constexpr uint32_t recent_repairs_max = 3; ///< After that many, the disk is not worth a refill.
constexpr size_t kept_databases_max = 3;   ///< With that many, the node waits for an operator to remove some.

struct repair_decision {
  enum class kind : uint8_t {
    wait,
    copy,           ///< Go on with a copy of what is sound. The three others start empty.
    keep,           ///< Set the files aside for good: they may hold the only copy of a write.
    keep_redundant, ///< Set them aside until the next repair: two other members have all that they hold.
    discard,        ///< They are redundant, and the disk has no room for them.
  };
  kind what = kind::wait;
  std::string obstacle{}; ///< For `wait`: the reason, and what an operator can do.
};

repair_decision decide_repair(const repair_facts& facts);

} // namespace crema::protocol
