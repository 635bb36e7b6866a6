// A member that has moved tells the others its new address. If they have moved too, only --join leads to them. That
// list has no names, so a node that misses a member asks the listed addresses who is there.
#pragma once

#include "apps/node/node_hooks.hpp"
#include "apps/serve/serve_directory.hpp"
#include "apps/serve/serve_options.hpp"
#include "config/cluster_config.hpp"

#include <chrono>
#include <future>

namespace crema::cli::serving {

class member_search {
public:
  /// @param options outlive this object. @param before the record of the last start.
  member_search(const serve_options& options, config::cluster_config config, const serve_record& before);

  /// Does not block. @returns the members to dial at another address from now on.
  node_hooks::addresses poll(const node_hooks::node_view& node);

private:
  static constexpr std::chrono::milliseconds pause_first{250}, pause_max{4000};

  node_hooks::addresses ask(const protocol::ring& ring, uint64_t origin) const;

  const serve_options& options_;
  config::cluster_config config_;
  bool has_address_of_another_ = false; // So a known address may lead to another member than before.
  std::set<std::string> redirected_;    // By the last round.
  std::chrono::milliseconds pause_ = pause_first;
  std::chrono::steady_clock::time_point next_round_;
  std::future<node_hooks::addresses> round_; // Last, because its thread reads the other members.
};

} // namespace crema::cli::serving
