#include "apps/transfer/coverage.hpp"

#include "base/text.hpp"

#include <algorithm>

namespace crema::cli {

void coverage_report::add(const std::string& bucket, const coverage& x) {
  auto note = [&bucket](findings& all, const std::string& text) {
    auto same = std::find_if(all.begin(), all.end(), [&text](const auto& found) { return found.first == text; });
    (same != all.end() ? same->second : all.emplace_back(text, std::vector<std::string>{}).second).push_back(bucket);
  };
  auto names = [](const std::set<std::string>& nodes) { return joined({nodes.begin(), nodes.end()}); };
  if (!x.gap.empty())
    note(gaps_, x.gap);
  else if (!x.drift.empty())
    note(warnings_, "not read as of one moment, so a value that moved to another key may be missing: " + x.drift);
  if (!x.lacking.empty())
    note(warnings_, "the last writes of " + names(x.unread) + ", which could not be read, may be missing");
  else if (!x.unread.empty() && x.gap.empty())
    note(notes_, "not every copy on " + names(x.unread) +
                     " could be read, which matters only for writes that asked for a smaller W");
}

std::vector<std::string> coverage_report::in_words(const findings& all) {
  std::vector<std::string> lines;
  for (const auto& [text, buckets] : all)
    lines.push_back((buckets.size() == 1 ? "bucket " : "buckets ") + joined(buckets) + ": " + text);
  return lines;
}

} // namespace crema::cli
