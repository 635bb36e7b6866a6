// What coordinators and peers get of a large key. The summary of a part is: bytes base | bytes slot name ...
#include "protocol/convergent/large/member_index.hpp"
#include "protocol/convergent/large/stored_key.hpp"
#include "protocol/convergent/upkeep.hpp"
#include "protocol/convergent/view.hpp"
#include "protocol/planted.hpp"

namespace crema::protocol::convergent {

std::string whole_of(std::string_view record, const row_scanner& scan) {
  if (!is_head(record))
    return std::string{record};
  auto stored = large_head::of(record);
  if (!stored)
    throw damaged_rows{};
  auto out = begin_from(record, form::object);
  uint64_t hash = 0;
  scan_prefix(scan, row_name(stored->rows_id, row_kind::slot), {}, [&](std::string_view name, std::string_view row) {
    auto slot = decode_row(name, row);
    hash += summand_of(slot);
    out.add(slot);
    return true;
  });
  if (hash != stored->hash)
    throw damaged_rows{};
  return out.take_stored();
}

bool stored_key::needs_recount() const {
  return head_ && head_->groups.under(periods{record_}, where_.now_ms) == item_groups::outlook::unknown;
}

slot_names stored_key::named_by(const selection& wanted) const {
  slot_names names;
  if (wanted.with_runs && head_->run_slots > 0) {
    auto count = head_->run_slots <= wanted.runs_max ? head_->run_slots : selection::runs_per_step;
    scan_prefix(rows_.scanner(), row_name(head_->rows_id, row_kind::has_run), wanted.runs_after,
                [&](std::string_view name, auto /*row*/) {
                  names.emplace(name);
                  return names.size() < count;
                });
  }
  for (auto kind : large_head::kinds)
    for (size_t i = 0; head_->may_have(kind) && i < wanted.members.size(); ++i, pacing::charge(200))
      names.insert(names.end(), slot_name{kind, wanted.members[i]}.encode());
  return names;
}

std::optional<std::string> stored_key::excerpt(std::string_view encoded_selection, uint64_t seed) {
  if (!head_)
    return convergent::excerpt(record_, encoded_selection, where_.uses_periods ? where_.now_ms : 0);
  auto rest = *head_;
  auto is_visible = [](const slot_totals& x) { return x.count > 0; };
  if (encoded_selection.empty() || count_if(rest.counted, is_visible) > 1)
    return whole();
  auto wanted = selection::decode(encoded_selection);
  if (!wanted)
    return std::nullopt;
  const auto& shown = *std::find_if(rest.counted.begin(), rest.counted.end() - 1, is_visible);
  auto names = named_by(*wanted);
  member_index index{rows_, rest.index_id, shown.kind};
  std::optional<std::string> replies{""};
  if (!wanted->query.empty() && shown.count > 0) { // The coordinator decides whether the key has expired.
    auto end = upkeep_of(record_).last_end;
    replies = index.answer({wanted->query, std::min(where_.now_ms, end - 1), seed, or_zero(end)}, names);
  }
  if (!replies)
    return std::nullopt;
  auto out = begin_from(record_, form::object);
  add_rows(names, out);
  auto object = out.take();
  periods expiries{record_};
  for (slot_reader in{object}; in.more(); in.next())
    if (in.slot().name.is_member())
      rest.remove(in.slot(), expiries);

  summary omitted{shown};
  if (wanted->query.empty() && !wanted->with_size && !wanted->with_runs)
    for (const auto& name : index.first_members(summary::witnesses_max(), names)) {
      auto row = rows_.get(row_name(rest.rows_id, row_kind::slot, name));
      auto content = content_of(decode_row(name, row));
      if (expiries.keep_visible(content, where_.now_ms))
        omitted.add_witness(slot_name::decode(name), content);
    }
  if (omitted.witnesses.empty()) // Replies depend on the selected slots too.
    omitted.witnesses.push_back(wanted->query.empty() ? rest.hash : head_->hash);
  omitted.is_extended = omitted.is_large = true;
  omitted.has_runs = rest.run_slots > 0;
  omitted.groups = std::move(rest.groups);
  omitted.replies = *replies;
  auto head = slot_reader{object}.head();
  return with_head(object, {form::excerpt, head.past, head.seen, omitted.encode()});
}

std::string stored_key::changes_by(const dot_clock& writes, const dot_clock& base) const {
  auto found = head_ ? read_journal(*head_, rows_, writes) : std::nullopt;
  if (!found || found->is_key_wide || found->dots != writes)
    return whole();
  std::string listed;
  byte_writer{listed}.bytes(encode_seen(base));
  for (const auto& name : found->names)
    if (!planted(bug::part_omits_removals))
      byte_writer{listed}.bytes(name);
  auto out = begin_from(record_, form::part, listed);
  add_rows(found->names, out);
  return out.take();
}

std::optional<std::set<std::string>> stored_key::members_changed_by(const dot_clock& writes) const {
  if (!head_ || head_->groups.under(periods{record_}, where_.now_ms) != item_groups::outlook::same)
    return std::nullopt;
  auto found = read_journal(*head_, rows_, writes);
  if (!found || found->is_key_wide || found->follows_expiry || found->dots != writes)
    return std::nullopt;
  // The reader may have its state from a replica at which the members had expired, because the renewal came late.
  if (found->first_deadline && std::min(*found->first_deadline, first_deadline_in(record_)) <= where_.now_ms)
    return std::nullopt;
  std::set<std::string> members;
  for (const auto& name : found->names)
    members.emplace(slot_name::decode(name).member);
  return members;
}

std::optional<dot_clock> base_of_part(std::string_view part) {
  byte_reader in{slot_reader{part}.head().summary};
  auto base = decode_seen(in.bytes());
  return in.ok() ? base : std::nullopt;
}

std::string completed_part(std::string_view part, std::string_view own) {
  auto head = slot_reader{part}.head();
  byte_reader listed{head.summary};
  listed.bytes();
  head.what = form::object;
  slot_writer out{head, part.size() + own.size()};
  slot_name next;
  auto is_well_formed = visit_pairs(part, own, [&](const encoded_slot& sent, const encoded_slot& held) {
    while (next < sent.name && listed.ok() && listed.left() > 0)
      next = slot_name::decode(listed.bytes());
    out.add(!sent.name.is_member() || sent.content_bytes() > 0 || next == sent.name ? sent : held);
  });
  if (!is_well_formed || !listed.ok())
    throw damaged_rows{};
  return out.take_stored();
}

} // namespace crema::protocol::convergent
