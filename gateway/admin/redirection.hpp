// How a drained node sends clients for Redis Cluster away. They pass DRAINED to the application and keep their slots,
// so they get what a master of Redis answers when it has lost its slots (docs/internals/clients.md).
#pragma once

#include "gateway/admin/served_slots.hpp"
#include "gateway/client/client_state.hpp"

#include <memory>
#include <string>

namespace crema::gateway::resp {

/// The decisions for one connection. @pre The node is drained.
class redirection {
public:
  enum class action : uint8_t {
    none, ///< The command is treated like that of a plain client.
    serve,
    move,    ///< Reply with `error`.
    hang_up, ///< Close without a reply, which makes the client read the slots again.
  };
  struct verdict {
    action what = action::none;
    std::string error{};
  };

  explicit redirection(client_state& client) : client_(client) {}

  verdict judge(const command& spec, const argument_views& args);
  /// True if commands with keys are answered MOVED. The connection is then not closed after a reply.
  bool applies() const;
  /// True if the connection stays open although it is idle, so that its next command can be redirected.
  bool keeps_idle() const;

private:
  bool is_cluster_client() const;
  bool is_exempt(const command& spec) const;
  verdict move_slot_of(std::string_view key);

  client_state& client_;
  bool has_moved_ = false;
  // Evening out the slots is too slow to repeat for each command of a pipeline.
  std::unique_ptr<const served_slots> slots_;
  std::shared_ptr<const protocol::node_condition> slots_for_;
};

} // namespace crema::gateway::resp
