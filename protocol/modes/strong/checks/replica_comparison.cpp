#include "protocol/modes/strong/checks/replica_comparison.hpp"

#include <utility>

namespace crema::protocol::strong {

namespace {
constexpr tunable_time comparison_max{std::chrono::seconds{3}, 1000, 2000};
constexpr tunable<size_t> compared_keys_max{1000, 1, 4};
constexpr tunable<uint64_t> compared_bytes_max{uint64_t{128} << 10, 1, 400};
} // namespace

replica_comparison::replica_comparison(node_id self, const log_copy& copy, std::set<node_id> others, size_t owners,
                                       const std::string& after, uint64_t round, lease_instant now,
                                       const log_leader::send_fn& send)
    : round_(round), waits_(std::move(others)), until_(now + comparison_max()) {
  log_message m;
  m.what = log_message::kind::compare;
  m.round = round;
  m.until = copy.last();
  auto& range = m.range.emplace();
  range.after = after;
  auto own = copy.sum_up(range, compared_keys_max(), compared_bytes_max());
  found_.keys = own.keys;
  found_.bytes = own.bytes;
  found_.to = range.to;
  found_.last = range.last;
  found_.partial = waits_.size() + 1 < owners;
  digests_[self] = own.digest;
  for (auto node : waits_)
    send(node, m);
}

log_message replica_comparison::answer(const log_copy& copy, const log_message& question) {
  log_message m;
  m.what = log_message::kind::compared;
  m.round = question.round;
  if (!question.range || !copy.whole() || copy.last() != question.until)
    return m;
  m.at = question.until;
  auto range = *question.range;
  m.digest = copy.sum_up(range).digest;
  return m;
}

void replica_comparison::on_answer(node_id from, const log_message& m) {
  if (m.round != round_ || waits_.erase(from) == 0)
    return;
  if (m.at)
    digests_[from] = m.digest;
  else
    found_.busy = true;
}

comparison replica_comparison::result() const {
  auto found = found_;
  found.partial = found.partial || !waits_.empty();
  return found;
}

bool replica_comparison::differs() const {
  return any_of(digests_, [this](const auto& x) { return x.second != digests_.begin()->second; });
}

} // namespace crema::protocol::strong
