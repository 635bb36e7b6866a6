#include "gateway/resp/backlog.hpp"

#include <algorithm>

namespace crema::gateway::resp {

void backlog::look(size_t waiting, uint32_t behind, uint64_t now_us) {
  constexpr size_t arrivals_max = 256; // Beyond that, bytes count as younger than they are.
  next_look_us_ = now_us + limit_us_ / 40;
  auto waits = [this](const arrival& x) { return x.upto > consumed_; };
  arrivals_.erase(arrivals_.begin(), std::find_if(arrivals_.begin(), arrivals_.end(), waits));
  if (waiting < bytes_min && !refuses(now_us))
    return excuse();
  if (arrivals_.empty() || arrivals_.back().upto < consumed_ + waiting) {
    arrivals_.resize(std::min(arrivals_.size(), arrivals_max));
    arrivals_.push_back({consumed_ + waiting, now_us});
  }
  auto oldest_us = arrivals_.front().by_us;
  auto goes_on_sending = arrivals_.back().by_us >= oldest_us + limit_us_ / 2;
  if (behind < crowd || !(refuses(now_us) || (goes_on_sending && now_us >= oldest_us + limit_us_)))
    return;
  for (const auto& x : arrivals_)
    if (x.by_us < now_us) {
      refused_upto_ = x.upto;
      refuses_until_us_ = now_us + limit_us_;
    }
}

} // namespace crema::gateway::resp
