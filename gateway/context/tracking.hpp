// The types of client-side caching that connections, threads and nodes share (docs/internals/clients.md).
#pragma once

#include "protocol/clients/key_change.hpp"

#include <atomic>
#include <optional>
#include <set>
#include <string>
#include <vector>

namespace crema::gateway::resp {

/// The options that a client has chosen with CLIENT TRACKING and CLIENT CACHING.
struct tracking_options {
  bool on = false, broadcast = false, opt_in = false, opt_out = false, no_loop = false;
  bool caching = false;  ///< CLIENT CACHING has made an exception for the next command or transaction.
  uint64_t redirect = 0; ///< The client that gets the invalidations; 0: this one.
  bool redirect_is_broken = false;
  std::set<std::string, std::less<>> prefixes; ///< None is the beginning of another.

  bool remembers_reads() const { return on && !broadcast && (opt_in ? caching : !caching); }
};

/// Reads whose keys were not known when their request was sent.
struct finished_reads {
  uint64_t sent_at = 0; ///< From request_port::mark_changes().
  std::vector<std::string_view> keys{};
  bool is_complete = true; ///< False: there were too many keys to list.
};

/// A message about the cache of one client.
struct invalidation {
  /// The numbers travel between nodes.
  enum class kind : uint8_t { keys, everything, redirect_broken };
  kind what = kind::keys;
  uint64_t tracker = 0;
  uint64_t redirect = 0; ///< As in tracking_options.
  std::vector<std::string> keys{};

  uint64_t recipient() const { return redirect == 0 || what == kind::redirect_broken ? tracker : redirect; }
};

/// A notice for the threads that serve clients.
struct tracking_news {
  std::vector<protocol::key_change> changes{};
  std::optional<invalidation> redirected{};
  std::optional<node_id> lost{}; ///< Invalidations that were redirected to clients of this node may not have arrived.
};

/// Sums over the threads of a node, and their limits.
struct tracking_totals {
  static constexpr size_t bytes_max = size_t{256} << 20;
  std::atomic<uint64_t> keys_max{1'000'000}; ///< 0: only the bytes are limited.
  std::atomic<uint64_t> clients{0}, keys{0}, items{0}, prefixes{0};
};

} // namespace crema::gateway::resp
