// Writing and reading share one layout, so a round trip does not notice a change of the stored bytes. This test does.
#include "protocol/ring/ring_encoding.hpp"

#include <gtest/gtest.h>

#include <xxhash.h>

namespace crema::protocol::ring_encoding_test {
namespace {

/// Each step adds the fields of the next format, with values that differ from their neighbours.
std::vector<ring> rings_of_each_format() {
  const node_id a{1}, b{2};
  ring x;
  x.epoch = 300;
  x.origin = 3;
  x.next_id = 4;
  x.members = {{a, "a", "h", "z", 5, 6, 7, 8, member_state::full, 9},
               {b, "b", "i", "", 1, 0, 0, 0, member_state::gone}};
  x.owners.assign(8, {a});
  x.next.assign(8, {b});
  x.since = {1, 2, 3, 4, 5, 6, 7, 8};
  x.removed = {{node_id{3}, "r", 10}};
  x.groups = {{"g", {a, b}}};
  x.job = {11, {"c"}, true, {x.members[0]}, x.groups};
  auto& first = x.buckets.emplace_back();
  first = {"f",
           12,
           13,
           bucket_mode::eventual,
           4,
           3,
           2,
           conflict_rule::crdt,
           false,
           durability::fsync,
           read_repair::foreground,
           quorums{5, 1, 4},
           14};
  std::vector<ring> all{x};
  auto next = [&] { all.push_back(x); };
  first.mode = bucket_mode::strong;
  first.in_one_partition = true;
  x.roles[{12, 7}] = {15, 16, a, {a}, {b}};
  next();
  x.users = {{"u", "v"}};
  next();
  first.min_in_sync = 3;
  next();
  x.settings = x.settings.with({{"s", "t"}});
  next();
  first.maxmemory = 17;
  first.maxmemory_policy = eviction_policy::volatile_lfu;
  next();
  first.ordered_pipelines = true;
  next();
  first.zones = {2, true, false};
  first.primary_zone = "p";
  x.members[1].expelled = 18;
  x.last_vacating = 19;
  next();
  auto& target = x.hidden.emplace_back();
  target.id = 20;
  target.stage = bucket_stage::filling;
  target.predecessor = 12;
  target.shards = 4;
  x.sharding = {21, 12, 20, 22, true, false, "n"};
  next();
  x.kept[{12, 1}] = {b};
  x.kept_beside[{12, 2}] = {a};
  x.unsettled[{12, 3}] = {b, a};
  next();
  first.pr = 1;
  first.pw = 2;
  next();
  return all;
}

TEST(RingEncoding, EachFormatKeepsItsBytes) {
  const std::map<int, uint64_t> hash_by_format{
      {3, 0x94a8d097c8c2e828},  {4, 0x5968e5f122f11b05},  {5, 0x5c9872468057688e}, {6, 0xc1c5a34e7fe539bb},
      {7, 0x01ff981aabcee1b5},  {8, 0x0cbf3d00e37e4fa9},  {9, 0x2b46cdcc4e10de2b}, {10, 0x24cfb35b688ff5ff},
      {11, 0x2ac4c5133740bec3}, {12, 0x7cf5f8a62461c53e}, {13, 0x896e9c2f811f3f9e}};
  std::map<int, uint64_t> written;
  for (const auto& x : rings_of_each_format()) {
    auto bytes = encode_ring(x);
    written[bytes.front()] = XXH64(bytes.data(), bytes.size(), 0);
    EXPECT_EQ(decode_ring(bytes), x) << "format " << int{bytes.front()};
  }
  EXPECT_EQ(written, hash_by_format);
}

} // namespace
} // namespace crema::protocol::ring_encoding_test
