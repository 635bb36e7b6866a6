// A HyperLogLog in Redis' string format, so that GET and SET move one between Redis and crema.
//
//   header  "HYLL" | u8 0: dense, 1: sparse | 3 unused bytes | u64 cached count, stale if its highest bit is set
//   dense   16,384 registers of 6 bits, lowest bits first
//   sparse  runs of registers: 00nnnnnn n + 1 zeros; 01nnnnnn nnnnnnnn n + 1 zeros; 1vvvvvnn n + 1 times v + 1
#pragma once

#include "base/result.hpp"

#include <array>
#include <string>
#include <string_view>

namespace crema::commands {

class hyperloglog_sketch {
public:
  /// Raises each register to that of the encoded sketch. Fails with Redis' errors if it is none.
  result<void> merge(std::string_view encoded);
  /// @returns whether a register has changed.
  bool add(std::string_view element);
  /// Sets each register that is not zero to that of `other`.
  void take_used_registers(const hyperloglog_sketch& other);
  /// The estimator of O. Ertl, "New cardinality estimation algorithms for HyperLogLog sketches" (2017).
  int64_t count() const;
  /// Sparse if that is short and no merged sketch was dense. The cached count is marked as stale.
  std::string encode() const;
  bool has_registers_of(const hyperloglog_sketch& other) const { return registers_ == other.registers_; }

private:
  static constexpr size_t index_bits = 14, register_count = size_t{1} << index_bits;

  bool merge_sparse(std::string_view runs);
  /// Empty if the registers need the dense form.
  std::string encode_sparse() const;

  std::array<uint8_t, register_count> registers_{};
  bool is_dense_ = false;
};

} // namespace crema::commands
