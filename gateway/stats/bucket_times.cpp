#include "gateway/stats/bucket_times.hpp"

namespace crema::gateway::resp {

bucket_times::bucket_times(size_t commands) : commands_(commands) {
  open({});
  open(name_of_others);
}

void bucket_times::open(std::string_view bucket) {
  auto at = size_.load(std::memory_order_relaxed);
  places_[at].bucket = bucket;
  places_[at].by_command = std::vector<std::atomic<counts*>>(commands_);
  size_.store(static_cast<uint16_t>(at + 1), std::memory_order_release);
}

uint16_t bucket_times::place_of(std::string_view bucket) {
  auto size = size_.load(std::memory_order_relaxed);
  for (uint16_t i = others + 1; i < size; ++i)
    if (places_[i].bucket == bucket)
      return i;
  if (size == places_.size())
    return others;
  open(bucket);
  return size;
}

bucket_times::counts& bucket_times::begin(uint16_t place, size_t command) {
  auto& made = *all_.emplace_back(std::make_unique<counts>());
  places_[place].by_command[command].store(&made, std::memory_order_release);
  return made;
}

void bucket_times::add_to(times_by_bucket& sum) const {
  auto size = size_.load(std::memory_order_acquire);
  for (size_t i = 0; i < size; ++i) {
    for (size_t command = 0; command < commands_; ++command) {
      const auto* x = places_[i].by_command[command].load(std::memory_order_acquire);
      if (x == nullptr)
        continue;
      auto& all = sum[{places_[i].bucket, command}];
      all.micros += x->micros.get();
      for (size_t c = 0; c < all.took.size(); ++c)
        all.took[c] += x->took[c].get();
    }
  }
}

} // namespace crema::gateway::resp
