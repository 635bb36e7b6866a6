// Whole nodes that have lost rows of a large convergent key.
#include "protocol/convergent/large/large_head.hpp"
#include "protocol/convergent/large/rows.hpp"
#include "protocol/modes/strong/request.hpp"
#include "storage/keys.hpp"
#include "storage/losses.hpp"
#include "tests/actors/test_cluster.hpp"

namespace crema::test::lost_slots_test {
namespace {

namespace convergent = protocol::convergent;
using namespace std::chrono_literals;
using fields = std::map<std::string, std::string>;

constexpr int field_count = 90;
const std::string large = "{t}large", beside = "{t}beside";

std::string field(int i) { return "f" + std::to_string(100 + i); }

/// Two large hashes in one partition. Each third field is a counter.
class LostSlots : public testing::TestWithParam<protocol::bucket_mode> {
protected:
  static std::vector<config::bucket_config> one_bucket() {
    auto b = bucket("boards", 0, conflict_rule::crdt, durability::fsync, 3, 2, 2);
    b.mode = GetParam();
    return {b};
  }

  LostSlots() {
    c.run_for(5s);
    for (const auto& key : {large, beside})
      for (int i = 0; i < field_count; ++i)
        EXPECT_TRUE(i % 3 == 0
                        ? run(0, {"hincrby", key, field(i), expected[field(i)] = "7"})
                        : run(0, {"hset", key, field(i), expected[field(i)] = field(i) + std::string(100, 'x')}));
    c.run_for(3s);
  }

  std::optional<protocol::strong::reply> run(size_t node, const std::vector<std::string_view>& words,
                                             bool needs_one = false) {
    client_request r;
    r.what = client_request::kind::amend;
    r.key = words[1];
    r.value = protocol::strong::encode_command(words);
    if (needs_one)
      r.read = r.write = {protocol::quorum_level::kind::one};
    auto told = c.ask(node, std::move(r), 20s);
    return told.status == errc::ok ? protocol::strong::decode_reply(told.values.at(0).value) : std::nullopt;
  }
  std::optional<fields> read(size_t node, const std::string& key) {
    auto told = run(node, {"hgetall", key});
    fields all;
    for (size_t i = 0; told && i < told->items.size(); i += 2)
      all[told->items[i].text] = told->items.at(i + 1).text;
    return told ? std::optional{all} : std::nullopt;
  }

  vnode_id place(size_t node) const {
    vnode_id id{0, c.cluster.buckets[0].partition_of(large, c.cluster.partitions)};
    for (const auto& [vnode, bytes] : storage::open_memory(c.nodes[node].disk)->load_records().records)
      if (vnode == id)
        return protocol::decode_vnode_record(bytes).value().place_of(id);
    return id;
  }
  convergent::large_head head_at(size_t node) const {
    auto record = storage::open_memory(c.nodes[node].disk)->get(place(node), large).object;
    return convergent::large_head::of(record.value()).value();
  }
  void lose_rows(size_t node, const std::string& first, const std::string& end) {
    c.kill(node);
    auto store = storage::open_memory(c.nodes[node].disk);
    auto rows = storage::place_of_pages(place(node));
    auto batch = store->make_batch();
    auto scanned = store->scan(rows, {}, [&](std::string_view name, auto) {
      if (first <= name && name < end)
        batch->erase(rows, name);
      return true;
    });
    ASSERT_TRUE(scanned.ok() && batch->operations() > 0 && store->write(*batch).ok());
    key_ranges lost{storage::data_key(rows, first), storage::data_key(rows, end)};
    ASSERT_EQ(storage::note_losses(*store, {lost, {}, {}}).value_or(0), 1U);
  }
  void lose(size_t node, int first, int end) {
    auto row = [id = head_at(node).rows_id](int i) {
      auto name = field(i);
      return convergent::row_name(id, convergent::row_kind::slot,
                                  convergent::slot_name{convergent::slot_kind::hash, name}.encode());
    };
    lose_rows(node, row(first), row(end));
  }
  void start(std::initializer_list<size_t> nodes) {
    for (auto node : nodes) {
      c.start(node);
      c.link_with_all(node);
    }
    c.run_for(25s);
  }
  /// Writes at node 0 while the others are dead.
  void write_alone(const std::vector<std::vector<std::string_view>>& commands) {
    c.kill(1);
    c.kill(2);
    c.run_for(3s);
    for (const auto& words : commands)
      ASSERT_TRUE(run(0, words, true));
  }

  void expect_whole(std::initializer_list<size_t> nodes) {
    for (auto node : nodes) {
      EXPECT_EQ(storage::damaged_vnodes(*storage::open_memory(c.nodes[node].disk)).value().size(), 0U) << c.log.str();
      EXPECT_EQ(read(node, large), expected) << c.log.str();
      EXPECT_EQ(read(node, beside).value_or(fields{}).size(), size_t{field_count});
      EXPECT_EQ(head_at(node).hash, head_at(*nodes.begin()).hash);
    }
    EXPECT_EQ(c.log.str().find("no replica has brought them back"), std::string::npos);
  }

  test_cluster c{3, one_bucket()};
  fields expected;
};

} // namespace

TEST_P(LostSlots, ThreeReplicasRepairEachOtherAlthoughNoTwoAreEnough) {
  for (int node = 0; node < 3; ++node) {
    lose(static_cast<size_t>(node), 20 * node, 20 * node + 20);
    lose(static_cast<size_t>(node), (20 * node + 20) % 60, (20 * node + 20) % 60 + 20);
  }
  start({0, 1, 2});
  expect_whole({0, 1, 2});
}

TEST_P(LostSlots, RowsThatCanBeDerivedNeedNoOtherReplica) {
  for (size_t node = 0; node < 3; ++node) {
    auto index = convergent::row_prefix(head_at(node).index_id);
    lose_rows(node, index, index + '\xff');
    lose_rows(node, "", "\x01");
  }
  start({0, 1, 2});
  expect_whole({0, 1, 2});
  EXPECT_EQ(c.log.str().find("refilled"), std::string::npos);
}

TEST_P(LostSlots, WritesBesideTheLostSlotsSurviveOnTheirOnlyReplica) {
  write_alone({{"hset", large, field(50), "new"}, {"hincrby", large, field(51), "2"}, {"hdel", large, field(52)}});
  expected[field(50)] = "new";
  expected[field(51)] = "9";
  expected.erase(field(52));
  lose(0, 0, 10);
  lose(1, 10, 20);
  start({0, 1});
  expect_whole({0, 1});
  start({2});
  expect_whole({0, 1, 2});
}

TEST_P(LostSlots, AnOutdatedReplicaDoesNotFillASlotThatItHasMissedAWriteOf) {
  c.kill(2);
  c.run_for(3s);
  ASSERT_TRUE(run(0, {"hset", large, field(5), expected[field(5)] = "new"}));
  c.run_for(1s);
  c.kill(1);
  lose(0, 0, 10);
  lose(2, 10, 20);
  start({0, 2});
  EXPECT_EQ(read(0, large), std::nullopt) << "only the dead node has the acknowledged value";
  start({1});
  expect_whole({0, 1, 2});
}

TEST_P(LostSlots, SalvageGivesUpOnlyTheSlotsThatAllReplicasHaveLost) {
  lose(0, 0, 12);
  lose(1, 10, 20);
  lose(2, 10, 30);
  start({0, 1, 2});
  EXPECT_EQ(read(0, large), std::nullopt);
  for (size_t node = 0; node < 3; ++node)
    c.kill(node);
  c.cluster.storage.on_damage = config::on_damage::salvage;
  start({0, 1, 2});
  expected.erase(field(10));
  expected.erase(field(11));
  expect_whole({0, 1, 2});
  EXPECT_NE(c.log.str().find("or none: some members of the key \"{t}large\""), std::string::npos);
}

INSTANTIATE_TEST_SUITE_P(BothModes, LostSlots,
                         testing::Values(protocol::bucket_mode::eventual, protocol::bucket_mode::causal));

} // namespace crema::test::lost_slots_test
