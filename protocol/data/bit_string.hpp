// Sequences of numbers whose widths are not whole bytes. The lowest bit of a number comes first.
#pragma once

#include <cassert>
#include <cstddef>
#include <cstdint>
#include <vector>

namespace crema::protocol {

class bit_string {
public:
  /// Appends the lowest `width` bits of `value`. @pre `width` < 64
  void append(uint64_t value, size_t width) {
    assert(width < word_bits);
    value &= mask(width);
    words_.resize(size_ / word_bits + 2);
    auto shift = size_ % word_bits;
    words_[size_ / word_bits] |= value << shift;
    if (shift > 0)
      words_[size_ / word_bits + 1] = value >> (word_bits - shift);
    size_ += width;
  }

  /// The number that begins at bit `from`. Bits beyond the end are 0. @pre `width` < 64
  uint64_t at(size_t from, size_t width) const {
    assert(width < word_bits);
    auto word = [this](size_t i) { return i < words_.size() ? words_[i] : 0; };
    auto shift = from % word_bits;
    auto high = shift > 0 ? word(from / word_bits + 1) << (word_bits - shift) : 0;
    return (word(from / word_bits) >> shift | high) & mask(width);
  }

  size_t size() const { return size_; }

private:
  static constexpr size_t word_bits = 64;
  static uint64_t mask(size_t width) { return (uint64_t{1} << width) - 1; }

  std::vector<uint64_t> words_;
  size_t size_ = 0;
};

class bit_reader {
public:
  explicit bit_reader(const bit_string& bits) : bits_(bits) {}

  uint64_t read(size_t width) {
    next_ += width;
    return bits_.at(next_ - width, width);
  }
  void require(bool condition) { failed_ = failed_ || !condition; }
  /// False once a read has passed the end, or a requirement has failed.
  bool ok() const { return !failed_ && next_ <= bits_.size(); }

private:
  const bit_string& bits_;
  size_t next_ = 0;
  bool failed_ = false;
};

} // namespace crema::protocol
