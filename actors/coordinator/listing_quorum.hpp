// Chooses the nodes that one page of a listing asks. The choice is that of a get
// (protocol/modes/eventual/get_quorum.hpp), to which each page is an empty object. So a listing meets the same owners
// and fallbacks as a read of one of its keys.
#pragma once

#include "actors/coordinator/request_peers.hpp"
#include "protocol/modes/eventual/get_quorum.hpp"
#include "protocol/ring/quorum_demand.hpp"

#include <optional>
#include <utility>
#include <vector>

namespace crema {

class listing_quorum final : protocol::get_outbox {
public:
  /// The owners in the order in which to ask them: those that were incomplete at their last answer come last.
  static std::vector<node_id> ordered_owners(const request_peers& nodes, const protocol::bucket& bucket,
                                             partition_id partition);

  /// @param owners from ordered_owners(). @pre `nodes` and `bucket` outlive this object.
  listing_quorum(const request_peers& nodes, const protocol::bucket& bucket, partition_id partition,
                 std::vector<node_id> owners, const protocol::quorum_demand& demand);

  /// The nodes that are to be asked now. Each is returned once.
  std::vector<node_id> take_due() { return std::exchange(due_, {}); }
  /// The first node that take_due() returns. @pre !missed()
  node_id first() const { return asked_.front(); }
  void on_page(node_id from);
  void on_refusal(node_id from, errc why);
  /// Makes one more reachable owner due, beyond the quorum. @returns false if all have been asked.
  bool add_owner();

  bool is_met() const { return get_.replied() && !missed_; }
  /// Set once the quorum cannot be met any more.
  const std::optional<protocol::shortfall>& missed() const { return missed_; }
  bool is_owner(node_id node) const { return get_.is_owner(node); }
  const std::vector<node_id>& asked() const { return asked_; }

private:
  void send_get(node_id to) override;
  void send_digest(node_id to) override { send_get(to); }
  void reply_object(const std::string& /*object*/) override {}
  std::optional<node_id> next_fallback() override;
  void reply_failed(errc /*why*/, const protocol::shortfall& missing) override { missed_ = missing; }
  void repair(node_id /*stale*/, node_id /*source*/) override {}

  const request_peers& nodes_;
  const protocol::bucket& bucket_;
  partition_id partition_;
  std::vector<node_id> owners_;
  protocol::get_quorum get_;
  bool stays_in_zone_;
  size_t awaited_; // So many unreachable owners get no fallback, because they are about to be linked.
  std::vector<node_id> fallbacks_, asked_, due_;
  std::optional<protocol::shortfall> missed_;
};

} // namespace crema
