#include "actors/link/handshake.hpp"

#include "actors/errors.hpp"

#include <fmt/format.h>

namespace crema {

hello hello_from(const node_env& env) {
  return {env.speaks.newest, env.config.cluster, env.name, env.incarnation, env.fingerprint, env.speaks.oldest};
}

caf::error with_question_for_address(const caf::error& refusal) {
  return {refusal.code(), refusal.category(), caf::make_message(text_of(refusal), caf::atom("address"))};
}

bool asks_for_address(const caf::error& refusal) {
  return refusal.context().match_elements<std::string, caf::atom_value>();
}

join_request introduction_of(const node_env& env) {
  const auto& me = *env.config.find_node(env.name);
  join_request x;
  x.version = env.speaks.oldest;
  x.node = me.name;
  x.host = me.host;
  x.peer_port = me.peer_port;
  return x;
}

std::string to_words(const spoken_versions& versions) {
  return versions.oldest == versions.newest ? fmt::format("{}", versions.newest)
                                            : fmt::format("{} to {}", versions.oldest, versions.newest);
}

std::string no_common_version(const hello& peer, const node_env& env) {
  return fmt::format("{} speaks messages of version {}, {} those of {} (allowed: releases that have one in common; "
                     "upgrade over one in between)",
                     peer.node, to_words(peer.versions()), env.name, to_words(env.speaks));
}

} // namespace crema
