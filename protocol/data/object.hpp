// The state of one key. Every write is a delta, and a delta is itself an object: applying a write is joining two
// objects. Join is associative, commutative and idempotent, so replicas may see deltas in any order and any number of
// times (docs/internals/eventual.md; spec.py, class Replica).
//
// Three kinds, chosen per bucket:
//   lww       a register; the larger (timestamp, dot) wins. A delete is a tombstone that takes part in this.
//   siblings  a dotted version vector set (Almeida, Gonçalves et al., "Scalable and Accurate Causality Tracking for
//             Eventually Consistent Stores", DAIS 2014): the values by dot, and `seen`, the dots known to be replaced.
//   crdt      a map of slots, for counters and collections (protocol/convergent/object.hpp).
#pragma once

#include "base/types.hpp"
#include "protocol/data/dot_clock.hpp"

#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace crema::protocol {

/// Milliseconds since 1970 at which a value expires; 0: never. Part of the object: the same on every replica.
using crema::expiry_ms;

/// The position of a write in the order of all writes of its key. The largest wins.
struct write_place {
  timestamp time = 0;
  dot id;
  friend bool operator<(const write_place& a, const write_place& b) {
    return std::tie(a.time, a.id) < std::tie(b.time, b.id);
  }
};

/// The decoded form of a last-write-wins register. `value` points into the encoded bytes.
struct lww_view {
  timestamp time = 0;
  dot id;
  expiry_ms expires_at = 0;
  bool tombstone = false;
  std::string_view value;
  std::string_view past{}; ///< The writer's causal dependencies, encoded (past.hpp). Only with sessions.
  /// EXPIRE and its relatives write a value again with another expiry. Such an amendment keeps the position of the
  /// original write, so that any write that replaces the value also replaces it. GETDEL writes a tombstone at that
  /// position, which removes only that value. Time 0: this is no amendment.
  write_place amends{};
  /// In strong buckets: the value is the head of a collection of this commands::value_type.
  std::optional<uint8_t> head_type{};

  write_place place() const { return amends.time != 0 ? amends : write_place{time, id}; }
};

/// One of several concurrent values. `Bytes`: std::string, or std::string_view into encoded bytes.
template <class Bytes>
struct basic_sibling {
  dot id;
  timestamp time = 0;
  expiry_ms expires_at = 0;
  Bytes value;
  /// The amendment that has set `expires_at`. The sibling keeps its own dot and time, so a context that was read before
  /// the amendment still replaces it. Time 0: the sibling has the expiry that it was written with.
  write_place amended_by{};

  bool is_amended() const { return amended_by.time != 0; }
  /// The write that gave the sibling its present form.
  write_place last_write() const { return is_amended() ? amended_by : write_place{time, id}; }
  friend bool operator==(const basic_sibling& a, const basic_sibling& b) {
    return a.id == b.id && a.time == b.time && a.expires_at == b.expires_at && a.value == b.value &&
           a.amended_by.time == b.amended_by.time && a.amended_by.id == b.amended_by.id;
  }
};

template <class Bytes>
struct basic_siblings {
  std::vector<basic_sibling<Bytes>> siblings; ///< Sorted by dot; no dot twice.
  /// Dots whose effect is in this object although no sibling may carry them: the replaced ones, and in an expanded
  /// object all known ones. It makes no difference to a join whether this includes the dots of the present siblings.
  dot_clock seen;
  /// With sessions only, encoded (past.hpp): the writers' dependencies, and the removes that some owner may lack.
  std::string past{};
  /// Amended forms of siblings whose dots the replica knew already, sorted by dot. A join applies each to its sibling.
  /// One that finds no sibling amends a replaced value: readers ignore it, and vnode::clean() drops it.
  std::vector<basic_sibling<Bytes>> amendments{};

  bool empty() const { return siblings.empty() && seen.empty() && past.empty() && amendments.empty(); }
  friend bool operator==(const basic_siblings& a, const basic_siblings& b) {
    return a.siblings == b.siblings && a.seen == b.seen && a.past == b.past && a.amendments == b.amendments;
  }
};

using sibling = basic_sibling<std::string>;
using siblings_object = basic_siblings<std::string>;
using sibling_view = basic_sibling<std::string_view>;
/// Values point into the encoded bytes: a join or a digest copies none.
using siblings_view = basic_siblings<std::string_view>;

// -- Encoding --
//
// On disk (a RocksDB value or merge operand) and on the wire; the first byte names kind and format.
//
//   lww       tag | be64 time | be64 replica | be64 counter | (be64 expiry, if the tag says so) | value
//             with a past: another tag, and be32 size | past in front of the value
//             an amendment: another tag, and be64 time | be64 replica | be64 counter of what it amends in front of the
//             expiry, which is 0 if it has none
//             a tombstone that amends: as an amendment without expiry and value, under another tag
//             a head: another tag, and u8 type in front of the value
//   siblings  tag | varint count | per sibling: u64 replica, varint counter, u64 time, varint expiry, bytes value
//             | clock `seen`
//             with a past: another tag, and varint size | past in front of the count
//             with amendments: another tag, and a second list behind the first. Each sibling ends with u64 time of its
//             amendment and, unless that is 0, u64 replica | varint counter
//
// Canonical: equal objects have equal bytes, and decoding refuses everything else.

/// The object without its past. An object that has none, or is malformed, is returned unchanged.
std::string without_past(std::string_view object);
/// The encoded past of an object of any kind; empty if it has none.
std::string past_of(std::string_view object);

/// A tombstone has neither value nor expiry, so those fields of `x` are ignored for it.
std::string encode_lww(const lww_view& x);
std::optional<lww_view> decode_lww(std::string_view bytes);
/// As decode_lww(), but skips the validation of the past, which takes most of the time. For bytes checked elsewhere.
std::optional<lww_view> skim_lww(std::string_view bytes);
std::string encode_siblings(const siblings_object& x);
std::string encode_siblings(const siblings_view& x);
std::optional<siblings_object> decode_siblings(std::string_view bytes);
std::optional<siblings_view> view_siblings(std::string_view bytes);
/// True if the object's tag says that it has amended siblings. The rest is not validated.
bool has_amended_siblings(std::string_view bytes);

// -- Join --

/// True if `a` wins over `b`. The larger place() wins. Among amendments of one write a tombstone wins, and else the
/// later one.
bool wins(const lww_view& a, const lww_view& b);

/// Joins `from` into `into`: a sibling stays if both have it or the other has not seen its dot. It takes the form of
/// its latest amendment.
void join(siblings_object& into, const siblings_object& from);
void join(siblings_view& into, const siblings_view& from);

/// The join of encoded objects of one kind; what the storage merge operator calls. Pages join as in page.hpp.
/// Empty input bytes mean "no object".
/// @returns nothing if either is malformed or the kinds differ.
std::optional<std::string> join_encoded(std::string_view a, std::string_view b);

/// True if both are lww registers and their join is `a`.
bool supersedes(std::string_view a, std::string_view b);

/// Leaves the siblings that a client is shown, the newest first. The result is not fit for a join or an encoding.
void keep_live_siblings(siblings_view& object, uint64_t now_ms);

/// Drops what `clock` covers from `seen`: a known dot that is no sibling has been replaced (spec.py, strip).
void strip(siblings_object& object, const dot_clock& clock);

/// Adds the clock of a complete replica to `seen`. Replicas and coordinators exchange objects in this expanded form,
/// because its join needs no clocks. `seen` is then the exact context of a read.
siblings_object expand(siblings_object object, const dot_clock& clock);

/// Turns a complete peer's expanded object into the operand that catch-up merges without reading. It leaves out the
/// siblings that the local clock `mine` covers, so that those stay if they are stored here, and do not return if they
/// were replaced here (spec.py, Replica.join). If such a sibling has a new amendment, it moves to `amendments`.
siblings_object without_known(siblings_object expanded, const dot_clock& mine);

// -- Reading --

using crema::expired;
/// @param ttl_ms 0: never.
constexpr expiry_ms expiry_after(uint64_t now_ms, uint64_t ttl_ms) {
  return ttl_ms == 0 ? 0 : ttl_ms > UINT64_MAX - now_ms ? UINT64_MAX : now_ms + ttl_ms;
}
/// The inverse of expiry_after(). An expired value gets one millisecond, because 0 means no expiry.
constexpr uint64_t time_left(expiry_ms expires_at, uint64_t now_ms) {
  return expires_at == 0 ? 0 : expires_at > now_ms ? expires_at - now_ms : 1;
}

/// The newest timestamp in an encoded object of any kind; 0: it is empty, is malformed or holds no values.
timestamp newest_time(std::string_view object);

/// The dot and timestamp of each value, amendment or tombstone in the object. For a convergent object: the writes that
/// stand for all others in a session (protocol/convergent/causes.hpp).
std::vector<std::pair<dot, timestamp>> writes_in(std::string_view object);
/// True if the clock contains all of writes_in().
bool is_covered(std::string_view object, const dot_clock& clock);

/// 64-bit digest of what a read would return: the (timestamp and) dots, not the values. 0: no object, or no siblings.
uint64_t digest_lww(const std::optional<lww_view>& x);
uint64_t digest_siblings(const siblings_object& x);
uint64_t digest_siblings(const siblings_view& x);
/// Turns a hash into a digest, for which 0 is reserved to mean "no object".
constexpr uint64_t not_zero(uint64_t hash) { return hash != 0 ? hash : 1; }

} // namespace crema::protocol
