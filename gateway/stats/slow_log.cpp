#include "gateway/stats/slow_log.hpp"

#include <algorithm>
#include <utility>

namespace crema::gateway::resp {

void slow_log::add(entry x) {
  std::lock_guard lock{mutex_};
  x.id = last_id_++;
  entries_.push_front(std::move(x));
  while (entries_.size() > entries_max)
    entries_.pop_back();
}

std::vector<slow_log::entry> slow_log::newest(size_t count) const {
  std::lock_guard lock{mutex_};
  auto end = entries_.begin() + static_cast<std::ptrdiff_t>(std::min(count, entries_.size()));
  return {entries_.begin(), end};
}

size_t slow_log::size() const {
  std::lock_guard lock{mutex_};
  return entries_.size();
}

void slow_log::clear() {
  std::lock_guard lock{mutex_};
  entries_.clear();
}

void latency_spikes::add(const std::string& kind, sample x) {
  std::lock_guard lock{mutex_};
  auto& of_kind = by_kind_[kind];
  of_kind.ms_max = std::max(of_kind.ms_max, x.ms);
  auto& samples = of_kind.samples;
  if (!samples.empty() && samples.back().at_s == x.at_s) {
    samples.back().ms = std::max(samples.back().ms, x.ms);
    return;
  }
  samples.push_back(x);
  if (samples.size() > samples_max)
    samples.pop_front();
}

std::map<std::string, latency_spikes::history> latency_spikes::all() const {
  std::lock_guard lock{mutex_};
  return by_kind_;
}

bool latency_spikes::clear(const std::string& kind) {
  std::lock_guard lock{mutex_};
  return by_kind_.erase(kind) > 0;
}

} // namespace crema::gateway::resp
