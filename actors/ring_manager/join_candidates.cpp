#include "actors/ring_manager/join_candidates.hpp"

#include "protocol/ring/ring_encoding.hpp"

namespace crema {

void join_candidates::answer(const node_env& env, const protocol::ring& ring, monotonic_time now) {
  for (auto& [name, c] : by_name) {
    const auto* member = ring.find(name);
    auto joined = member != nullptr && member->host == c.node.host && member->peer_port == c.node.peer_port;
    c.admitted = c.admitted || member != nullptr;
    if (!c.asked.pending() || (!joined && now - c.heard < answer_held))
      continue;
    join_answer reply;
    reply.version = c.version;
    reply.shape = config::shape_of(env.config, c.version);
    reply.member = env.name;
    if (joined)
      reply.ring = protocol::encode_ring(ring);
    c.asked.deliver(std::move(reply));
  }
}

void join_candidates::forget_silent(monotonic_time now) {
  for (auto c = by_name.begin(); c != by_name.end();)
    c = now - c->second.heard > kept_for ? by_name.erase(c) : std::next(c);
}

} // namespace crema
