// The replica's side of requests and replies of anti-entropy that travel in pieces (actors/handoff/replica_asker.hpp).
#pragma once

#include "base/lease_clock.hpp"
#include "base/result.hpp"
#include "messages/sync.hpp"

#include <caf/fwd.hpp>
#include <caf/message.hpp>

#include <map>

namespace crema {

/// The category of the error that stands for a kept reply. Its context has the transfer's id and size. On the wire.
constexpr caf::atom_value kept_reply_category = caf::atom("kept");

result<std::string> to_piece_bytes(caf::actor_system& system, const caf::message& m);
result<caf::message> from_piece_bytes(caf::actor_system& system, const std::string& bytes);

class kept_messages {
public:
  /// New transfers are refused as busy while more bytes than this are kept.
  static constexpr size_t bytes_max = size_t{256} << 20;

  /// @returns the error that the asker gets in place of the reply.
  caf::error keep_reply(caf::actor_system& system, const caf::message& reply, lease_instant now);
  /// @returns the message_piece that answers `x`, or the request whose last piece `x` is.
  result<caf::message> on_piece(caf::actor_system& system, const message_piece& x, lease_instant now);
  void forget_unused(lease_instant now);

private:
  struct transfer {
    std::string bytes;
    lease_instant used;
  };
  /// @returns the id of the new transfer.
  result<uint64_t> add(std::string bytes, lease_instant now);

  std::map<uint64_t, transfer> transfers_;
  uint64_t last_id_ = 0;
};

} // namespace crema
