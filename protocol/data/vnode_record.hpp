// The durable state of a vnode apart from its objects, log and clock.
#pragma once

#include "base/types.hpp"
#include "protocol/data/dot_clock.hpp"
#include "protocol/data/vnode_losses.hpp"

#include <optional>
#include <string>
#include <string_view>

namespace crema::protocol {

/// Why this node has the vnode. On disk and on the wire.
enum class vnode_role : uint8_t {
  owner = 0,
  temporary = 1, ///< It stands in for an owner that could not be reached (Dynamo §4.6).
  none = 2,      ///< It has been dropped; only its counter is remembered.
};

/// On disk and on the wire.
enum class vnode_state : uint8_t {
  unsure = 0,   ///< A new directory (new cluster or lost disk), or one restored from a backup.
  filling = 1,  ///< The disk was lost, and the vnode is to be copied from a complete owner.
  complete = 2, ///< The vnode has every write that it ever acknowledged.
  /// The vnode has a whole copy of one owner. It serves no reads until it has caught up with enough others to have
  /// every write that W owners acknowledged before it lost its data.
  catching_up = 3,
  /// An owner that has lost keys, until a refill has brought them back. Only on the wire, since
  /// first_with_damaged_vnodes: the record keeps the earlier state beside its losses.
  damaged = 4,
};

/// True if the vnode has a whole copy of the data, so that others can catch up from it.
constexpr bool is_whole(vnode_state x) { return x == vnode_state::complete || x == vnode_state::catching_up; }

struct vnode_record {
  vnode_role role = vnode_role::owner;
  vnode_state state = vnode_state::unsure;
  /// `counter` is the highest one that was given under the replica id `self`. It outlives the vnode's data, because a
  /// dot that is used twice loses a write.
  replica_id self = 0;
  uint64_t counter = 0;
  /// Each vnode has two places in the store. True if its data is in the second one.
  bool in_second_place = false;
  /// The other place may hold an unfinished copy.
  bool copying = false;
  /// Dots that were trimmed from the log, because every owner has them or was given up. A replica that lacks one of
  /// them cannot catch up from this vnode, and needs a refill.
  dot_clock trimmed;
  /// Temporary: the time of its creation, by this node's wall clock. 0: not known.
  uint64_t since_ms = 0;
  /// Temporary: the node is a former owner. Its data is kept, without a time limit, until all current owners have it.
  bool former = false;
  /// Owner: ring::since of its partition when it became complete.
  uint64_t epoch = 0;
  /// The progress of the copy, encoded (messages/copy_progress.hpp). Empty: a restarted process starts the copy again.
  std::string copied;
  /// Counts the changes that the log does not show: replacements by a copy, and repairs by a scrub.
  uint64_t remade = 0;
  /// The vnode catches up after a crash of the machine, or is complete but has not met all other owners since then.
  bool after_crash = false;
  vnode_losses losses{};
  dot_clock forgotten{}; ///< Writes of lost keys that another copy has to bring.
  dot_clock closed{};    ///< Only with a change feed: the dots that stand for lost writes (vnode::close).

  /// The place in the store that holds the data of vnode `id`.
  vnode_id place_of(vnode_id id) const { return in_second_place ? other_place(id) : id; }

  friend bool operator==(const vnode_record& a, const vnode_record& b) {
    return a.role == b.role && a.state == b.state && a.self == b.self && a.counter == b.counter &&
           a.in_second_place == b.in_second_place && a.copying == b.copying && a.trimmed == b.trimmed &&
           a.since_ms == b.since_ms && a.former == b.former && a.epoch == b.epoch && a.copied == b.copied &&
           a.remade == b.remade && a.after_crash == b.after_crash && a.losses == b.losses &&
           a.forgotten == b.forgotten && a.closed == b.closed;
  }
};

/// u8 version 5 | u8 role | u8 state | u8 1: in the second place, 2: copying, 4: former, 8: after a crash | u64 self |
/// varint counter | clock trimmed | varint since_ms | varint epoch | bytes copied | varint remade. Version 4 ended with
/// epoch, and is written where the rest says nothing; version 3 ended with since_ms, version 2 with the clock.
/// Version 6 is written only during a repair, which an older release must not overlook. It goes on: u8 1: log entries,
/// 2: due entries | u64 replica, varint counter at which the log resumes | key_ranges records | remnants | clock
/// forgotten. With the flag 16, the clock `closed` follows in any version.
std::string encode(const vnode_record& x);
/// @returns nothing if the bytes are malformed or of another version.
std::optional<vnode_record> decode_vnode_record(std::string_view bytes);

} // namespace crema::protocol
