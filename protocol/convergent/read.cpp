#include "protocol/convergent/read.hpp"

#include "base/tunable.hpp"
#include "commands/convergence.hpp"
#include "protocol/convergent/view.hpp"

#include <xxhash.h>

#include <algorithm>

namespace crema::protocol::convergent {

namespace {

/// An object is sent whole unless its excerpt omits more than this.
constexpr tunable<size_t> omitted_bytes_min{512, 0, 60};
constexpr tunable<size_t> witnesses_max{4, 1, 2};

bool belongs_in_excerpt(const selection& wanted, const slot_name& name, const slot_content& content) {
  // The length of a string with increments or concurrent sketches is not that of a cell.
  auto is_computed = name.kind == slot_kind::string && (!content.runs.empty() || content.cells.size() > 1);
  return name.kind == slot_kind::expiry || is_named(wanted, name) || (wanted.with_runs && !content.runs.empty()) ||
         (wanted.with_size && is_computed);
}

/// Names one cell or run of a visible slot. A run that is live at all owners is live in their join, whatever its
/// totals.
uint64_t witness_of(const slot_name& name, const slot_content& content) {
  auto is_run = content.cells.empty();
  const auto& id = is_run ? content.runs.front().id : content.cells.front().id;
  const uint64_t words[] = {id.replica, id.counter, is_run ? 1U : 0U};
  return XXH3_64bits_withSeed(name.member.data(), name.member.size(), XXH3_64bits(words, sizeof words));
}

/// Keeps the smallest hashes, so that owners with similar states choose the same slots.
void add_witness(std::vector<uint64_t>& witnesses, uint64_t hash) {
  if (witnesses.size() == witnesses_max()) {
    if (hash > witnesses.back())
      return;
    witnesses.pop_back();
  }
  witnesses.insert(std::lower_bound(witnesses.begin(), witnesses.end(), hash), hash);
}

} // namespace

std::string selection::encode() const {
  std::string bytes;
  byte_writer out{bytes};
  out.u8(static_cast<uint8_t>((with_string ? 1 : 0) | (with_runs ? 2 : 0) | (with_size ? 4 : 0)));
  for (auto x : members)
    out.bytes(x);
  return bytes;
}

std::optional<selection> selection::decode(std::string_view bytes) {
  byte_reader in{bytes};
  auto flags = in.u8();
  selection x{{}, (flags & 1) != 0, (flags & 2) != 0, (flags & 4) != 0};
  while (in.ok() && in.left() > 0)
    x.members.push_back(in.bytes());
  if (!in.ok() || flags >= 8 || !std::is_sorted(x.members.begin(), x.members.end()))
    return std::nullopt;
  return x;
}

std::string select_for(commands::key_access access) {
  auto& members = access.members;
  if (access.needs_all || members.size() > commands::convergent_members_max)
    return {};
  std::sort(members.begin(), members.end());
  members.erase(std::unique(members.begin(), members.end()), members.end());
  return selection{std::move(members), access.needs_string, access.what == commands::effect::replaces,
                   access.needs_size}
      .encode();
}

std::optional<std::string> excerpt(std::string_view object, std::string_view encoded_selection) {
  if (encoded_selection.empty() || object.size() <= omitted_bytes_min())
    return std::string{object};
  auto wanted = selection::decode(encoded_selection);
  if (!wanted)
    return std::nullopt;
  // With runs, owners may select different slots. The join is right only if they have omitted the same ones.
  auto is_exact = wanted->with_size || wanted->with_runs;
  std::vector<encoded_slot> kept;
  summary omitted;
  uint64_t omitted_bytes = 0, omitted_hash = 0;
  auto type = slot_kind::expiry;
  const key_view timeless;
  slot_reader in{object};
  for (slot_content content; in.more(); in.next()) {
    const auto& slot = in.slot();
    if (!slot.live.empty() && slot.name.kind != type && std::exchange(type, slot.name.kind) != slot_kind::expiry)
      return std::string{object};
    in.decode(content);
    if (belongs_in_excerpt(*wanted, slot.name, content)) {
      kept.push_back(slot);
      continue;
    }
    omitted_bytes += slot.name.member.size() + slot.live.size() + slot.reset_runs.size() + slot.seen.size();
    if (!timeless.keep_visible(content))
      continue;
    omitted.add(summary_of(slot.name, content));
    if (is_exact)
      omitted_hash = hash_of(slot, omitted_hash);
    else
      add_witness(omitted.witnesses, witness_of(slot.name, content));
  }
  if (!in.ok())
    return std::nullopt;
  if (omitted_bytes <= omitted_bytes_min())
    return std::string{object};
  if (omitted.witnesses.empty())
    omitted.witnesses.push_back(omitted_hash);
  omitted.has_all_effects = in.head().seen.empty();
  slot_writer out{{form::excerpt, in.head().past, in.head().seen, omitted.encode()}};
  for (const auto& slot : kept)
    out.add(slot);
  return out.take();
}

bool is_sufficient(std::string_view read, uint64_t now_ms) {
  return !has_form(read, form::excerpt) || key_view::of(read, now_ms);
}

std::optional<visible_value> visible(std::string_view read, uint64_t now_ms, std::string_view encoded_selection) {
  auto view = key_view::of(read, now_ms);
  auto wanted = selection::decode(encoded_selection);
  if (!view || (!wanted && !encoded_selection.empty()))
    return std::nullopt;
  return view->value(wanted ? &*wanted : nullptr);
}

} // namespace crema::protocol::convergent
