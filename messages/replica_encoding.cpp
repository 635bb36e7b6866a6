// The bytes of batches. On the wire; a change takes a new message_version.
//
//   batch     varint count | operations or answers
//   operation kind | varint request | varint bucket | varint partition | bytes key, and then
//             put    bytes value | varint ttl | varint time | varint expiry, since version 14
//                    | bytes past, since version 15 | bytes context, if the kind says so
//                    | varint sole source, since version 31
//             amend  as put, since version 16
//             get, digest, outline  if the kind says so: bytes context | bytes past, since version 22
//                    | varint sole source, varint time, since version 31
//             get    then, if the kind says so: bytes selection, since version 30
//             apply  bytes delta | u64 replica id | varint counter | u64 time
//             everywhere  bytes clocks, since version 15 | if the kind says so: bytes members, u64 time
//             run    bytes request | u64 client | varint number, since version 15 | varint copy, since version 23
//                    | varint settled below, since version 25
//             follower_read  bytes request | varint term | varint index, since version 15
//             pause  varint milliseconds, since version 17
//             probe  u64 client | varint number | varint time, since version 26
//             piece  bytes data, since version 28
//             round_read  bytes part, since version 31
//   answer    kind | varint request | u64 sole source, if the kind says so, and then
//             given   u64 replica id | varint counter | u64 time | bytes delta
//             written varint time | varint lead of the clock, if the kind says so
//             object, outline  u64 digest | u64 clock, if the kind says so | bytes object
//             digest  u64 digest | u64 clock, if the kind says so
//             refused status | u64 time | bytes reason
//             ran     varint time | unless it is 0, varint term and varint index | bytes reply
//                     | u64 hot key, if the kind says so
//             progress  varint time, since version 26
//             piece   bytes data, since version 28
//
// The kind's byte holds the flags as well. bytes: varint size, then so many.
#include "messages/replica.hpp"

#include "base/bytes.hpp"
#include "protocol/planted.hpp"

#include <limits>

namespace crema {

using protocol::bug;
using protocol::byte_reader;
using protocol::byte_writer;
using protocol::planted;

namespace {

constexpr uint8_t kind_mask = 0x0f;
constexpr uint8_t flag_remove = 0x10;   // put
constexpr uint8_t flag_context = 0x20;  // put, get, digest, outline
constexpr uint8_t flag_any_time = 0x40; // put, apply
constexpr uint8_t flag_fallback = 0x80; // every operation
constexpr uint8_t flag_durable = 0x80;  // given, progress
constexpr uint8_t flag_fresh = 0x40;    // object, outline; given and written since version 19
constexpr uint8_t flag_by_clock = 0x40; // get, digest, outline
constexpr uint8_t flag_not_run = 0x10;  // refused, since version 25
constexpr uint8_t flag_long = 0x10;     // progress
constexpr uint8_t flag_crossed = 0x10;  // ran
constexpr uint8_t flag_pieces = 0x40;   // run, since version 28
constexpr uint8_t flag_selects = 0x10;  // get, since version 30
constexpr uint8_t flag_in_order = 0x10; // apply, since version 31
constexpr uint8_t flag_holdable = 0x20; // apply, since version 31
constexpr uint8_t flag_clock = 0x20;    // object, outline, digest
constexpr uint8_t flag_lead = 0x20;     // written, since version 31
constexpr uint8_t flag_hot_key = 0x20;  // ran, since version 31
constexpr uint8_t flag_source = 0x10;   // given, object, outline, digest, since version 31

constexpr bool reads(replica_op::kind what) {
  using kind = replica_op::kind;
  return what == kind::get || what == kind::digest || what == kind::outline;
}
constexpr uint8_t flags_of(replica_op::kind what) {
  using kind = replica_op::kind;
  return flag_fallback | (what == kind::put                            ? flag_remove | flag_context | flag_any_time
                          : what == kind::apply || what == kind::amend ? flag_any_time
                          : reads(what)                                ? flag_context | flag_by_clock
                          : what == kind::everywhere                   ? flag_context
                          : what == kind::run                          ? flag_pieces
                                                                       : 0);
}
constexpr uint8_t flags_of(replica_answer::kind what, uint16_t version) {
  using kind = replica_answer::kind;
  uint8_t of_writes = version >= first_with_fresh_writes ? flag_fresh : 0;
  uint8_t of_refusals = version >= first_with_awaited_replies ? flag_not_run : 0;
  uint8_t of_replies =
      (version >= first_with_transactions ? flag_crossed : 0) | (version >= first_with_lock_modes ? flag_hot_key : 0);
  return what == kind::given                             ? flag_durable | of_writes
         : what == kind::written                         ? of_writes
         : what == kind::object || what == kind::outline ? flag_fresh | flag_clock
         : what == kind::digest                          ? flag_clock
         : what == kind::refused                         ? of_refusals
         : what == kind::ran                             ? of_replies
         : what == kind::progress                        ? flag_long | flag_durable
                                                         : 0;
}

constexpr uint8_t session_flags_of(replica_answer::kind what, uint16_t version) {
  using kind = replica_answer::kind;
  auto has_source = what == kind::given || what == kind::object || what == kind::outline || what == kind::digest;
  return version < first_with_sites ? 0 : has_source ? flag_source : what == kind::written ? flag_lead : 0;
}

/// The two kinds have no free bit in common.
constexpr uint8_t cut_off_flag_of(replica_answer::kind what, uint16_t version) {
  using kind = replica_answer::kind;
  return version < first_with_sites ? 0 : what == kind::given ? 0x20 : what == kind::written ? 0x10 : 0;
}

constexpr uint16_t first_with_expiry = 14;
constexpr uint16_t first_with_outline = 14;
constexpr uint16_t first_with_copy_numbers = 23;
constexpr uint16_t first_with_ordered_fills = 31;

constexpr size_t op_bytes_min = 5;
constexpr size_t answer_bytes_min = 2;
constexpr size_t fixed_bytes = 64; // Of an operation or answer, at most, beside its strings.

/// Older coordinators pass over an incomplete owner as newer ones do over a full one. They take `busy` for the outcome
/// of a request, although an earlier copy may have run.
errc status_for(uint16_t version, const replica_answer& x) {
  if (x.status == errc::no_space && version < first_with_disk_levels)
    return errc::incomplete;
  return x.status == errc::busy && x.not_run && version < first_with_progress ? errc::late : x.status;
}

// All fields by name: a new one does not compile before it has been thought of here and in read().

void write(byte_writer& out, const replica_op& x, uint16_t version) {
  using kind = replica_op::kind;
  const auto& [request, what, remove, has_context, any_time, fallback, by_clock, takes_pieces, only_in_order,
               may_be_held, bucket, partition, key, data, context, ttl_ms, dot_replica, dot_counter, time, expires_at,
               past, from, link, after, settled_below, sole_source] = x;
  const auto with_context = has_context && !planted(bug::context_not_sent);
  const auto with_clock = by_clock && version >= first_with_witnesses;
  auto flags = (remove ? flag_remove : 0) | (with_context ? flag_context : 0) | (fallback ? flag_fallback : 0) |
               (reads(what) ? (with_clock ? flag_by_clock : 0) : (any_time ? flag_any_time : 0));
  if (what == kind::run)
    flags = (flags & flag_fallback) | (takes_pieces && version >= first_with_copy_windows ? flag_pieces : 0);
  const auto selects = what == kind::get && !data.empty() && version >= first_with_convergent_types;
  const auto in_order = what == kind::apply && only_in_order && version >= first_with_ordered_fills;
  const auto holdable = what == kind::apply && may_be_held && version >= first_with_sites;
  const auto sent_as = what == kind::outline && version < first_with_outline ? kind::get : what;
  out.u8(static_cast<uint8_t>(static_cast<uint8_t>(sent_as) | (flags & flags_of(what)) | (selects ? flag_selects : 0) |
                              (in_order ? flag_in_order : 0) | (holdable ? flag_holdable : 0)));
  out.varint(request);
  out.varint(bucket);
  out.varint(partition);
  out.bytes(key);
  if (x.gives()) {
    out.bytes(data);
    out.varint(ttl_ms);
    out.varint(time);
    if (version >= first_with_expiry)
      out.varint(expires_at);
    if (version >= first_with_modes)
      out.bytes(past);
    if (with_context && what == kind::put)
      out.bytes(context);
    if (version >= first_with_sites)
      out.varint(sole_source);
  } else if (what == kind::apply) {
    out.bytes(data);
    out.u64(dot_replica);
    out.varint(dot_counter);
    out.u64(time);
  } else if (what == kind::run) {
    out.bytes(data);
    out.u64(dot_replica);
    out.varint(dot_counter);
    if (version >= first_with_copy_numbers)
      out.varint(time);
    if (version >= first_with_awaited_replies)
      out.varint(settled_below);
  } else if (what == kind::follower_read) {
    out.bytes(data);
    out.varint(dot_replica);
    out.varint(dot_counter);
  } else if (what == kind::probe) {
    out.u64(dot_replica);
    out.varint(dot_counter);
    out.varint(time);
  } else if (what == kind::pause) {
    out.varint(ttl_ms);
  } else if (what == kind::everywhere || what == kind::piece || what == kind::round_read) {
    out.bytes(data);
    if (with_context && what == kind::everywhere) {
      out.bytes(context);
      out.u64(time);
    }
  } else if (with_context) {
    out.bytes(context);
    if (version >= first_with_excerpts)
      out.bytes(past);
    if (version >= first_with_sites) {
      out.varint(sole_source);
      out.varint(time);
    }
  }
  if (selects)
    out.bytes(data);
}

void write(byte_writer& out, const replica_answer& x, uint16_t version) {
  using kind = replica_answer::kind;
  const auto& [request, what, status, durable, dot_replica, dot_counter, time, digest, clock, fresh, not_run, is_long,
               has_crossed, data, clock_lead, sole_source, hot_key, has_cut_off_mark] = x;
  auto of_session =
      ((sole_source ? flag_source : 0) | (clock_lead != 0 ? flag_lead : 0)) & session_flags_of(what, version);
  auto flags = (durable ? flag_durable : 0) | (fresh ? flag_fresh : 0) |
               (clock != 0 && what != kind::ran ? flag_clock : 0) | (hot_key != 0 ? flag_hot_key : 0) |
               (not_run ? flag_not_run : 0) | (is_long ? flag_long : 0) | (has_crossed ? flag_crossed : 0);
  out.u8(static_cast<uint8_t>(static_cast<uint8_t>(what) | (flags & flags_of(what, version)) | of_session |
                              (has_cut_off_mark ? cut_off_flag_of(what, version) : 0)));
  out.varint(request);
  if (of_session == flag_source)
    out.u64(sole_source.value_or(0));
  switch (what) {
  case kind::given:
    out.u64(dot_replica);
    out.varint(dot_counter);
    out.u64(time);
    out.bytes(data);
    break;
  case kind::written:
  case kind::progress:
    out.varint(time);
    if (of_session == flag_lead)
      out.varint(clock_lead);
    break;
  case kind::object:
  case kind::outline:
  case kind::digest:
    out.u64(digest);
    if (clock != 0)
      out.u64(clock);
    if (what != kind::digest)
      out.bytes(data);
    break;
  case kind::refused:
    out.u8(static_cast<uint8_t>(status_for(version, x)));
    out.u64(time);
    out.bytes(data);
    break;
  case kind::piece:
    out.bytes(data);
    break;
  case kind::ran:
    out.varint(time);
    if (time != 0) {
      out.varint(dot_replica);
      out.varint(dot_counter);
    }
    out.bytes(data);
    if ((flags & flags_of(what, version) & flag_hot_key) != 0)
      out.u64(hot_key);
    break;
  }
}

/// The newest kind of operations, or of answers, that a version has.
template <class Kind>
int newest_of(uint16_t version, Kind before_outline, Kind strong, Kind newest) {
  return static_cast<int>(version < first_with_outline      ? before_outline
                          : version < first_with_modes      ? Kind::outline
                          : version < first_with_amendments ? strong
                                                            : newest);
}

uint16_t small_number(byte_reader& in) {
  auto x = in.varint();
  if (x > std::numeric_limits<uint16_t>::max())
    in.fail();
  return static_cast<uint16_t>(x);
}

/// @returns false if there is no such kind, or not with these flags.
bool read(byte_reader& in, replica_op& x, uint16_t version) {
  using kind = replica_op::kind;
  auto head = in.u8();
  auto what = head & kind_mask;
  if (what > newest_of(version, kind::digest, kind::follower_read,
                       version < first_with_pauses         ? kind::amend
                       : version < first_with_progress     ? kind::pause
                       : version < first_with_copy_windows ? kind::probe
                       : version < first_with_read_rounds  ? kind::piece
                                                           : kind::round_read))
    return false;
  x.what = static_cast<kind>(what);
  auto selects = x.what == kind::get && version >= first_with_convergent_types && (head & flag_selects) != 0;
  if (selects)
    head ^= flag_selects;
  x.only_in_order = x.what == kind::apply && version >= first_with_ordered_fills && (head & flag_in_order) != 0;
  if (x.only_in_order)
    head ^= flag_in_order;
  x.may_be_held = x.what == kind::apply && version >= first_with_sites && (head & flag_holdable) != 0;
  if (x.may_be_held)
    head ^= flag_holdable;
  if ((head & ~kind_mask & ~flags_of(x.what)) != 0)
    return false;
  x.takes_pieces = x.what == kind::run && (head & flag_pieces) != 0;
  x.any_time = !reads(x.what) && x.what != kind::run && (head & flag_any_time) != 0;
  x.remove = (head & flag_remove) != 0;
  x.by_clock = reads(x.what) && (head & flag_by_clock) != 0;
  x.has_context = (head & flag_context) != 0;
  x.fallback = (head & flag_fallback) != 0;
  x.request = in.varint();
  x.bucket = small_number(in);
  x.partition = small_number(in);
  x.key = in.bytes();
  if (x.gives()) {
    x.data = in.bytes();
    x.ttl_ms = in.varint();
    x.time = in.varint();
    if (version >= first_with_expiry)
      x.expires_at = in.varint();
    if (version >= first_with_modes)
      x.past = in.bytes();
    if (x.has_context)
      x.context = in.bytes();
    x.sole_source = version >= first_with_sites ? in.varint() : 0;
  } else if (x.what == kind::apply) {
    x.data = in.bytes();
    x.dot_replica = in.u64();
    x.dot_counter = in.varint();
    x.time = in.u64();
  } else if (x.what == kind::run) {
    x.data = in.bytes();
    x.dot_replica = in.u64();
    x.dot_counter = in.varint();
    x.time = version >= first_with_copy_numbers ? in.varint() : 0;
    x.settled_below = version >= first_with_awaited_replies ? in.varint() : 0;
  } else if (x.what == kind::follower_read) {
    x.data = in.bytes();
    x.dot_replica = in.varint();
    x.dot_counter = in.varint();
  } else if (x.what == kind::probe) {
    x.dot_replica = in.u64();
    x.dot_counter = in.varint();
    x.time = in.varint();
  } else if (x.what == kind::pause) {
    x.ttl_ms = in.varint();
  } else if (x.what == kind::everywhere || x.what == kind::piece || x.what == kind::round_read) {
    x.data = in.bytes();
    if (x.has_context) {
      x.context = in.bytes();
      x.time = in.u64();
    }
  } else if (x.has_context) {
    x.context = in.bytes();
    if (version >= first_with_excerpts)
      x.past = in.bytes();
    if (version >= first_with_sites) {
      x.sole_source = in.varint();
      x.time = in.varint();
    }
  }
  if (selects)
    x.data = in.bytes();
  return in.ok() && !(selects && x.data.empty());
}

bool read(byte_reader& in, replica_answer& x, uint16_t version) {
  using kind = replica_answer::kind;
  auto head = in.u8();
  auto what = head & kind_mask;
  if (what > newest_of(version, kind::refused, kind::ran,
                       version < first_with_progress       ? kind::ran
                       : version < first_with_copy_windows ? kind::progress
                                                           : kind::piece))
    return false;
  x.what = static_cast<kind>(what);
  auto of_session = head & session_flags_of(x.what, version);
  if ((head & ~kind_mask & ~flags_of(x.what, version) & ~cut_off_flag_of(x.what, version)) != of_session)
    return false;
  x.has_cut_off_mark = (head & cut_off_flag_of(x.what, version)) != 0;
  x.durable = (head & flag_durable) != 0;
  x.fresh = (head & flag_fresh) != 0;
  x.not_run = x.what == kind::refused && (head & flag_not_run) != 0;
  x.is_long = x.what == kind::progress && (head & flag_long) != 0;
  x.has_crossed = x.what == kind::ran && (head & flag_crossed) != 0;
  x.request = in.varint();
  if (of_session == flag_source)
    x.sole_source = in.u64();
  switch (x.what) {
  case kind::given:
    x.dot_replica = in.u64();
    x.dot_counter = in.varint();
    x.time = in.u64();
    x.data = in.bytes();
    break;
  case kind::written:
  case kind::progress:
    x.time = in.varint();
    if (of_session == flag_lead && (x.clock_lead = in.varint()) == 0)
      in.fail();
    break;
  case kind::object:
  case kind::outline:
  case kind::digest:
    x.digest = in.u64();
    if ((head & flag_clock) != 0 && (x.clock = in.u64()) == 0)
      in.fail();
    if (x.what != kind::digest)
      x.data = in.bytes();
    break;
  case kind::refused:
    x.status = static_cast<errc>(in.u8());
    x.time = in.u64();
    x.data = in.bytes();
    break;
  case kind::piece:
    x.data = in.bytes();
    break;
  case kind::ran:
    x.time = in.varint();
    if (x.time != 0) {
      x.dot_replica = in.varint();
      x.dot_counter = in.varint();
    }
    x.data = in.bytes();
    if ((head & flag_hot_key) != 0 && (x.hot_key = in.u64()) == 0)
      in.fail();
    break;
  }
  return in.ok();
}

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
    write(out, x, version);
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
  for (uint64_t i = 0; i < count; ++i) {
    items.emplace_back();
    if (!read(in, items.back(), version))
      return false;
  }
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
