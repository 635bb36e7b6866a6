// The settings of a bucket that can be changed later. A row is all that is needed to parse, apply, print and compare a
// setting, and to name it in the help. n, n_per_zone, r, w and min_in_sync depend on each other, and have no rows.
#pragma once

#include "protocol/topology/bucket_change.hpp"

namespace crema::protocol {

inline const char* word_of(durability x) { return x == durability::fsync ? "fsync" : "interval"; }
inline const char* word_of(read_repair x) { return x == read_repair::foreground ? "foreground" : "background"; }

/// The buckets that can have a setting. Bits, so that several can be selected.
namespace scope {
constexpr unsigned every = 1, leaderless = 2, strong = 4, sharded = 8;
constexpr unsigned evicting = 16;      ///< Strong buckets. These settings are printed together.
constexpr unsigned owner_quorums = 32; ///< Leaderless buckets.
constexpr unsigned feed = 64;          ///< Every bucket.
constexpr unsigned only_strong = strong | sharded | evicting;
/// Optional settings are printed only if they differ from their defaults.
constexpr unsigned basic = every | leaderless, optional = only_strong | owner_quorums | feed, all = basic | optional;
} // namespace scope

template <class T>
struct setting_row {
  const char* name;
  unsigned applies_to;
  T bucket::* value;
  std::optional<T> bucket_settings::* given;
  std::string (*words)(T); ///< Describes the change in a plan.
};

/// Calls `visit` with each row of these scopes, in the order in which a file is printed.
template <class Visit>
void for_each_setting(unsigned scopes, Visit visit) {
  using given = bucket_settings;
  using text = std::string;
  auto row = [&](const auto& x) {
    if ((x.applies_to & scopes) != 0)
      visit(x);
  };
  row(setting_row<bool>{"sloppy", scope::leaderless, &bucket::sloppy, &given::sloppy,
                        [](bool x) { return text{x ? "sloppy" : "strict"}; }});
  row(setting_row<durability>{"durability", scope::every, &bucket::durability, &given::durability,
                              [](durability x) { return text{"durability "} + word_of(x); }});
  row(setting_row<read_repair>{"read_repair", scope::leaderless, &bucket::read_repair, &given::read_repair,
                               [](read_repair x) { return text{"read repair in the "} + word_of(x); }});
  row(setting_row<uint32_t>{"pr", scope::owner_quorums, &bucket::pr, &given::pr,
                            [](uint32_t x) { return "pr " + std::to_string(x); }});
  row(setting_row<uint32_t>{"pw", scope::owner_quorums, &bucket::pw, &given::pw,
                            [](uint32_t x) { return "pw " + std::to_string(x); }});
  row(setting_row<text>{"primary_zone", scope::strong, &bucket::primary_zone, &given::primary_zone,
                        [](text x) { return x.empty() ? "no primary_zone" : "primary_zone " + std::move(x); }});
  row(setting_row<bool>{"ordered_pipelines", scope::sharded, &bucket::ordered_pipelines, &given::ordered_pipelines,
                        [](bool x) { return text{x ? "ordered pipelines" : "pipelines ordered by key"}; }});
  row(setting_row<uint64_t>{"maxmemory", scope::evicting, &bucket::maxmemory, &given::maxmemory,
                            [](uint64_t x) { return "maxmemory " + std::to_string(x); }});
  row(setting_row<eviction_policy>{"maxmemory_policy", scope::evicting, &bucket::maxmemory_policy,
                                   &given::maxmemory_policy, [](eviction_policy x) { return text{word_of(x)}; }});
  row(setting_row<uint32_t>{"keep_changes_s", scope::feed, &bucket::keep_changes_s, &given::keep_changes_s,
                            [](uint32_t x) { return "keep_changes_s " + std::to_string(x); }});
  row(setting_row<uint64_t>{"keep_changes_bytes", scope::feed, &bucket::keep_changes_bytes, &given::keep_changes_bytes,
                            [](uint64_t x) { return "keep_changes_bytes " + std::to_string(x); }});
}

/// Appends the names of the rows of these scopes to `names`.
inline std::vector<std::string> setting_names(unsigned scopes, std::vector<std::string> names = {}) {
  for_each_setting(scopes, [&names](const auto& row) { names.emplace_back(row.name); });
  return names;
}

/// Sets those that are given, without any check.
inline void assign_settings(bucket& b, const bucket_settings& to) {
  for_each_setting(scope::all, [&](const auto& row) { b.*row.value = (to.*row.given).value_or(b.*row.value); });
}

} // namespace crema::protocol
