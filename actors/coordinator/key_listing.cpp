#include "actors/coordinator/key_listing.hpp"

#include <utility>

namespace crema {

namespace {

/// Empty: the partition is in the scope, as far as that is known without asking anybody.
std::string why_out_of_scope(const listing_port& port, const protocol::bucket& bucket, const key_query& query) {
  const auto& ring = port.nodes().ring();
  const auto& scope = query.scope;
  const auto* group = ring.group_of(ring.owners[query.partition].front());
  if (!scope.group.empty() && (group == nullptr || group->name != scope.group))
    return group != nullptr ? "in group " + group->name : "in no group";
  if (!scope.reachable || !bucket.has_primaries())
    return {};
  auto roles = ring.roles.find({bucket.id, query.partition});
  if (roles == ring.roles.end() || roles->second.unsure())
    return "no primary";
  if (scope.nearby && port.nodes().distances().is_distant(roles->second.primary))
    return listing_scope::distant;
  for (auto node : roles->second.in_sync)
    if (!port.nodes().reachable(node))
      return port.name_of(node) + " is in sync and cannot be reached";
  return {};
}

key_page page_left_out(std::string why) {
  key_page page;
  page.end = true;
  page.left_out = std::move(why);
  return page;
}

} // namespace

scrub_request listing_request(const key_query& query) {
  scrub_request look;
  look.bucket = query.bucket;
  look.partition = query.partition;
  look.after = query.after;
  look.until = query.until;
  look.heads_only = true;
  look.keys_max = query.keys_max != 0 ? query.keys_max : UINT32_MAX; // Owners have limits of their own.
  look.bytes_max = query.bytes_max != 0 ? query.bytes_max : UINT32_MAX;
  return look;
}

key_page refused_page(failure x) {
  key_page page;
  page.status = x.why;
  page.outcome_unknown = x.outcome_unknown;
  page.error = std::move(x.text);
  return page;
}

bool is_left_out_for(const key_query& query, errc why) {
  return query.scope.reachable && (why == errc::no_quorum || why == errc::timeout || why == errc::unseen);
}

void fail_listing(const list_query& query, failure x) {
  query.answer(is_left_out_for(query.what, x.why) ? page_left_out(std::move(x.text)) : refused_page(std::move(x)));
}

bool primaries_list_types(const request_peers& nodes) { return !nodes.older_than(first_with_collections); }

void list_keys(listing_port& port, list_query query) {
  const auto& ring = port.nodes().ring();
  const auto* bucket = ring.find_bucket(query.what.bucket);
  if (bucket == nullptr || query.what.partition >= bucket->partition_count(ring.partitions()))
    return query.answer(refused_page({ring.successor_of(query.what.bucket) != nullptr ? errc::moved : errc::not_owner,
                                      bucket == nullptr ? "no such bucket" : "no such partition"}));
  if (auto why = why_out_of_scope(port, *bucket, query.what); !why.empty())
    return query.answer(page_left_out(std::move(why)));
  auto has_types = bucket->is_convergent() || (bucket->has_primaries() && primaries_list_types(port.nodes()));
  if (!query.what.type.empty() && query.what.type != "string" && !has_types)
    return query.answer(page_left_out({})); // There is nothing to list.
  (bucket->has_primaries() ? list_at_primary : list_at_quorum)(port, *bucket, std::move(query));
}

} // namespace crema
