// How the vnodes of a shard go on with what damage has left of them (docs/internals/damage.md).
#include "actors/replica/doubt_report.hpp"
#include "actors/replica/vnode_table.hpp"
#include "protocol/changes/repair_mark.hpp"
#include "protocol/convergent/object.hpp"
#include "storage/losses.hpp"

#include <fmt/format.h>

namespace crema {

using protocol::dot_clock;
using protocol::keys_in_words;
using protocol::vnode_role;
using protocol::vnode_state;

namespace {

bool shows_write(std::string_view object, const dot& d) {
  if (auto x = protocol::decode_lww(object))
    return x->id == d;
  if (protocol::convergent::is_object(object)) {
    auto writes = protocol::convergent::writes_of(object);
    return any_of(writes, [&d](auto& x) { return x.first == d; });
  }
  auto x = protocol::view_siblings(object).value_or(protocol::siblings_view{});
  return x.seen.contains(d) || any_of(x.siblings, [&d](auto& s) { return s.id == d || s.amended_by.id == d; });
}

} // namespace

/// An operator who salvages has given up the records that no replica could bring back.
bool vnode_table::salvages(vnode_id id, const key_ranges& lost, const protocol::key_remnants& remnants) const {
  if (env_->config.storage.on_damage != config::on_damage::salvage || lost.empty())
    return false;
  env_->log->warn("storage.on_damage is \"salvage\", so what partition {} of bucket {} has lost has an older value "
                  "here, or none: {}",
                  id.partition, ring_->find_bucket(id.bucket)->name, keys_in_words(lost, remnants));
  return true;
}

void vnode_table::take_losses(held_vnode& at, const protocol::vnode_losses& losses) {
  auto due_times = [&at](std::string_view object) { return at.node.due_times(object); };
  if (auto restored =
          losses.due_entries ? restore_due_entries(commit_.store(), at.node.id(), due_times) : storage::status{};
      !restored.ok())
    return commit_.fail(restored.error);
  if (at.role == vnode_role::owner && losses.log_resumes) { // A peer that lacks these dots needs a refill.
    auto unlogged = unexplained_dots(at, at.trimmed, {});
    if (!unlogged)
      return commit_.fail(unlogged.error().text);
    at.trimmed.join(*unlogged);
  }
  at.lost = at.node.rule() == conflict_rule::crdt ? losses.records
                                                  : losses.records.common_with(protocol::all_points(protocol::key_tag));
  if (at.node.clock().empty() && !losses.log_resumes && !at.lost.empty()) { // It has never had a key.
    commit_.batch().drop_vnode(at.node.id()); // Values in doubt are those of an earlier vnode.
    at.lost = {};
  }
  at.remnants = losses.remnants;
  if (at.role == vnode_role::owner && losses.log_resumes && !at.lost.empty() && at.whole()) {
    at.state = vnode_state::catching_up; // A write may be gone from both the log and its key.
    at.after_crash = false;
  }
  if (!at.has_lost_rows())
    apply_losses(at);
}

void vnode_table::apply_losses(held_vnode& at) {
  for (auto x = at.remnants.begin(); x != at.remnants.end();) { // Later damage may have taken a remnant too.
    auto stored = commit_.objects().latest(at.node.id(), x->first);
    if (!stored.what.ok())
      return commit_.fail(stored.what.error);
    x = stored.object.value_or("").empty() ? at.remnants.erase(x) : std::next(x);
  }
  if (at.role == vnode_role::temporary)
    keep_sound_hints(at);
  if (salvages(at.id, at.lost, at.remnants)) {
    mark_repair(at);
    at.lost = {};
    at.remnants.clear();
  }
  if (at.role == vnode_role::owner)
    at.set_owner_state(at.state_if_sound());
  save_record(at);
}

/// Nobody refills a temporary vnode, so it hands over what it still has. Its lost keys matter only while its clock has
/// trimmed dots, which may be theirs.
void vnode_table::keep_sound_hints(held_vnode& at) {
  for (const auto& [key, remnant] : std::exchange(at.remnants, {}))
    commit_.batch().erase(at.node.id(), key);
  if (auto forgotten = forget_lost_writes(at, at.trimmed); !forgotten)
    return commit_.fail(forgotten.error().text);
  if (at.trimmed.empty())
    at.lost = {};
}

/// The dots beyond `kept` that the log lacks, or that it names as writes of lost keys and no value in doubt shows.
result<dot_clock> vnode_table::unexplained_dots(const held_vnode& at, const dot_clock& kept,
                                                const key_set& spared) const {
  auto dots = at.node.clock();
  dots.subtract(kept);
  dot_clock sound;
  storage::status read;
  CREMA_CHECK(to_result(commit_.store().scan_log(at.node.id(), dots.ranges(), [&](const dot& d, std::string_view key) {
    auto is_lost = !key.empty() && at.has_lost(key) && !spared.contains(key);
    auto is_in_doubt = is_lost && !at.remnants.contains(std::string{key}); // A remnant may have a part of a write.
    auto stored = is_in_doubt ? commit_.store().get(at.node.id(), key) : storage::store::read_result{};
    if (!is_lost || shows_write(stored.object.value_or(""), d))
      sound.add(d);
    return (read = stored.what).ok();
  })));
  CREMA_CHECK(to_result(read));
  dots.subtract(sound);
  return dots;
}

result<bool> vnode_table::forget_lost_writes(held_vnode& at, const dot_clock& kept, const key_set& spared) {
  CREMA_TRY(auto lost, unexplained_dots(at, kept, spared));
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

void vnode_table::mark_repair(held_vnode& at) {
  if (at.role != vnode_role::owner || !keeps_changes(at.id))
    return;
  dot_clock mark;
  mark.add(protocol::next_repair_mark(self_, at.node.clock()));
  noting_sink sink{commit_.batch(), at};
  note_dots(at, at.node.close(mark, sink));
}

void vnode_table::accept_keys_in_doubt(held_vnode& at) {
  mark_repair(at);
  report_doubts(*env_, *ring_, at.id, pooled_source, keys_in_words(at.lost));
  at.lost = {};
  at.joined_copies.clear();
  apply_losses(at);
}

/// Nothing tells whether these writes were acknowledged, and no copy is left to wait for.
void vnode_table::report_lost_writes(held_vnode& at) const {
  auto lost = std::exchange(at.forgotten, {});
  lost.subtract(at.node.clock());
  if (lost.empty())
    return;
  auto text =
      fmt::format("{} has lost {} writes in partition {} of bucket {} to damage, and no replica has brought them "
                  "back. They may have been acknowledged. Their keys have older values or none, unless a member that "
                  "is absent returns with them",
                  env_->name, lost.size(), at.id.partition, ring_->find_bucket(at.id.bucket)->name);
  env_->log->error("{}", text);
  env_->record({protocol::event_kind::repair, std::move(text)});
}

} // namespace crema
