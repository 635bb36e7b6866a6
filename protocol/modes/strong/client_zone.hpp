// Finds the zone that most requests of a bucket come from. A zone wins with three quarters of the requests, and loses
// only when it falls to half of them, so a share near either limit does not move the primaries back and forth.
//
// Samples are small, because a client that waits for a distant primary sends only a few requests per second.
#pragma once

#include "protocol/modes/strong/request_origins.hpp"
#include "protocol/ring/ring.hpp"

namespace crema::protocol::strong {

class client_zone {
public:
  static constexpr tunable_time sample_min{std::chrono::seconds{2}, 100, 1000};
  static constexpr tunable_time forgotten_after{std::chrono::hours{1}, 2000, 30000}; ///< Without requests.

  void on_time(const request_origins::counts& totals, const ring& known, lease_instant now);
  /// Called when this node has replaced `former` as a primary. It has seen none of the partition's requests yet, so it
  /// infers the zone from its predecessor's choice.
  void on_promotion(const ring& known, vnode_id vnode, node_id former, lease_instant now);
  /// Empty if the requests are few, or spread over the zones.
  const std::optional<std::string>& name() const { return name_; }

private:
  /// Consecutive samples that speak for one verdict.
  struct streak {
    uint64_t samples = 0, requests = 0;
  };
  void judge(std::map<std::string, uint64_t> sample, uint64_t all);

  request_origins::counts judged_totals_;
  lease_instant looked_{}, judged_{};
  std::optional<std::string> name_;
  std::string leader_; // The zone with the most requests in the last sample.
  streak for_leader_, against_name_;
};

} // namespace crema::protocol::strong
