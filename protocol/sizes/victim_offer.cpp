#include "protocol/sizes/victim_offer.hpp"

#include <algorithm>
#include <cstring>

namespace crema::protocol {

victim_offer condense_offer(std::vector<offer_step> steps, uint64_t parts) {
  std::sort(steps.begin(), steps.end(), [](const auto& a, const auto& b) { return a.rank < b.rank; });
  auto first_bytes = bytes_up_to(steps, highest_victim_rank) / parts;
  victim_offer merged;
  uint64_t sum = 0, merged_bytes = 0;
  for (const auto& x : steps) {
    sum += x.bytes;
    if (sum >= std::max(first_bytes, 2 * merged_bytes) || &x == &steps.back())
      merged.push_back({x.rank, sum - std::exchange(merged_bytes, sum)});
  }
  return merged;
}

uint64_t bytes_up_to(const victim_offer& offer, victim_rank rank) {
  uint64_t bytes = 0;
  for (const auto& x : offer)
    bytes += x.rank <= rank ? x.bytes : 0;
  return bytes;
}

// On the wire: u8 steps, and for each the varints of the count's bits, the time and the bytes.
void write_offer(byte_writer& out, const victim_offer& offer) {
  out.u8(static_cast<uint8_t>(offer.size()));
  for (const auto& x : offer) {
    uint32_t bits = 0;
    std::memcpy(&bits, &x.rank.first, sizeof(bits));
    for (auto number : {uint64_t{bits}, x.rank.second, x.bytes})
      out.varint(number);
  }
}

victim_offer read_offer(byte_reader& in) {
  constexpr uint64_t finite_bits_max = 0x7f7fffff; // A NaN could not be sorted.
  victim_offer offer(in.u8());
  for (auto& x : offer) {
    auto bits = static_cast<uint32_t>(std::min(in.varint(), finite_bits_max));
    std::memcpy(&x.rank.first, &bits, sizeof(bits));
    x.rank.second = in.varint();
    x.bytes = in.varint();
  }
  return offer;
}

} // namespace crema::protocol
