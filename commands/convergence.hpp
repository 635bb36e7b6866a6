// How commands work in a bucket with "conflict": "crdt". A row's last column (spec.hpp) and the arguments give the part
// of the key that the handler needs, and the way in which its change is written.
#pragma once

#include "commands/table.hpp"

namespace crema::commands {

/// A write cannot grow a collection beyond these. The bytes are those of names and values, with 8 for a score.
constexpr uint64_t convergent_members_max = 16'384, convergent_bytes_max = uint64_t{1} << 20;
/// Concurrent writes can exceed the limits together. A write that replaces the whole key may therefore be this many
/// times as large, so that such a key can be restored.
constexpr uint64_t replacing_factor = 4;

constexpr bool fits_convergent(uint64_t members, uint64_t bytes, bool is_replacing) {
  auto factor = is_replacing ? replacing_factor : 1;
  return members <= factor * convergent_members_max && bytes <= factor * convergent_bytes_max;
}
/// The error reply.
std::string too_big_to_converge();

/// What one call of a command does with its key.
struct key_access {
  effect what = effect::reads;
  bool needs_all = false, needs_string = false, needs_size = false;
  std::vector<std::string_view> members{}; ///< They point into the arguments, and are in their order.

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
