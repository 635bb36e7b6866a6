// Partitions of modes whose replicas speak to each other (own_partitions): the shard passes on what concerns them.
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

std::optional<protocol::monotonic> shard::flush_due() const {
  std::optional<protocol::monotonic> first;
  if (!waiting()) // Else it flushes when there is room.
    tell_partitions([&first](const own_partitions& x) {
      if (auto due = x.flush_due())
        first = std::min(*due, first.value_or(*due));
    });
  return first;
}

bool shard::owes_answers() const {
  auto owes = syncing() || commit_.has_unsynced_answers();
  tell_partitions([&owes](const own_partitions& x) { owes = owes || x.owes_answers(); });
  return owes;
}

bool shard::has_paused() const {
  auto paused = false;
  tell_partitions([&paused](const own_partitions& x) { paused = paused || x.has_paused(); });
  return paused;
}

bool shard::has_long_work() const {
  auto has = false;
  tell_partitions([&has](const own_partitions& x) { has = has || x.has_long_work(); });
  return has;
}

void shard::go_on(const answer_fn& answer) {
  turn_.begin([this](const answer_fn& /*later*/) { tell_partitions([](own_partitions& x) { x.go_on(); }); }, answer);
}

bool shard::on_messages(node_id from, std::string bytes, const answer_fn& answer) {
  auto handle_all = [this, from](std::string_view all, const answer_fn& to) {
    protocol::byte_reader in{all};
    protocol::strong::log_message m;
    auto routine = true;
    for (auto count = in.varint(); count > 0 && read_message(in, m); --count) {
      routine = routine && is_routine(m);
      on_message(from, m, to);
    }
    if (!in.finished())
      env_->log->error("{} sent a log message that does not decode", env_->name_of(from));
    return routine;
  };
  if (bytes.size() < 2 * large_bytes())
    return handle_all(bytes, answer);
  turn_.begin([handle_all, all = std::move(bytes)](const answer_fn& later) { handle_all(all, later); }, answer);
  return false;
}

void shard::on_message(node_id from, const protocol::strong::log_message& m, const answer_fn& answer) {
  const auto* bucket = vnodes_.ring().find_bucket(m.vnode.bucket);
  auto* own = bucket != nullptr ? partitions_of(*bucket) : nullptr;
  if (own != nullptr)
    own->on_message(from, m, answer);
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
  if (env_->leases->probe_is_due(env_->own_time())) {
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
