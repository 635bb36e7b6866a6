// The join of two objects is one walk over their sorted slots. A cell stays if both have it, or if the other has not
// seen its dot. A run stays unless a replica has collected it, and each of its two marks joins by the higher counter.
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
  dot_clock clocks; // Of its replicas.
  bool is_read;
  lazy_clock of_key{}, of_slot{}, of_periods{};
  // The `seen` of the unnamed expiry slot applies to all periods.
  std::string_view periods_seen = in.more() && in.slot().name == slot_name{} ? in.slot().seen : "";
  slot_content content{};

  bool key_has_seen(const slot_name& name, const dot& id) {
    return clocks.contains(id) ||
           (name.is_period() ? of_periods.of(periods_seen) : of_key.of(in.head().ahead.value_or(in.head().seen)))
               .contains(id);
  }
  /// @pre This side lacks the run.
  bool has_collected(const slot_name& name, const run& x) {
    if (!is_read || !in.head().ahead || x.reset.counter != 0) // A third answer may need the reset.
      return clocks.contains(x.last_write());
    return in.more() && in.slot().name == name ? slot_has_seen(x.last_write()) : key_has_seen(name, x.last_write());
  }
  bool slot_has_seen(const dot& id) {
    return of_slot.of(in.slot().seen).contains(id) || key_has_seen(in.slot().name, id);
  }
  bool ok() const {
    return in.ok() && of_key.ok() && of_slot.ok() && of_periods.ok() && in.head().what <= form::excerpt;
  }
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
  if (other.in.head().seen.empty() && other.periods_seen.empty())
    return out.add(slot);
  owner.in.decode(owner.content);
  auto& [cells, runs] = owner.content;
  auto cells_end =
      std::remove_if(cells.begin(), cells.end(), [&](const cell& x) { return other.key_has_seen(slot.name, x.id); });
  auto runs_end =
      std::remove_if(runs.begin(), runs.end(), [&](const run& x) { return other.has_collected(slot.name, x); });
  if (cells_end == cells.end() && runs_end == runs.end())
    return out.add(slot);
  cells.erase(cells_end, cells.end());
  runs.erase(runs_end, runs.end());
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
  auto& runs = a.content.runs;
  auto is_collected = [&](const run& x) {
    return b.content.find_run(x.id) == nullptr && b.has_collected(slot.name, x);
  };
  std::erase_if(runs, is_collected);
  for (const auto& x : b.content.runs)
    if (a.content.find_run(x.id) != nullptr || !a.has_collected(slot.name, x))
      a.content.join_run(x);
  out.add(slot.name, a.content, slot.seen);
}

slot_writer join_heads(join_side& a, join_side& b, size_t expected_bytes) {
  const auto &x = a.in.head(), &y = b.in.head();
  std::string seen, past, omitted, ahead;
  object_head head{form::object, x.past.empty() ? y.past : x.past, join_seen(x.seen, a.of_key, y.seen, b.of_key, seen)};
  if (!x.past.empty() && !y.past.empty())
    head.past = past = join_causes(x.past, y.past);
  if (x.ahead || y.ahead) {
    auto rest = a.of_key.of(x.ahead.value_or(x.seen));
    rest.join(b.of_key.of(y.ahead.value_or(y.seen)));
    rest.subtract(a.clocks);
    rest.subtract(b.clocks);
    head.ahead = ahead = encode_seen(rest);
  }
  if (x.what == form::excerpt || y.what == form::excerpt) {
    auto both = summary::decode(x.summary);
    both.join(summary::decode(y.summary));
    head.what = form::excerpt;
    head.summary = omitted = both.encode();
  }
  return slot_writer{head, expected_bytes};
}

} // namespace

std::optional<std::string> join(std::string_view a, std::string_view b, bool is_read) {
  // Empty bytes come from no owner, so they take no witnesses from an excerpt.
  if (auto only = a.empty() ? b : a; (a.empty() || b.empty()) && !has_form(only, form::object))
    return only.empty() || is_object(only) ? std::optional{std::string{only}} : std::nullopt;
  join_side x{slot_reader{a}, clocks_of(a), is_read}, y{slot_reader{b}, clocks_of(b), is_read};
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
