// What a poller of blocked clients (blocked_clients.hpp) asks of a primary (wait_queues.hpp). Each order is an ordinary
// request, so it finds the primary, follows a failover and takes effect once like any other.
//
//   kv.block POLLER CLIENT ORDER, then the command  -> [reply], or [order, timeout, generation, [command]] if it blocks
//   kv.await POLLER GENERATION                      -> [generation, client ...], when clients are to try again
//   kv.unblock POLLER CLIENT ...                    -> OK
#pragma once

#include "base/types.hpp"
#include "protocol/modes/strong/request.hpp"

namespace crema::protocol::strong {

/// A blocked client's place in the queues. Smaller tickets are served first.
struct wait_ticket {
  static constexpr uint64_t newcomer = UINT64_MAX; ///< The order of a client that has not blocked yet.

  uint64_t order = newcomer, poller = 0, client = 0;

  friend bool operator<(const wait_ticket& a, const wait_ticket& b) {
    return std::tie(a.order, a.poller, a.client) < std::tie(b.order, b.poller, b.client);
  }
};

struct wait_order {
  enum class kind : uint8_t { attempt, poll, cancel };
  kind what = kind::attempt;
  wait_ticket ticket;                   ///< A poll names only the poller.
  std::string generation{};             ///< poll: the one in which the poller's clients are registered.
  std::vector<uint64_t> more_clients{}; ///< cancel: releases before first_with_lock_modes ignore these.
};

/// @param command attempt: the blocking command.
std::string encode_wait_order(const wait_order& x, const arguments& command = {});
/// Nothing: the request is none. The command of an attempt is the request's last one.
std::optional<wait_order> decode_wait_order(const request& x);

/// The answer to an attempt that has found nothing.
struct wait_registration {
  uint64_t order = 0, timeout_ms = 0;
  std::string generation;
  arguments command; ///< For the next attempt.
  /// The other partitions at which the client is registered, each with its generation. A fifth item of the reply.
  std::vector<std::pair<partition_id, std::string>> elsewhere{};

  reply to_reply() const;
  static std::optional<wait_registration> from_reply(const reply& x);
};

} // namespace crema::protocol::strong
