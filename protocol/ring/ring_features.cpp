#include "protocol/ring/ring_features.hpp"

#include <functional>

namespace crema::protocol {

namespace {

/// A member of `ring` or `bucket` as a test of the whole ring.
template <auto Test>
bool in_ring(const ring& x) {
  return std::invoke(Test, x);
}
template <auto Test>
bool in_a_bucket(const ring& x) {
  return any_of(x.buckets, [](const bucket& b) { return std::invoke(Test, b); });
}

bool spans_groups(const bucket& b) { return b.n == whole_group || b.beside().n == whole_group; }

bool adds_crdt_bucket(const ring& before, const ring& after) {
  return any_of(after.buckets,
                [&before](const bucket& b) { return b.is_convergent() && before.find_bucket(b.id) == nullptr; });
}

/// A refusal names the first row that applies.
constexpr ring_feature ring_features[] = {
    {first_with_eviction, ring_format::plain, in_ring<&ring::uses_eviction>, nullptr, "eviction needs"},
    {first_with_eviction, ring_format::budgets, in_a_bucket<&bucket::has_eviction_settings>},
    {first_with_transactions, ring_format::pipelines, in_ring<&ring::orders_pipelines>, nullptr,
     "ordered_pipelines needs"},
    {first_with_sites, ring_format::sites, in_ring<&ring::uses_sites>, nullptr, "settings for zones need"},
    {first_with_sharding_jobs, ring_format::sharding, in_ring<&ring::uses_sharding_jobs>, nullptr, "sharding needs"},
    {first_with_partial_vacating, ring_format::kept, in_ring<&ring::uses_partial_vacating>, nullptr,
     "sharding needs if a disk lacks room for its share"},
    {first_with_owner_quorums, ring_format::owner_quorums, in_a_bucket<&bucket::has_owner_quorums>, nullptr,
     "pr and pw need"},
    {first_with_changes, ring_format::changes, in_a_bucket<&bucket::has_feed_settings>, nullptr,
     "keep_changes_s needs"},
    {first_with_collections, ring_format::settings, [](const ring& x) { return !x.settings.empty(); }, nullptr,
     "functions and keyspace notifications need"},
    {first_with_modes, ring_format::users, [](const ring& x) { return !x.users.empty(); }, "users"},
    {first_with_modes, ring_format::roles, in_a_bucket<&bucket::has_sessions>, "causal buckets"},
    {first_with_modes, ring_format::roles, in_a_bucket<&bucket::has_primaries>, "strong buckets"},
    {first_with_modes, ring_format::roles, [](const ring& x) { return !x.roles.empty(); }},
    {first_with_convergent_types, ring_format::plain, in_a_bucket<&bucket::is_convergent>, "crdt buckets",
     "crdt buckets need", adds_crdt_bucket},
    {first_with_min_in_sync, ring_format::min_in_sync, in_a_bucket<&bucket::min_in_sync>, "min_in_sync"},
    {first_with_whole_groups, ring_format::plain, in_a_bucket<spans_groups>, "n = group"},
};

} // namespace

std::vector<ring_feature> features_of(const ring& x) {
  std::vector<ring_feature> used;
  for (const auto& format : stored_formats)
    if (x.stores(format))
      used.push_back({format.first_version, ring_format::settings, nullptr, format.words});
  for (const auto& feature : ring_features)
    if (feature.is_used(x))
      used.push_back(feature);
  return used;
}

std::string objection_to_release(const ring& x, const std::string& node, uint16_t version) {
  if (x.is_readable_by(version))
    return {};
  for (const auto& b : x.buckets)
    if (!is_oldest(b.mode) && version < first_with_modes)
      return node + " speaks messages of version " + std::to_string(version) + ", and the " + word_of(b.mode) +
             " buckets of this cluster need version " + std::to_string(first_with_modes) + ": upgrade it";
  return node + " runs an older release, which cannot read the collections or settings of this cluster: upgrade it";
}

} // namespace crema::protocol
