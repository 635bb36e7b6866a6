// One peer: dial, say hello, watch, and dial again.
#pragma once

#include "actors/link/fast_path.hpp"
#include "actors/node_env.hpp"

#include <caf/all.hpp>

#include <atomic>
#include <chrono>
#include <functional>
#include <memory>
#include <string>

namespace crema {

constexpr std::chrono::milliseconds hello_timeout_max{2000};

struct dial_now {};
/// The address of the peer, from the next attempt on.
struct dial_at {
  std::string host;
  uint16_t port = 0;
};
/// This node is no member any more: says hello again and again, until that is refused since enough members know it.
struct ask_to_leave {};

/// What a dialer needs for the links of single lanes.
struct lanes_to_link {
  lane_loops loops;
  std::function<caf::expected<open_connection>(const std::string& host, uint16_t port)> connect; ///< Blocks.
};

/// @param root is told of the peer by peer_linked and peer_unlinked.
/// @param connector of its own (actors/link/connector.hpp).
/// @param removed is told, from any thread, that this node is no member any more, and that a majority of the others
/// knows that.
/// @param epoch of this node's newest ring.
caf::actor spawn_dialer(caf::actor_system& system, env_ptr env, caf::actor root, caf::actor connector,
                        const protocol::member& peer, std::function<void(const std::string&)> removed,
                        std::shared_ptr<const std::atomic<uint64_t>> epoch, lanes_to_link lanes);

} // namespace crema

CAF_ALLOW_UNSAFE_MESSAGE_TYPE(crema::dial_now)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(crema::dial_at)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(crema::ask_to_leave)
