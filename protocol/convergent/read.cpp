#include "protocol/convergent/read.hpp"

#include "base/tunable.hpp"
#include "commands/convergence.hpp"
#include "commands/hyperloglog_sketch.hpp"
#include "protocol/convergent/view.hpp"

#include <algorithm>

namespace crema::protocol::convergent {

namespace {

/// An object is sent whole unless its excerpt omits more than this.
constexpr tunable<size_t> omitted_bytes_min{512, 0, 60};

/// Sorts the slots of an object into those of its excerpt and those of the summary.
class excerpt_builder {
public:
  excerpt_builder(std::string_view object, const selection& wanted, uint64_t now_ms)
      : wanted_(wanted), expiries_(object), now_ms_(now_ms) {
    omitted_.is_extended = now_ms != 0;
  }

  void add(const encoded_slot& slot, slot_content& content) {
    if (is_kept(slot.name, content))
      return kept_.push_back(slot);
    omitted_bytes_ += slot.name.member.size() + slot.content_bytes();
    omitted_.has_runs |= content.has_live_run();
    if (!slot.live.empty())
      hash_ = omitted_.is_extended ? hash_ + summand_of(slot) : hash_of(slot, hash_);
    if (!omitted_.groups.add_slot(content, expiries_, now_ms_))
      return;
    omitted_.totals.add(totals_of(slot.name, content));
    // With runs, owners may select different slots. The join is right only if they have omitted the same ones.
    if (!wanted_.with_size && !wanted_.with_runs)
      omitted_.add_witness(slot.name, content);
    if (slot.name.kind == slot_kind::string && !wanted_.registers.empty())
      add_registers(content);
  }

  bool is_worthwhile() const { return omitted_bytes_ > omitted_bytes_min(); }

  std::string finish(const object_head& head) {
    if (omitted_.witnesses.empty())
      omitted_.witnesses.push_back(hash_);
    omitted_.has_all_effects = head.seen.empty();
    slot_writer out{{form::excerpt, head.past, head.seen, omitted_.encode()}};
    for (const auto& slot : kept_)
      out.add(slot);
    return out.take();
  }

private:
  bool is_kept(const slot_name& name, const slot_content& content) const {
    if (name.kind == slot_kind::expiry || (wanted_.with_runs && !content.runs.empty()))
      return true;
    if (name.is_member())
      return is_named(wanted_, name);
    // The length of a string with increments or several sketches is not that of a cell.
    auto is_computed = !content.runs.empty() || content.cells.size() > 1;
    return wanted_.with_string || (wanted_.with_size && is_computed) ||
           (!wanted_.registers.empty() && !has_only_sketches(content));
  }

  void add_registers(const slot_content& content) {
    commands::hyperloglog_sketch all, selected;
    auto merges = [&all](const cell& x) { return all.merge(x.value).has_value(); };
    if (!selected.merge(wanted_.registers) || !all_of(content.cells, merges)) {
      omitted_bytes_ = 0; // The command reports the error, from the whole object.
      return;
    }
    selected.take_used_registers(all);
    omitted_.registers = selected.encode();
    omitted_.is_large = true;
  }

  const selection& wanted_;
  periods expiries_;
  uint64_t now_ms_, omitted_bytes_ = 0, hash_ = 0;
  std::vector<encoded_slot> kept_;
  summary omitted_;
};

} // namespace

std::string selection::encode() const {
  std::string bytes;
  byte_writer out{bytes};
  auto is_extended = !query.empty() || !registers.empty() || runs_max != usual_runs_max;
  out.u8(
      static_cast<uint8_t>((with_string ? 1 : 0) | (with_runs ? 2 : 0) | (with_size ? 4 : 0) | (is_extended ? 8 : 0)));
  if (is_extended) {
    for (auto x : {query, registers, runs_after})
      out.bytes(x);
    out.varint(runs_max);
  }
  for (auto x : members)
    out.bytes(x);
  return bytes;
}

std::optional<selection> selection::decode(std::string_view bytes) {
  byte_reader in{bytes};
  auto flags = in.u8();
  selection x{{}, (flags & 1) != 0, (flags & 2) != 0, (flags & 4) != 0};
  if ((flags & 8) != 0) {
    for (auto* field : {&x.query, &x.registers, &x.runs_after})
      *field = in.bytes();
    x.runs_max = in.varint();
  }
  while (in.ok() && in.left() > 0)
    x.members.push_back(in.bytes());
  if (!in.ok() || flags >= 16 || !std::is_sorted(x.members.begin(), x.members.end()))
    return std::nullopt;
  return x;
}

std::string select_for(commands::key_access access, std::string_view request) {
  auto& members = access.members;
  if (access.needs_all && request.empty())
    return {};
  std::sort(members.begin(), members.end());
  members.erase(std::unique(members.begin(), members.end()), members.end());
  selection wanted{std::move(members), access.needs_string, access.what == commands::effect::replaces,
                   access.needs_size, access.needs_all ? request : ""};
  if (!access.elements)
    return wanted.encode();
  commands::hyperloglog_sketch sketch;
  for (auto x : *access.elements)
    sketch.add(x);
  auto registers = sketch.encode();
  wanted.registers = registers;
  wanted.with_string |= wanted.with_size; // STRLEN may follow.
  return wanted.encode();
}

std::string without_extensions(std::string_view encoded_selection) {
  auto x = selection::decode(encoded_selection);
  if (!x || !x->query.empty())
    return {};
  return selection{std::move(x->members), x->with_string || !x->registers.empty(), x->with_runs, x->with_size}.encode();
}

std::optional<std::string> excerpt(std::string_view object, std::string_view encoded_selection, uint64_t now_ms) {
  if (encoded_selection.empty() || object.size() <= omitted_bytes_min())
    return std::string{object};
  auto wanted = selection::decode(encoded_selection);
  if (!wanted)
    return std::nullopt;
  if (!wanted->query.empty())
    return std::string{object};
  excerpt_builder parts{object, *wanted, now_ms};
  auto type = slot_kind::expiry;
  slot_reader in{object};
  for (slot_content content; in.more(); in.next()) {
    const auto& slot = in.slot();
    if (!slot.live.empty() && slot.name.kind != type && std::exchange(type, slot.name.kind) != slot_kind::expiry)
      return std::string{object};
    in.decode(content);
    parts.add(slot, content);
  }
  if (!in.ok())
    return std::nullopt;
  return parts.is_worthwhile() ? parts.finish(in.head()) : std::string{object};
}

bool is_sufficient(std::string_view read, uint64_t now_ms) {
  return !has_form(read, form::excerpt) || key_view::of(read, now_ms);
}

std::optional<visible_value> visible(std::string_view read, uint64_t now_ms, std::string_view encoded_selection) {
  auto view = key_view::of(read, now_ms);
  auto wanted = selection::decode(encoded_selection);
  if (!view || (!wanted && !encoded_selection.empty()))
    return std::nullopt;
  auto found = view->value(wanted ? &*wanted : nullptr);
  if (found.type != 0 && (!wanted || wanted->with_size)) {
    found.members = view->shown.count;
    found.content_hash = view->omitted.witnesses.empty() ? 0 : view->omitted.witnesses.front();
    for (slot_reader in{read}; in.more(); in.next())
      found.content_hash += summand_of(in.slot());
  }
  found.is_reply = wanted && !wanted->query.empty() && !view->is_complete();
  if (found.is_reply) {
    found.value = byte_reader{view->omitted.replies}.bytes();
    found.omitted_bytes = 0;
  }
  return found;
}

} // namespace crema::protocol::convergent
