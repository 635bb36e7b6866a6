// A write to a convergent object has two steps. The coordinator reads the key and plans an intent, which is a delta
// without a dot. One owner then assigns the dot, and adds the increments to its own runs.
//
// `read` is always the join of expanded objects or excerpts, and is_sufficient() at `now_ms`, the cluster's time.
#pragma once

#include "base/result.hpp"
#include "protocol/convergent/exact_sum.hpp"
#include "protocol/data/dot_clock.hpp"

#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace crema::protocol::convergent {

class program;
struct key_view;

struct planned_increment {
  std::string slot; ///< The encoded name.
  exact_sum amount;
};

struct write_plan {
  std::string intent{}; ///< Empty: there is nothing to write.
  std::string reply{};  ///< Of a program, encoded as in strong buckets. It may be an error, such as TOOBIG.
  bool existed = false; ///< The key was visible in the read.
  /// Not empty: the key cannot be removed yet, because the read lacks some of its runs. The request writes `intent`, if
  /// there is one, and then starts over with this selection.
  std::string reads_next{};
  /// Not null: `intent` removes only the start of a range. Once it is written, this program removes the rest.
  std::shared_ptr<const program> rest{};
  /// The increments of values that the write does not replace, ordered by slot. Their replies are not final yet.
  std::vector<planned_increment> increments{};
};

// These return nothing if `read` is malformed.
std::optional<write_plan> plan_put(std::string_view read, uint64_t now_ms, std::string_view value,
                                   expiry_ms expires_at);
std::optional<write_plan> plan_remove(std::string_view read, uint64_t now_ms);
/// The purge of release 0.4: removes expired content, and the expiry of an empty key. Without either, it has no intent.
std::optional<write_plan> plan_purge(std::string_view read, uint64_t now_ms);

/// One step of removing a large key with many runs: removes the members that were read.
std::optional<write_plan> plan_removal_step(const key_view& view, std::string_view encoded_selection);

/// One command or one transaction on one key.
class program {
public:
  /// @param request as encoded for a strong bucket. @returns nothing if it is malformed.
  /// @param ignores_limit the commands may grow the key beyond its limit, as a restore has to.
  static std::optional<program> decode(std::string_view request, bool ignores_limit = false);
  /// The encoded selection for the read.
  const std::string& wanted() const { return wanted_; }
  /// Limits its own work. @param seed for commands that choose at random. @returns nothing if `read` is malformed.
  /// @param selected the selection of the read, if it is a write_plan::reads_next.
  std::optional<write_plan> run(const std::string& key, std::string_view read, uint64_t now_ms, uint64_t seed,
                                std::string_view selected = {}) const;
  /// The final reply to a write with increments. Its increments and its reads of values are repeated on `read`, which
  /// recent_totals has completed. The other commands keep their `planned` replies, which tell what was written.
  std::string recount(const std::string& key, std::string_view read, uint64_t now_ms, uint64_t seed,
                      std::string planned) const;
  /// True for ZADD with GT or LT, whose cells need stored_format::score_bounds.
  bool has_bounds() const { return has_bounds_; }

private:
  std::shared_ptr<const program> after_trim_step() const;

  std::vector<std::vector<std::string>> commands_;
  bool is_transaction_ = false, ignores_limit_ = false, is_trim_ = false, has_bounds_ = false;
  int64_t trimmed_ = 0; // By earlier steps.
  std::string wanted_;
};

/// True if an intent or a delta has a value, a member or an increment.
bool adds_content(std::string_view intent_or_delta);
bool has_increment(std::string_view intent);
/// True if an intent writes an expiry that ends after `now_ms`.
bool has_later_deadline(std::string_view intent, uint64_t now_ms);

/// What the owner adds to an intent.
struct assignment {
  dot id;
  timestamp time = 0;
  uint64_t first_counter = 0; ///< The owner does not continue runs that began before this counter.
  std::string_view past{};    ///< The encoded dependencies to store.
  // The rest matters only for an intent that uses periods.
  uint64_t now_ms = 0;
  uint64_t horizon_ms = 0;          ///< For a purge: all owners have all writes from before this time.
  const dot_clock* clock = nullptr; ///< The owner's. Null: it has all writes that the coordinator has read.
  bool omits_items = false;         ///< `stored` has only some of the items of a large key.
  bool omits_removable = false;     ///< Some of the others are among the removable_ends, so their periods must stay.
};
/// The intent of a purge by periods. delta_of() finds what it removes.
std::string purge_intent();
/// @param stored the owner's object, with all of its own earlier writes. @returns nothing if an input is malformed.
std::optional<std::string> delta_of(std::string_view intent, std::string_view stored, const assignment& given);

} // namespace crema::protocol::convergent
