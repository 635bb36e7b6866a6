// A superset of some 32-bit hashes of keys, which gets smaller by keeping fewer of their leading bits. Like a Bloom
// filter it has false positives, but two sets of different sizes can be joined. With n hashes and one false positive in
// 2^k, it takes about n * (k + 1.5) bits.
#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

namespace crema::protocol {

class bit_string;
class bit_reader;

class mark_set {
public:
  static mark_set of_all_marks();

  void add(uint32_t mark);
  void join(const mark_set& other);
  /// Keeps the most bits at which the set has at most `bytes`, or stands for all marks.
  void shrink(size_t bytes);

  bool may_have(uint32_t mark) const;
  bool empty() const { return marks_.empty(); }
  bool has_all_marks() const { return marks_.size() == size_t{1} << width_; }

  /// Persisted and on the wire: 5 bits width | width bits: count - 1 | the Rice codes of the gaps between the marks.
  /// @pre !empty()
  void encode(bit_string& out) const;
  static mark_set decode(bit_reader& in);

private:
  static constexpr size_t width_max = 24;

  uint32_t leading_bits(uint32_t mark) const { return static_cast<uint32_t>(uint64_t{mark} >> (32 - width_)); }
  void narrow(size_t width);

  size_t width_ = width_max;
  std::vector<uint32_t> marks_; // The leading `width_` bits of each. Sorted, without duplicates.
};

} // namespace crema::protocol
