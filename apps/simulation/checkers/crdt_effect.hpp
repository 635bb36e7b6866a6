// A reference model of the simulated commands on crdt buckets: the replies of Redis, and what each write must change.
#pragma once

#include "apps/simulation/checkers/crdt_state.hpp"
#include "messages/client.hpp"

#include <set>

namespace crema::simulation {

/// A put or a remove counts as SET or DEL. A read has the commands of its query, if any.
std::vector<std::vector<std::string>> crdt_commands_of(const client_request& request);

class crdt_effect {
public:
  crdt_effect(const client_request& request, crdt_content before);
  bool replaces(const crdt_slot& slot) const { return replaces_key_ || replaced_.contains(slot); }

  /// A ZADD with GT or LT that leaves a better score may write its own one beside it. Chooses that for the slot.
  void write_beside(const crdt_slot& slot);

  std::string reply; ///< In the form of flat_text().
  crdt_content after;
  crdt_values assigned, added;
  crdt_values outranked;          ///< The scores of ZADD with GT or LT that were not better than the present ones.
  int direction = 0;              ///< As in crdt_state::cell.
  std::optional<size_t> count_at; ///< The position of the last increment's reply among the words of `reply`.
  std::optional<int64_t> ttl_ms;  ///< Nothing: the expiry is not written. 0: the key is made persistent.

private:
  std::string run(const std::vector<std::string>& args);
  std::string run_on_members(const std::string& type, const std::vector<std::string>& args);
  std::string run_on_ranks(const std::vector<std::string>& args);
  void replace(const crdt_slot& slot, std::optional<int64_t> value);

  bool replaces_key_ = false;
  std::set<crdt_slot> replaced_;
};

} // namespace crema::simulation
