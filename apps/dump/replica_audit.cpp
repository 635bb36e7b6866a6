#include "apps/dump/replica_audit.hpp"

#include "apps/transfer/collection_export.hpp"
#include "apps/transfer/interrupt.hpp"

#include <algorithm>
#include <thread>

namespace crema::cli {

namespace {

/// Lists the partitions from `first` up to `end` side by side. @returns the first error reply.
result<void> list_snapshots(pipeline& nodes, uint32_t first, uint32_t end) {
  std::vector<command_words> openings, listings, closings;
  for (auto partition = first; partition < end; ++partition)
    openings.push_back({"KV.SNAPSHOT", std::to_string(partition), "OPEN"});
  auto replies = nodes.ask_all(openings, false).value_or(std::vector<resp_reply>{});
  result<void> outcome = replies.empty() ? fail(nodes.why()) : result<void>{};
  for (size_t i = 0; i < replies.size(); ++i)
    if (replies[i].is_error()) {
      outcome = fail(replies[i].text);
    } else {
      listings.push_back({"KV.SNAPSHOT", openings[i][1], "LIST", replies[i].text, "", "1000"});
      closings.push_back({"KV.SNAPSHOT", openings[i][1], "CLOSE", replies[i].text});
    }
  while (outcome && !listings.empty() && !interrupted()) {
    replies = nodes.ask_all(listings, false).value_or(std::vector<resp_reply>{});
    if (replies.empty())
      return fail(nodes.why());
    for (auto i = replies.size(); i-- > 0;) {
      if (replies[i].elements.empty())
        outcome = fail(replies[i].text);
      else if (replies[i].elements[0].what == resp_reply::kind::nil)
        listings.erase(listings.begin() + static_cast<std::ptrdiff_t>(i));
      else
        listings[i][4] = std::move(replies[i].elements[0].text);
    }
  }
  if (!closings.empty())
    nodes.ask_all(std::move(closings), false); // Otherwise they end after a minute.
  return outcome;
}

} // namespace

std::string find_lost_keys(pipeline& nodes, const bucket_facts& bucket) {
  constexpr uint32_t width = 32, tries_max = 5;
  auto partitions = bucket.one_partition ? 1 : bucket.partitions;
  for (uint32_t first = 0; first < partitions; first += width) {
    std::string finding;
    for (uint32_t tries = 1; tries <= tries_max && !interrupted(); ++tries) {
      auto listed = list_snapshots(nodes, first, std::min(first + width, partitions));
      if (listed) {
        finding.clear();
        break;
      }
      if (listed.error().text.find("may be damaged") != std::string::npos)
        finding = listed.error().text;
      else if (finding.empty() && !has_snapshot_ended(listed.error()))
        return "";
      std::this_thread::sleep_for(std::chrono::milliseconds{200} * tries);
    }
    if (!finding.empty())
      return finding;
  }
  return "";
}

} // namespace crema::cli
