#include "protocol/topology/zone_risks.hpp"

#include "base/text.hpp"
#include "protocol/topology/topology_copies.hpp"
#include "protocol/topology/topology_draft.hpp"

#include <algorithm>
#include <set>

namespace crema::protocol {

namespace {

/// From the mildest to the worst.
enum class zone_harm : uint8_t { none, needs_fallbacks, stops_reads, stops_writes, stops_both };

const char* words_of_harm(zone_harm harm) {
  constexpr const char* words[] = {"", "leave the quorum to fallback nodes", "stop reads", "stop writes",
                                   "stop reads and writes"};
  return words[static_cast<size_t>(harm)];
}

std::string some_bucket_names(std::vector<std::string> names) {
  constexpr size_t shown_max = 5;
  auto count = names.size();
  names.resize(std::min(count, shown_max));
  return (count == 1 ? "bucket " : "buckets ") + joined(names) +
         (count > shown_max ? " and " + std::to_string(count - shown_max) + " more" : "");
}

class zone_loss {
public:
  zone_loss(const ring& x, const std::string& zone) : ring_(x) {
    for (const auto& m : x.members) {
      auto votes = m.votes() ? !m.departs() : m.stays(); // Once the change under way has ended.
      voters_ += votes ? 1 : 0;
      voters_left_ += votes && m.zone != zone ? 1 : 0;
      if (m.stays() && m.zone != zone)
        survivors_.insert(m.id);
    }
  }

  /// Each effect continues the words "the loss would".
  std::vector<std::string> effects() {
    std::vector<std::string> all;
    if (!keeps_majority())
      all.push_back("leave no majority for topology changes (" + std::to_string(voters_left_) + " of " +
                    std::to_string(voters_) + " voters)");
    std::map<zone_harm, std::vector<std::string>, std::greater<>> harmed;
    for (const auto& b : ring_.buckets) {
      auto worst = zone_harm::none;
      for (auto [owners, left] : rows_of(b))
        worst = std::max(worst, harm_to(b, owners, left));
      if (worst != zone_harm::none)
        harmed[worst].push_back(b.name);
    }
    for (const auto& [harm, names] : harmed)
      all.push_back(words_of_harm(harm) + (" in " + some_bucket_names(names)));
    return all;
  }

private:
  /// The numbers of owners and of surviving owners that occur among a bucket's partitions.
  using row_counts = std::set<std::pair<size_t, size_t>>;

  bool keeps_majority() const { return 2 * voters_left_ > voters_; }

  row_counts rows_of(const bucket& b) {
    auto n = numbers_to_be(ring_, b).n;
    row_counts own;
    auto& rows = b.in_one_partition || b.shards != 0 ? own : sharded_rows_[n];
    if (rows.empty())
      for (auto p : partitions_in_use(ring_, b)) {
        const auto& row = (ring_.joint() ? ring_.next : ring_.owners)[p];
        size_t owners = std::min<size_t>(n, row.size()), left = 0;
        for (size_t i = 0; i < owners; ++i)
          left += survivors_.count(row[i]);
        rows.emplace(owners, left);
      }
    return rows;
  }

  zone_harm harm_to(const bucket& b, size_t owners, size_t left) const {
    if (b.has_primaries())
      return left == 0 || !keeps_majority()    ? zone_harm::stops_both
             : left < b.min_in_sync_of(owners) ? zone_harm::stops_writes
                                               : zone_harm::none;
    auto x = numbers_to_be(ring_, b); // By rule S4, any surviving zone has the r and w of a local quorum.
    auto is_met = [&](uint32_t all, uint32_t of_owners) {
      return survivors_.size() >= all && left >= b.owners_needed(all, of_owners);
    };
    auto can_read = left > 0 && is_met(x.r, b.pr);
    if (!is_met(x.w, b.pw))
      return can_read ? zone_harm::stops_writes : zone_harm::stops_both;
    if (!can_read)
      return zone_harm::stops_reads;
    return left < std::max(x.r, x.w) ? zone_harm::needs_fallbacks : zone_harm::none;
  }

  const ring& ring_;
  size_t voters_ = 0, voters_left_ = 0;
  std::set<node_id> survivors_;
  std::map<uint32_t, row_counts> sharded_rows_; // By N.
};

} // namespace

std::vector<std::string> zone_risks(const ring& x) {
  std::set<std::string> zones;
  for (const auto& m : x.members)
    if (m.stays())
      zones.insert(m.zone);
  std::vector<std::string> risks;
  if (zones.size() < 2)
    return risks;
  for (const auto& zone : zones)
    if (auto effects = zone_loss{x, zone}.effects(); !effects.empty())
      risks.push_back("the loss of " + (zone.empty() ? "the nodes without a zone" : "zone \"" + zone + "\"") +
                      " would " + joined(effects, ", and would "));
  return risks;
}

} // namespace crema::protocol
