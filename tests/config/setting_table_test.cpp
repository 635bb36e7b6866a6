// Every row of the table passes through all that uses it. A new row fails here until it has an example, and is stored.
#include "config/bucket_settings.hpp"
#include "config/first_ring.hpp"
#include "protocol/ring/ring_encoding.hpp"
#include "protocol/topology/setting_table.hpp"
#include "tests/config/config_documents.hpp"

#include <gtest/gtest.h>

namespace crema::config::setting_table_test {
namespace {

using nlohmann::json;

TEST(SettingTable, EachSettingIsParsedStoredAndPrinted) {
  const json examples{{"sloppy", false},
                      {"durability", "fsync"},
                      {"read_repair", "foreground"},
                      {"primary_zone", "b"},
                      {"ordered_pipelines", true},
                      {"maxmemory", 1000},
                      {"maxmemory_policy", "allkeys-lru"},
                      {"pr", 1},
                      {"pw", 2},
                      {"keep_changes_s", 60},
                      {"keep_changes_bytes", 100'000'000}};
  protocol::for_each_setting(protocol::scope::all, [&](const auto& row) {
    SCOPED_TRACE(row.name);
    const auto& value = examples.at(row.name);
    auto is_strong = (row.applies_to & protocol::scope::only_strong) != 0;
    json filed{{"name", "only"}, {"mode", is_strong ? "strong" : "eventual"}, {row.name, value}};
    auto parsed = parse_config(test::with("/buckets", json::array({filed}).dump()), "test.json");
    ASSERT_TRUE(parsed.config) << test::describe(parsed);
    auto stored = protocol::decode_ring(protocol::encode_ring(claim_ring(*parsed.config)));
    ASSERT_TRUE(stored);
    const auto& bucket = stored->buckets.at(0);
    EXPECT_EQ(settings_of(bucket).at(row.name), value);
    EXPECT_EQ(json(settings_in_shown(shown_settings(bucket), protocol::scope::all)).at(row.name), value);

    auto reset = bucket;
    reset.*row.value = protocol::bucket{}.*row.value;
    EXPECT_NE(reset, bucket);
  });
}

} // namespace
} // namespace crema::config::setting_table_test
