#include "protocol/topology/roll_calls.hpp"

#include <algorithm>

namespace crema::protocol {

uint64_t roll_calls::begin() {
  open_.try_emplace(++last_call_);
  return last_call_;
}

void roll_calls::on_report(node_id from, const report& x) {
  applied_[from] = std::max(applied_[from], x.applied);
  for (auto call = open_.begin(); call != open_.upper_bound(x.call); ++call)
    call->second.try_emplace(from, x);
}

std::vector<node_id> roll_calls::unconfirmed(uint64_t call, uint64_t epoch, const std::vector<voter>& voters) const {
  const auto& reports = open_.at(call);
  std::vector<node_id> missing;
  for (const auto& x : voters) {
    auto found = reports.find(x.node);
    if (found == reports.end() || found->second.accepted > epoch ||
        (x.directory != 0 && x.directory != found->second.directory))
      missing.push_back(x.node);
  }
  return missing;
}

bool roll_calls::has_applied(node_id node, uint64_t epoch) const {
  auto found = applied_.find(node);
  return found != applied_.end() && found->second >= epoch;
}

} // namespace crema::protocol
