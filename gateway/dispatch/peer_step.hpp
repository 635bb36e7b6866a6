// Commands whose reply waits for the other nodes.
#pragma once

#include "gateway/dispatch/requester.hpp"

namespace crema::gateway::resp {

struct peer_step {
  /// Writes the reply. @param found the sum over the other nodes.
  using reply_fn = std::function<void(writer& out, const client_findings& found)>;

  peer_request request;
  reply_fn reply;
};

inline client_findings findings_in(const completion& done) { return {done.reply.count, std::string{done.text()}}; }

/// Replies at once if there is no peer to ask. A part of EXEC leaves the step to the transaction.
inline void ask_peers(call& c, peer_request request, peer_step::reply_fn reply) {
  if (!c.env.peers.has_peers_for(request))
    return reply(c.reply, {});
  if (c.in_exec) {
    *c.postponed = {std::move(request), std::move(reply)};
    return;
  }
  c.requests.ask(c, std::move(request),
                 on_success([reply = std::move(reply)](completion& done) { reply(done.out, findings_in(done)); }));
}

} // namespace crema::gateway::resp
