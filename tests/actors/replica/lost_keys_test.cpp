// Whole nodes that have lost ranges of keys to damage.
#include "protocol/modes/strong/request.hpp"
#include "storage/keys.hpp"
#include "storage/losses.hpp"
#include "tests/actors/test_cluster.hpp"

namespace crema::test::lost_keys_test {
namespace {

using namespace std::chrono_literals;
constexpr bucket_id registers = 0, carts = 1, shop = 2, boards = 3;
constexpr int keys = 30;

std::string key(int i) { return "{t}" + std::to_string(100 + i); }

class LostKeys : public testing::TestWithParam<bucket_id> {
protected:
  static std::vector<config::bucket_config> all_modes() {
    auto all = buckets();
    all.push_back(bucket("shop", shop, conflict_rule::lww, durability::fsync, 3, 2, 2));
    all.back().mode = protocol::bucket_mode::strong;
    all.back().in_one_partition = true;
    all.push_back(bucket("boards", boards, conflict_rule::crdt, durability::fsync, 3, 2, 2));
    return all;
  }

  LostKeys() {
    c.run_for(3s);
    for (int i = 0; i < keys; ++i)
      EXPECT_TRUE(write(0, key(i)));
    c.run_for(2s);
  }

  static client_request command(const std::vector<std::string_view>& words) {
    client_request r;
    r.what = GetParam() == shop ? client_request::kind::run : client_request::kind::amend;
    r.bucket = GetParam();
    r.key = words[1];
    r.value = protocol::strong::encode_command(words);
    return r;
  }
  static bool takes_commands() { return GetParam() == shop || GetParam() == boards; }
  /// Each key has its name as its value.
  bool write(size_t node, const std::string& name) {
    return c.ask(node, takes_commands() ? command({"set", name, name}) : put(name, name, GetParam()), 20s).status ==
           errc::ok;
  }
  std::string read(size_t node, const std::string& name) {
    auto told = c.ask(node, takes_commands() ? command({"get", name}) : get(name, GetParam()), 20s);
    if (told.status != errc::ok)
      return "error";
    if (takes_commands())
      return protocol::strong::decode_reply(told.values.at(0).value).value().text;
    return told.values.size() == 1 ? told.values[0].value : std::to_string(told.values.size()) + " values";
  }

  vnode_id place(size_t node) const {
    vnode_id id{GetParam(), c.cluster.buckets[GetParam()].partition_of(key(0), c.cluster.partitions)};
    for (const auto& [vnode, bytes] : storage::open_memory(c.nodes[node].disk)->load_records().records)
      if (vnode == id)
        return protocol::decode_vnode_record(bytes).value().place_of(id);
    return id;
  }
  /// @param in_doubt the keys before this one count as lost too, but keep their values.
  /// @param are_rescued only the gaps between them count as lost instead.
  void lose(size_t node, int first, int end, int in_doubt = 0, bool are_rescued = false) {
    c.kill(node);
    auto store = storage::open_memory(c.nodes[node].disk);
    auto batch = store->make_batch();
    auto stored = [&](int i) { return storage::data_key(place(node), key(i)); };
    key_ranges lost{stored(0), stored(in_doubt)};
    for (auto i = 0; are_rescued && i < in_doubt; ++i)
      lost.remove_key(stored(i));
    lost.add(stored(first), stored(end));
    for (auto i = first; i < end; ++i)
      batch->erase(place(node), key(i));
    ASSERT_TRUE(store->write(*batch).ok());
    ASSERT_EQ(storage::note_losses(*store, {lost, {}, {}}).value_or(0), 1U);
  }
  bool has_reported_doubts() { return c.log.str().contains("Acknowledged writes may be lost in"); }
  void start(std::initializer_list<size_t> nodes) {
    for (auto node : nodes) {
      c.start(node);
      c.link_with_all(node);
    }
    c.run_for(15s);
  }

  void salvage() {
    for (size_t node = 0; node < 3; ++node)
      c.kill(node);
    c.cluster.storage.on_damage = config::on_damage::salvage;
    start({0, 1, 2});
  }
  void store_at(size_t node, vnode_id in, const std::string& name, const std::string& record) {
    auto store = storage::open_memory(c.nodes[node].disk);
    auto batch = store->make_batch();
    batch->replace(in, name, record);
    ASSERT_TRUE(store->write(*batch).ok());
  }

  void expect_whole(std::initializer_list<size_t> nodes, int count = keys) {
    for (auto node : nodes) {
      auto store = storage::open_memory(c.nodes[node].disk);
      EXPECT_EQ(storage::damaged_vnodes(*store).value().size(), 0U) << c.log.str();
      for (int i = 0; i < count; ++i) {
        ASSERT_EQ(read(node, key(i)), key(i)) << c.log.str();
        ASSERT_TRUE(store->get(place(node), key(i)).object) << key(i) << " at " << node;
      }
      EXPECT_TRUE(write(node, "{t}later" + std::to_string(node)));
    }
  }

  test_cluster c{3, all_modes()};
};

} // namespace

TEST_P(LostKeys, ComeBackFromASoundReplicaWhileWritesGoOn) {
  lose(1, 5, 20);
  c.run_for(3s);
  EXPECT_TRUE(write(0, key(keys)));
  start({1});
  expect_whole({0, 1, 2}, keys + 1);
}

TEST_P(LostKeys, ThreeDamagedReplicasRepairEachOther) {
  lose(0, 0, 20);
  lose(1, 10, 30);
  lose(2, 20, 30);
  start({0, 1, 2});
  expect_whole({0, 1, 2});
}

TEST_P(LostKeys, TwoDamagedReplicasServeAgainWhileTheThirdIsDead) {
  c.kill(2);
  c.run_for(3s);
  EXPECT_TRUE(write(0, key(keys)));
  lose(0, 0, 10);
  lose(1, 10, 20);
  start({0, 1});
  expect_whole({0, 1}, keys + 1);
}

TEST_P(LostKeys, AKeyThatNoRunningReplicaHasIsNeverCalledAbsent) {
  c.kill(2);
  lose(0, 0, 10);
  lose(1, 9, 20);
  start({0, 1});
  EXPECT_EQ(read(0, key(9)), "error");
  start({2});
  expect_whole({0, 1, 2});
}

TEST_P(LostKeys, OverlappingRangesArePooledOnceAllReplicasAnswer) {
  for (int node = 0; node < 3; ++node)
    lose(static_cast<size_t>(node), 10 * node, 10 * node + 15 - (node / 2) * 5, keys);
  start({0, 1});
  EXPECT_EQ(read(0, key(12)), "error") << "only the third replica has it";
  start({2});
  expect_whole({0, 1, 2});
  EXPECT_TRUE(has_reported_doubts());
}

TEST_P(LostKeys, AReplicaThatIsTooOldToRepairIsPooledToo) {
  c.run_for(10s);
  lose(2, 0, 1, keys);
  for (int i = 0; i < 3; ++i) {
    c.run_for(10s);
    EXPECT_TRUE(write(0, key(keys + i)));
  }
  lose(0, 5, 20, keys + 2);
  lose(1, 10, 25, keys + 2);
  start({0, 1, 2});
  c.run_for(30s);
  expect_whole({0, 1, 2}, keys + 3);
}

INSTANTIATE_TEST_SUITE_P(AllModes, LostKeys, testing::Values(registers, carts, shop, boards));

class LostStrongKeys : public LostKeys {};

TEST_P(LostStrongKeys, TheReplicaWithAnUncommittedWriteOfALostKeyLeadsAgain) {
  auto primary = [this](size_t by) {
    auto record = load_ring_record(*storage::open_memory(c.nodes[by].disk)).record;
    return size_t{to_index(protocol::decode_ring(record.value().value).value().roles.begin()->second.primary)};
  };
  auto first = primary(0), damaged = (first + 1) % 3, outdated = (first + 2) % 3;
  c.kill(outdated);
  c.run_for(3s);
  EXPECT_TRUE(write(first, key(keys)));
  lose(damaged, keys, keys + 1);
  EXPECT_FALSE(write(first, key(keys)));
  c.kill(first);
  start({damaged, outdated});
  ASSERT_EQ(primary(damaged), damaged);
  start({first});
  expect_whole({0, 1, 2}, keys + 1);
}

TEST_P(LostStrongKeys, TheCountsProveThatTheGapsAreEmpty) {
  c.kill(2);
  lose(0, 0, 10, keys, true);
  lose(1, 10, 20, keys, true);
  start({0, 1});
  expect_whole({0, 1});
  EXPECT_FALSE(has_reported_doubts());
}

TEST_P(LostStrongKeys, ADeletedKeyInDoubtDoesNotReturn) {
  auto old = storage::open_memory(c.nodes[0].disk)->get(place(0), key(keys - 1)).object.value();
  EXPECT_EQ(c.ask(0, command({"del", key(keys - 1)}), 20s).status, errc::ok);
  for (size_t node = 0; node < 3; ++node) {
    lose(node, keys - 1, keys);
    store_at(node, place(node), key(keys - 1), old);
  }
  start({0, 1, 2});
  expect_whole({0, 1, 2}, keys - 1);
  for (size_t node = 0; node < 3; ++node)
    EXPECT_FALSE(storage::open_memory(c.nodes[node].disk)->get(place(node), key(keys - 1)).object) << node;
  EXPECT_FALSE(has_reported_doubts());
}

TEST_P(LostStrongKeys, OnlyAnOperatorGivesUpAKeyThatAllReplicasHaveLost) {
  for (size_t node = 0; node < 3; ++node)
    lose(node, 9, 10);
  start({0, 1, 2});
  EXPECT_EQ(read(0, key(0)), "error");
  salvage();
  expect_whole({0, 1, 2}, 9);
}

TEST_P(LostStrongKeys, PoolingRevivesNoDeletedKey) {
  auto old = storage::open_memory(c.nodes[0].disk)->get(place(0), key(5)).object.value();
  EXPECT_EQ(c.ask(0, command({"del", key(5)}), 20s).status, errc::ok);
  for (size_t node = 0; node < 3; ++node)
    lose(node, 5, 6, keys);
  store_at(1, place(1), key(5), old);
  start({0, 1, 2});
  EXPECT_EQ(read(0, key(5)), "error");
  EXPECT_NE(c.log.str().find("they have 30 keys"), std::string::npos) << c.log.str();
}

TEST_P(LostStrongKeys, ABrokenCollectionIsNotPooledAndASalvageNamesIt) {
  for (int i = 100; i < 200; ++i)
    ASSERT_EQ(c.ask(0, command({"sadd", "{t}100s", std::string(100, 'x') + std::to_string(i)}), 20s).status, errc::ok);
  for (size_t node = 0; node < 3; ++node) { // Two pages change places, which the counts do not show.
    lose(node, 0, 0, keys);
    auto pages = storage::place_of_pages(place(node));
    std::vector<std::pair<std::string, std::string>> two;
    auto scanned = storage::open_memory(c.nodes[node].disk)->scan(pages, {}, [&two](auto name, auto page) {
      two.emplace_back(name, page);
      return two.size() < 2;
    });
    ASSERT_TRUE(scanned.ok());
    store_at(node, pages, two.at(0).first, two.at(1).second);
    store_at(node, pages, two.at(1).first, two.at(0).second);
  }
  const std::string finding = "the pages of these collections do not fit together: \"{t}100s\"";
  start({0, 1, 2});
  EXPECT_EQ(read(0, key(0)), "error");
  EXPECT_NE(c.log.str().find("cannot be served: " + finding), std::string::npos) << c.log.str();
  salvage();
  EXPECT_EQ(read(0, key(0)), key(0));
  EXPECT_NE(c.log.str().find("after the salvage, " + finding), std::string::npos) << c.log.str();
}

INSTANTIATE_TEST_SUITE_P(Strong, LostStrongKeys, testing::Values(shop));

class LostLeaderlessKeys : public LostKeys {
protected:
  std::shared_ptr<storage::memory_disk> copy_of_disk(size_t node) const {
    return storage::copy_of(*c.nodes[node].disk);
  }
  void restore(size_t node, std::shared_ptr<storage::memory_disk> disk) {
    c.kill(node);
    auto store = storage::open_memory(c.nodes[node].disk = std::move(disk));
    auto batch = store->make_batch();
    for (const auto& [vnode, bytes] : store->load_records().records)
      if (auto record = protocol::decode_vnode_record(bytes).value(); vnode.bucket == GetParam()) {
        record.state = protocol::vnode_state::unsure;
        batch->save_record(vnode, protocol::encode(record));
      }
    ASSERT_TRUE(store->write(*batch).ok());
  }
};

TEST_P(LostLeaderlessKeys, AWriteThatOnlyTheDamagedReplicaHasIsNotStranded) {
  c.kill(1);
  c.kill(2);
  c.run_for(3s);
  auto alone = put(key(keys), key(keys), GetParam());
  alone.write = {protocol::quorum_level::kind::one};
  ASSERT_EQ(c.ask(0, alone).status, errc::ok);
  lose(0, 0, 10);
  start({0, 1, 2});
  expect_whole({0, 1, 2}, keys + 1);
}

TEST_P(LostLeaderlessKeys, AWriteThatOnlyAValueInDoubtHasIsKept) {
  c.kill(1);
  c.kill(2);
  c.run_for(3s);
  auto alone = put(key(keys), key(keys), GetParam());
  alone.write = {protocol::quorum_level::kind::one};
  ASSERT_EQ(c.ask(0, alone).status, errc::ok);
  lose(0, 0, 10, keys + 1);
  start({0, 1, 2});
  expect_whole({0, 1, 2}, keys + 1);
  EXPECT_FALSE(has_reported_doubts());
}

TEST_P(LostLeaderlessKeys, ALostWriteIsFetchedFromItsOtherHolder) {
  c.kill(2);
  c.run_for(3s);
  EXPECT_TRUE(write(0, key(keys)));
  c.run_for(1s);
  c.kill(1);
  lose(0, keys, keys + 1);
  start({0, 2});
  EXPECT_EQ(read(2, key(keys)), "error") << "only the dead node has the acknowledged write";
  start({1});
  expect_whole({0, 1, 2}, keys + 1);
  EXPECT_EQ(c.log.str().find("no replica has brought them back"), std::string::npos);
}

TEST_P(LostLeaderlessKeys, AWriteThatAllItsHoldersHaveLostIsReported) {
  c.kill(2);
  c.run_for(3s);
  EXPECT_TRUE(write(0, key(keys)));
  c.run_for(1s);
  lose(0, keys, keys + 1);
  lose(1, keys, keys + 1);
  start({0, 2});
  c.kill(0); // It has forgotten the write, and waits for the third owner.
  c.log.str("");
  start({0, 1});
  expect_whole({0, 1, 2});
  EXPECT_NE(c.log.str().find("n1 has lost 1 writes in partition"), std::string::npos) << c.log.str();
}

TEST_P(LostLeaderlessKeys, ComeBackFromRestoredReplicasThatWaitForTheDamagedOne) {
  lose(0, 0, 10);
  for (size_t node : {1, 2})
    restore(node, copy_of_disk(node));
  start({0, 1, 2});
  expect_whole({0, 1, 2});
  EXPECT_EQ(c.log.str().find("may be lost"), std::string::npos);
}

TEST_P(LostLeaderlessKeys, AnOlderCopyIsTheLastResortAndIsReported) {
  c.run_for(10s); // The logs are trimmed.
  auto oldest = copy_of_disk(1);
  EXPECT_TRUE(write(0, key(keys)));
  c.run_for(10s);
  auto older = copy_of_disk(2);
  EXPECT_TRUE(write(0, key(keys + 1)));
  c.run_for(10s);
  lose(0, 20, keys + 1);
  restore(1, oldest);
  restore(2, older);
  start({0, 1});
  EXPECT_EQ(read(0, key(0)), "error") << "the third owner may have newer values";
  start({2});
  c.run_for(30s);
  expect_whole({0, 1, 2}, keys + 2);
  EXPECT_NE(c.log.str().find("from an older copy"), std::string::npos);
}

TEST_P(LostLeaderlessKeys, AKeyThatAllReplicasHaveLostCostsOnlyItselfAndIsReported) {
  for (size_t node = 0; node < 3; ++node)
    lose(node, keys - 1, keys);
  start({0, 1, 2});
  expect_whole({0, 1, 2}, keys - 1);
  EXPECT_NE(c.log.str().find("may be lost in: the keys from \"" + key(keys - 1)), std::string::npos) << c.log.str();
}

TEST_P(LostLeaderlessKeys, AJoinThatFailsDoesNotCountAsPooled) {
  c.run_for(10s);
  lose(0, 0, 10);
  store_at(0, place(0), key(20), "no object");
  for (size_t node : {1, 2})
    lose(node, 0, 0, 10);
  start({0, 1, 2});
  c.run_for(60s);
  EXPECT_EQ(storage::damaged_vnodes(*storage::open_memory(c.nodes[0].disk)).value().size(), 1U) << c.log.str();
  EXPECT_EQ(read(0, key(0)), "error") << "the other owners can still read its value";
}

TEST_P(LostLeaderlessKeys, AnEmptyDiskIsNoLastResort) {
  c.run_for(10s);
  lose(0, 0, 10);
  for (size_t node : {1, 2})
    restore(node, storage::make_memory_disk());
  start({0, 1, 2});
  c.run_for(30s);
  EXPECT_EQ(storage::damaged_vnodes(*storage::open_memory(c.nodes[0].disk)).value().size(), 1U);
}

INSTANTIATE_TEST_SUITE_P(BothRules, LostLeaderlessKeys, testing::Values(registers, carts));

class LostKeysAndLog : public LostKeys {
protected:
  /// Leaves one backup in sync, kills the primary, and takes keys and the whole log from that backup.
  LostKeysAndLog() {
    auto ring = protocol::decode_ring(load_ring_record(*storage::open_memory(c.nodes[0].disk)).record->value).value();
    primary = static_cast<size_t>(ring.roles.lower_bound({shop, 0})->second.primary);
    backup = (primary + 1) % 3;
    outdated = (primary + 2) % 3;
    c.kill(outdated);
    c.run_for(3s);
    EXPECT_TRUE(write(primary, key(keys)));
    c.kill(primary);
    lose(backup, 5, 20, keys + 1);
    const key_ranges everything{"", std::string(16, '\xff')};
    EXPECT_TRUE(storage::note_losses(*storage::open_memory(c.nodes[backup].disk), {{}, everything, {}}));
    start({backup, outdated});
  }

  size_t primary = 0, backup = 0, outdated = 0;
};

TEST_P(LostKeysAndLog, TheBackupWaitsForItsPrimary) {
  EXPECT_EQ(read(backup, key(0)), "error");
  start({primary});
  expect_whole({0, 1, 2}, keys + 1);
}

TEST_P(LostKeysAndLog, TheBackupTakesOverOnceItIsRepaired) {
  start({primary});
  c.kill(outdated);
  c.run_for(5s);
  c.kill(primary);
  start({outdated});
  expect_whole({backup, outdated}, keys + 1);
}

INSTANTIATE_TEST_SUITE_P(Strong, LostKeysAndLog, testing::Values(shop));

class LostConvergentKeys : public LostKeys {};

TEST_P(LostConvergentKeys, BesideALargeKeyOnlyAnOperatorAcceptsThePooledKeys) {
  for (const auto* member : {"a", "b", "c"})
    ASSERT_EQ(c.ask(0, command({"hset", "{t}large", member, std::string(3000, 'x')}), 20s).status, errc::ok);
  c.run_for(10s);
  for (int node = 0; node < 3; ++node)
    lose(static_cast<size_t>(node), 10 * node, 10 * node + 10, keys);
  start({0, 1, 2});
  c.run_for(30s);
  EXPECT_EQ(read(0, key(0)), "error");
  salvage();
  expect_whole({0, 1, 2});
}

INSTANTIATE_TEST_SUITE_P(Convergent, LostConvergentKeys, testing::Values(boards));

} // namespace crema::test::lost_keys_test
