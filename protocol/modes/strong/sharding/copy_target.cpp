#include "protocol/modes/strong/sharding/copy_target.hpp"

#include "base/pause_point.hpp"
#include "protocol/data/page.hpp"
#include "protocol/modes/strong/primary/execution.hpp"
#include "protocol/modes/strong/records.hpp"
#include "protocol/planted.hpp"

#include <algorithm>

namespace crema::protocol::strong {

void copy_target::on_batch(copy_batch x) {
  auto is_old = x.term != leader_.term() || x.number < replica_.newest_copy_batch;
  auto is_under_way = x.number == replica_.newest_copy_batch && (batch_ || answer_);
  if ((is_old && !planted(bug::old_batch_applied)) || is_under_way)
    return;
  replica_.newest_copy_batch = x.number;
  batch_ = std::move(x);
  dropped_to_.clear();
}

/// A drop scans the store, which does not show the open entry.
bool copy_target::has_work() const {
  return batch_ && replica_.place.stage == bucket_stage::filling && open_.empty() && open_.counts().is_known() &&
         lack_of_copies(replica_.place).empty();
}

/// The copy ends before a disk is so full that clients are refused.
bool copy_target::has_room_for(const copy_batch& batch) const {
  const auto* disks = replica_.settings.disks;
  const auto& owners = replica_.place.roles.in_sync;
  uint64_t bytes = 0;
  for (const auto& x : batch.records)
    bytes += x.object.size();
  return disks == nullptr || all_of(owners, [&](node_id node) {
           return disks->level_of(node) == disk_level::ample && disks->fits(node, bytes);
         });
}

void copy_target::step() {
  if (!drop_trees())
    return;
  auto batch = *std::exchange(batch_, std::nullopt);
  answer_ = {{}, batch.number};
  if (!has_room_for(batch))
    return;
  for (const auto& x : batch.records)
    apply(x);
  replica_.size_use_table();
  replica_.uses.merge_rows(batch.uses);
  open_.log_counts(); // An empty batch needs a commit too, which shows that the partition is available.
  answer_->counts.emplace();
  answer_after_ = open_.at();
}

bool copy_target::drop_trees() {
  constexpr tunable<size_t> pages_max{2000, 1, 5};
  size_t pages = 0;
  for (auto& trees = batch_->dropped_trees; !trees.empty(); trees.pop_back(), dropped_to_.clear()) {
    auto bounds = bounds_of_tree(trees.back());
    replica_.store.scan_pages(std::string{std::max(bounds.first, dropped_to_)}, [&](auto name, auto record) {
      if (name >= bounds.second)
        return false;
      dropped_to_ = name;
      if (!record.empty())
        apply({dropped_to_, {}});
      return ++pages < pages_max();
    });
    if (pages == pages_max())
      return false;
  }
  return true;
}

/// A record that does not decode counts as removed, and the source then finds that the counts differ.
void copy_target::apply(const key_state& x) {
  using page_kind = commands::page_change::kind;
  pause_point(x.object.size());
  if (is_page_name(x.key)) {
    auto page = decode_page(x.object);
    return open_.pages().changes().change(
        x.key.substr(page_prefix.size()),
        {page ? page_kind::changed : page_kind::erased, std::string{page ? page->body : ""}});
  }
  auto stored = decode_lww(x.object);
  auto old = open_.read(x.key);
  if (!stored && !old)
    return;
  open_.counts().unsealed() -= partition_counts::of_key(x.key, old);
  if (!tree_in_record(x.object).empty())
    open_.pages().note_pages_of(x.key);
  open_.set(x.key, stored ? open_entry::change{entry_of(*stored), stored->time} : open_entry::change{});
  replica_.time = std::max(replica_.time, stored ? stored->time : 0);
}

std::optional<copy_answer> copy_target::take_answer() {
  if (!answer_ || (answer_->counts && (leader_.committed() < answer_after_ || !lack_of_copies(replica_.place).empty())))
    return std::nullopt;
  if (answer_->counts)
    answer_->counts = open_.counts().total();
  return std::exchange(answer_, std::nullopt);
}

} // namespace crema::protocol::strong
