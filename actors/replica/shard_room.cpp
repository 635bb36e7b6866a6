#include "actors/replica/partition_rules.hpp"
#include "actors/replica/shard_parts.hpp"

#include <utility>

namespace crema {

const node_env& shard_room::env() const { return *parts_.env; }
const protocol::ring& shard_room::ring() const { return parts_.vnodes.ring(); }
replica_id shard_room::self() const { return parts_.vnodes.self(); }
protocol::hybrid_clock& shard_room::clock() const { return parts_.clock.hybrid(); }
protocol::applied_times& shard_room::times() const { return parts_.clock.applied(); }
bool shard_room::keeps_time() const { return parts_.clock.keeps_time(); }
void shard_room::reserve_time(timestamp time) const { parts_.clock.reserve_time(time); }

storage::write_batch& shard_room::batch() const { return parts_.commit.batch(); }
storage::cached_store& shard_room::objects() const { return parts_.commit.objects(); }
void shard_room::write_now(const answer_fn& answer) const { parts_.commit.write_now(answer); }
void shard_room::note_dots(held_vnode& at, uint64_t count) const { parts_.vnodes.note_dots(at, count); }

std::vector<write_answer>& shard_room::writes() const { return parts_.commit.writes(); }

void shard_room::read(size_t source, replica_op& op, held_vnode& at, const answer_fn& answer) const {
  std::optional<protocol::dot_clock> seen;
  if (op.has_context && !(seen = protocol::dot_clock::decode(op.context)))
    return refuse(source, op, errc::invalid_context, "the context does not decode", answer);
  parts_.reads.add(
      {source, op.request, &at, std::move(op.key), op.what, std::move(seen), std::move(op.past), op.by_clock});
}

bool shard_room::take_fresh_read() const { return parts_.reads.take_fresh_read(); }

bool shard_room::hurried() const { return parts_.hurried; }
void shard_room::put_off(size_t source, replica_op op) const { parts_.put_off.emplace_back(source, std::move(op)); }

bool shard_room::has_partition(partition_id partition) const { return parts_.vnodes.has_partition(partition); }
storage::store& shard_room::store() const { return parts_.commit.store(); }
void shard_room::send(node_id to, vnode_id vnode, const protocol::strong::log_message& m) const {
  parts_.outgoing.push_back({to, vnode.partition, is_routine(m), protocol::strong::encode_as_batch(vnode, m)});
}
void shard_room::fail(const std::string& error) const { parts_.commit.fail(error); }

void shard_room::refuse(size_t source, const replica_op& op, errc why, std::string text,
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
