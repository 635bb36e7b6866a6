#include "protocol/ring/ring_encoding.hpp"
#include "protocol/ring/ring_features.hpp"

#include <gtest/gtest.h>

namespace crema::protocol::ring_features_test {
namespace {

ring plain_ring() {
  ring x;
  x.members.push_back({node_id{0}, "n1", "host", "", 1});
  x.owners = claim({}, x.members, 8, 1);
  x.since.assign(8, 0);
  x.buckets.emplace_back().name = "default";
  return x;
}

struct feature_case {
  const char* name;
  uint8_t format;
  uint16_t first_version;
  void (*add)(ring&);
};

/// The numbers are those of the releases, and must not change.
const feature_case feature_cases[] = {
    {"causal", 4, 15, [](ring& x) { x.buckets[0].mode = bucket_mode::causal; }},
    {"strong", 4, 15, [](ring& x) { x.buckets[0].mode = bucket_mode::strong; }},
    {"users", 5, 15, [](ring& x) { x.users["app"] = "on"; }},
    {"min_in_sync", 6, 21, [](ring& x) { x.buckets[0].min_in_sync = 3; }},
    {"group", 3, 22, [](ring& x) { x.buckets[0].n = whole_group; }},
    {"next group", 3, 22, [](ring& x) { x.buckets[0].other = quorums{whole_group, 1, 1}; }},
    {"settings", 7, 23, [](ring& x) { x.settings = x.settings.with({{setting::events, "KEA"}}); }},
    {"stored format", 7, 28, [](ring& x) { x.settings = x.settings.with({{"flushes", "on"}}); }},
    {"shared budget", 7, 29, [](ring& x) { x.settings = x.settings.with({{setting::maxmemory, "1"}}); }},
    {"maxmemory", 8, 29, [](ring& x) { x.buckets[0].maxmemory = 1; }},
    {"policy", 8, 29, [](ring& x) { x.buckets[0].maxmemory_policy = eviction_policy::allkeys_lru; }},
    {"crdt", 3, 30, [](ring& x) { x.buckets[0].conflict = conflict_rule::crdt; }},
    {"ordered_pipelines", 9, 30, [](ring& x) { x.buckets[0].ordered_pipelines = true; }},
    {"primary_zone", 10, 31, [](ring& x) { x.buckets[0].primary_zone = "a"; }},
    {"vacated", 10, 31, [](ring& x) { x.members[0].state = member_state::vacated; }},
    {"sharded", 11, 31, [](ring& x) { x.buckets[0].predecessor = 5; }},
    {"returned", 12, 32, [](ring& x) { x.members[0].state = member_state::returned; }},
    {"pr", 13, 32, [](ring& x) { x.buckets[0].pr = 1; }},
    {"pw", 13, 32, [](ring& x) { x.buckets[0].pw = 2; }},
};

TEST(RingFeatures, EachHasItsFormatAndKeepsOlderNodesOut) {
  EXPECT_EQ(encode_ring(plain_ring()).front(), 3);
  EXPECT_TRUE(plain_ring().is_readable_by(message_version_oldest));
  for (const auto& [name, format, first_version, add] : feature_cases) {
    SCOPED_TRACE(name);
    auto x = plain_ring();
    add(x);
    EXPECT_EQ(encode_ring(x).front(), format);
    EXPECT_EQ(decode_ring(encode_ring(x)), x);
    EXPECT_EQ(objection_to_release(x, "n2", first_version), "");
    EXPECT_NE(objection_to_release(x, "n2", first_version - 1).find("upgrade it"), std::string::npos);
  }
}

} // namespace
} // namespace crema::protocol::ring_features_test
