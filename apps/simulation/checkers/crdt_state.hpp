// The oracle's form of a convergent object or delta, and what a reader must make of it. It shares only the decoding
// with the product. Simulated clients write only whole numbers.
#pragma once

#include "protocol/data/dot_clock.hpp"

#include <map>
#include <tuple>

namespace crema::simulation {

/// A type as TYPE reports it, or "expiry", and a member.
using crdt_slot = std::pair<std::string, std::string>;
using crdt_values = std::map<crdt_slot, int64_t>;
inline crdt_slot expiry_slot() { return {"expiry", ""}; }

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
  };
  struct run {
    uint64_t last = 0, reset = 0; ///< The counters of two increments.
    cell newest{};                ///< Its value is the total after `last`.
    int64_t reset_total = 0;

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

class crdt_view {
public:
  crdt_view(const crdt_state& state, bool has_expired);
  const crdt_content& content() const { return content_; }
  /// True for expired content, other types, and the expiry of an expired or empty key.
  bool hides(const crdt_slot& slot, const crdt_state::cell& x) const;

private:
  uint64_t hidden_before_ms_ = 0;
  std::string type_;
  crdt_content content_;
};

/// When this expiry has passed, it hides what was born before the result.
inline uint64_t hidden_before(const crdt_state::cell& expiry) {
  return std::max(static_cast<uint64_t>(expiry.value), expiry.born_ms + 1);
}

} // namespace crema::simulation
