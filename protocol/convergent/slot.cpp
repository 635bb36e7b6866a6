// The persisted bytes of cells and runs. The rest of the format is in slot.hpp.
//
//   cell  dot | u64 time | age | varint 2 * position + is_sketch | bytes value
//   run   dot | mark last | mark reset | age | varint 2 * position + has_floats
//   age   varint born + 2^48 * has_copy + 2^49 * flags | with a copy: varint stamp | varint deadline, 0 for never
//   flags of a run: is_final. Of a cell: its score_bound
//   mark  varint counter | varint time | total (exact_sum.hpp)
//   dot   u64 replica | varint counter
#include "protocol/convergent/slot.hpp"

#include "base/pacing.hpp"

#include <algorithm>
#include <cassert>

namespace crema::protocol::convergent {

namespace {

constexpr uint64_t seen_repeated = 1;
constexpr uint64_t copy_bit = uint64_t{1} << 48, first_flag_bit = 2 * copy_bit;

template <class Item>
void write_age(byte_writer& out, const Item& x, uint64_t flags) {
  auto has_copy = !(x.copy == expiry{});
  out.varint(std::min(x.born_ms, copy_bit - 1) | (has_copy ? copy_bit : 0) | flags * first_flag_bit);
  if (has_copy)
    x.copy.encode(out);
}

/// @returns the flags.
template <class Item>
uint64_t read_age(byte_reader& in, Item& x) {
  auto bits = in.varint();
  x.born_ms = bits % copy_bit;
  if ((bits & copy_bit) != 0)
    x.copy = expiry::decode(in);
  return bits / first_flag_bit;
}

object_head read_head(byte_reader& in) {
  auto tag = in.u8();
  object_head head{static_cast<form>(tag & ~periods_bit), in.bytes(), in.bytes()};
  if ((tag & periods_bit) != 0)
    head.ahead = in.bytes();
  if (head.has_summary())
    head.summary = in.bytes();
  if (head.what < form::object || head.what > form::part)
    in.fail();
  return head;
}

void write_cell(byte_writer& out, const cell& x) {
  out.u64(x.id.replica);
  out.varint(x.id.counter);
  out.u64(x.time);
  write_age(out, x, static_cast<uint64_t>(x.bound));
  out.varint(2 * x.position + (x.is_sketch ? 1 : 0));
  out.bytes(x.value);
}

cell read_cell(byte_reader& in) {
  cell x{{in.u64(), in.varint()}, in.u64()};
  if (auto bound = read_age(in, x); bound <= static_cast<uint64_t>(commands::score_bound::at_most))
    x.bound = static_cast<commands::score_bound>(bound);
  else
    in.fail();
  x.position = in.varint();
  x.value = in.bytes();
  x.is_sketch = x.position % 2 != 0;
  x.position /= 2;
  return x;
}

void write_runs(byte_writer& out, const std::vector<run>& runs, bool live) {
  for (const auto& x : runs) {
    if (x.is_live() != live)
      continue;
    out.u64(x.id.replica);
    out.varint(x.id.counter);
    for (const auto* mark : {&x.last, &x.reset}) {
      out.varint(mark->counter);
      out.varint(mark->time);
      mark->total.encode(out);
    }
    write_age(out, x, x.is_final ? 1 : 0);
    out.varint(2 * x.position + (x.has_floats ? 1 : 0));
  }
}

[[gnu::noinline]] bool read_runs(byte_reader in, std::vector<run>& runs, bool live) {
  auto mark = [&in] { return run_mark{in.varint(), in.varint(), exact_sum::decode(in)}; };
  while (in.ok() && in.left() > 0) {
    auto& x = runs.emplace_back(run{{in.u64(), in.varint()}, mark(), mark()});
    x.is_final = read_age(in, x) != 0;
    x.position = in.varint();
    x.has_floats = x.position % 2 != 0;
    x.position /= 2;
    if (x.is_live() != live || (live && x.is_final) || x.last.counter < std::max(x.id.counter, x.reset.counter))
      return false;
  }
  return in.ok();
}

template <class Item>
bool ascends_by_dot(const std::vector<Item>& items) {
  auto is_misplaced = [](const Item& a, const Item& b) { return !(a.id < b.id); };
  return std::adjacent_find(items.begin(), items.end(), is_misplaced) == items.end();
}

bool is_valid_name(const slot_name& x) {
  if (x.is_period())
    return x.member.size() == sizeof(uint64_t) && since_in(x) != 0;
  return x.kind <= slot_kind::string ? x.member.empty() : x.kind >= slot_kind::set && x.kind <= slot_kind::hash;
}

/// Inserts the length of the bytes from `begin` on in front of them.
void prefix_length(std::string& bytes, size_t begin) {
  std::string length;
  byte_writer{length}.varint(bytes.size() - begin);
  bytes.insert(begin, length);
}

} // namespace

// A write passes over each slot of its key several times, so the functions of one step have their calls inlined.
[[gnu::flatten]] bool slot_content::decode(const encoded_slot& slot) {
  cells.clear();
  runs.clear();
  byte_reader in{slot.live};
  for (auto count = slot.live.empty() ? 0 : in.varint(); count > 0 && in.ok(); --count)
    cells.push_back(read_cell(in));
  if (cells.size() == 1 && in.finished() && slot.reset_runs.empty()) // Most slots.
    return true;
  if (in.left() > 0)
    runs.reserve(4);
  if (!read_runs(in, runs, true) || slot.live.empty() != (cells.empty() && runs.empty()))
    return false;
  if (!slot.reset_runs.empty()) {
    if (!read_runs(byte_reader{slot.reset_runs}, runs, false))
      return false;
    std::sort(runs.begin(), runs.end(), [](const run& a, const run& b) { return a.id < b.id; });
  }
  return ascends_by_dot(cells) && ascends_by_dot(runs);
}

void slot_content::join_run(const run& other) {
  auto at = std::partition_point(runs.begin(), runs.end(), [&other](const run& x) { return x.id < other.id; });
  if (at == runs.end() || other.id < at->id) {
    runs.insert(at, other);
    return;
  }
  auto is_newer = std::tie(other.reset.counter, other.reset.time) > std::tie(at->reset.counter, at->reset.time);
  auto reset = is_newer ? other.reset : at->reset;
  if (other.last.counter > at->last.counter)
    *at = other;
  at->is_final |= other.is_final && other.last.counter == at->last.counter;
  at->reset = std::move(reset);
}

const run* slot_content::find_run(const dot& id) const {
  auto at = std::partition_point(runs.begin(), runs.end(), [&id](const run& x) { return x.id < id; });
  return at != runs.end() && at->id == id ? &*at : nullptr;
}

std::string with_head(std::string_view object, const object_head& head) {
  byte_reader in{object};
  read_head(in);
  assert(object.empty() || in.ok());
  auto bytes = slot_writer{head, object.size() + head.past.size() + head.seen.size() + 8}.take();
  bytes.append(in.rest());
  return bytes;
}

std::string encode_seen(const dot_clock& seen) { return seen.empty() ? std::string{} : seen.encode(); }

std::optional<dot_clock> decode_seen(std::string_view bytes) {
  return bytes.empty() ? dot_clock{} : dot_clock::decode(bytes);
}

std::string encode_deadline(expiry_ms deadline) {
  std::string bytes;
  byte_writer{bytes}.varint(deadline);
  return bytes;
}

slot_reader::slot_reader(std::string_view object) : in_(object) {
  if (object.empty())
    return;
  head_ = read_head(in_);
  next();
}

[[gnu::flatten]] void slot_reader::next() {
  auto had_slot = std::exchange(has_slot_, in_.left() > 0);
  if (!has_slot_)
    return;
  pacing::charge(100);
  auto previous = slot_.name;
  slot_ = {{static_cast<slot_kind>(in_.u8()), in_.bytes()}, in_.bytes(), in_.bytes()};
  if (auto code = in_.varint(); code != 0) {
    slot_.seen = last_seen_ = code == seen_repeated ? last_seen_ : in_.raw(code - seen_repeated);
    if (last_seen_.empty())
      in_.fail();
  }
  if (!is_valid_name(slot_.name) || (had_slot && !(previous < slot_.name)))
    in_.fail();
}

void slot_reader::decode(slot_content& content) {
  if (content.decode(slot_))
    return;
  content = {};
  in_.fail();
}

slot_writer::slot_writer(const object_head& head, size_t expected_bytes) {
  bytes_.reserve(expected_bytes);
  byte_writer out{bytes_};
  out.u8(static_cast<uint8_t>(head.what) | (head.ahead ? periods_bit : 0));
  out.bytes(head.past);
  out.bytes(head.seen);
  if (head.ahead)
    out.bytes(*head.ahead);
  if (head.has_summary())
    out.bytes(head.summary);
}

[[gnu::flatten]] void slot_writer::add(const encoded_slot& slot) {
  if (slot.content_bytes() == 0)
    return;
  byte_writer out{bytes_};
  out.u8(static_cast<uint8_t>(slot.name.kind));
  out.bytes(slot.name.member);
  out.bytes(slot.live);
  out.bytes(slot.reset_runs);
  add_seen(slot.seen);
}

void slot_writer::add(const slot_name& name, const slot_content& content, std::string_view seen) {
  const auto& runs = content.runs;
  assert(ascends_by_dot(content.cells) && ascends_by_dot(runs)); // Otherwise the slot could not be decoded.
  if (content.cells.empty() && runs.empty() && seen.empty())
    return;
  byte_writer out{bytes_};
  out.u8(static_cast<uint8_t>(name.kind));
  out.bytes(name.member);
  auto begin = bytes_.size();
  if (!content.cells.empty() || content.has_live_run())
    out.varint(content.cells.size());
  for (const auto& x : content.cells)
    write_cell(out, x);
  write_runs(out, runs, true);
  prefix_length(bytes_, begin);
  begin = bytes_.size();
  write_runs(out, runs, false);
  prefix_length(bytes_, begin);
  add_seen(seen);
}

void slot_writer::add_seen(std::string_view seen) {
  byte_writer out{bytes_};
  if (seen.empty())
    return out.varint(0);
  if (seen == std::string_view{bytes_}.substr(last_seen_at_, last_seen_size_))
    return out.varint(seen_repeated);
  out.varint(seen_repeated + seen.size());
  last_seen_at_ = bytes_.size();
  last_seen_size_ = seen.size();
  out.raw(seen);
}

std::string slot_writer::take_stored() {
  constexpr size_t empty_object_bytes = 3;
  return bytes_.size() == empty_object_bytes ? std::string{} : take();
}

} // namespace crema::protocol::convergent
