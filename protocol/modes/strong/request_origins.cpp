#include "protocol/modes/strong/request_origins.hpp"

namespace crema::protocol::strong {

void request_origins::count(node_id by, lease_instant now) {
  if (all_++ == 0)
    began_ = now;
  ++totals_[by];
  if (all_ < requests_min() || now < began_ + sample_min())
    return;
  std::optional<node_id> seen;
  for (const auto& [node, total] : totals_)
    if (4 * (total - judged_totals_[node]) >= uint64_t{3} * all_)
      seen = node;
  alike_ = seen == seen_ && now < judged_ + forgotten_after() ? alike_ + 1 : 1;
  // At a low rate, the next primary would hand the role back before it had samples of its own.
  if (seen && seen != settled_ && now > began_ + 2 * sample_min())
    alike_ = 0;
  seen_ = seen;
  if (alike_ >= samples_alike)
    settled_ = seen;
  judged_ = now;
  judged_totals_ = totals_;
  all_ = 0;
}

void request_origins::forget() {
  settled_.reset();
  judged_totals_ = totals_;
  all_ = alike_ = 0;
}

std::optional<node_id> request_origins::most_by(lease_instant now) const {
  return now < judged_ + forgotten_after() ? settled_ : std::nullopt;
}

} // namespace crema::protocol::strong
