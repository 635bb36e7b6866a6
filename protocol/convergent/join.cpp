// The join of two objects is one walk over their sorted slots. A cell stays if both have it, or if the other has not
// seen its dot. Runs always stay, and each of their two marks joins by the higher counter.
#include "protocol/convergent/causes.hpp"
#include "protocol/convergent/summary.hpp"

#include <algorithm>

namespace crema::protocol::convergent {

namespace {

/// Decodes a clock when it is first needed, and only once while slots repeat it.
class lazy_clock {
public:
  const dot_clock& of(std::string_view bytes) {
    if (bytes.data() == bytes_.data() && bytes.size() == bytes_.size())
      return clock_;
    auto decoded = decode_seen(bytes_ = bytes);
    ok_ = ok_ && decoded;
    return clock_ = std::move(decoded).value_or(dot_clock{});
  }
  bool ok() const { return ok_; }

private:
  std::string_view bytes_;
  dot_clock clock_;
  bool ok_ = true;
};

struct join_side {
  slot_reader in;
  lazy_clock of_key{}, of_slot{};
  slot_content content{};

  bool key_has_seen(const dot& id) { return of_key.of(in.head().seen).contains(id); }
  bool slot_has_seen(const dot& id) { return of_slot.of(in.slot().seen).contains(id) || key_has_seen(id); }
  bool ok() const { return in.ok() && of_key.ok() && of_slot.ok() && in.head().what != form::intent; }
};

/// @param buffer holds the result if it is neither input.
std::string_view join_seen(std::string_view a, lazy_clock& of_a, std::string_view b, lazy_clock& of_b,
                           std::string& buffer) {
  if (a.empty() || b.empty() || a == b)
    return a.empty() ? b : a;
  if (of_b.of(b).covers(of_a.of(a)))
    return b;
  auto both = of_a.of(a);
  both.join(of_b.of(b));
  return buffer = both.encode();
}

/// Adds a slot that `other` does not have.
void add_lone_slot(join_side& owner, join_side& other, slot_writer& out) {
  const auto& slot = owner.in.slot();
  if (other.in.head().seen.empty() || slot.live.empty())
    return out.add(slot);
  owner.in.decode(owner.content);
  auto& cells = owner.content.cells;
  auto end = std::remove_if(cells.begin(), cells.end(), [&other](const cell& x) { return other.key_has_seen(x.id); });
  if (end == cells.end())
    return out.add(slot);
  cells.erase(end, cells.end());
  out.add(slot.name, owner.content, slot.seen);
}

void add_shared_slot(join_side& a, join_side& b, slot_writer& out) {
  std::string buffer;
  auto slot = a.in.slot();
  slot.seen = join_seen(slot.seen, a.of_slot, b.in.slot().seen, b.of_slot, buffer);
  if (slot.live == b.in.slot().live && slot.reset_runs == b.in.slot().reset_runs)
    return out.add(slot);
  a.in.decode(a.content);
  b.in.decode(b.content);
  auto by_dot = [](const cell& x, const cell& y) { return x.id < y.id; };
  auto has = [&by_dot](const join_side& side, const cell& x) {
    return std::binary_search(side.content.cells.begin(), side.content.cells.end(), x, by_dot);
  };
  std::vector<cell> cells;
  for (const auto& x : a.content.cells)
    if (has(b, x) || !b.slot_has_seen(x.id))
      cells.push_back(x);
  for (const auto& x : b.content.cells)
    if (!has(a, x) && !a.slot_has_seen(x.id))
      cells.push_back(x);
  std::sort(cells.begin(), cells.end(), by_dot);
  a.content.cells = std::move(cells);
  for (const auto& x : b.content.runs)
    a.content.join_run(x);
  out.add(slot.name, a.content, slot.seen);
}

slot_writer join_heads(join_side& a, join_side& b, size_t expected_bytes) {
  const auto &x = a.in.head(), &y = b.in.head();
  std::string seen, past, omitted;
  object_head head{form::object, x.past.empty() ? y.past : x.past, join_seen(x.seen, a.of_key, y.seen, b.of_key, seen)};
  if (!x.past.empty() && !y.past.empty())
    head.past = past = join_causes(x.past, y.past);
  if (x.what == form::excerpt || y.what == form::excerpt) {
    auto both = summary::decode(x.summary);
    both.join(summary::decode(y.summary));
    head.what = form::excerpt;
    head.summary = omitted = both.encode();
  }
  return slot_writer{head, expected_bytes};
}

} // namespace

std::optional<std::string> join(std::string_view a, std::string_view b) {
  // Empty bytes come from no owner, so they take no witnesses from an excerpt.
  if (auto only = a.empty() ? b : a; (a.empty() || b.empty()) && !has_form(only, form::object))
    return only.empty() || is_object(only) ? std::optional{std::string{only}} : std::nullopt;
  join_side x{slot_reader{a}}, y{slot_reader{b}};
  auto out = join_heads(x, y, a.size() + b.size());
  while (x.in.more() || y.in.more()) {
    if (!y.in.more() || (x.in.more() && x.in.slot().name < y.in.slot().name)) {
      add_lone_slot(x, y, out);
      x.in.next();
    } else if (!x.in.more() || y.in.slot().name < x.in.slot().name) {
      add_lone_slot(y, x, out);
      y.in.next();
    } else {
      add_shared_slot(x, y, out);
      x.in.next();
      y.in.next();
    }
  }
  return x.ok() && y.ok() ? std::optional{out.take()} : std::nullopt;
}

} // namespace crema::protocol::convergent
