#include "commands/hyperloglog_sketch.hpp"

#include "base/bytes.hpp"

#include <algorithm>
#include <bit>
#include <cmath>
#include <numeric>
#include <utility>

namespace crema::commands {

namespace {

constexpr size_t hll_header_bytes = 16, hll_dense_bytes = 12'288, hll_sparse_bytes_max = 3000 - hll_header_bytes;

/// MurmurHash64A with Redis' seed. The format fixes the hash function, and no Debian library has this variant.
uint64_t murmur_hash(std::string_view bytes) {
  constexpr uint64_t factor = 0xc6a4a7935bd1e995;
  auto hash = 0xadc83b19 ^ bytes.size() * factor;
  protocol::byte_reader in{bytes};
  while (in.left() >= 8) {
    auto block = in.u64() * factor;
    hash = (hash ^ (block ^ block >> 47) * factor) * factor;
  }
  if (in.left() > 0) {
    for (unsigned shift = 0; in.left() > 0; shift += 8)
      hash ^= uint64_t{in.u8()} << shift;
    hash *= factor;
  }
  hash = (hash ^ hash >> 47) * factor;
  return hash ^ hash >> 47;
}

/// The correction for registers that are zero (Ertl, algorithm 6).
double sigma(double x) {
  if (x == 1)
    return HUGE_VAL;
  double sum = x, before = -1, weight = 1;
  while (sum != before) {
    before = sum;
    x *= x;
    sum += x * weight;
    weight *= 2;
  }
  return sum;
}

/// The correction for registers that are saturated.
double tau(double x) {
  if (x == 0 || x == 1)
    return 0;
  double sum = 1 - x, before = -1, weight = 1;
  while (sum != before) {
    before = sum;
    x = std::sqrt(x);
    weight /= 2;
    sum -= (1 - x) * (1 - x) * weight;
  }
  return sum / 3;
}

} // namespace

result<void> hyperloglog_sketch::merge(std::string_view encoded) {
  auto is_dense = encoded.size() == hll_header_bytes + hll_dense_bytes && encoded[4] == 0;
  if (encoded.size() < hll_header_bytes || !encoded.starts_with("HYLL") || (!is_dense && encoded[4] != 1))
    return fail("WRONGTYPE Key is not a valid HyperLogLog string value.");
  encoded.remove_prefix(hll_header_bytes);
  if (!is_dense && !merge_sparse(encoded))
    return fail("INVALIDOBJ Corrupted HLL object detected");
  is_dense_ = is_dense_ || is_dense;
  for (size_t group = 0; is_dense && group < register_count / 4; ++group) { // Four registers take three bytes.
    uint32_t bits = 0;
    for (size_t i = 0; i < 3; ++i)
      bits |= uint32_t{static_cast<uint8_t>(encoded[3 * group + i])} << 8 * i;
    for (size_t i = 0; i < 4; ++i)
      registers_[4 * group + i] = std::max(registers_[4 * group + i], static_cast<uint8_t>(bits >> 6 * i & 63));
  }
  return {};
}

bool hyperloglog_sketch::merge_sparse(std::string_view runs) {
  size_t index = 0;
  protocol::byte_reader in{runs};
  while (in.left() > 0) {
    size_t code = in.u8();
    auto has_value = (code & 0x80) != 0;
    auto length = 1 + (has_value ? code & 3 : (code & 0x40) != 0 ? (code & 63) << 8 | in.u8() : code);
    if (length > register_count - index)
      return false;
    for (size_t i = index; has_value && i < index + length; ++i)
      registers_[i] = std::max(registers_[i], static_cast<uint8_t>((code >> 2 & 31) + 1));
    index += length;
  }
  return in.ok() && index == register_count;
}

bool hyperloglog_sketch::add(std::string_view element) {
  auto hash = murmur_hash(element);
  auto rank = static_cast<uint8_t>(std::countr_zero(hash >> index_bits | uint64_t{1} << (64 - index_bits)) + 1);
  auto& own = registers_[hash % register_count];
  return std::exchange(own, std::max(own, rank)) < rank;
}

void hyperloglog_sketch::take_used_registers(const hyperloglog_sketch& other) {
  std::transform(registers_.begin(), registers_.end(), other.registers_.begin(), registers_.begin(),
                 [](uint8_t own, uint8_t taken) { return own != 0 ? taken : own; });
}

int64_t hyperloglog_sketch::count() const {
  constexpr size_t rank_max = 64 - index_bits;
  constexpr double all = register_count, alpha = 0.721347520444481703680; // 1 / (2 ln 2)
  std::array<std::array<uint16_t, 8>, 64> counters{}; // Eight per rank, so that equal registers do not wait for one.
  for (size_t i = 0; i < register_count; ++i)
    ++counters[registers_[i]][i % 8];
  std::array<double, 64> histogram{};
  for (size_t rank = 0; rank < histogram.size(); ++rank)
    histogram[rank] = std::accumulate(counters[rank].begin(), counters[rank].end(), 0);
  auto sum = all * tau((all - histogram[rank_max + 1]) / all);
  for (auto rank = rank_max; rank >= 1; --rank)
    sum = (sum + histogram[rank]) / 2;
  return std::llround(alpha * all * all / (sum + all * sigma(histogram[0] / all)));
}

std::string hyperloglog_sketch::encode_sparse() const {
  std::string runs;
  protocol::byte_writer out{runs};
  for (size_t index = 0, length = 0; index < register_count; index += length) {
    size_t value = registers_[index];
    if (value > 32 || runs.size() > hll_sparse_bytes_max)
      return {};
    auto end = value == 0 ? register_count : std::min(register_count, index + 4);
    for (length = 1; index + length < end && registers_[index + length] == value;)
      ++length;
    if (value == 0 && length > 64)
      out.be16(static_cast<uint16_t>(0x4000 | (length - 1)));
    else
      out.u8(static_cast<uint8_t>((value == 0 ? 0 : 0x80 | (value - 1) << 2) | (length - 1)));
  }
  return runs;
}

std::string hyperloglog_sketch::encode() const {
  auto runs = is_dense_ ? "" : encode_sparse();
  std::string encoded = "HYLL";
  encoded.resize(hll_header_bytes);
  encoded[4] = runs.empty() ? 0 : 1;
  encoded.back() = '\x80';
  for (size_t group = 0; runs.empty() && group < register_count / 4; ++group) {
    uint32_t bits = 0;
    for (size_t i = 0; i < 4; ++i)
      bits |= uint32_t{registers_[4 * group + i]} << 6 * i;
    for (size_t i = 0; i < 3; ++i)
      encoded.push_back(static_cast<char>(bits >> 8 * i));
  }
  return encoded += runs;
}

} // namespace crema::commands
