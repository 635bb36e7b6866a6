// The bytes of batches. On the wire; a change takes a new message_version.
//
// A batch is a varint count, followed by its operations or answers. The first byte of such an item has its kind in the
// lower half, and flags in the upper half. op_layout() and answer_layout() state the rest, for both directions.
// base/byte_layout.hpp gives the encodings of their fields.
#include "messages/replica.hpp"

#include "base/byte_layout.hpp"
#include "protocol/planted.hpp"

namespace crema {

using protocol::as_u64;
using protocol::byte_reader;
using protocol::byte_writer;

namespace {

constexpr uint16_t first_with_expiry = 14;
constexpr uint16_t first_with_outline = 14;
constexpr uint16_t first_with_copy_numbers = 23;
constexpr uint16_t first_with_ordered_fills = 31;

constexpr uint8_t kind_mask = 0x0f;
constexpr size_t op_bytes_min = 5;
constexpr size_t answer_bytes_min = 2;
constexpr size_t fixed_bytes = 64; // Of an operation or answer, at most, beside its strings.

template <class T>
bool is_default(const T& x) {
  return x == T{};
}
template <class T>
bool is_default(protocol::fixed_width<8, T> x) {
  return is_default(x.value);
}

/// Older coordinators pass over an incomplete owner as newer ones do over a full one. They take `busy` for the outcome
/// of a request, although an earlier copy may have run.
errc status_for(uint16_t version, const replica_answer& x) {
  if (x.status == errc::no_space && version < first_with_disk_levels)
    return errc::incomplete;
  return x.status == errc::busy && x.not_run && version < first_with_progress ? errc::late : x.status;
}

// Both layouts bind all fields by name, so that a new field does not compile until it has been considered here.

/// @returns false if the version has no such kind.
template <class Io, class Op>
bool op_layout(Io& io, Op& x) {
  using kind = replica_op::kind;
  auto& [request, what, remove, has_context, any_time, fallback, by_clock, takes_pieces, only_in_order, may_be_held,
         ignores_limit, bucket, partition, key, data, context, ttl_ms, dot_replica, dot_counter, time, expires_at, past,
         from, link, after, settled_below, sole_source] = x;
  const auto sends_contexts = !protocol::planted(protocol::bug::context_not_sent);
  io.flag(0x80, fallback);
  io(request, bucket, partition, key);
  switch (what) {
  case kind::put:
  case kind::amend:
    io.flag(0x40, any_time);
    io(data, ttl_ms, time);
    if (io.since(first_with_expiry))
      io(expires_at);
    if (io.since(first_with_modes))
      io(past);
    if (what == kind::put || io.since(first_with_amending_tombstones))
      io.flag(0x10, remove);
    if (what == kind::put && sends_contexts && io.flag(0x20, has_context))
      io(context);
    if (io.since(first_with_sites))
      io(sole_source);
    if (what == kind::put && has_context && io.since(first_with_sibling_bounds))
      io(ignores_limit);
    return what == kind::put || io.since(first_with_amendments);
  case kind::apply:
    io.flag(0x40, any_time);
    if (io.since(first_with_ordered_fills))
      io.flag(0x10, only_in_order);
    if (io.since(first_with_sites))
      io.flag(0x20, may_be_held);
    io(data, as_u64(dot_replica), dot_counter, as_u64(time));
    return true;
  case kind::get:
  case kind::digest:
  case kind::outline:
    if (io.since(first_with_witnesses))
      io.flag(0x40, by_clock);
    if (sends_contexts && io.flag(0x20, has_context)) {
      io(context);
      if (io.since(first_with_excerpts))
        io(past);
      if (io.since(first_with_sites))
        io(sole_source, time);
    }
    if (what == kind::get && io.since(first_with_convergent_types))
      io.unless_default(0x10, data);
    return what != kind::outline || io.since(first_with_outline);
  case kind::run:
    if (io.since(first_with_copy_windows))
      io.flag(0x40, takes_pieces);
    io(data, as_u64(dot_replica), dot_counter);
    if (io.since(first_with_copy_numbers))
      io(time);
    if (io.since(first_with_awaited_replies))
      io(settled_below);
    return io.since(first_with_modes);
  case kind::everywhere:
    io(data);
    if (sends_contexts && io.flag(0x20, has_context))
      io(context, as_u64(time));
    return io.since(first_with_modes);
  case kind::follower_read:
    io(data, dot_replica, dot_counter);
    return io.since(first_with_modes);
  case kind::pause:
    io(ttl_ms);
    return io.since(first_with_pauses);
  case kind::probe:
    io(as_u64(dot_replica), dot_counter, time);
    return io.since(first_with_progress);
  case kind::piece:
    io(data);
    return io.since(first_with_copy_windows);
  case kind::round_read:
    io(data);
    return io.since(first_with_read_rounds);
  case kind::range:
    io(data);
    if (sends_contexts && io.flag(0x20, has_context))
      io(context, past, sole_source, time);
    return io.since(first_with_ranges);
  }
  return false;
}

/// @returns false if the version has no such kind.
template <class Io, class Answer>
bool answer_layout(Io& io, Answer& x) {
  using kind = replica_answer::kind;
  auto& [request, what, status, durable, dot_replica, dot_counter, time, digest, clock, fresh, not_run, is_long,
         has_crossed, data, clock_lead, sole_source, hot_key, has_cut_off_mark] = x;
  io(request);
  switch (what) {
  case kind::given:
    io.flag(0x80, durable);
    if (io.since(first_with_fresh_writes))
      io.flag(0x40, fresh);
    if (io.since(first_with_sites)) {
      io.flag(0x20, has_cut_off_mark);
      if (io.flag(0x10, sole_source))
        io(as_u64(*sole_source));
    }
    io(as_u64(dot_replica), dot_counter, as_u64(time), data);
    return true;
  case kind::written:
    if (io.since(first_with_fresh_writes))
      io.flag(0x40, fresh);
    io(time);
    if (io.since(first_with_sites)) {
      io.flag(0x10, has_cut_off_mark);
      io.unless_default(0x20, clock_lead);
    }
    return true;
  case kind::object:
  case kind::outline:
  case kind::digest:
    if (io.since(first_with_sites) && io.flag(0x10, sole_source))
      io(as_u64(*sole_source));
    io(as_u64(digest));
    io.unless_default(0x20, as_u64(clock));
    if (what != kind::digest) {
      io.flag(0x40, fresh);
      io(data);
    }
    return what != kind::outline || io.since(first_with_outline);
  case kind::page:
    if (io.flag(0x10, sole_source))
      io(as_u64(*sole_source));
    io(as_u64(digest), data);
    return io.since(first_with_ranges);
  case kind::refused:
    if (io.since(first_with_awaited_replies))
      io.flag(0x10, not_run);
    if constexpr (Io::reads)
      io(status);
    else
      io(status_for(io.version, x));
    io(as_u64(time), data);
    return true;
  case kind::ran:
    if (io.since(first_with_transactions))
      io.flag(0x10, has_crossed);
    io(time);
    if (time != 0)
      io(dot_replica, dot_counter);
    io(data);
    if (io.since(first_with_lock_modes))
      io.unless_default(0x20, as_u64(hot_key));
    return io.since(first_with_modes);
  case kind::progress:
    io.flag(0x80, durable);
    io.flag(0x10, is_long);
    io(time);
    return io.since(first_with_progress);
  case kind::piece:
    io(data);
    return io.since(first_with_copy_windows);
  }
  return false;
}

/// Appends one item to a batch.
struct item_writer : protocol::layout_writer {
  uint16_t version;
  size_t head_at = out.buffer().size();

  void write(const replica_op& x) {
    (*this)(x.what == replica_op::kind::outline && !since(first_with_outline) ? replica_op::kind::get : x.what);
    op_layout(*this, x);
  }
  void write(const replica_answer& x) {
    (*this)(x.what);
    answer_layout(*this, x);
  }

  bool since(uint16_t first_version) const { return version >= first_version; }
  /// @param x a bool, or an optional field whose presence the flag tells. @returns the flag's value.
  template <class T>
  bool flag(uint8_t bit, const T& x) {
    if (x)
      out.buffer()[head_at] = static_cast<char>(out.buffer()[head_at] | bit);
    return static_cast<bool>(x);
  }
  /// A field with its default value is left out. The flag says that it is there.
  template <class Field>
  void unless_default(uint8_t bit, const Field& x) {
    if (flag(bit, !is_default(x)))
      (*this)(x);
  }
};

/// Reads one item, with the members of item_writer. Fails the input at a kind or flag that the version lacks.
struct item_reader : protocol::layout_reader {
  uint16_t version;
  uint8_t head = in.u8(); ///< The kind, and the flags that the layout has not yet named.

  void read(replica_op& x) {
    x.what = static_cast<replica_op::kind>(head & kind_mask);
    require(op_layout(*this, x) && head <= kind_mask);
  }
  void read(replica_answer& x) {
    x.what = static_cast<replica_answer::kind>(head & kind_mask);
    require(answer_layout(*this, x) && head <= kind_mask);
  }

  bool since(uint16_t first_version) const { return version >= first_version; }
  template <class T>
  bool flag(uint8_t bit, T& x) {
    if ((head & bit) == 0)
      return false;
    head ^= bit;
    x = true; // An optional field gets its value next.
    return true;
  }
  template <class Field>
  void unless_default(uint8_t bit, Field&& x) {
    if (auto is_there = false; flag(bit, is_there)) {
      (*this)(x);
      require(!is_default(x));
    }
  }
};

size_t size_of(const replica_op& x) {
  return fixed_bytes + x.key.size() + x.data.size() + x.context.size() + x.past.size();
}
size_t size_of(const replica_answer& x) { return fixed_bytes + x.data.size(); }

template <class Item>
std::string encode_all(const std::vector<Item>& items, uint16_t version) {
  std::string bytes;
  auto size = fixed_bytes;
  for (const auto& x : items)
    size += size_of(x);
  bytes.reserve(size);
  byte_writer out{bytes};
  out.varint(items.size());
  for (const auto& x : items)
    item_writer{{out}, version}.write(x);
  return bytes;
}

template <class Item>
bool decode_all(std::string_view bytes, std::vector<Item>& items, size_t bytes_min, uint16_t version) {
  items.clear();
  byte_reader in{bytes};
  auto count = in.varint();
  if (!in.ok() || count > in.left() / bytes_min)
    return false;
  items.reserve(count);
  for (uint64_t i = 0; i < count && in.ok(); ++i)
    item_reader{{in}, version}.read(items.emplace_back());
  return in.finished();
}

} // namespace

std::string encode(const std::vector<replica_op>& ops, uint16_t version) { return encode_all(ops, version); }
std::string encode(const std::vector<replica_answer>& answers, uint16_t version) {
  return encode_all(answers, version);
}

bool decode(std::string_view bytes, std::vector<replica_op>& ops, uint16_t version) {
  return decode_all(bytes, ops, op_bytes_min, version);
}
bool decode(std::string_view bytes, std::vector<replica_answer>& answers, uint16_t version) {
  return decode_all(bytes, answers, answer_bytes_min, version);
}

} // namespace crema
