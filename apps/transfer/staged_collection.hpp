// Builds a collection under a temporary key in the slot of its real key, and then renames it. Clients never see half of
// it, and the temporary key expires if this program dies.
//
// RPUSH must not run twice, so each step is a transaction that also stores its number in a counter key:
//
//   WATCH counter temporary, GET counter; if the step is still to do: MULTI, RPUSH temporary ..., SET counter n, EXEC
//
// After an unknown outcome the counter says whether the step has run, and WATCH rejects a delayed copy of it.
//
// A volatile policy would evict keys that expire, so there the temporary keys have no expiry. Their names then depend
// only on the real key, and the next attempt replaces what a dead program has left.
#pragma once

#include "apps/transfer/collection_part.hpp"
#include "apps/transfer/pipeline.hpp"

#include <string>
#include <string_view>
#include <vector>

namespace crema::cli {

/// The first error among the replies to MULTI, its commands and EXEC, or inside the reply to EXEC.
result<void> check_transaction(const std::vector<resp_reply>& replies);

/// True for the temporary keys of staged_collection.
bool is_staged_key(std::string_view key);

class staged_collection {
public:
  /// @pre The key's bucket stays selected as long as this object is used.
  /// @param keeps_existing each step also watches the real key, and no step runs once that key exists.
  /// @param expires the temporary keys get an expiry.
  staged_collection(pipeline& nodes, std::string key, bool keeps_existing, bool expires);

  /// Gathers the commands, and runs a step whenever there are enough. @param commands without the key.
  result<void> add(std::vector<command_words> commands);
  /// Replaces what the key holds.
  result<void> attach(uint64_t expires_at);
  /// Deletes the temporary keys.
  void clean_up();
  /// True if a step has failed because the cluster does not serve requests. Other failures concern only this key.
  bool has_lost_cluster() const { return lost_cluster_; }
  bool has_kept_key() const { return has_kept_key_; }

private:
  std::string counter_at(uint64_t step) const { return attempt_ + ":" + std::to_string(step); }
  result<void> run_gathered();
  result<void> run_step(std::vector<command_words> commands);
  /// Watches the temporary keys. @returns whether the current step has run already, or must not run.
  result<bool> watch_step();
  result<std::vector<resp_reply>> exchange(std::vector<command_words> commands, bool repeatable);

  pipeline& nodes_;
  std::string attempt_; // Random, and part of the counter's value.
  std::string key_, temporary_, counter_;
  std::vector<command_words> gathered_;
  size_t gathered_weight_ = 0;
  uint64_t step_ = 0;
  bool keeps_existing_, expires_, has_kept_key_ = false;
  bool lost_cluster_ = false;
  /// The hash has an extra field, named like the temporary key, so that it stays when all other fields expire.
  bool has_placeholder_ = false;
};

} // namespace crema::cli
