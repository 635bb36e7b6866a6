// Runs the ordinary handlers on a copy of one key, and records their changes as a draft. The row of a command says
// which members it names, and whether their new values or their differences are written (commands/convergence.hpp).
#pragma once

#include "commands/collections/plain_collection.hpp"
#include "commands/convergence.hpp"
#include "commands/table.hpp"
#include "protocol/convergent/draft.hpp"

namespace crema::protocol::convergent {

/// Its functions throw commands::request_aborted, and what the meter throws.
class recorder {
public:
  /// @param wanted covers all commands that will run. Null: the whole key.
  recorder(const std::string& key, const key_view& view, const selection* wanted, uint64_t seed, work_meter& meter);

  commands::reply execute(const commands::arguments& args);
  /// For a command outside a transaction. There PFMERGE has sketches in place of the names of its sources.
  commands::reply execute_alone(const commands::arguments& args);
  const draft& changes() const { return draft_; }

private:
  /// The state of the key before a command.
  struct earlier_state {
    bool exists = false;
    std::optional<std::string> number{}; ///< The value that the command increments.
    std::vector<std::string> members{};  ///< All of them, sorted, if the command removes a range.
  };

  commands::reply take_reply(const commands::key_access& access);
  std::optional<std::string> value_of(std::string_view member);
  std::vector<std::string> all_members();
  slot_change& change_of(std::string_view member);
  void note_type();
  void remove_key();

  void record(const commands::key_access& access, const earlier_state& before, slot_kind kind);
  void record_elements(const std::vector<std::string_view>& elements);
  void record_value(std::string_view member, std::optional<std::string> value, bool is_sketch = false);
  void record_score(std::string_view member, std::string_view score, commands::score_bound bound);
  void record_increment(std::string_view member, const std::optional<std::string>& old);
  void record_replacement();
  void record_expiry(const commands::arguments& args, const commands::reply& answer);

  const std::string& key_;
  const key_view& view_;
  commands::scratch_keys scratch_;
  commands::keyspace keys_;
  draft draft_;
  uint64_t omitted_ = 0; // The members for which the copy has a placeholder.
  byte_reader replies_;  // Those that a replica has given for the commands that need all members.
  uint64_t last_rank_ = 0;
  std::string_view merged_; // The sketch of PFMERGE.
};

} // namespace crema::protocol::convergent
