#include "actors/shared/budget_board.hpp"

#include "base/bytes.hpp"
#include "protocol/sizes/bucket_budget.hpp"

#include <algorithm>
#include <utility>

namespace crema {

namespace {

/// A sharded db, if there is one. Otherwise `first`.
const protocol::bucket& widest_in_shared_budget(const protocol::ring& ring, const protocol::bucket& first) {
  auto found = std::find_if(ring.buckets.begin(), ring.buckets.end(), [&ring](const protocol::bucket& b) {
    return b.is_sharded() && protocol::budget_of(b, ring.settings).is_shared;
  });
  return found != ring.buckets.end() ? *found : first;
}

} // namespace

void budget_board::on_ring(const protocol::ring& ring, node_id self) {
  std::lock_guard lock{mutex_};
  if (ring.epoch <= epoch_)
    return;
  epoch_ = ring.epoch;
  auto old_pools = std::exchange(pools_, {});
  auto old_places = std::exchange(places_, {});
  auto old_heard = std::exchange(heard_, {});
  told_.clear();
  ids_by_pool_.clear();
  using role = protocol::budget_pool::role;
  std::optional<size_t> shared;
  for (const auto& b : ring.buckets) {
    auto budget = protocol::budget_of(b, ring.settings);
    auto at = budget.is_shared ? shared.value_or(pools_.size()) : pools_.size();
    if (at == pools_.size()) {
      const auto& widest = budget.is_shared ? widest_in_shared_budget(ring, b) : b;
      pools_.emplace_back(budget.bytes, budget.policy, !widest.in_one_partition,
                          widest.partition_count(ring.partitions()));
    }
    if (budget.is_shared)
      shared = at;
    for (auto x = ring.roles.lower_bound({b.id, 0}); x != ring.roles.end() && x->first.bucket == b.id; ++x) {
      const auto& [id, roles] = *x;
      auto is_local = roles.in_sync.contains(self);
      protocol::partition_use use;
      protocol::victim_offer offer;
      if (auto old = old_places.find(id); old != old_places.end() && (is_local || budget.bytes != 0)) {
        const auto& before = old_pools[old->second.pool];
        use = before.use_of(old->second.index);
        if (before.policy() != budget.policy) // Until the next report, every key is taken to have an expiry.
          use = protocol::partition_use::of(use.bytes, 1, 1, budget.policy);
        else
          offer = before.offer_of(old->second.index);
      }
      auto here = roles.primary == self ? role::primary : is_local ? role::backup : role::remote;
      auto index = pools_[at].add(use, here, b.id);
      pools_[at].set_offer(index, std::move(offer));
      places_[id] = {at, index, roles.primary};
      heard_.insert(old_heard.extract(roles.primary)); // A node that has lost all its primaries evicts no more.
      ids_by_pool_[at].push_back(id);
      if (budget.bytes != 0 && roles.primary == self && roles.in_sync.size() < ring.members.size())
        told_.push_back(id);
    }
  }
  pass_on_offers();
  for (auto& pool : pools_)
    pool.rebalance();
}

void budget_board::on_tick(duration now) {
  std::lock_guard lock{mutex_};
  auto silent = std::find_if(heard_.begin(), heard_.end(), [now](const auto& x) { return x.second.until < now; });
  if (silent != heard_.end()) {
    heard_.erase(silent);
    pass_on_offers();
  }
  for (auto& pool : pools_)
    pool.rebalance();
}

protocol::partition_budget budget_board::report(vnode_id id, std::optional<replica_size> size) {
  std::lock_guard lock{mutex_};
  auto found = places_.find(id);
  if (found == places_.end()) // Another shard already has the ring that drops the bucket.
    return {};
  auto& pool = pools_[found->second.pool];
  auto index = found->second.index;
  if (size && size->offer)
    pool.set_offer(index, std::move(*size->offer));
  if (size && pool.is_local(index))
    pool.update(index, protocol::partition_use::of(size->bytes, size->keys, size->expiring, pool.policy()));
  return pool.share_of(index);
}

std::optional<size_t> budget_board::pool_of(bucket_id bucket) const {
  auto first = places_.lower_bound({bucket, 0});
  return first != places_.end() && first->first.bucket == bucket ? std::optional{first->second.pool} : std::nullopt;
}

std::vector<vnode_id> budget_board::urgent_partitions() const {
  std::lock_guard lock{mutex_};
  std::vector<vnode_id> urgent;
  for (const auto& [pool, ids] : ids_by_pool_)
    if (pools_[pool].is_urgent())
      for (size_t i = 0; i < ids.size(); ++i)
        if (pools_[pool].is_cold(i))
          urgent.push_back(ids[i]);
  return urgent;
}

bool budget_board::holds_writes(bucket_id bucket) const {
  std::lock_guard lock{mutex_};
  auto pool = pool_of(bucket);
  return pool && pools_[*pool].holds_writes();
}

bool budget_board::is_full(bucket_id bucket) const {
  std::lock_guard lock{mutex_};
  auto pool = pool_of(bucket);
  return pool && pools_[*pool].is_full();
}

// On the wire, for each budget: be16 its first bucket, u8 policy, u8 1 if it is to be ranked, the offer.
std::string budget_board::offers_for_peers() const {
  std::lock_guard lock{mutex_};
  std::string offers;
  protocol::byte_writer out{offers};
  for (const auto& [at, ids] : ids_by_pool_)
    if (const auto& pool = pools_[at]; pool.has_budget() && ids.size() > 1) {
      out.be16(ids.front().bucket);
      out.u8(static_cast<uint8_t>(pool.policy()));
      out.u8(pool.wants_ranking() ? 1 : 0);
      protocol::write_offer(out, pool.offer_for_peers());
    }
  return offers;
}

void budget_board::hear_offers(node_id from, std::optional<std::string> offers, duration until) {
  std::lock_guard lock{mutex_};
  auto is_news = !heard_.contains(from) || heard_[from].encoded != offers;
  heard_[from] = {std::move(offers), until};
  if (is_news)
    pass_on_offers();
}

void budget_board::pass_on_offers() {
  auto can_rank = all_of(heard_, [](const auto& x) { return x.second.encoded.has_value(); });
  std::vector<protocol::peer_victims> by_pool(pools_.size(), {{}, false, can_rank});
  for (const auto& [peer, heard] : heard_) {
    auto encoded = heard.encoded.value_or("");
    for (protocol::byte_reader in{encoded}; in.ok() && in.left() > 0;) {
      auto pool = pool_of(in.be16());
      auto policy = protocol::eviction_policy{in.u8()};
      auto wants_ranking = in.u8() != 0;
      auto offer = protocol::read_offer(in);
      if (!in.ok() || !pool || pools_[*pool].policy() != policy)
        continue;
      auto& all = by_pool[*pool];
      all.wants_ranking = all.wants_ranking || wants_ranking;
      all.steps.insert(all.steps.end(), offer.begin(), offer.end());
    }
  }
  for (size_t i = 0; i < pools_.size(); ++i)
    pools_[i].set_peers(std::move(by_pool[i]));
}

// On the wire, for each partition: be16 bucket, be16 partition, varint bytes, varint bytes that cannot be evicted.
std::string budget_board::sizes_for_peers() const {
  std::lock_guard lock{mutex_};
  std::string sizes;
  protocol::byte_writer out{sizes};
  for (auto id : told_) {
    const auto& at = places_.at(id);
    auto use = pools_[at.pool].use_of(at.index);
    out.be16(id.bucket);
    out.be16(id.partition);
    out.varint(use.bytes);
    out.varint(use.kept_bytes());
  }
  return sizes;
}

void budget_board::hear(node_id from, std::string_view sizes) {
  std::lock_guard lock{mutex_};
  for (protocol::byte_reader in{sizes}; in.ok() && in.left() > 0;) {
    vnode_id id;
    id.bucket = in.be16();
    id.partition = in.be16();
    auto bytes = in.varint();
    auto kept = std::min(bytes, in.varint());
    auto found = places_.find(id);
    if (!in.ok() || found == places_.end() || found->second.primary != from)
      continue;
    if (auto& pool = pools_[found->second.pool]; !pool.is_local(found->second.index))
      pool.update(found->second.index, {bytes, bytes - kept});
  }
}

uint64_t budget_board::used_bytes(bucket_id bucket) const {
  std::lock_guard lock{mutex_};
  auto pool = pool_of(bucket);
  return pool ? pools_[*pool].used_bytes() : 0;
}

} // namespace crema
