// The steps in which the owners of one vnode are compared, range by range. Each event returns the next step, which the
// caller carries out. Owners are named by their index; 0 is the node that runs the scrub.
//
//   hash_here ──▶ hash_others ──▶ equal: range_done
//       ▲             │ an owner stopped early: the range is shortened and hashed again
//       └─────────────┤
//                     ▼ different
//                 list_all ──▶ wait ──▶ read_all ──▶ repair ──▶ read_all of the next keys, or range_done
//                     ▲                                 │ some keys are being written
//                     └─────────────────────────────────┘ a few times; then they count as busy
#pragma once

#include "base/tunable.hpp"
#include "protocol/sync/scrub.hpp"

#include <map>
#include <set>
#include <string>
#include <vector>

namespace crema::protocol {

/// One owner's result for a range of keys.
struct range_found {
  bool end = false;  ///< It reached the end of the range.
  std::string until; ///< Otherwise the last key that it looked at.
  uint64_t keys = 0, bytes = 0, hash = 0;
  // Only in answer to list_all:
  std::map<std::string, content_hashes> listed{};
  dot_clock clock{};
};

/// One owner's objects for a prefix of keys_to_read().
struct stored_objects {
  std::vector<std::string> objects;
  dot_clock clock;
};

struct range_outcome {
  uint64_t keys = 0, bytes = 0, differences = 0;
  uint64_t busy = 0;                      ///< Keys that could not be judged because they were being written.
  std::map<node_id, uint64_t> repaired{}; ///< Keys, by owner.
  std::string next_after{};               ///< The next range starts behind this key; empty if there is none.
};

class scrub_comparison {
public:
  static constexpr tunable<size_t> reads_max{64, 1, 3}; ///< The number of keys that are read whole at once.
  static constexpr size_t shortened_max = 32;
  static constexpr size_t tries_max = 4; ///< Readings of a range in which writes may explain the differences.

  enum class step { hash_here, hash_others, list_all, wait, read_all, repair, range_done, give_up, no_owners };
  struct repair {
    std::string key;
    uint64_t held = 0; ///< The hash of the content that the repair replaces.
    std::string object;
  };

  scrub_comparison(conflict_rule rule, std::vector<node_id> owners) : rule_(rule), owners_(std::move(owners)) {}

  /// Starts the current range again, with an unknown end.
  step restart();
  /// @param answered one of hash_here, hash_others and list_all.
  step on_hashes(step answered, std::vector<range_found> found);
  /// Follows `wait` and `repair`.
  step read_next();
  /// @param owners_count the number of owners of the vnode, of which some may be left out.
  step on_objects(std::vector<stored_objects> found, size_t owners_count, uint64_t expires_ms);
  /// @param refused indices into repairs_of(owner).
  void on_repaired(size_t owner, uint64_t repaired, const std::vector<uint32_t>& refused);
  /// These owners did not answer, and are left out from now on. @param failed in ascending order.
  step leave_out(const std::vector<size_t>& failed);
  /// Follows `range_done`. The next range then starts with `hash_here`.
  range_outcome finish_range();

  const std::vector<node_id>& owners() const { return owners_; }
  const std::string& after() const { return after_; }
  /// The last key of the range; empty if it reaches the end of the vnode.
  const std::string& until() const { return until_; }
  bool contains(const std::string& key) const { return key > after_ && (until_.empty() || key <= until_); }
  size_t tries() const { return tries_; }
  std::vector<std::string> keys_to_read() const;
  const std::vector<repair>& repairs_of(size_t owner) const { return due_[owner]; }
  const dot_clock& first_clock_of(size_t owner) const { return listed_[owner].clock; }

private:
  bool shorten(const std::vector<range_found>& found);
  content_hashes listed(size_t owner, const std::string& key) const;
  std::vector<std::string> differing() const;

  conflict_rule rule_;
  std::vector<node_id> owners_;
  std::string after_, until_;
  uint64_t hash_here_ = 0;
  size_t tries_ = 0, shortened_ = 0;
  range_outcome outcome_;
  // Used only for a range in which the owners differ:
  std::vector<range_found> listed_;      // The first reading, by owner.
  std::vector<std::string> keys_;        // Differing keys that have not been read again yet.
  std::set<std::string> unsure_, wrong_; // Keys that were read again, by verdict.
  std::vector<std::vector<repair>> due_; // For the keys that were just judged, by owner.
};

} // namespace crema::protocol
