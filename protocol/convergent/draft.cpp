#include "protocol/convergent/draft.hpp"

#include "base/pause_point.hpp"
#include "commands/collections/sorted_set.hpp"
#include "protocol/planted.hpp"

#include <algorithm>

namespace crema::protocol::convergent {

namespace {

/// The context without the cells that were written after the deadline.
std::optional<std::string> expired_context(const key_view& view) {
  auto context = context_of(view.read);
  if (!context)
    return std::nullopt;
  slot_content content;
  for (slot_reader in{view.read}; in.more(); in.next()) {
    in.decode(content);
    if (in.slot().name.kind != slot_kind::expiry && view.keep_visible(content))
      for (const auto& x : content.cells)
        context->remove(x.id);
  }
  return encode_seen(*context);
}

/// The time of the last increment of the oldest wholly reset run that a removal resets again.
timestamp oldest_repeated_run(std::string_view read) {
  constexpr ptrdiff_t repeated_max = 64;
  std::vector<timestamp> times;
  slot_content content;
  for (slot_reader in{read}; in.more(); in.next()) {
    in.decode(content);
    for (const auto& x : content.runs)
      if (!x.is_live())
        times.push_back(x.last.time);
  }
  if (times.end() - times.begin() <= repeated_max)
    return 0;
  auto oldest = times.end() - repeated_max;
  std::nth_element(times.begin(), oldest, times.end());
  return *oldest;
}

/// The expiry that the items of a write carry (rule E2).
expiry copy_for(const draft& write, const key_view& view) {
  if (!uses_periods(view.read) || planted(bug::removal_takes_expiry))
    return {};
  auto is_new = write.removes_key || write.is_recreated || !view.exists();
  auto copy = is_new ? expiry{planted(bug::expiry_inherited) ? 0 : view.newest_stamp()} : view.longest;
  if (write.expires_at)
    copy.deadline = or_never(*write.expires_at);
  return copy;
}

slot_writer begin_intent(const draft& write, const key_view& view, std::string_view key_seen) {
  object_head head{form::intent, {}, key_seen};
  auto has_sketch = !write.changes.empty() && write.changes.begin()->second.is_sketch;
  auto clocks = has_sketch ? encode_seen(clocks_of(view.read)) : "";
  if (uses_periods(view.read))
    head.ahead = clocks;
  return slot_writer{head};
}

class intent_writer {
public:
  /// @param key_seen what the write removes in the whole key.
  intent_writer(const draft& write, const key_view& view, bool removes_expired, std::string_view key_seen)
      : write_(write), view_(view), removes_expired_(removes_expired), in_(view.read),
        slot_seen_(key_seen == in_.head().seen ? "" : in_.head().seen), out_(begin_intent(write, view, key_seen)) {
    if (!write.removes_key)
      result_ = {{}, view.shown.count, view.shown.bytes};
  }

  drafted_intent finish() {
    uses_periods(view_.read) ? add_periods() : add_old_expiry();
    for (const auto& [member, change] : write_.changes) {
      slot_name name{write_.kind, member};
      for (; in_.more() && in_.slot().name < name; in_.next())
        add_unnamed();
      add_named(name, change);
    }
    for (; in_.more(); in_.next())
      add_unnamed();
    result_.bytes = out_.take();
    return std::move(result_);
  }

private:
  /// Reads the slot into found_, which is empty if the read lacks it.
  void take_slot(const slot_name& name) {
    found_.cells.clear();
    found_.runs.clear();
    if (in_.more() && in_.slot().name == name) {
      in_.decode(found_);
      in_.next();
    }
  }

  /// Starts written_ with the resets of found_. An increment repeats them with their old times (rule E6).
  void begin_slot(bool is_replaced, bool is_increment = false) {
    pause_point();
    written_.cells.clear();
    written_.runs.clear();
    auto is_removed = is_replaced || write_.removes_key;
    for (size_t i = 0; i < found_.runs.size(); ++i) {
      const auto& x = found_.runs[i];
      auto has_expired = removes_expired_ && view_.expiries.end_of(x) <= view_.now_ms;
      if (x.is_live() ? is_removed || has_expired : is_removed && repeats_reset(i))
        written_.runs.emplace_back(x).reset = {x.last.counter, 0,
                                               planted(bug::removal_drops_runs) ? exact_sum{} : x.last.total};
      else if (is_increment && !x.is_live() && uses_periods(view_.read) && repeats_reset(i))
        written_.runs.push_back(x);
    }
  }

  /// A removal repeats the resets that a replica of its read lacks. The read may be smaller than a write quorum, so it
  /// also repeats the newest others of each replica and of the key. Repeating all would keep them from being collected.
  bool repeats_reset(size_t at) {
    constexpr size_t per_replica = 2;
    const auto& runs = found_.runs;
    if (runs[at].reset.time == 0)
      return true;
    if (at + per_replica < runs.size() && runs[at + per_replica].id.replica == runs[at].id.replica)
      return false;
    if (!repeated_from_)
      repeated_from_ = oldest_repeated_run(view_.read);
    return runs[at].last.time >= *repeated_from_;
  }

  /// @param names_cells only the cells of found_ are removed, and not all that the context covers.
  void end_slot(const slot_name& name, bool is_replaced, bool names_cells = planted(bug::removal_names_cells)) {
    if (!is_replaced || !names_cells)
      return out_.add(name, written_, is_replaced ? slot_seen_ : "");
    dot_clock cells;
    for (const auto& x : found_.cells)
      cells.add(x.id);
    out_.add(name, written_, encode_seen(cells));
  }

  cell expiry_cell() const {
    return {{}, 0, std::max(view_.now_ms, write_.removes_key ? 0 : view_.shown.born_ms), 0, false, deadline_};
  }

  void add_old_expiry() {
    take_slot({});
    if (write_.expires_at)
      written_.cells.push_back(expiry_cell());
    end_slot({}, write_.expires_at || removes_expired_);
  }

  /// Rule E1. The intent also carries the cells that were read, because the dot source may lack some of them.
  void add_periods() {
    std::map<uint64_t, std::pair<slot_content, bool>> slots;
    auto begins = view_.now_ms;
    for (; in_.more() && in_.slot().name.kind == slot_kind::expiry; in_.next()) {
      auto& [content, is_replaced] = slots[since_in(in_.slot().name)];
      in_.decode(content);
      is_replaced = planted(bug::removal_takes_expiry) && (write_.removes_key || !view_.exists());
      if (!write_.expires_at || content.cells.empty())
        continue;
      if (const auto& p = view_.expiries.of_slot(in_.slot().name); p.ends.deadline > view_.now_ms) {
        is_replaced = true;
        begins = std::min(begins, p.since);
      }
    }
    // An owner may still have a period that was purged. It must not apply to the new key.
    if (view_.expiries.all().empty() && !view_.exists() && !write_.changes.empty())
      slots[0].second = true;
    if (write_.expires_at) {
      auto& cells = slots[std::max<uint64_t>(begins, 1)].first.cells;
      cells.insert(cells.begin(), expiry_cell());
    }
    for (const auto& [since, slot] : slots) {
      std::string name;
      if (since != 0)
        byte_writer{name}.be64(since);
      out_.add({slot_kind::expiry, name}, slot.first, slot.second ? encode_seen(clocks_of(view_.read)) : "");
    }
  }

  void add_unnamed() {
    const auto& slot = in_.slot();
    auto is_other_type = view_.exists() && slot.name.kind != view_.shown.kind && !planted(bug::hidden_type_kept);
    if (!write_.removes_key && (slot.live.empty() || !(is_other_type || removes_expired_)))
      return;
    in_.decode(found_);
    auto spares_expired = view_.has_hidden && !write_.removes_key && !removes_expired_;
    if (spares_expired)
      view_.keep_visible(found_);
    begin_slot(is_other_type);
    end_slot(slot.name, is_other_type, spares_expired);
  }

  /// Rule V11. The score counts if the better ones are lost, or have been removed where this read did not look. Its
  /// cell replaces only worse ones with the same bound. @returns false if the shown score has to be written again
  /// instead.
  bool add_outranked(const slot_name& name, const slot_change& change) {
    constexpr size_t cells_max = 8;
    using commands::sorted_set;
    auto is_opposite = [&](const cell& x) { return x.bound != commands::score_bound::none && x.bound != change.bound; };
    auto stays = [&](const cell& x) {
      return x.bound != change.bound ||
             changes_score(x.bound, sorted_set::score_in(x.value), sorted_set::score_in(*change.outranked));
    };
    if (!found_.runs.empty() || any_of(found_.cells, is_opposite) ||
        static_cast<size_t>(count_if(found_.cells, stays)) >= cells_max)
      return false;
    std::erase_if(found_.cells, stays);
    written_ = {{{{}, 0, view_.now_ms, 0, false, *change.outranked, copy_, change.bound}}};
    end_slot(name, true, true);
    return true;
  }

  void add_named(const slot_name& name, const slot_change& change) {
    take_slot(name);
    begin_slot(change.assigns, change.increment.has_value());
    auto old = !write_.removes_key && view_.keep_visible(found_) ? totals_of(name, found_) : slot_totals{};
    if (old.count > 0 ? planted(bug::unchanged_add_skipped) && name.kind == slot_kind::set && change.value
                      : planted(bug::absent_removal_skipped) && !change.value && !change.increment)
      return;
    auto position = old.position;
    if (name.kind == slot_kind::hash && (old.count == 0 || change.was_removed))
      position = view_.shown.position + change.rank;
    if (change.outranked && !change.increment && add_outranked(name, change))
      return;
    if (change.value)
      written_.cells.push_back({{}, 0, view_.now_ms, position, change.is_sketch, *change.value, copy_, change.bound});
    if (const auto& x = change.increment) {
      written_.join_run({{}, {0, 0, x->sum}, {}, view_.now_ms, position, x->is_float, copy_});
      if (planted(bug::total_from_read))
        for (const auto& seen : found_.runs)
          written_.join_run(seen);
    }
    if (change.assigns || old.count == 0) {
      auto now = change.value || change.increment ? totals_of(name, written_) : slot_totals{};
      result_.members += now.count - old.count;
      result_.member_bytes += now.bytes - old.bytes;
    }
    end_slot(name, change.assigns);
  }

  const draft& write_;
  const key_view& view_;
  bool removes_expired_;
  slot_reader in_;
  std::string_view slot_seen_; // The context, unless the whole key has it already.
  slot_writer out_;
  expiry copy_ = copy_for(write_, view_);
  std::string deadline_ = encode_deadline(write_.expires_at.value_or(0));
  slot_content found_, written_;
  std::optional<timestamp> repeated_from_;
  drafted_intent result_;
};

} // namespace

std::optional<drafted_intent> intent_of(const draft& write, const key_view& view) {
  auto has_expired = view.has_ended_period() && (!uses_periods(view.read) || planted(bug::expired_content_wiped));
  if (has_expired && !write.removes_key) {
    auto seen = expired_context(view);
    return seen ? std::optional{intent_writer{write, view, true, *seen}.finish()} : std::nullopt;
  }
  auto is_whole = write.removes_key || (!view.exists() && !view.has_hidden) || planted(bug::removal_takes_key);
  return intent_writer{write, view, false, is_whole ? slot_reader{view.read}.head().seen : ""}.finish();
}

} // namespace crema::protocol::convergent
