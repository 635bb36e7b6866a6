// SCRIPT KILL and FUNCTION KILL.
#pragma once

#include "gateway/acl/rights.hpp"
#include "gateway/dispatch/peer_step.hpp"

namespace crema::gateway::resp {

/// Ends the busy scripts of one kind at all nodes, in the buckets that the user may use. A script that has written is
/// killed too, because its primary rolls it back.
inline void kill_busy_scripts(call& c, bool functions) {
  client_query query{functions ? client_query::action::kill_function : client_query::action::kill_script};
  for (const auto& bucket : c.env.view().buckets)
    if (acl::may_use_bucket(*c.client.user(), bucket))
      query.buckets.insert(bucket.id);
  auto here = run_query(c.env, query);
  ask_peers(c, {std::move(query)}, [here, functions](writer& out, const client_findings& of_peers) {
    if (here.count + of_peers.count > 0)
      out.ok();
    else if (here.lines.empty() && of_peers.lines.empty())
      out.error("NOTBUSY No scripts in execution right now.");
    else
      out.error("BUSY " + std::string{long_scripts::busy_text(!functions)});
  });
}

} // namespace crema::gateway::resp
