// The last records that a run has read. A script that fails on an absent key gets one of them as its guess
// (run_pace.hpp): keys with similar names mostly hold values of one form, such as numbers or JSON.
#pragma once

#include "protocol/modes/strong/transactions/recent_records.hpp"

#include <algorithm>
#include <ranges>
#include <vector>

namespace crema::protocol::strong {

class similar_records {
public:
  void add(const std::string& key, const std::optional<entry>& holds) {
    constexpr size_t records_max = 8;
    auto small = recent_records::record::of(holds, {}).holds;
    if (!small)
      return;
    if (all_.size() == records_max)
      all_.erase(all_.begin());
    all_.emplace_back(key, std::move(*small));
  }

  /// The record whose key shares the most with the beginning and the end of this one.
  std::optional<entry> like(const std::string& key) const {
    auto common = [](const auto& a, const auto& b) { return std::ranges::mismatch(a, b).in1 - a.begin(); };
    auto likeness = [&](const auto& x) {
      return common(key, x.first) + common(std::views::reverse(key), std::views::reverse(x.first));
    };
    return all_.empty() ? std::nullopt : std::optional{std::ranges::max_element(all_, {}, likeness)->second};
  }

private:
  std::vector<std::pair<std::string, entry>> all_;
};

} // namespace crema::protocol::strong
