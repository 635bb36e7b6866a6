// Connects the absence_survey to the rounds of anti-entropy and to the node's settled_table.
#pragma once

#include "actors/handoff/sync_context.hpp"
#include "protocol/sync/summaries/absence_survey.hpp"

namespace crema {

class absence_rounds {
public:
  explicit absence_rounds(sync_context& context) : ctx_(context), survey_(context.env->self) {}

  void on_report(const shard_report& x) { survey_.on_shard(x.shard, x.latest, x.has_doubts); }
  void on_liveness(node_id peer, bool is_up);
  /// @pre The planner has the clocks of the message.
  void on_state(const sync_state& x);
  /// To be called when all shards have reported under the present ring, before the peers are told.
  void end_round();
  /// Tells the table which members are present.
  void publish();
  std::string note_for(node_id peer) const;
  void pin_reports(node_id peer) { survey_.pin_reports(peer); }

private:
  sync_context& ctx_;
  protocol::absence_survey survey_;
};

} // namespace crema
