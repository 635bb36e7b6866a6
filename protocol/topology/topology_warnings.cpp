#include "base/counted_noun.hpp"
#include "base/text.hpp"
#include "protocol/ring/ring_names.hpp"
#include "protocol/ring/zone_copies.hpp"
#include "protocol/topology/db_rule.hpp"
#include "protocol/topology/topology_moves.hpp"
#include "protocol/topology/zone_risks.hpp"

#include <algorithm>
#include <set>

namespace crema::protocol {

namespace {

using names = std::set<std::string>;

names used(const std::vector<member>& members, std::string member::* what) {
  names result;
  for (const auto& m : members)
    result.insert(m.*what);
  return result;
}

/// Partitions of which two of the first n owners share a host (or a zone), though there are enough of them.
size_t crowded(const ring_table& table, uint32_t n, const std::vector<member>& members, std::string member::* what) {
  auto there_are = used(members, what).size();
  size_t count = 0;
  for (const auto& row : table) {
    names in_row;
    auto owners = std::min<size_t>(n, row.size());
    for (size_t i = 0; i < owners; ++i)
      for (const auto& m : members)
        if (m.id == row[i])
          in_row.insert(m.*what);
    count += in_row.size() < std::min(owners, there_are) ? 1 : 0;
  }
  return count;
}

/// A rule that names a db by its number outlives the bucket that it was written for.
std::string users_with_rule_for(const ring& x, uint16_t db) {
  auto names_db = [db](std::string_view word) {
    auto rule = db_rule_in(word);
    return rule && rule->db == db;
  };
  std::vector<std::string> names;
  for (const auto& [name, rules] : x.users)
    if (any_of(split(rules), names_db))
      names.push_back(name);
  return joined(names);
}

} // namespace

std::vector<std::string> warnings(const ring& now, const topology_draft& draft, const ring_table& next) {
  std::vector<std::string> result;
  auto stay = draft.staying();
  auto n = draft.owners_per_partition;
  if (stay.size() < n)
    result.push_back("every partition has " + std::to_string(stay.size()) + (stay.size() == 1 ? " copy" : " copies") +
                     " instead of " + std::to_string(n) + ": there are no more nodes");
  auto owners = std::min<size_t>(n, stay.size());
  auto hosts = used(stay, &member::host).size();
  if (hosts < owners)
    result.push_back("copies share hosts: " + number(owners, "owner") + " of every partition, but " +
                     number(hosts, "host"));
  auto zones = used(stay, &member::zone), zones_before = used(now.members, &member::zone);
  auto with_zones = zones.size() > 1 || zones_before.size() > 1 || !zones.contains(""); // Else nobody speaks of them.
  auto is_wanted = any_of(draft.buckets, [n](const bucket& b) { return b.n == n && b.zones.n_per_zone != 0; });
  if (zones.size() < owners && with_zones && !is_wanted)
    result.push_back("copies share zones: " + number(owners, "owner") + " of every partition, but " +
                     number(zones.size(), "zone"));
  if (zones.size() < zones_before.size())
    result.push_back("fewer zones than before: " + std::to_string(zones.size()) + " instead of " +
                     std::to_string(zones_before.size()));
  if (auto count = crowded(next, n, stay, &member::host); count > 0)
    result.push_back(number(count, "partition") + " with copies on one host, though there are " +
                     number(hosts, "host"));
  if (auto count = crowded(next, n, stay, &member::zone); count > 0)
    result.push_back(number(count, "partition") + " with copies in one zone, though there are " +
                     number(zones.size(), "zone"));
  for (const auto& g : draft.groups) {
    auto size =
        count_if(stay, [&](const member& m) { return std::binary_search(g.nodes.begin(), g.nodes.end(), m.id); });
    if (size > 0 && size < static_cast<std::ptrdiff_t>(n))
      result.push_back("group \"" + g.name + "\" has " + number(static_cast<size_t>(size), "node") + " for " +
                       number(n, "owner") + " of every partition");
    for (const auto& b : draft.buckets)
      if (size == 1 && b.n == whole_group)
        result.push_back("group \"" + g.name + "\" has one node: bucket " + b.name + " has a single copy there");
  }
  if (auto lost = lost_partitions(now.owners, places_of(now, draft.buckets), draft.members); lost > 0)
    result.push_back(number(lost, "partition") + " whose owners are all gone: what only they had is lost");
  return result;
}

std::vector<std::string> bucket_warnings(const ring& now, const ring& after) {
  auto result = name_warnings(now, after);
  for (auto& risk : zone_risks(after))
    result.push_back(std::move(risk));
  for (const auto& b : now.buckets)
    if (after.find_bucket(b.id) == nullptr)
      result.push_back("bucket " + b.name + " is dropped with all that is in it, at once and for good" +
                       (b.db == 0 ? ". Clients that select no other db get errors until a bucket has db 0 again" : ""));
  for (const auto& b : after.buckets) {
    const auto* before = now.find_bucket(b.id);
    auto wanted = numbers_to_be(after, b);
    auto had = before == nullptr ? quorums{} : numbers_to_be(now, *before);
    if (auto users = before == nullptr ? users_with_rule_for(after, b.db) : ""; !users.empty())
      result.push_back("bucket " + b.name + " has db " + std::to_string(b.db) +
                       ", so the rules for that number apply to it: see ACL GETUSER for " + users);
    if (!b.primary_zone.empty() && !has_zone(after.members, b.primary_zone))
      result.push_back("bucket " + b.name + ": no node is left in its primary_zone \"" + b.primary_zone + "\"");
    if (before != nullptr && wanted == had)
      continue;
    if (wanted.r + wanted.w <= wanted.n && !(wanted.zones.local_r && wanted.zones.local_w) && !b.has_sessions() &&
        !b.has_primaries()) // These miss nothing with any quorum.
      result.push_back("bucket " + b.name + ": r + w is not above n: reads may miss what was acknowledged");
    if (before == nullptr || wanted.n == had.n)
      continue;
    size_t copied = 0;
    for (uint32_t p = 0; p < b.partition_count(after.partitions()); ++p)
      for (auto node : after.holders_of(static_cast<partition_id>(p), b))
        copied += after.owns(node, static_cast<partition_id>(p), b) ? 0 : 1;
    result.push_back("bucket " + b.name + ": " + copies_in_words(wanted.n) + " copies instead of " +
                     copies_in_words(had.n) + ", " + number(copied, "vnode") + " to be copied");
  }
  return result;
}

} // namespace crema::protocol
