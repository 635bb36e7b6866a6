// How commands work in a bucket with "conflict": "crdt". A row's last column (spec.hpp) and the arguments give the part
// of the key that the handler needs, and the way in which its change is written.
#pragma once

#include "commands/score_bound.hpp"
#include "commands/table.hpp"

namespace crema::commands {

/// Concurrent writes can exceed a limit together. A write that replaces the whole key may therefore be this many times
/// as large.
constexpr uint64_t replacing_factor = 4;

/// A write cannot grow a collection beyond this. The bytes are those of names and values, with 8 for a score.
struct convergent_limit {
  uint64_t members, bytes;
  const char* advice;

  constexpr bool admits(uint64_t new_members, uint64_t new_bytes, bool is_replacing) const {
    auto factor = is_replacing ? replacing_factor : 1;
    return new_members <= factor * members && new_bytes <= factor * bytes;
  }
  /// The error reply.
  std::string refusal() const;
};
inline constexpr convergent_limit convergent_max{262'144, uint64_t{32} << 20, "split it, or use a strong bucket"};
/// While a member may store each key as one record.
inline constexpr convergent_limit convergent_max_in_upgrade{
    16'384, uint64_t{1} << 20, "the limit rises once all members have been started with this release"};

/// In a crdt bucket, the gateway reads the sources of PFMERGE, and sends this command with the key and their union.
constexpr std::string_view merge_of_sketch = "pfmerge";

/// What one call of a command does with its key.
struct key_access {
  effect what = effect::reads;
  bool needs_all = false, needs_string = false, needs_size = false;
  std::vector<std::string_view> members{};                 ///< They point into the arguments, and are in their order.
  std::optional<std::vector<std::string_view>> elements{}; ///< The elements that PFADD adds. PFMERGE has none.
  score_bound bound = score_bound::none;
  std::vector<std::string_view> scores{}; ///< With a bound, one per member.

  bool writes() const { return what != effect::reads && what != effect::counts; }
  /// Adds the next command of a transaction. `what` then tells only whether the transaction may replace the key.
  void append(key_access next);
};

/// True if a crdt bucket serves at least some forms of the data command.
bool can_converge(const command_spec& spec, const handler& run);
/// @param in is at the name of the command.
key_access access_of(const data_command& command, argument_reader in);
/// The part of a call that cannot converge, such as "NX". Empty if there is none. @pre The arity is right.
std::string refused_option(const data_command& command, const argument_views& args);
/// Corrects the reply of a command with effect::counts for a collection with a placeholder (plain_collection::store).
inline void count_omitted(reply& answer, uint64_t omitted) {
  if (answer.what == reply::kind::integer && omitted > 0)
    answer.number += static_cast<int64_t>(omitted - 1);
}

} // namespace crema::commands
