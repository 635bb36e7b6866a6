// The settings for zones in a configuration file, and the ring that they found.
#include "config/first_ring.hpp"

#include <fmt/format.h>
#include <gtest/gtest.h>

namespace crema::config::test {
namespace {

/// @param zones and `hosts` have a letter for each node.
load_result parse_sites(const std::string& zones, const std::string& fields,
                        const std::string& hosts = "abcdefghijklmnopq") {
  std::string nodes;
  for (size_t i = 0; i < zones.size(); ++i)
    nodes += fmt::format(R"({0}{{"name": "n{1}", "host": "{2}", "zone": "{3}", )"
                         R"("peer_port": 71{1}, "resp_port": 64{1}, "http_port": 81{1}}})",
                         i > 0 ? "," : "", i, hosts[i], zones[i]);
  return parse_config(fmt::format(R"({{"cluster": "c", "partitions": 8, "vacate_after_s": 5, "nodes": [{}], )"
                                  R"("buckets": [{{"name": "app", {}}}]}})",
                                  nodes, fields),
                      "test.json");
}

} // namespace

TEST(FirstRing, KeepsItsZoneRulesForANodeThatKnowsOnlyTheShape) {
  auto file = parse_sites("aaaabb", R"("n_per_zone": 3, "r": "local")").config.value_or(single_node_config());
  auto ring = claim_ring(file);
  const protocol::quorums derived{5, 2, 3, {3, true, false}};
  EXPECT_EQ(ring.buckets.at(0).present(), derived);
  auto shape = parse_shape(shape_of(file), "shape").config.value_or(single_node_config());
  EXPECT_EQ(fingerprint_without_nodes(shape), fingerprint_without_nodes(file));
  take_buckets(ring, shape);
  EXPECT_EQ(ring.buckets.at(0).present(), derived);
  EXPECT_EQ(shape.vacate_after.count(), 5);
  EXPECT_EQ(shape_of(file, first_with_sites - 1).find("vacate"), std::string::npos);
}

TEST(FirstRing, RefusesSettingsThatTheZonesDoNotAllow) {
  const std::pair<load_result, const char*> cases[] = {
      {parse_sites("ab", R"("n": 2, "n_per_zone": 1)"), "n_per_zone: takes the place of n"},
      {parse_sites("ab", R"("n_per_zone": 0)"), "n_per_zone: 0 is out of range"},
      {parse_sites("ab", R"("w": "local")"), "w: \"local\" needs n_per_zone"},
      {parse_sites("aabb", R"("n_per_zone": 1, "r": 3)"), "r: 3 is more than n, 2"},
      {parse_sites("ab", R"("primary_zone": "a")"), "applies only to strong buckets"},
      {parse_sites("ab", R"("mode": "strong", "primary_zone": "c")"), "no node is in zone \"c\""},
      {parse_sites("aaaaaaaaabbbbbbbb", R"("n_per_zone": 9)"), "would keep 17 copies"},
      {parse_sites("aaabb", R"("n_per_zone": 2)", "pqrss"), "1 of 2 copies in zone \"b\""}};
  for (const auto& [parsed, words] : cases) {
    ASSERT_EQ(parsed.problems.size(), 1U) << words;
    EXPECT_PRED_FORMAT2(::testing::IsSubstring, words, to_string("", parsed.problems[0]));
  }
}

} // namespace crema::config::test
