// The addresses behind --join and behind the calls of other nodes, and what answers there.
#pragma once

#include "actors/link/peer_call.hpp"
#include "apps/node/inquiry.hpp"
#include "apps/serve/serve_options.hpp"

namespace crema::cli::serving {

struct join_place {
  enum class kind : uint8_t {
    listed,     ///< From --join. The port is a client port or a peer port.
    own,        ///< From --join, and this node itself.
    unresolved, ///< From --join, and a name without an address.
    peer,       ///< The peer address of a member.
  };
  kind what = kind::peer;
  config::address where;
  std::string label;  ///< The same for all addresses that mean one node.
  std::string caller; ///< Not empty: the address is a guess, and counts only if the member of this name answers.
};

/// One place for each address that the entries have at this moment.
std::vector<join_place> listed_places(const serve_options& options, const std::vector<config::address>& entries,
                                      const config::address& advertised);
std::vector<join_place> places_of_callers(const serve_options& options, const std::set<peer_call>& calls);

/// The host under which a list of --join names this node, if other machines can use it; else empty.
std::string own_host_in_list(const serve_options& options);

/// The name under which `ring` may know this node. A member keeps its name when it moves, so a node whose name is only
/// made of its address is the member at that address.
std::string name_in(const protocol::ring& ring, const serve_options& options, const config::node_config& me);

/// Asks all places at once, as the node of `config`. @returns a reply for each; silence for the node's own.
std::vector<peer_reply> ask_places(const serve_options& options, const config::cluster_config& config,
                                   const std::vector<join_place>& places);

} // namespace crema::cli::serving
