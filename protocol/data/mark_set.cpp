#include "protocol/data/mark_set.hpp"

#include "protocol/data/bit_string.hpp"

#include <algorithm>
#include <iterator>

namespace crema::protocol {

namespace {

constexpr size_t mark_width_bits = 5;

/// The number of low bits of a gap that are written in binary: the logarithm of the mean gap. With 0 the code is a
/// bitmap.
size_t rice_parameter(uint64_t count, size_t width) {
  size_t bits = 0;
  while ((count << (bits + 1)) + count <= uint64_t{1} << width)
    ++bits;
  return bits;
}

} // namespace

mark_set mark_set::of_all_marks() {
  mark_set result;
  result.width_ = 0;
  result.marks_ = {0};
  return result;
}

void mark_set::add(uint32_t mark) {
  auto bits = leading_bits(mark);
  if (auto at = std::lower_bound(marks_.begin(), marks_.end(), bits); at == marks_.end() || *at != bits)
    marks_.insert(at, bits);
}

bool mark_set::may_have(uint32_t mark) const {
  return std::binary_search(marks_.begin(), marks_.end(), leading_bits(mark));
}

void mark_set::narrow(size_t width) {
  for (auto& x : marks_)
    x >>= width_ - width;
  marks_.erase(std::unique(marks_.begin(), marks_.end()), marks_.end());
  width_ = width;
}

void mark_set::join(const mark_set& other) {
  auto theirs = other;
  narrow(std::min(width_, theirs.width_));
  theirs.narrow(width_);
  std::vector<uint32_t> both;
  both.reserve(marks_.size() + theirs.marks_.size());
  std::set_union(marks_.begin(), marks_.end(), theirs.marks_.begin(), theirs.marks_.end(), std::back_inserter(both));
  marks_ = std::move(both);
}

void mark_set::shrink(size_t bytes) {
  for (; width_ > 0 && !empty(); narrow(width_ - 1)) {
    bit_string encoded;
    encode(encoded);
    if (encoded.size() <= 8 * bytes)
      return;
  }
}

void mark_set::encode(bit_string& out) const {
  assert(!empty());
  out.append(width_, mark_width_bits);
  out.append(marks_.size() - 1, width_);
  auto low_bits = rice_parameter(marks_.size(), width_);
  uint64_t least = 0;
  for (auto x : marks_) {
    auto gap = x - least;
    for (auto high = gap >> low_bits; high > 0; --high)
      out.append(0, 1);
    out.append(gap << 1 | 1, low_bits + 1);
    least = x + 1;
  }
}

mark_set mark_set::decode(bit_reader& in) {
  mark_set result;
  result.width_ = in.read(mark_width_bits);
  in.require(result.width_ <= width_max);
  auto count = in.read(result.width_) + 1;
  auto low_bits = rice_parameter(count, result.width_);
  for (uint64_t next = 0; result.marks_.size() < count && in.ok(); ++next) {
    while (in.read(1) == 0 && in.ok())
      next += uint64_t{1} << low_bits;
    next += in.read(low_bits);
    in.require(next >> result.width_ == 0);
    result.marks_.push_back(static_cast<uint32_t>(next));
  }
  return result;
}

} // namespace crema::protocol
