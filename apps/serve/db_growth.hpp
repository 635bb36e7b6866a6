// Every cluster of `crema serve` is founded with 16 dbs. A node whose `databases` asks for more than the cluster has
// creates the missing ones when it starts, and then stores the new number. The number never falls.
#pragma once

#include "apps/node/node_hooks.hpp"

#include <chrono>
#include <future>
#include <optional>

namespace crema::cli::serving {

class db_growth {
public:
  db_growth(uint16_t wanted, bool sharded) : wanted_(wanted), sharded_(sharded) {}

  /// Takes the next step without waiting. @returns true if the ring has the dbs, or if this start has given up.
  bool advance(const protocol::ring& ring, client_backend& node, spdlog::logger& log);

private:
  using clock = std::chrono::steady_clock;

  topology_order next_order(const protocol::ring& ring);
  void take_outcome();

  const uint16_t wanted_;
  const bool sharded_;
  std::future<std::string> outcome_; // The answer to the last order, as JSON.
  std::string plan_;                 // The id of a plan that waits for its commit.
  std::string error_;                // The error of the last order.
  uint64_t awaited_epoch_ = 0;       // The ring that has the last change.
  clock::time_point retry_at_{};
  std::optional<clock::time_point> give_up_at_;
  bool has_given_up_ = false;
};

} // namespace crema::cli::serving
