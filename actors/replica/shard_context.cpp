#include "actors/replica/partition_rules.hpp"
#include "actors/replica/shard_parts.hpp"

#include <utility>

namespace crema {

const node_env& shard_context::env() const { return *parts_.env; }
const protocol::ring& shard_context::ring() const { return parts_.vnodes.ring(); }
replica_id shard_context::self() const { return parts_.vnodes.self(); }
protocol::hybrid_clock& shard_context::clock() const { return parts_.clock.hybrid(); }
protocol::applied_times& shard_context::times() const { return parts_.clock.applied(); }
bool shard_context::keeps_time() const { return parts_.clock.keeps_time(); }
void shard_context::reserve_time(timestamp time) const { parts_.clock.reserve_time(time); }

storage::write_batch& shard_context::batch() const { return parts_.commit.batch(); }
uint64_t shard_context::batch_number() const { return parts_.commit.batches(); }
storage::cached_store& shard_context::objects() const { return parts_.commit.objects(); }
protocol::dot_clock shard_context::readable_clock(const held_vnode& at) const {
  return parts_.commit.readable_clock(at.node);
}
convergent_keys& shard_context::convergent() const { return parts_.convergent; }
void shard_context::write_now(const answer_fn& answer) const { parts_.commit.write_now(answer); }
void shard_context::note_dots(held_vnode& at, uint64_t count) const { parts_.vnodes.note_dots(at, count); }

std::vector<write_answer>& shard_context::writes() const { return parts_.commit.writes(); }

void shard_context::read(size_t source, replica_op& op, held_vnode& at, const answer_fn& answer) const {
  std::optional<protocol::dot_clock> seen;
  if (op.has_context && !(seen = protocol::dot_clock::decode(op.context)))
    return refuse(source, op, errc::invalid_context, "the context does not decode", answer);
  parts_.reads.add({source, op.request, &at, std::move(op.key), op.what, std::move(seen), std::move(op.past),
                    op.by_clock, std::move(op.data), op.sole_source, op.time});
}

bool shard_context::take_fresh_read() const { return parts_.reads.take_fresh_read(); }

bool shard_context::on_lane() const { return parts_.on_lane; }
void shard_context::leave_lane() const { parts_.has_cold_work = true; }

bool shard_context::read_ahead(const std::vector<storage::store::key_ref>& keys) const {
  auto is_cold = [this](const auto& x) { return objects().begin_load(x.vnode, x.key).valid(); };
  if (!on_lane()) {
    objects().read_ahead(keys);
  } else if (any_of(keys, is_cold)) {
    leave_lane();
    return false;
  }
  return true;
}

bool shard_context::is_between_slices() const { return parts_.commit.is_between_slices(); }

bool shard_context::has_partition(partition_id partition) const { return parts_.vnodes.has_partition(partition); }
storage::store& shard_context::store() const { return parts_.commit.store(); }
void shard_context::send(node_id to, vnode_id vnode, const protocol::strong::log_message& m) const {
  parts_.outgoing.push_back({to, vnode.partition, is_routine(m), !is_routine(m) && m.page != 0,
                             protocol::strong::encode_as_batch(vnode, m), is_between_primaries(m),
                             first_version_of(m)});
}
void shard_context::fail(const std::string& error) const { parts_.commit.fail(error); }

void shard_context::refuse(size_t source, const replica_op& op, errc why, std::string text,
                           const answer_fn& answer) const {
  ++parts_.refused;
  replica_answer a;
  a.request = op.request;
  a.status = why;
  a.not_run = op.what == replica_op::kind::run;
  a.time = parts_.clock.latest() + 1;
  a.data = std::move(text);
  answer(source, std::move(a));
}

} // namespace crema
