// The events that a node publishes as a Sentinel. They reach only its own subscribers, since every node sends them.
#pragma once

#include "gateway/context/environment.hpp"

namespace crema::gateway::resp {

class sentinel_events {
public:
  explicit sentinel_events(environment& env) : env_(env) {}

  /// Publishes +sdown if the master has stopped serving, and +switch-master if there is another one. A node that
  /// becomes the master closes the connections that know it as a replica.
  void on_change(const sentinel_state& state);

private:
  environment& env_;
  const cluster_view::node* master_ = nullptr; // The last one. Views live as long as the environment.
  bool is_down_ = false;                       // +sdown was published for it.
};

} // namespace crema::gateway::resp
