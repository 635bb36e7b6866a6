// The hashes that owners compare in a scrub, and the correct state of a key on which they differ
// (docs/internals/eventual.md, "Scrub"). Clocks say what an owner should hold; a scrub checks what it does hold.
//
// A range that differs is read twice. A difference is real if no owner's content changed between the readings, every
// second clock covers all first clocks, and all dots of the key were in all first clocks. Otherwise the key is retried
// and then left for the next scrub.
//
// Different forms of the same write are decided by majority. A wrong owner replaces its state instead of joining it,
// after checking that the key has not been written since the readings.
#pragma once

#include "base/types.hpp"
#include "protocol/data/dot_clock.hpp"
#include "protocol/data/object.hpp"

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace crema::protocol {

/// Hashes of what a key holds, values included; 0: nothing.
struct content_hashes {
  uint64_t visible = 0; ///< Without tombstones. Equal on all sound owners that have the same writes.
  uint64_t held = 0;    ///< With tombstones, but without `seen`, which each owner strips by its own clock.
};

/// @param stored the stored object. Bytes that do not decode are hashed as they are, and so differ from a sound copy.
/// @param expires_ms values that expire at or before this count as deleted.
content_hashes hash_content(conflict_rule rule, std::string_view stored, uint64_t expires_ms);

/// A hash of the visible content of many keys, added in key order.
class range_hash {
public:
  void add(std::string_view key, uint64_t visible);
  uint64_t value() const { return hash_; }

private:
  uint64_t hash_ = 0;
};

/// A key at one owner.
struct scrub_copy {
  uint64_t held_first = 0; ///< content_hashes::held at the first reading.
  std::string object;      ///< As stored, at the second reading; empty: nothing.
};
/// An owner's clocks at the two readings.
struct scrub_clocks {
  dot_clock first, second;
};

struct scrub_verdict {
  enum class kind : uint8_t {
    same,   ///< No reader could see a difference.
    unsure, ///< A write may still be in flight, or an owner whose vote could decide was not read.
    differs,
  };
  kind what = kind::same;
  std::string right;         ///< differs: the correct object; empty: the key is absent.
  std::vector<size_t> wrong; ///< differs: the indices of the owners that hold something else; never empty.
};

/// Judges keys of one vnode that were read twice at the same owners.
class scrub_judge {
public:
  /// @param owners_count N. @param clocks one for each owner that was read, which may be fewer.
  scrub_judge(conflict_rule rule, size_t owners_count, std::vector<scrub_clocks> clocks, uint64_t expires_ms);

  /// @param copies in the order of the clocks.
  scrub_verdict judge(const std::vector<scrub_copy>& copies) const;

private:
  struct reading;
  reading read(const scrub_copy& copy) const;
  bool settled(const std::vector<scrub_copy>& copies, const std::vector<reading>& readings) const;
  template <class Form, class HashOf>
  const Form* most_common(const std::vector<const Form*>& forms, HashOf hash_of_form) const;
  std::optional<std::string> right_register(const std::vector<reading>& readings) const;
  std::optional<std::string> right_siblings(const std::vector<reading>& readings) const;
  std::optional<std::string> right_convergent(const std::vector<reading>& readings) const;

  conflict_rule rule_;
  size_t owners_count_;
  bool all_asked_;
  uint64_t expires_ms_;
  dot_clock known_to_all_;   // At the first reading.
  bool clocks_agree_ = true; // Every second clock covers all first clocks.
};

/// Converts the correct object into the form in which an owner with `clock` stores it. The clock does not change.
/// @returns nothing if the object is malformed or has a dot that the clock lacks; empty if the key is to be erased.
std::optional<std::string> restored(conflict_rule rule, const dot_clock& clock, std::string_view right);

} // namespace crema::protocol
