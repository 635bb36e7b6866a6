// The applications that use a client for Redis Cluster. Such a client reads the slots on one connection, often at
// another node, and its other connections look like those of a plain client. They share only their *origin*: the host,
// the user, and the library that CLIENT SETINFO names. Nodes tell each other the origins that have read the slots.
#pragma once

#include "gateway/context/client_list.hpp"

#include <cstdint>
#include <deque>
#include <mutex>
#include <set>
#include <string>
#include <string_view>
#include <utility>

namespace crema::gateway::resp {

/// Thread-safe. An origin does not expire, because a client may keep its slots for months.
class slot_readers {
public:
  /// Beyond this number the oldest origin is forgotten.
  static constexpr size_t origins_max = 16'384;

  /// @param own_host this node's address, which a client on loopback has in the eyes of the other nodes.
  /// @returns the origins that were unknown, in the form that learn() takes.
  std::string add(const client_info& client, std::string_view own_host);
  /// The encoding is sent to peers and stored: two 64-bit hashes for each origin.
  void learn(std::string_view encoded);
  std::string encoded() const;

  bool has(const client_info& client) const;
  /// For a connection that has not logged in or named its library yet.
  bool has_host_of(const client_info& client) const;
  /// The number of origins that have been added or learned so far.
  uint64_t additions() const;

private:
  using origin = std::pair<uint64_t, uint64_t>; // The hash of the host, and that of the user and the library.

  bool insert(origin x);

  mutable std::mutex mutex_;
  std::set<origin> known_;
  std::deque<origin> by_age_;
  uint64_t additions_ = 0;
};

} // namespace crema::gateway::resp
