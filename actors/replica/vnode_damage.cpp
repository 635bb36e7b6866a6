// How the vnodes of a shard go on with what damage has left of them (docs/internals/damage.md).
#include "actors/replica/vnode_table.hpp"
#include "protocol/convergent/object.hpp"
#include "storage/keys.hpp"
#include "storage/losses.hpp"

#include <fmt/format.h>

namespace crema {

using protocol::dot_clock;
using protocol::vnode_role;
using protocol::vnode_state;

/// An operator who salvages has given up the records that no replica could bring back.
void vnode_table::accept_losses(protocol::vnode_record& record, vnode_id id) const {
  if (env_->config.storage.on_damage != config::on_damage::salvage || record.losses.records.empty())
    return;
  env_->log->warn("storage.on_damage is \"salvage\", so the lost keys of bucket {} partition {} count as deleted here",
                  id.bucket, id.partition);
  record.losses.records = {};
  commit_.batch().save_record(id, protocol::encode(record));
}

void vnode_table::take_losses(held_vnode& at, const protocol::vnode_losses& losses) {
  if (losses.empty())
    return;
  auto due_times = [&at](std::string_view object) { return at.node.due_times(object); };
  if (auto restored =
          losses.due_entries ? restore_due_entries(commit_.store(), at.node.id(), due_times) : storage::status{};
      !restored.ok())
    return commit_.fail(restored.error);
  if (at.role == vnode_role::owner && losses.log_resumes) { // A peer that lacks these dots needs a refill.
    auto unlogged = unexplained_dots(at, at.trimmed);
    if (!unlogged)
      return commit_.fail(unlogged.error().text);
    at.trimmed.join(*unlogged);
  }
  at.lost = losses.records.common_with(protocol::all_points(protocol::key_tag));
  if (at.node.rule() == conflict_rule::crdt && !(at.lost == losses.records))
    lose_large_keys(at);
  if (at.role == vnode_role::temporary) {
    keep_sound_hints(at);
  } else if (losses.log_resumes && !at.lost.empty() && at.whole()) { // A write may be gone from both.
    at.set_owner_state(vnode_state::catching_up);
    at.after_crash = false;
  } else {
    at.set_owner_state(at.state);
  }
  save_record(at);
}

/// A large convergent key needs all of its rows, and the name of a lost row does not tell its key.
void vnode_table::lose_large_keys(held_vnode& at) {
  auto scanned = commit_.store().scan(at.node.id(), {}, [&](std::string_view key, std::string_view object) {
    if (protocol::convergent::is_head(object)) {
      commit_.batch().erase(at.node.id(), key);
      at.lost.add_key(protocol::point_of(protocol::key_tag, key));
    }
    return true;
  });
  if (!scanned.ok())
    return commit_.fail(scanned.error);
  commit_.batch().drop_objects(storage::place_of_pages(at.node.id()));
}

/// Nobody refills a temporary vnode, so it hands over what it still has. Its lost keys matter only while its clock has
/// trimmed dots, which may be theirs.
void vnode_table::keep_sound_hints(held_vnode& at) {
  if (auto forgotten = forget_lost_writes(at, at.trimmed); !forgotten)
    return commit_.fail(forgotten.error().text);
  if (at.trimmed.empty())
    at.lost = {};
}

/// The dots beyond `kept` that the log lacks, or that it names as writes of lost keys.
result<dot_clock> vnode_table::unexplained_dots(const held_vnode& at, const dot_clock& kept) const {
  auto dots = at.node.clock();
  dots.subtract(kept);
  dot_clock sound;
  CREMA_CHECK(to_result(commit_.store().scan_log(at.node.id(), dots.ranges(), [&](const dot& d, std::string_view key) {
    if (key.empty() || !at.has_lost(key))
      sound.add(d);
    return true;
  })));
  dots.subtract(sound);
  return dots;
}

result<bool> vnode_table::forget_lost_writes(held_vnode& at, const dot_clock& kept) {
  CREMA_TRY(auto lost, unexplained_dots(at, kept));
  if (lost.empty())
    return false;
  auto clock = at.node.clock();
  clock.subtract(lost);
  at.forgotten.join(lost);
  at.node = protocol::vnode{at.node.id(), at.node.rule(), self_, std::move(clock), at.node.counter()};
  for (const auto& range : lost.ranges())
    commit_.batch().trim_log(at.node.id(), range);
  commit_.batch().save_clock(at.node.id(), at.node.clock());
  return true;
}

/// Nothing tells whether these writes were acknowledged, and no copy is left to wait for.
void vnode_table::report_lost_writes(held_vnode& at) const {
  auto lost = std::exchange(at.forgotten, {});
  lost.subtract(at.node.clock());
  if (lost.empty())
    return;
  auto text =
      fmt::format("{} has lost {} writes in partition {} of bucket {} to damage, and no replica has brought them "
                  "back. They may have been acknowledged. Their keys now have older values or none",
                  env_->name, lost.size(), at.id.partition, ring_->find_bucket(at.id.bucket)->name);
  env_->log->error("{}", text);
  env_->record({protocol::event_kind::repair, std::move(text)});
}

} // namespace crema
