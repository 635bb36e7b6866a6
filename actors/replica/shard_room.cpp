#include "actors/replica/partition_rules.hpp"
#include "actors/replica/shard.hpp"

#include <utility>

namespace crema {

const node_env& shard_room::env() const { return *shard_.env_; }
const protocol::ring& shard_room::ring() const { return *shard_.ring_; }
replica_id shard_room::self() const { return shard_.self_; }
protocol::hybrid_clock& shard_room::clock() const { return shard_.clock_; }
protocol::applied_times& shard_room::times() const { return shard_.times_; }
bool shard_room::keeps_time() const { return shard_.keeps_time_; }
void shard_room::reserve_time(timestamp time) const { shard_.reserve_time(time); }

storage::write_batch& shard_room::batch() const { return shard_.batch_; }
storage::cached_store& shard_room::objects() const { return shard_.objects_; }
void shard_room::write_now(const answer_fn& answer) const { shard_.write_now(answer); }
void shard_room::note_dots(held_vnode& at, uint64_t count) const { shard_.note_dots(at, count); }

std::vector<write_answer>& shard_room::writes() const { return shard_.writes_; }

void shard_room::read(size_t source, replica_op& op, held_vnode& at, const answer_fn& answer) const {
  std::optional<protocol::dot_clock> seen;
  if (op.has_context && !(seen = protocol::dot_clock::decode(op.context)))
    return shard_.refuse(source, op, errc::invalid_context, "the context does not decode", answer);
  shard_.reads_.push_back(
      {source, op.request, &at, std::move(op.key), op.what, std::move(seen), std::move(op.past), op.by_clock});
}

bool shard_room::take_fresh_read() const { return std::exchange(shard_.fresh_read_, false); }

bool shard_room::hurried() const { return shard_.hurried_; }
void shard_room::put_off(size_t source, replica_op op) const { shard_.put_off_.emplace_back(source, std::move(op)); }

bool shard_room::has_partition(partition_id partition) const { return partition % shard_.count_ == shard_.index_; }
storage::store& shard_room::store() const { return *shard_.store_; }
void shard_room::send(node_id to, vnode_id vnode, const protocol::strong::log_message& m) const {
  shard_.outgoing_.add(to, vnode, m);
}
void shard_room::fail(const std::string& error) const { shard_.failed_early_ = error; }

void shard_room::refuse(size_t source, const replica_op& op, errc why, std::string text,
                        const answer_fn& answer) const {
  shard_.refuse(source, op, why, std::move(text), answer);
}

} // namespace crema
