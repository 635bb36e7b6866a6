// The dot source's part of a write (delta_of() in write.hpp). It names the intent's items, and adds what keeps the key
// small: final marks on its reset runs, the removal of ended content, and the folding of HyperLogLog cells.
#include "commands/hyperloglog_sketch.hpp"
#include "protocol/convergent/summary.hpp"
#include "protocol/convergent/write.hpp"
#include "protocol/planted.hpp"

#include <algorithm>
#include <cassert>

namespace crema::protocol::convergent {

namespace {

class delta_writer {
public:
  delta_writer(std::string_view intent, std::string_view stored, const assignment& given)
      : given_(given), head_(slot_reader{intent}.head()), expiries_(stored, intent), read_expiries_(intent),
        removable_(expiries_, given.now_ms, given.horizon_ms), is_purged_whole_(leaves_only_old_periods(stored)),
        out_({form::object, given.past, head_.seen}, intent.size() + given.past.size() + 64) {}

  void add(const encoded_slot& intended, const encoded_slot& own) {
    if (intended.content_bytes() == 0 && !head_.ahead)
      return;
    ok_ = ok_ && written_.decode(intended) && known_.decode(own) && name_items(intended.name);
    if (!ok_)
      return;
    removed_ = {};
    if (written_.has_increment())
      add_to_own_run();
    if (head_.ahead) {
      remove_ended(own.name);
      mark_final_runs();
      if (!written_.cells.empty() && written_.cells.front().is_sketch && head_.seen.empty() && intended.seen.empty())
        fold_sketches(written_.cells.front());
    }
    if (removed_.empty())
      return out_.add(intended.name, written_, intended.seen);
    auto seen = decode_seen(intended.seen);
    ok_ = seen.has_value();
    removed_.join(seen.value_or(dot_clock{}));
    out_.add(intended.name, written_, removed_.encode());
  }

  std::optional<std::string> finish() { return ok_ ? std::optional{out_.take()} : std::nullopt; }

private:
  /// Rule E4 for an empty key. With a `seen`, it may only look empty: a remover knew writes that this owner lacks.
  bool leaves_only_old_periods(std::string_view stored) const {
    auto is_recent = [this](const period& p) { return p.born_ms >= given_.horizon_ms; };
    if (given_.horizon_ms == 0 || given_.omits_items || any_of(expiries_.all(), is_recent))
      return false;
    slot_reader in{stored};
    while (in.more() && in.slot().seen.empty() && (in.slot().live.empty() || in.slot().name.kind == slot_kind::expiry))
      in.next();
    return !in.more() && in.head().seen.empty();
  }

  /// @returns false if two cells would get the same dot.
  bool name_items(const slot_name& name) {
    auto& cells = written_.cells;
    if (name.kind == slot_kind::expiry)
      cells.resize(!cells.empty() && cells.front().id.counter == 0 ? 1 : 0);
    for (auto& x : cells) {
      x.id = given_.id;
      x.time = given_.time;
    }
    for (auto& x : written_.runs) {
      if (!x.is_live() && x.reset.time == 0)
        x.reset.time = given_.time;
      if (known_.find_run(x.id) != nullptr || (planted(bug::total_from_read) && valid(x.id)))
        known_.join_run(x);
    }
    return cells.size() <= 1;
  }

  /// An earlier temporary vnode may have had a higher total.
  bool has_latest_total(const run& x) const {
    return x.id.replica == given_.id.replica &&
           (x.id.counter >= given_.first_counter || planted(bug::fallback_run_continued));
  }

  /// Rule E6: a new item takes in an old one only if neither has expired, and both or neither have a deadline.
  template <class Item>
  bool may_absorb(const Item& next, const Item& old) const {
    auto a = expiries_.end_of(old), b = expiries_.end_of(next);
    return !head_.ahead || planted(bug::expired_run_continued) ||
           (std::min(a, b) > next.born_ms && (a == never) == (b == never) && !removable_.contains(a));
  }

  template <class Item>
  void take_age(Item& next, const Item& old) const {
    if (!head_.ahead || planted(bug::removal_takes_expiry) || planted(bug::expired_run_continued))
      return;
    next.copy = std::max(read_expiries_.expiry_of(age_of(old)), read_expiries_.expiry_of(age_of(next)));
    next.born_ms = std::max(next.born_ms, old.born_ms);
  }

  /// Replaces the increment by the new total of the owner's run. A wholly reset run may have been collected elsewhere.
  void add_to_own_run() {
    auto& runs = written_.runs;
    auto next = std::move(runs.front());
    runs.erase(runs.begin());
    if (planted(bug::total_from_read))
      std::erase_if(runs, [](const run& x) { return x.is_live(); });
    next.id = given_.id;
    next.last.counter = given_.id.counter;
    next.last.time = given_.time;
    auto own = std::find_if(known_.runs.rbegin(), known_.runs.rend(), [&](const run& x) {
      return has_latest_total(x) && (x.is_live() || planted(bug::reset_run_continued)) && may_absorb(next, x);
    });
    if (own != known_.runs.rend()) {
      assert(!own->is_final);
      next.id = own->id;
      next.last.total += own->last.total;
      next.reset = own->reset;
      next.has_floats = next.has_floats || own->has_floats;
      take_age(next, *own);
    }
    written_.join_run(next);
  }

  /// Rules E4 and E5.
  void remove_ended(const slot_name& name) {
    auto has_ended = [&](const cell& x) {
      if (name.kind != slot_kind::expiry)
        return removable_.contains(expiries_.end_of(x));
      return is_purged_whole_ ||
             (!given_.omits_removable && valid(x.id) && removable_.contains(expiries_.of_slot(name).ends.deadline));
    };
    for (const auto& x : known_.cells)
      if (has_ended(x))
        removed_.add(x.id);
    for (auto& x : known_.runs)
      if (x.is_live() && removable_.contains(expiries_.end_of(x))) {
        x.reset = {x.last.counter, given_.time, x.last.total};
        written_.join_run(x);
      }
  }

  /// Rule E7.
  void mark_final_runs() {
    for (auto& x : known_.runs)
      if (!x.is_live() && !x.is_final && has_latest_total(x) && !planted(bug::reset_runs_wait)) {
        x.is_final = true;
        written_.join_run(x);
      }
  }

  /// An owner that lacks some of the writes that were read may lack a removal, so it waits for many more cells.
  void fold_sketches(cell& next) {
    constexpr tunable<size_t> cells_max{128, 2, 4};
    constexpr size_t bytes_per_cell = 1024, factor_if_behind = 8;
    known_.keep_items([&](const auto& x) { return may_absorb(age_of(next), age_of(x)); });
    size_t cells = 0;
    for (const auto& x : known_.cells)
      cells += 1 + x.value.size() / bytes_per_cell;
    auto read = decode_seen(head_.ahead.value_or(""));
    auto is_behind = given_.clock != nullptr && !(read && given_.clock->covers(*read));
    if (cells < cells_max() * (is_behind ? factor_if_behind : 1))
      return;
    commands::hyperloglog_sketch all;
    if (!all.merge(next.value))
      return;
    for (const auto& x : known_.cells)
      if (x.is_sketch && all.merge(x.value)) {
        removed_.add(x.id);
        take_age(next, x);
      }
    next.value = folded_ = all.encode();
  }

  const assignment& given_;
  object_head head_;                 // Of the intent.
  periods expiries_, read_expiries_; // Only those that were read are copied: the others may have been purged.
  removable_ends removable_;
  bool is_purged_whole_, ok_ = true;
  slot_writer out_;
  // Of the current slot.
  slot_content written_, known_;
  dot_clock removed_;
  std::string folded_;
};

} // namespace

std::optional<std::string> delta_of(std::string_view intent, std::string_view stored, const assignment& given) {
  delta_writer out{intent, stored, given};
  auto add = [&out](const encoded_slot& intended, const encoded_slot& own) { out.add(intended, own); };
  auto is_read =
      has_form(intent, form::intent) && visit_pairs(intent, planted(bug::total_from_read) ? "" : stored, add);
  return is_read ? out.finish() : std::nullopt;
}

} // namespace crema::protocol::convergent
