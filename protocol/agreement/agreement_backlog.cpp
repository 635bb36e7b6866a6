#include "protocol/agreement/agreement_backlog.hpp"

#include <algorithm>

namespace crema::protocol {

bool agreement_backlog::takes(const agreement_message& m) {
  using enum agreement_message::kind;
  return m.what == prepare || m.what == propose || m.what == decided;
}

void agreement_backlog::add(node_id from, agreement_message m) {
  if (m.what != agreement_message::kind::decided)
    requests_[from] = std::move(m);
  else if (!decision_ || decision_->second.number < m.number)
    decision_.emplace(from, std::move(m));
}

std::optional<agreement_backlog::entry> agreement_backlog::take_next() {
  if (decision_) {
    std::erase_if(requests_, [this](const auto& x) { return x.second.number <= decision_->second.number; });
    return std::exchange(decision_, std::nullopt);
  }
  if (requests_.empty())
    return std::nullopt;
  auto highest = requests_.extract(std::ranges::max_element(requests_, [](const auto& a, const auto& b) {
    return a.second.number != b.second.number ? a.second.number < b.second.number : a.second.attempt < b.second.attempt;
  }));
  return entry{highest.key(), std::move(highest.mapped())};
}

} // namespace crema::protocol
