// What time a node goes by: not what its own host says, but what most members' clocks say. A clock that is hours wrong,
// for a moment or for good, then gives neither writes from the future nor expiries in the past.
//
//   own clock   the others'     the time is
//   14:00       12:00  12:00    12:00
//   12:00       12:00  14:00    12:00
//   14:00       14:00  14:00    12:00 if it was that a moment ago; 14:00 if they still say so in a minute
//   14:00       12:00           12:00 if it was that a moment ago: one clock proves nothing against another
//   14:00       12:00  silent   12:00 after a start, and disputed: the earlier one expires no key too soon
//
// Between two looks at the clocks a steady one carries the time, one that cannot be set.
//
// Invariant: while the clocks of most members are right, the time is right within some seconds, whatever the clock of
// this host shows; as soon as the node has compared it with another one.
#pragma once

#include "base/types.hpp"

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <vector>

namespace crema::protocol {

/// What a node tells of its clocks: microseconds since 1970.
struct told_time {
  uint64_t wall = 0;   ///< By the clock of its host. 0: the node is an older release, which tells neither.
  uint64_t agreed = 0; ///< The time that it goes by; 0: it has not compared its clock with enough others yet.
};

class cluster_time {
public:
  /// Clocks that are no further apart agree. A node goes by its own clock if that agrees with most.
  static constexpr int64_t close = 1'000'000;
  /// A jump of most clocks is believed when they have agreed for so long: they may be wrong together for a moment. What
  /// was told longer ago does not count.
  static constexpr uint64_t believed_after = 60'000'000;

  /// A time that most clocks are no further from is good enough to expire keys by.
  static constexpr int64_t confirming = 5'000'000;

  /// The members beside this node; what others told is forgotten.
  /// @param vacated those of them that a start does not wait for. They still count against wrong clocks.
  void set_others(const std::vector<node_id>& others, const std::vector<node_id>& vacated = {});
  /// @param round_trip what a message takes to `from` and back. What takes longer than `close` is of no use.
  /// @param steady here and below: microseconds by a clock of this host that never jumps.
  void heard(node_id from, const told_time& theirs, uint64_t round_trip, uint64_t steady);
  /// Looks at all clocks; to be called every second or more often. @param wall the clock of this host.
  /// @returns by how much the time is ahead of `steady`, until the next look.
  int64_t look(uint64_t wall, uint64_t steady);

  /// May others go by the time of this node?
  bool is_agreed() const { return agreed_; }
  /// True if the clocks of most members bear the time out. Until then nothing irreversible may depend on it.
  bool is_confirmed() const { return agreed_ || bounded_; }
  /// True if the time is unconfirmed, and the clocks that were heard are over a minute apart. It is then the earliest
  /// of them, so nothing expires too early. A deadline that is counted from it could.
  bool is_disputed() const { return disputed_; }

private:
  struct clocks { // Ahead of the steady clock of this host by so much.
    int64_t wall = 0;
    std::optional<int64_t> agreed;
    uint64_t heard_at = 0;
  };
  struct member {
    bool tells = true; // Its release tells of its clocks.
    bool is_vacated = false;
    std::optional<clocks> told;
  };
  void begin(const std::vector<int64_t>& clocks, size_t members, size_t voters, std::vector<int64_t> times);
  void go_on(int64_t own, std::optional<int64_t> most, std::vector<int64_t> times, uint64_t steady);

  std::map<node_id, member> others_;
  bool agreed_ = false;
  bool bounded_ = false; // Most clocks say that it is hardly later, and most that it is hardly earlier.
  bool disputed_ = false;
  int64_t ahead_ = 0;           // The time, compared with the steady clock.
  std::optional<int64_t> most_; // What most clocks said at the last look,
  uint64_t most_since_ = 0;     // and since when.
};

} // namespace crema::protocol
