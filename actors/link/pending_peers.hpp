// The connections to the peer port that have not authenticated yet, and the ids of the nodes that have. The number of
// such connections is limited, and silent ones are closed.
#pragma once

#include "actors/link/peer_call.hpp"

#include <caf/actor.hpp>
#include <caf/node_id.hpp>
#include <spdlog/logger.h>

#include <chrono>
#include <map>
#include <memory>
#include <mutex>
#include <set>
#include <string>
#include <string_view>
#include <vector>

namespace crema {

/// Thread-safe.
class pending_peers {
public:
  using time_point = std::chrono::steady_clock::time_point;
  /// As many nodes as may dial at the same moment. One more, and that which has been silent for the longest must go.
  static constexpr size_t unauthenticated_max = 256;
  /// A node that is refused asks again within two seconds.
  static constexpr std::chrono::seconds silence_max{10};
  static constexpr std::chrono::seconds tell_interval{60};
  static constexpr size_t calls_max = 64;

  /// @param log is told of connections that are closed; null: nobody is.
  explicit pending_peers(std::shared_ptr<spdlog::logger> log) : log_(std::move(log)) {}

  /// Nodes by the random ids that their CAF gave itself, as it sends them (protocol::basp_gate::id_bytes). One more for
  /// each life of a peer.
  void recognise(std::string id);
  void recognise(const caf::node_id& id);
  bool knows(const std::string& id) const;

  /// An unauthenticated peer's socket has been accepted, or has just asked to be let in.
  void heard(int socket, time_point now);
  /// It is no unauthenticated peer's any more, or is about to be closed.
  void leave(int socket);
  /// Ends the connections of those that have been silent for too long.
  void send_away_silent(time_point now);
  /// Logs a warning that each attempt to connect would repeat.
  void warn_once(const std::string& text);
  /// @param from its address.
  void refused(const std::string& from, std::string_view why, time_point now);

  /// The node with this id has shown a certificate for these names.
  void vouch(const std::string& id, std::vector<std::string> names);
  /// May the node with this id have this name? @returns why not, or nothing. Without TLS it may.
  std::string objection(const caf::node_id& id, const std::string& name) const;

  /// The node with this id has sent a request from this host.
  void note_source(const std::string& id, const std::string& host);
  /// Empty if it is not known.
  std::string source_of(const caf::node_id& id) const;
  /// Keeps the call until take_calls(). Beyond calls_max it is dropped: the caller calls again.
  void note_call(peer_call call);
  std::set<peer_call> take_calls();

  /// @returns a random number: the connection that shows it is for this end of a lane's link (lane_link.cpp).
  uint64_t give_ticket(caf::actor end);
  /// A ticket counts once. @returns null: there is no such ticket.
  caf::actor take_ticket(uint64_t ticket);

private:
  void send_away(std::map<int, time_point>::iterator who);

  std::shared_ptr<spdlog::logger> log_;
  mutable std::mutex mutex_;
  std::set<std::string> known_;
  std::map<std::string, std::vector<std::string>> certified_; // The names in their certificates, by id.
  std::map<int, time_point> unauthenticated_;                 // When they were heard last.
  std::map<std::string, std::string> sources_;                // By id. Emptied when it has unauthenticated_max.
  std::set<peer_call> calls_;
  std::set<std::string> warned_;
  std::map<uint64_t, caf::actor> tickets_;
  time_point told_{};
  size_t untold_ = 0;
};

std::string bytes_of(const caf::node_id& id);

} // namespace crema
