#include "protocol/convergent/summary.hpp"

#include <xxhash.h>

#include <algorithm>

namespace crema::protocol::convergent {

void summary::add(const summary& other) {
  kind = std::max(kind, other.kind);
  count += other.count;
  bytes += other.bytes;
  time = std::max(time, other.time);
  born_ms = std::max(born_ms, other.born_ms);
  position = std::max(position, other.position);
}

void summary::join(const summary& other) {
  count -= std::min(count, other.count);
  bytes -= std::min(bytes, other.bytes);
  add(other);
  has_all_effects = false;
  auto is_missing = [&other](uint64_t x) { return std::count(other.witnesses.begin(), other.witnesses.end(), x) == 0; };
  witnesses.erase(std::remove_if(witnesses.begin(), witnesses.end(), is_missing), witnesses.end());
}

std::string summary::encode() const {
  std::string encoded;
  byte_writer out{encoded};
  out.u8(static_cast<uint8_t>(kind));
  for (auto x : {count, bytes, time, born_ms, position})
    out.varint(x);
  out.u8(has_all_effects ? 1 : 0);
  for (auto x : witnesses)
    out.u64(x);
  return encoded;
}

summary summary::decode(std::string_view encoded) {
  constexpr size_t encoded_bytes_max = 1024;
  byte_reader in{encoded.size() <= encoded_bytes_max ? encoded : ""};
  summary x{static_cast<slot_kind>(in.u8()), in.varint(), in.varint(), in.varint(), in.varint(), in.varint()};
  x.has_all_effects = in.u8() != 0;
  x.witnesses.resize(in.left() / sizeof(uint64_t));
  for (auto& witness : x.witnesses)
    witness = in.u64();
  return in.finished() && x.kind <= slot_kind::hash ? std::move(x) : summary{};
}

uint64_t hash_of(const encoded_slot& slot, uint64_t seed) {
  const auto& [kind, member] = slot.name;
  seed = XXH3_64bits_withSeed(member.data(), member.size(), seed + static_cast<uint8_t>(kind));
  return XXH3_64bits_withSeed(slot.live.data(), slot.live.size(), seed);
}

} // namespace crema::protocol::convergent
