#include "actors/modes/strong/sharding_service.hpp"

#include "protocol/topology/topology_roles.hpp"

namespace crema {

using protocol::bucket_stage;

std::optional<protocol::strong::sharding_order> sharding_service::order_for(bucket_id bucket) const {
  const auto& ring = context_.ring();
  if (!ring.sharding || ring.sharding->source != bucket)
    return std::nullopt;
  const auto& job = *ring.sharding;
  return protocol::strong::sharding_order{ring.epoch, job.source, job.target, ring.find_bucket(job.target)->shards,
                                          job.paused};
}

void sharding_service::on_ring() {
  step_.reset();
  has_asked_ = false;
  led_.clear();
  for (const auto& [id, x] : held_.all)
    if (x->primary() != nullptr &&
        (x->partition->sharding() != nullptr || x->partition->stage() != bucket_stage::serving))
      led_.push_back(id);
}

void sharding_service::on_message(held_partition& x, const protocol::strong::log_message& m) {
  if (m.what == protocol::strong::log_message::kind::copy_batch)
    x.primary()->copies().on_batch(protocol::strong::copy_batch_in(m));
  else if (auto* source = x.partition->sharding())
    source->on_answer(protocol::strong::copy_answer_in(m));
}

void sharding_service::advance(held_partition& source, lease_instant now) {
  source.partition->follow_sharding(now);
  if (auto step = source.partition->sharding()->wanted_step(); step && !std::exchange(has_asked_, true))
    step_ = std::move(step);
}

void sharding_service::on_time() {
  has_asked_ = false;
  for (auto id : led_)
    if (held_.find(id)->primary()->is_obsolete(context_.env().own_time()))
      step_ = {protocol::sharding_step::kind::drop_source, id.bucket};
}

void sharding_service::on_flush() {
  for (auto id : led_) {
    auto& x = *held_.find(id);
    if (x.store.has_failed())
      continue;
    if (x.partition->sharding() != nullptr) {
      advance(x, context_.env().own_time());
    } else if (auto answer = x.primary()->copies().take_answer()) {
      const auto& ring = context_.ring();
      answer->from = id;
      send_to_primary(context_, protocol::strong_vnodes(ring, *ring.find_bucket(ring.sharding->source)).front(),
                      to_log_message(*answer));
    }
  }
}

bool sharding_service::has_work(const held_partition& x, lease_instant now) const {
  const auto* source = x.partition->sharding();
  return x.primary()->serves() && !x.store.has_unwritten() && !x.store.has_failed() &&
         (source != nullptr ? source->has_work(now) : x.primary()->copies().has_work());
}

bool sharding_service::has_work() const {
  return any_of(led_, [this](vnode_id id) { return has_work(*held_.find(id), context_.env().own_time()); });
}

void sharding_service::go_on() {
  for (auto id : led_) {
    auto& x = *held_.find(id);
    auto now = context_.env().own_time();
    if (!has_work(x, now))
      continue;
    held_.wake(x);
    auto* source = x.partition->sharding();
    if (source == nullptr) {
      x.primary()->copies().step();
      continue;
    }
    source->step(x.primary()->open().pages().has_garbage(), now, [&](partition_id shard, auto& batch) {
      const auto& all = context_.ring().roles;
      if (auto roles = all.find({source->target(), shard}); roles != all.end() && !x.store.has_failed()) {
        batch.term = roles->second.term;
        send_to_primary(context_, roles->first, to_log_message(batch));
      }
    });
  }
}

} // namespace crema
