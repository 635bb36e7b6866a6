#include "actors/coordinator/listing_quorum.hpp"

#include <algorithm>

namespace crema {

std::vector<node_id> listing_quorum::ordered_owners(const request_peers& nodes, const protocol::bucket& bucket,
                                                    partition_id partition) {
  auto owners = nodes.owners_of(partition, bucket);
  std::stable_partition(owners.begin(), owners.end(), [&](node_id x) { return !nodes[x].is_straggler; });
  std::stable_partition(owners.begin(), owners.end(),
                        [&](node_id x) { return !nodes.incomplete({bucket.id, partition}, x); });
  return owners;
}

listing_quorum::listing_quorum(const request_peers& nodes, const protocol::bucket& bucket, partition_id partition,
                               std::vector<node_id> owners, const protocol::quorum_demand& demand)
    : nodes_(nodes), bucket_(bucket), partition_(partition), owners_(std::move(owners)),
      get_(conflict_rule::siblings, owners_, nodes.reachable(owners_), demand.required, demand.required_owners, false,
           protocol::read_repair::none),
      stays_in_zone_(demand.zone.stays), awaited_(nodes.awaited().among(owners_).size()) {
  get_.set_zone(demand.zone);
  get_.start(*this);
}

void listing_quorum::on_page(node_id from) { get_.object_received(from, {}, *this); }

/// A silent node counts as lost. Any other refusal gets a fallback only if it would in a get.
void listing_quorum::on_refusal(node_id from, errc why) {
  get_.failed(from, why == errc::ok ? errc::no_quorum : why, *this);
}

bool listing_quorum::add_owner() {
  const auto* owner = first_where(owners_, [this](node_id x) { return nodes_.reachable(x) && !contains(asked_, x); });
  if (owner != nullptr)
    send_get(*owner);
  return owner != nullptr;
}

void listing_quorum::send_get(node_id to) {
  if (contains(asked_, to))
    return;
  asked_.push_back(to);
  due_.push_back(to);
}

std::optional<node_id> listing_quorum::next_fallback() {
  if (!bucket_.sloppy)
    return std::nullopt;
  if (awaited_ > 0) {
    --awaited_;
    return std::nullopt;
  }
  for (auto node : nodes_.preference_list(partition_, bucket_))
    if (nodes_.can_stand_in(node, stays_in_zone_) && !contains(owners_, node) && !contains(fallbacks_, node))
      return fallbacks_.emplace_back(node);
  return std::nullopt;
}

} // namespace crema
