// The peer port of a node that has no ring yet. It notes the calls of members, and tells other new nodes who is here.
#pragma once

#include "apps/node/inquiry.hpp"
#include "apps/node/shared_value.hpp"
#include "base/result.hpp"

namespace crema {

class waiting_port {
public:
  waiting_port(const config::cluster_config& config, const protocol::newcomer& self, peer_credentials own,
               std::shared_ptr<spdlog::logger> log);
  ~waiting_port();
  waiting_port(const waiting_port&) = delete;
  waiting_port& operator=(const waiting_port&) = delete;

  result<void> open();
  void describe(const protocol::newcomer& self) { self_.set(self); }
  std::set<peer_call> take_calls() { return links_.take_calls(); }

private:
  shared_value<protocol::newcomer> self_;
  asking_config settings_;
  caf::actor_system system_{settings_};
  caf_links links_;
  caf::actor root_;
};

} // namespace crema
