#include "protocol/sizes/report_round.hpp"

#include <algorithm>
#include <utility>

namespace crema::protocol {

std::vector<uint32_t> report_round::begin(const std::vector<uint32_t>& sources, time now) {
  began_ = now;
  auto old_sources = std::exchange(sources_, {});
  auto old_reports = std::exchange(reports_, {});
  std::vector<uint32_t> to_ask;
  for (auto id : sources) {
    auto& x = sources_[id] = old_sources[id];
    if (now < x.answered + memory)
      reports_.insert(old_reports.extract(id));
    x.awaited = now >= x.slow_until;
    if (!std::exchange(x.asked, true))
      to_ask.push_back(id);
  }
  return to_ask;
}

void report_round::on_answer(uint32_t source, std::optional<size_report> report, time now) {
  auto found = sources_.find(source);
  if (found == sources_.end())
    return;
  found->second.asked = found->second.awaited = false;
  if (!report)
    return;
  found->second.answered = now;
  reports_[source] = std::move(*report);
}

bool report_round::try_end(time now) {
  auto is_awaited = [](const auto& x) { return x.second.awaited; };
  if (!began_ || (now < *began_ + patience_ && any_of(sources_, is_awaited)))
    return false;
  for (auto& [id, x] : sources_)
    if (x.awaited)
      x.slow_until = now + memory;
  fresh_until_ = now + std::min<time>(4 * (now - *began_), std::chrono::seconds{1});
  began_.reset();
  return true;
}

} // namespace crema::protocol
