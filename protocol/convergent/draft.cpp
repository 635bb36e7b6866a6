#include "protocol/convergent/draft.hpp"

#include "base/pause_point.hpp"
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

class intent_writer {
public:
  /// @param key_seen what the write removes in the whole key.
  intent_writer(const draft& write, const key_view& view, bool removes_expired, std::string_view key_seen)
      : write_(write), view_(view), removes_expired_(removes_expired), in_(view.read),
        slot_seen_(key_seen == in_.head().seen ? "" : in_.head().seen), out_({form::intent, {}, key_seen}) {
    if (!write.removes_key)
      result_ = {{}, view.shown.count, view.shown.bytes};
  }

  drafted_intent finish() {
    add_expiry();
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

  /// Starts written_ with the resets of found_.
  void begin_slot(bool is_replaced) {
    pause_point();
    written_.cells.clear();
    written_.runs.clear();
    auto is_removed = is_replaced || write_.removes_key;
    for (size_t i = 0; i < found_.runs.size(); ++i) {
      const auto& x = found_.runs[i];
      auto has_expired = removes_expired_ && x.born_ms < view_.hidden_before;
      if (x.is_live() ? is_removed || has_expired : is_removed && repeats_reset(i))
        written_.runs.emplace_back(x).reset = {x.last.counter, 0,
                                               planted(bug::removal_drops_runs) ? exact_sum{} : x.last.total};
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

  void end_slot(const slot_name& name, bool is_replaced) {
    if (!is_replaced || !planted(bug::removal_names_cells))
      return out_.add(name, written_, is_replaced ? slot_seen_ : "");
    dot_clock cells;
    for (const auto& x : found_.cells)
      cells.add(x.id);
    out_.add(name, written_, encode_seen(cells));
  }

  void add_expiry() {
    take_slot({});
    auto deadline = encode_deadline(write_.expires_at.value_or(0));
    auto born_ms = std::max(view_.now_ms, write_.removes_key ? 0 : view_.shown.born_ms);
    if (write_.expires_at)
      written_.cells.push_back({{}, 0, born_ms, 0, false, deadline});
    end_slot({}, write_.expires_at || removes_expired_);
  }

  void add_unnamed() {
    const auto& slot = in_.slot();
    auto is_hidden_type = view_.exists() && slot.name.kind != view_.shown.kind && !planted(bug::hidden_type_kept);
    if (!write_.removes_key && (slot.live.empty() || !(is_hidden_type || removes_expired_)))
      return;
    in_.decode(found_);
    begin_slot(is_hidden_type);
    end_slot(slot.name, is_hidden_type);
  }

  void add_named(const slot_name& name, const slot_change& change) {
    take_slot(name);
    begin_slot(change.assigns);
    auto old = !write_.removes_key && view_.keep_visible(found_) ? summary_of(name, found_) : summary{};
    if (old.count > 0 ? planted(bug::unchanged_add_skipped) && name.kind == slot_kind::set && change.value
                      : planted(bug::absent_removal_skipped) && !change.value && !change.increment)
      return;
    auto position = old.position;
    if (name.kind == slot_kind::hash && (old.count == 0 || change.was_removed))
      position = view_.shown.position + change.rank;
    if (change.value)
      written_.cells.push_back({{}, 0, view_.now_ms, position, change.is_sketch, *change.value});
    if (const auto& x = change.increment) {
      written_.join_run({{}, {0, 0, x->sum}, {}, view_.now_ms, position, x->is_float});
      if (planted(bug::total_from_read))
        for (const auto& seen : found_.runs)
          written_.join_run(seen);
    }
    if (change.assigns || old.count == 0) {
      auto now = change.value || change.increment ? summary_of(name, written_) : summary{};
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
  slot_content found_, written_;
  std::optional<timestamp> repeated_from_;
  drafted_intent result_;
};

} // namespace

std::optional<drafted_intent> intent_of(const draft& write, const key_view& view) {
  auto has_expired = view.hidden_before != 0;
  if (has_expired && !write.removes_key && !planted(bug::expired_content_kept)) {
    auto seen = expired_context(view);
    return seen ? std::optional{intent_writer{write, view, true, *seen}.finish()} : std::nullopt;
  }
  auto is_whole = write.removes_key || (!view.exists() && !has_expired && !planted(bug::expiry_inherited)) ||
                  planted(bug::removal_takes_key);
  return intent_writer{write, view, false, is_whole ? slot_reader{view.read}.head().seen : ""}.finish();
}

} // namespace crema::protocol::convergent
