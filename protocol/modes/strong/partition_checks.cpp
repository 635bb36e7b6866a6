// Do the owners of a partition hold the same? Where their logs end at the same entry, they must (log_copy.hpp). The
// primary asks behind its last entry. Whoever holds something else than most takes a whole copy: a disk or memory has
// changed what it held, and nobody knows what else.
#include "base/tunable.hpp"
#include "protocol/modes/strong/partition.hpp"
#include "protocol/planted.hpp"

#include <algorithm>
#include <utility>

namespace crema::protocol::strong {

using kind = log_message::kind;

namespace {
constexpr tunable_time comparison_max{std::chrono::seconds{3}, 1000, 2000};
constexpr tunable<uint64_t> compared_bytes_max{uint64_t{128} << 10, 1, 400};
} // namespace

void partition::compare(const std::string& after, monotonic now, const send_fn& send, const compared_fn& done) {
  comparison found;
  auto others = leader_ && !written_ && !comparison_ && serves() ? leader_->up_to_date() : std::nullopt;
  if (!others) {
    found.busy = true;
    return done(found);
  }
  log_message m;
  m.what = kind::compare;
  m.round = ++comparisons_;
  m.until = copy_.last();
  auto& range = m.range.emplace();
  range.after = after;
  auto own = copy_.sum_up(range, page_keys_max(), compared_bytes_max());
  found.keys = own.keys;
  found.bytes = own.bytes;
  found.to = range.to;
  found.last = range.last;
  found.partial = others->size() + 1 < leader_->owners();
  comparison_ =
      open_comparison{std::move(found), std::move(*others), {{self_, own.digest}}, now + comparison_max(), done};
  for (auto node : comparison_->waits)
    send(node, m);
  if (comparison_->waits.empty())
    end_comparison(send);
}

log_message partition::answer_comparison(const log_message& m) const {
  log_message answer;
  answer.what = kind::compared;
  answer.round = m.round;
  if (!m.range || !copy_.whole() || copy_.last() != m.until)
    return answer;
  answer.at = m.until;
  auto range = *m.range;
  answer.digest = copy_.sum_up(range).digest;
  return answer;
}

void partition::on_compared(node_id from, const log_message& m, const send_fn& send) {
  if (!comparison_ || m.round != comparisons_ || comparison_->waits.erase(from) == 0)
    return;
  if (m.at)
    comparison_->digests[from] = m.digest;
  else
    comparison_->found.busy = true;
  if (comparison_->waits.empty())
    end_comparison(send);
}

void partition::end_comparison(const send_fn& send) {
  auto x = std::move(*std::exchange(comparison_, std::nullopt));
  auto& found = x.found;
  found.partial = found.partial || !x.waits.empty();
  std::map<uint64_t, size_t> votes;
  for (const auto& [node, digest] : x.digests)
    ++votes[digest];
  auto most = std::max_element(votes.begin(), votes.end(), [](auto& a, auto& b) { return a.second < b.second; });
  auto decided = 2 * most->second > x.digests.size();
  found.undecided = !decided;
  for (const auto& [node, digest] : x.digests) {
    if (!decided || digest == most->first)
      continue;
    found.wrong.insert(node);
    if (node == self_) {
      damaged_ = true;
      continue;
    }
    log_message m;
    m.what = kind::damaged;
    send(node, m);
  }
  x.done(found);
}

} // namespace crema::protocol::strong
