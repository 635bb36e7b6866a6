// Partitions of modes whose replicas speak to each other (own_partitions): the shard passes on what concerns them.
#include "actors/replica/inspection.hpp"
#include "actors/replica/shard.hpp"

#include <algorithm>

namespace crema {

void shard::tell_partitions(const std::function<void(own_partitions&)>& tell) const {
  for (const auto& rules : rules_)
    if (auto* own = rules->partitions(); own != nullptr)
      tell(*own);
}

void shard::collect() {
  if (!waiting())
    tell_partitions([](own_partitions& x) { x.collect(); });
}

bool shard::needs_sync() const {
  if (waiting() || syncing())
    return false;
  auto wanted = commit_.has_unsynced_answers() || probes_disk_;
  tell_partitions([&wanted](const own_partitions& x) { wanted = wanted || x.wants_disk(); });
  return wanted;
}

std::optional<lease_instant> shard::flush_due() const {
  std::optional<lease_instant> first;
  if (!waiting()) // Else it flushes when there is room.
    tell_partitions([&first](const own_partitions& x) {
      if (auto due = x.flush_due())
        first = std::min(*due, first.value_or(*due));
    });
  return first;
}

bool shard::owes_answers() const {
  auto owes = syncing() || commit_.has_unsynced_answers() || !convergent_.turns().empty() || !reads_.empty();
  tell_partitions([&owes](const own_partitions& x) { owes = owes || x.owes_answers(); });
  return owes;
}

std::vector<protocol::feed_mark> shard::feed_marks(const feed_request& request) {
  using protocol::feed_mark;
  const auto* bucket = vnodes_.ring().find_bucket(request.bucket);
  std::vector<feed_mark> marks(request.partitions.size(), feed_mark{feed_mark::kind::unreadable});
  if (bucket == nullptr || !bucket->keeps_changes() || request.hashes.size() != marks.size())
    return marks;
  for (size_t i = 0; i < marks.size(); ++i) {
    vnode_id id{request.bucket, request.partitions[i]};
    if (auto* own = partitions_of(*bucket))
      marks[i] = own->mark_of(id);
    else if (id.partition < vnodes_.ring().partitions() && !stale(request.epoch, id.partition))
      marks[i] = feed_.mark_of(id, request.hashes[i]);
  }
  return marks;
}

result<inspect_reply> shard::inspect_keys(const inspect_request& request, const answer_fn& answer) {
  CREMA_CHECK(commit_.write_first(answer));
  const auto* bucket = vnodes_.ring().find_bucket(request.bucket);
  auto* own = bucket != nullptr ? partitions_of(*bucket) : nullptr;
  return own != nullptr ? own->inspect_keys(request) : inspect_leaderless(vnodes_, commit_, request, env_->wall_ms());
}

protocol::size_report shard::sizes() const {
  protocol::size_report report;
  tell_partitions([&report](const own_partitions& x) { x.add_sizes(report); });
  for (const auto& [id, at] : vnodes_.all())
    if (at.role == protocol::vnode_role::owner && at.state == protocol::vnode_state::complete)
      report.complete.push_back(id);
  return report;
}

bool shard::has_paused() const {
  auto paused = !convergent_.turns().empty();
  tell_partitions([&paused](const own_partitions& x) { paused = paused || x.has_paused(); });
  return paused;
}

std::optional<protocol::sharding_step> shard::take_sharding_step() {
  std::optional<protocol::sharding_step> step;
  tell_partitions([&step](own_partitions& x) { step = step ? step : x.take_sharding_step(); });
  return step;
}

bool shard::has_long_work() const {
  auto has = false;
  tell_partitions([&has](const own_partitions& x) { has = has || x.has_long_work(); });
  return has;
}

void shard::cancel_for(const protocol::ring_ptr& next, const answer_fn& answer) {
  tell_partitions([&](own_partitions& x) {
    if (next->epoch >= epoch() && x.has_sliced())
      turn_.begin([&x, next](const answer_fn& /*later*/) { x.cancel_for(*next); }, answer);
  });
}

bool shard::has_loaded() const {
  auto loaded = false;
  tell_partitions([&loaded](const own_partitions& x) { loaded = loaded || x.has_loaded(); });
  return loaded;
}

void shard::go_on(const answer_fn& answer) {
  convergent_.turns().go_on(answer);
  auto has_more = false;
  tell_partitions([&has_more](const own_partitions& x) { has_more = has_more || x.has_paused(); });
  if (has_more)
    turn_.begin([this](const answer_fn& /*later*/) { tell_partitions([](own_partitions& x) { x.go_on(); }); }, answer);
}

bool shard::on_messages(node_id from, std::string bytes, const answer_fn& answer) {
  protocol::byte_reader in{bytes};
  auto count = in.varint();
  auto left = in.left();
  if (!is_large_batch(bytes) && handle_messages(from, bytes, count, left, answer))
    return true;
  turn_.begin([this, from, all = std::move(bytes), count,
               left](const answer_fn& later) mutable { handle_messages(from, all, count, left, later, true); },
              answer);
  return false;
}

/// Handles the `count` messages in the last `left` bytes, and counts both down.
/// @returns false if it has stopped before a message that needs a long turn.
bool shard::handle_messages(node_id from, std::string_view bytes, uint64_t& count, size_t& left,
                            const answer_fn& answer, bool is_in_turn) {
  protocol::byte_reader in{bytes.substr(bytes.size() - left)};
  for (protocol::strong::log_message m; count > 0 && read_message(in, m); --count, left = in.left()) {
    const auto* bucket = vnodes_.ring().find_bucket(m.vnode.bucket);
    auto* own = bucket != nullptr ? partitions_of(*bucket) : nullptr;
    if (own == nullptr)
      continue;
    if (!is_in_turn && !is_routine(m))
      return false;
    own->on_message(from, m, answer);
  }
  if (!in.finished())
    env_->log->error("{} sent a log message that does not decode", env_->name_of(from));
  return true;
}

void shard::on_link(node_id node, bool linked) {
  tell_partitions([=](own_partitions& x) { x.on_link(node, linked); });
}

void shard::compare(const partition_check& what, const std::function<void(partition_compared)>& done,
                    const answer_fn& answer) {
  commit_.write_now(answer);
  const auto* bucket = vnodes_.ring().find_bucket(what.vnode.bucket);
  if (auto* own = bucket != nullptr ? partitions_of(*bucket) : nullptr)
    return own->compare(what.vnode, what.after, done);
  partition_compared dropped;
  dropped.busy = true;
  done(std::move(dropped));
}

protocol::roles_by_vnode shard::on_time(bool leaves, const answer_fn& answer) {
  if (env_->shared.write().leases.probe_is_due(env_->own_time())) {
    put_number("disk-probe", 0); // The store skips a sync if nothing was written.
    probes_disk_ = true;
  }
  commit_.write_now(answer);
  protocol::roles_by_vnode wanted;
  tell_partitions([&](own_partitions& x) {
    for (auto& [vnode, roles] : x.on_time(leaves))
      wanted.emplace(vnode, std::move(roles));
  });
  return wanted;
}

} // namespace crema
