#include "protocol/convergent/summary.hpp"

#include "commands/hyperloglog_sketch.hpp"

#include <xxhash.h>

#include <algorithm>

namespace crema::protocol::convergent {

void slot_totals::add(const slot_totals& other) {
  kind = std::max(kind, other.kind);
  count += other.count;
  bytes += other.bytes;
  time = std::max(time, other.time);
  born_ms = std::max(born_ms, other.born_ms);
  position = std::max(position, other.position);
}

/// A run that is live at all owners is live in their join, whatever its totals.
void summary::add_witness(const slot_name& name, const slot_content& content) {
  auto add = [&](const dot& id, uint64_t is_run) {
    const uint64_t words[] = {id.replica, id.counter, is_run};
    auto hash = XXH3_64bits_withSeed(name.member.data(), name.member.size(), XXH3_64bits(words, sizeof words));
    witnesses.insert(std::lower_bound(witnesses.begin(), witnesses.end(), hash), hash);
    witnesses.resize(std::min(witnesses.size(), witnesses_max()));
  };
  for (const auto& x : content.cells)
    add(x.id, 0);
  if (content.cells.empty())
    add(content.runs.front().id, 1);
}

void summary::join(const summary& other) {
  totals.count -= std::min(totals.count, other.totals.count);
  totals.bytes -= std::min(totals.bytes, other.totals.bytes);
  totals.add(other.totals);
  auto is_missing = [&other](uint64_t x) { return std::count(other.witnesses.begin(), other.witnesses.end(), x) == 0; };
  std::erase_if(witnesses, is_missing);
  has_all_effects = false;
  is_joined = true;
  is_extended |= other.is_extended;
  is_large |= other.is_large;
  has_runs |= other.has_runs;
  groups.all.insert(groups.all.end(), other.groups.all.begin(), other.groups.all.end());
  if (registers == other.registers)
    return;
  if (commands::hyperloglog_sketch both; both.merge(registers) && both.merge(other.registers))
    registers = both.encode();
  else
    witnesses.clear();
}

std::string summary::encode() const {
  std::string encoded;
  byte_writer out{encoded};
  out.u8(static_cast<uint8_t>(totals.kind));
  for (auto x : {totals.count, totals.bytes, totals.time, totals.born_ms, totals.position})
    out.varint(x);
  auto more = 2 | (is_joined ? 4 : 0) | (is_large ? 8 : 0) | (has_runs ? 16 : 0);
  out.u8(static_cast<uint8_t>((has_all_effects ? 1 : 0) | (is_extended ? more : 0)));
  if (is_extended) {
    groups.encode(out);
    out.bytes(registers);
    out.bytes(replies);
  }
  for (auto x : witnesses)
    out.u64(x);
  return encoded;
}

summary summary::decode(std::string_view encoded) {
  constexpr size_t decoded_witnesses_max = 128;
  byte_reader in{encoded};
  summary x{{static_cast<slot_kind>(in.u8()), in.varint(), in.varint(), in.varint(), in.varint(), in.varint()}};
  unsigned flags = in.u8();
  for (auto* flag : {&x.has_all_effects, &x.is_extended, &x.is_joined, &x.is_large, &x.has_runs})
    *flag = std::exchange(flags, flags / 2) % 2 != 0;
  if (x.is_extended) {
    x.groups = item_groups::decode(in);
    x.registers = in.bytes();
    x.replies = in.bytes();
  } else if (x.totals.count > 0) {
    x.groups.all.push_back({{}, {x.totals.born_ms}, x.totals.count, true});
  }
  x.witnesses.resize(std::min(in.left() / sizeof(uint64_t), decoded_witnesses_max));
  for (auto& witness : x.witnesses)
    witness = in.u64();
  return in.finished() && x.totals.kind <= slot_kind::hash ? std::move(x) : summary{};
}

uint64_t hash_of(const encoded_slot& slot, uint64_t seed) {
  const auto& [kind, member] = slot.name;
  seed = XXH3_64bits_withSeed(member.data(), member.size(), seed + static_cast<uint8_t>(kind));
  return XXH3_64bits_withSeed(slot.live.data(), slot.live.size(), seed);
}

} // namespace crema::protocol::convergent
