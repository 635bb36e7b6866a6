#include "base/latency_tail.hpp"

#include "base/duration_class.hpp"

#include <algorithm>

namespace crema::protocol {

namespace {
constexpr uint64_t few = 10;
} // namespace

void latency_tail::add(std::chrono::microseconds took) {
  static_assert(classes == duration_class::count);
  ++in_class_[duration_class::of(static_cast<uint64_t>(std::max<int64_t>(took.count(), 0)))];
  ++count_;
}

void latency_tail::add(const latency_tail& other) {
  for (size_t i = 0; i < classes; ++i)
    in_class_[i] += other.in_class_[i];
  count_ += other.count_;
}

std::chrono::microseconds latency_tail::tail() const {
  if (count_ == 0)
    return {};
  auto slower = std::max(count_ / 100, std::min(few, count_ / 2));
  uint64_t seen = 0;
  size_t at = classes;
  while (seen <= slower && at > 0)
    seen += in_class_[--at];
  return std::chrono::microseconds{duration_class::end(at)};
}

} // namespace crema::protocol
