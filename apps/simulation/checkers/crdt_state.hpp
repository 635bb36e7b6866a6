// The oracle's form of a convergent object or delta. It shares only the decoding
// with the product. Simulated clients write only whole numbers.
#pragma once

#include "protocol/data/dot_clock.hpp"

#include <map>

namespace crema::simulation {

/// A type as TYPE reports it, and a member. An expiry has "expiry", and the beginning of its period if any.
using crdt_slot = std::pair<std::string, std::string>;
using crdt_values = std::map<crdt_slot, int64_t>;
inline bool is_expiry(const crdt_slot& slot) { return slot.first == "expiry"; }

/// The number in a stored value of this type. A member of a set has 0.
int64_t crdt_number(std::string_view type, std::string_view value);
/// "{hash a 1, hash b 2}"
std::string show_values(const crdt_values& values);

struct crdt_state {
  using item = std::pair<crdt_slot, dot>;
  struct cell {
    timestamp time = 0;
    uint64_t born_ms = 0;
    int64_t value = 0;
    std::pair<timestamp, int64_t> copy{}; ///< The stamp and deadline of the expiry that its writer saw.
    int direction = 0;                    ///< 1 for ZADD GT, and -1 for ZADD LT.
  };
  struct run {
    uint64_t last = 0, reset = 0; ///< The counters of two increments.
    cell newest{};                ///< Its value is the total after `last`.
    int64_t reset_total = 0;
    bool is_final = false;

    bool is_live() const { return last != reset; }
  };

  std::map<item, cell> cells;
  std::map<item, run> runs;
  protocol::dot_clock seen;
  std::map<crdt_slot, protocol::dot_clock> seen_in;

  static std::optional<crdt_state> decode(std::string_view bytes);
  bool removes(const item& x) const;
  /// The cells and the live runs, on which replicas with equal clocks must agree.
  std::string text() const;
  /// The newest expiry. Its value is the deadline, or 0 if there is none.
  cell expiry() const;
};

/// A key as Redis would hold it.
struct crdt_content {
  crdt_values members{}; ///< All of one type. A string is the empty member.
  int64_t deadline = 0;

  std::string type() const { return members.empty() ? "" : members.begin()->first.first; }
};

} // namespace crema::simulation
