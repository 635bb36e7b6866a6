#include "actors/coordinator/write_chain.hpp"

#include "protocol/planted.hpp"
#include "protocol/ring/quorum_demand.hpp"
#include "protocol/ring/slot.hpp"

#include <algorithm>
#include <utility>

namespace crema {

write_chain::write_chain(std::shared_ptr<reply_sink> sink, client_request first, protocol::monotonic now)
    : sink_(std::move(sink)), writes_(std::exchange(first.followers, {})), waits_(writes_.size() + 1, true),
      timeout_starts_(waits_.size(), now) {
  session_.take(first.seen.latest, first.seen.past);
  writes_.insert(writes_.begin(), std::move(first));
}

client_request write_chain::take_next(uint32_t partitions, bool as_pipelined_write) {
  auto write = std::move(writes_[next_]);
  waits_[next_] = false;
  while (next_ < waits_.size() && !waits_[next_])
    ++next_;
  ++running_;
  write.seen.latest = session_.latest();
  write.seen.past = as_pipelined_write ? protocol::past{session_.seen().marks()}.encode() : session_.encoded_past();
  if (write.read_first)
    write.seen.of_key =
        session_.seen().excerpt({write.bucket, protocol::partition_of(write.key, partitions)}, write.key).encode();
  return write;
}

void write_chain::on_reply(size_t index, const client_reply& reply, protocol::monotonic now) {
  --running_;
  std::fill(timeout_starts_.begin() + static_cast<ptrdiff_t>(index) + 1, timeout_starts_.end(), now);
  session_.take(reply.latest, reply.past);
  if (!protocol::planted(protocol::bug::chain_forgets))
    session_.take(reply.latest, reply.shown);
}

void write_chain::put_back(size_t index, client_request request) {
  --running_;
  writes_[index] = std::move(request);
  waits_[index] = true;
  next_ = std::min(next_, index);
}

std::optional<size_t> replica_that_suffices(const client_request& write, const request_peers& peers, node_id self,
                                            size_t replicas) {
  const auto& ring = peers.ring();
  const auto* bucket = ring.find_bucket(write.bucket);
  if (bucket == nullptr || write.read_first || bucket->is_convergent() || bucket->durability == durability::fsync)
    return std::nullopt;
  auto partition = write.partition.value_or(bucket->partition_of(write.key, ring.partitions()));
  auto owners = peers.owners_of(partition, *bucket);
  auto demand = protocol::write_demand({ring, *bucket, self, owners}, write.write, write.write_owners);
  if (demand.required > 1 || owners.front() != self || !ring.also_written(partition, *bucket).empty())
    return std::nullopt;
  return partition % replicas;
}

} // namespace crema
