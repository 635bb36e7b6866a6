// On the wire, as the two `keys` of a log_message: the header and the data. Attempts and locks are also stored.
//
//   header   u8 kind | attempt | varint participant | varint sequence | varint term | varint grant | varint silent + 1
//            | for a lock or yield: locks | varint arrived | u64 client | varint number | u8 holds nothing
//   attempt  varint home | varint term | varint number
//   locks    u8 1: whole partition, 2: shared, 4: upgradable keys, 8: after offers, 16: asks if committed |
//            varint count | bytes key ...
//   data     for `ask` and `running`: nothing, or varint busy
//
// Upgradable keys come first, and a repetition of the first one ends them. Releases before first_with_lock_modes ignore
// the flags 4 and 8 and the busy partition. So they take all these locks for exclusive, which needs no upgrade.
// A grant has its time in place of the silent partition, which those releases ignore there. Its highest bit says
// "uncommitted", and is set only for a home that has asked.
#include "protocol/modes/strong/transactions/transaction_message.hpp"

#include "base/bytes.hpp"
#include "base/pause_point.hpp"

namespace crema::protocol::strong {

namespace {

constexpr uint8_t asks_if_committed_flag = 16;
constexpr uint64_t uncommitted_bit = uint64_t{1} << 63;

bool names_locks(const transaction_message& m) {
  return m.what == transaction_message::kind::lock || m.what == transaction_message::kind::yield;
}

bool may_name_busy_partition(const transaction_message& m) {
  return m.what == transaction_message::kind::ask || m.what == transaction_message::kind::running;
}

} // namespace

bool transaction_message::can_answer(kind call) const {
  if (what == kind::restart)
    return true;
  if (call == kind::lock)
    return what == kind::granted || what == kind::yield;
  return what == kind::vote ||
         (call == kind::prepare && (what == kind::refused || what == kind::yield || what == kind::unavailable));
}

void write_attempt(byte_writer& out, const attempt_id& x) {
  out.varint(x.home);
  out.varint(x.term);
  out.varint(x.number);
}

attempt_id read_attempt(byte_reader& in) { return {static_cast<partition_id>(in.varint()), in.varint(), in.varint()}; }

void write_locks(byte_writer& out, const lock_set& x, uint8_t further_flags) {
  out.u8(further_flags | (x.whole_partition ? 1 : 0) | (x.shared ? 2 : 0) | (x.upgradable.empty() ? 0 : 4) |
         (x.after_offers ? 8 : 0));
  auto has_both = !x.upgradable.empty() && !x.keys.empty();
  out.varint(x.upgradable.size() + (has_both ? 1 : 0) + x.keys.size());
  for (const auto& key : x.upgradable)
    out.bytes(key);
  if (has_both)
    out.bytes(x.upgradable.front());
  for (const auto& key : x.keys)
    out.bytes(key);
}

lock_set read_locks(byte_reader& in) {
  auto flags = in.u8();
  lock_set x{{}, (flags & 1) != 0, (flags & 2) != 0, {}, (flags & 8) != 0};
  auto is_upgradable = (flags & 4) != 0;
  for (auto left = in.varint(); left > 0 && in.ok(); --left) {
    auto key = in.bytes();
    pause_point(key.size());
    if (is_upgradable && !x.upgradable.empty() && key == x.upgradable.front())
      is_upgradable = false;
    else
      (is_upgradable ? x.upgradable : x.keys).emplace_back(key);
  }
  return x;
}

log_message to_log_message(transaction_message m) {
  constexpr size_t usual_header_bytes = 80;
  log_message carrier;
  carrier.what = log_message::kind::transaction;
  carrier.keys.resize(2);
  carrier.keys[0].reserve(usual_header_bytes);
  byte_writer out{carrier.keys[0]};
  out.u8(static_cast<uint8_t>(m.what));
  write_attempt(out, m.attempt);
  out.varint(m.participant);
  out.varint(m.sequence);
  out.varint(m.grant.term);
  out.varint(m.grant.index);
  if (m.what == transaction_message::kind::granted)
    out.varint(m.expired_until_ms | (m.is_uncommitted ? uncommitted_bit : 0));
  else
    out.varint(m.silent ? *m.silent + 1U : 0U);
  if (names_locks(m)) {
    write_locks(out, m.locks, m.asks_if_committed ? asks_if_committed_flag : 0);
    out.varint(m.age.arrived_ms);
    out.u64(m.age.request.client);
    out.varint(m.age.request.number);
    out.u8(m.holds_nothing ? 1 : 0);
  }
  carrier.keys[1] = m.data.take();
  if (m.busy && may_name_busy_partition(m))
    byte_writer{carrier.keys[1]}.varint(*m.busy);
  return carrier;
}

std::optional<transaction_message> transaction_in(const log_message& m) {
  if (m.what != log_message::kind::transaction || m.keys.size() != 2)
    return std::nullopt;
  byte_reader in{m.keys[0]};
  transaction_message x{static_cast<transaction_message::kind>(in.u8()), read_attempt(in),
                        static_cast<partition_id>(in.varint()), in.varint()};
  x.grant = {in.varint(), in.varint()};
  if (auto number = in.varint(); x.what == transaction_message::kind::granted) {
    x.expired_until_ms = number & ~uncommitted_bit;
    x.is_uncommitted = (number & uncommitted_bit) != 0;
  } else if (number != 0) {
    x.silent = static_cast<partition_id>(number - 1);
  }
  if (names_locks(x)) {
    x.asks_if_committed = (byte_reader{in}.u8() & asks_if_committed_flag) != 0;
    x.locks = read_locks(in);
    x.age = {in.varint(), {in.u64(), in.varint()}};
    x.holds_nothing = in.u8() != 0;
  }
  if (!in.finished() || x.what > transaction_message::kind::ask || x.attempt.number == 0)
    return std::nullopt;
  if (may_name_busy_partition(x) && !m.keys[1].empty())
    x.busy = static_cast<partition_id>(byte_reader{m.keys[1]}.varint());
  else
    x.data = copy_with_pauses(m.keys[1]);
  return x;
}

} // namespace crema::protocol::strong
