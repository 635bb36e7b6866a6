#include "apps/simulation/faults/bad_blocks.hpp"

#include "apps/simulation/checkers/stored_vnodes.hpp"
#include "apps/simulation/faults/fault_kinds.hpp"
#include "storage/keys.hpp"
#include "storage/losses.hpp"

#include <fmt/format.h>

namespace crema::simulation {

namespace {

/// One node's disk. A read that fails counts as empty: the next write fails too, and nothing is damaged then.
class spoiled_disk {
public:
  spoiled_disk(world& w, size_t node, random_stream& random, const block_damage& how)
      : w_(w), node_(node), random_(random), how_(how), store_(w.store(node)), records_(records_of(*store_)) {}

  size_t spoil() {
    size_t spoiled = 0;
    auto one_in = how_.overlaps ? 1 : random_.between(1, 6);
    for (const auto& x : vnodes_of(*store_))
      if (const auto* bucket = w_.newest_ring().find_bucket(x.id.bucket);
          bucket != nullptr && !(bucket->has_primaries() && how_.spares_strong_buckets) && random_.one_in(one_in))
        spoiled += spoil(x, *bucket) ? 1 : 0;
    auto is_noted = spoiled > 0 && storage::note_losses(*store_, lost_).has_value();
    return is_noted && store_->write(*erasures_).ok() && store_->sync().ok() ? spoiled : 0;
  }

private:
  bool spoil(const stored_vnode& x, const protocol::bucket& bucket) {
    auto in_pages =
        (bucket.has_primaries() || (bucket.is_convergent() && how_.takes_recent_writes)) && random_.one_in(3);
    auto place = in_pages ? storage::place_of_pages(x.place) : x.place;
    auto names = names_in(place);
    auto bound = [&](const std::string& none) {
      return names.empty() || random_.one_in(3) ? none : storage::data_key(place, names[random_.below(names.size())]);
    };
    auto first = bound(storage::vnode_prefix(place));
    key_ranges range{first, bound(storage::vnode_end(place))};
    if (!how_.takes_recent_writes)
      rescue_logged_keys(x, range);
    auto keeps_records = !has_other_copy(x, bucket, place, range, false);
    auto may_overlap = how_.overlaps && !how_.takes_recent_writes && !bucket.is_convergent() &&
                       (bucket.conflict == conflict_rule::lww || all_owners_have_trimmed_dots(x, bucket));
    if (range.empty() || (keeps_records && !(may_overlap && has_other_copy(x, bucket, place, range, true))))
      return false;
    w_.trace(fmt::format("{} loses a block of bucket {} place {}{}", w_.cluster().nodes[node_].name, place.bucket,
                         place.partition, keeps_records ? ", like the others" : ""));
    auto rescues = keeps_records && random_.one_in(2);
    for (const auto& name : names)
      if (auto key = storage::data_key(place, name); rescues)
        range.remove_key(key);
      else if (!keeps_records && range.contains(key))
        erasures_->erase(place, name);
    lost_.data.add(range);
    if (how_.takes_recent_writes && random_.one_in(3))
      lose_log_entries(x, bucket);
    if (random_.one_in(4))
      lose_due_entries(x.place);
    return true;
  }

  std::vector<std::string> names_in(vnode_id place) const {
    std::vector<std::string> names;
    auto scanned = store_->scan(place, {}, [&names](std::string_view name, auto) {
      names.emplace_back(name);
      return true;
    });
    return scanned.ok() ? names : std::vector<std::string>{};
  }

  /// As storage::copy_sound_data() does at least.
  void rescue_logged_keys(const stored_vnode& x, key_ranges& range) const {
    auto scanned = store_->scan_log(x.place, x.clock.ranges(), [&](const dot&, std::string_view entry) {
      for (const auto& key : storage::keys_named_in(x.place, entry))
        range.remove_key(key);
      return true;
    });
    if (!scanned.ok())
      range = {};
  }

  bool has_other_copy(const stored_vnode& x, const protocol::bucket& bucket, vnode_id place, const key_ranges& range,
                      bool may_be_damaged) {
    const auto& ring = w_.newest_ring();
    auto tag = place == x.place ? protocol::key_tag : protocol::page_tag;
    auto points = storage::lost_points(range, place, tag);
    if (tag == protocol::page_tag && !bucket.has_primaries())
      points.add(protocol::all_points(protocol::key_tag));
    auto roles = ring.roles.find(x.id);
    auto owners = ring.owners_of(x.id.partition, bucket);
    return any_of(owners, [&](node_id id) {
      auto other = w_.index_of(id);
      if (other == node_ || !how_.is_safe(other) || !w_.is_named(other) ||
          (bucket.has_primaries() && (roles == ring.roles.end() || !roles->second.in_sync.contains(id))))
        return false;
      const auto& [records, clocks] = disk_of(other);
      auto record = records.find(x.id);
      auto clock = clocks.find(x.id);
      return record != records.end() && record->second.state == protocol::vnode_state::complete &&
             (may_be_damaged || record->second.losses.records.common_with(points).empty()) &&
             (bucket.has_primaries() || (clock != clocks.end() && clock->second.covers(records_[x.id].trimmed)));
    });
  }

  /// A record in doubt cannot prove that it has replaced a sibling which an outdated owner still holds. Nothing else
  /// can once the write has left the log, so that sibling returns, and the repair reports the range
  /// (docs/internals/damage.md).
  bool all_owners_have_trimmed_dots(const stored_vnode& x, const protocol::bucket& bucket) {
    return all_of(w_.newest_ring().owners_of(x.id.partition, bucket), [&](node_id id) {
      const auto* clock = find_value(disk_of(w_.index_of(id)).clocks, x.id);
      return clock == nullptr || clock->covers(records_[x.id].trimmed);
    });
  }

  struct other_disk {
    std::map<vnode_id, protocol::vnode_record> records;
    std::map<vnode_id, protocol::dot_clock> clocks;
  };
  const other_disk& disk_of(size_t node) {
    auto [found, is_new] = others_.try_emplace(node);
    if (auto store = is_new ? w_.store(node) : nullptr) {
      found->second.records = records_of(*store);
      for (auto& x : vnodes_of(*store))
        found->second.clocks.emplace(x.id, std::move(x.clock));
    }
    return found->second;
  }

  /// Lost log entries of a leaderless vnode count as trimmed, so has_other_copy() has to hold for them too. Otherwise
  /// a write is gone without a trace, and the repair can only report the range (docs/internals/damage.md).
  bool takes_last_trace(const stored_vnode& x, const protocol::bucket& bucket, const protocol::dot_range& gap) {
    protocol::dot_clock elsewhere;
    for (auto id : w_.newest_ring().owners_of(x.id.partition, bucket))
      if (auto other = w_.index_of(id); other != node_ && how_.is_safe(other))
        elsewhere.join(value_or(disk_of(other).clocks, x.id, {}));
    auto is_lost = [this](const std::string& key) { return lost_.data.contains(key); };
    auto takes = false;
    auto scanned = store_->scan_log(x.place, {gap}, [&](const dot& write, std::string_view entry) {
      takes = !elsewhere.contains(write) && any_of(storage::keys_named_in(x.place, entry), is_lost);
      return !takes;
    });
    return takes || !scanned.ok();
  }

  /// The saved clock of a leaderless vnode covers the lost entries.
  void lose_log_entries(const stored_vnode& x, const protocol::bucket& bucket) {
    auto ranges = x.clock.ranges();
    if (ranges.empty())
      return;
    auto gap = ranges[random_.below(ranges.size())];
    gap.first = random_.between(gap.first, gap.last);
    gap.last = random_.between(gap.first, gap.last);
    if (!bucket.has_primaries() && takes_last_trace(x, bucket, gap))
      return;
    lost_.log.add(storage::log_key(x.place, {gap.replica, gap.first}),
                  storage::log_key(x.place, {gap.replica, gap.last}) + '\0');
    erasures_->trim_log(x.place, gap);
    if (!bucket.has_primaries())
      erasures_->save_clock(x.place, x.clock);
  }

  void lose_due_entries(vnode_id place) {
    auto scanned = store_->scan_due_entries(place, UINT64_MAX, [&](timestamp due, std::string_view key) {
      erasures_->remove_due(place, due, key);
      return true;
    });
    if (scanned.ok())
      lost_.due_entries.add(storage::vnode_prefix(place), storage::vnode_end(place));
  }

  world& w_;
  size_t node_;
  random_stream& random_;
  const block_damage& how_;
  std::shared_ptr<storage::store> store_;
  std::map<vnode_id, protocol::vnode_record> records_;
  std::map<size_t, other_disk> others_;
  storage::database_losses lost_;
  std::unique_ptr<storage::write_batch> erasures_ = store_->make_batch();
};

/// One to three nodes find bad blocks at about the same time, as they do in a scrub.
class block_fault final : public fault {
public:
  using fault::fault;

  void strike() override {
    s_.log.has_damaged_blocks = true;
    if (s_.random.one_in(3) && !s_.w.may_lack_newest_version() && !s_.dead)
      return hit_all();
    for (auto nodes = s_.random.between(1, 3); nodes > 0; --nodes)
      s_.after_unless_over(std::chrono::milliseconds{s_.random.below(1500)}, [this] { hit(s_.any()); });
  }

private:
  /// All nodes lose parts of all their vnodes, so that many ranges overlap.
  void hit_all() {
    block_damage how{false, false, [this](size_t n) { return n != s_.fragile; }, true};
    for (size_t node = 0; node < s_.w.cluster().nodes.size(); ++node)
      if (s_.w.running(node) && s_.w.member(node)) {
        s_.crash_process(node);
        spoil_blocks(s_.w, node, s_.random, how);
        s_.restart(node);
      }
  }

  /// An older release cannot take keys from a damaged copy, nor give them to a damaged primary.
  void hit(size_t node) {
    if (s_.w.may_lack_newest_version())
      node = s_.fragile;
    if (!s_.w.running(node) || !s_.w.member(node) || s_.dead)
      return;
    block_damage how{false, s_.w.may_lack_newest_version(), [this](size_t n) { return n != s_.fragile; }};
    if (node == s_.fragile && s_.disks_left > 0 && s_.disk_may_be_lost() && s_.random.one_in(2)) {
      --s_.disks_left;
      how.takes_recent_writes = true;
      s_.crash_machine(node); // A node that loses log entries takes a new replica id too.
      s_.log.losses.push_back({node, s_.w.now(), true, s_.w.now()});
    } else {
      s_.crash_process(node);
    }
    spoil_blocks(s_.w, node, s_.random, how);
    s_.restart(node);
  }
};

} // namespace

size_t spoil_blocks(world& w, size_t node, random_stream& random, const block_damage& how) {
  return spoiled_disk{w, node, random, how}.spoil();
}

std::unique_ptr<fault> make_block_fault(fault_scene& scene) { return std::make_unique<block_fault>(scene); }

} // namespace crema::simulation
