#include "base/latency_tail.hpp"

#include <algorithm>

namespace crema::protocol {

namespace {
constexpr uint64_t few = 10;
} // namespace

void latency_tail::add(std::chrono::microseconds took) {
  ++in_class_[duration_class::of(static_cast<uint64_t>(std::max<int64_t>(took.count(), 0)))];
  ++count_;
}

void latency_tail::add(const latency_tail& other) {
  for (size_t i = 0; i < in_class_.size(); ++i)
    in_class_[i] += other.in_class_[i];
  count_ += other.count_;
}

std::chrono::microseconds latency_tail::tail() const {
  if (count_ == 0)
    return {};
  auto slower = std::max(count_ / 100, std::min(few, count_ / 2));
  return std::chrono::microseconds{duration_class::at_rank(in_class_, count_ - slower)};
}

} // namespace crema::protocol
