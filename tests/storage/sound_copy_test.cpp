#include "storage/sound_copy.hpp"

#include "protocol/data/vnode_record.hpp"
#include "storage/damage.hpp"
#include "storage/keys.hpp"
#include "storage/rocksdb_open.hpp"
#include "tests/storage/store_contents.hpp"
#include "tests/storage/temporary_directory.hpp"

#include <sys/stat.h>

#include <filesystem>
#include <fstream>
#include <random>

namespace crema::storage::testing::sound_copy_test {
namespace {

namespace fs = std::filesystem;
constexpr uint16_t vnodes = 4;
constexpr size_t keys = 300;

std::string name(size_t i) { return "key " + std::to_string(1000 + i); }

/// Four vnodes in table files and blob files, under a second layer of files that overwrites and deletes.
class SoundCopy : public ::testing::Test {
protected:
  SoundCopy() {
    for (size_t step : {1, 7})
      change([&](write_batch& batch) {
        for (uint16_t p = 0; p < vnodes; ++p) {
          batch.save_record({1, p}, protocol::encode(protocol::vnode_record{}));
          for (size_t i = 0; i < keys; i += step)
            step > 1 && i % 2 == 0 ? erase(batch, {1, p}, name(i))
                                   : put(batch, {1, p}, name(i), i % 100 == 1 ? 5000 : 100);
        }
      });
    change([](write_batch&) {}); // A start moves the write-ahead log into table files.
  }

  void change(const std::function<void(write_batch&)>& fill) {
    auto db = open_rocksdb(directory / "original", {}, true).opened;
    auto batch = db->make_batch();
    fill(*batch);
    EXPECT_TRUE(db->write(*batch).ok() && db->sync().ok());
  }

  void put(write_batch& batch, vnode_id vnode, const std::string& key, size_t size) {
    std::string value(size, '\0');
    std::generate(value.begin(), value.end(), [this] { return static_cast<char>(random()); });
    batch.replace(vnode, key, model[{vnode, key}] = lww(++time, value));
  }

  void erase(write_batch& batch, vnode_id vnode, const std::string& key) {
    batch.erase(vnode, key);
    model[{vnode, key}].clear();
  }

  std::vector<fs::path> files() const {
    std::vector<fs::path> all;
    for (const auto& entry : fs::directory_iterator{directory / "original"})
      if (entry.path().extension() == ".sst" || entry.path().extension() == ".blob")
        all.push_back(entry.path().filename());
    return all;
  }

  /// @returns the file with their values, which must be the largest one.
  fs::path add_keys(size_t count, size_t bytes) {
    change([&](write_batch& batch) {
      for (size_t i = 0; i < count; ++i)
        put(batch, {1, 2}, name(i), bytes);
    });
    change([](write_batch&) {});
    auto all = files();
    auto size_of = [this](const fs::path& x) { return fs::file_size(directory / "original" / x); };
    return *std::max_element(all.begin(), all.end(), [&](auto& a, auto& b) { return size_of(a) < size_of(b); });
  }

  result<sound_copy> copy_after(const std::function<void(const fs::path& db)>& harm) const {
    fs::remove_all(directory / "db");
    fs::remove_all(directory / "copy");
    fs::copy(directory / "original", directory / "db");
    harm(directory / "db");
    return copy_sound_data(directory / "db", directory / "copy", terms);
  }

  static void flip(const fs::path& file, uint64_t at) {
    std::fstream bytes{file, std::ios::in | std::ios::out | std::ios::binary};
    auto old = bytes.seekg(static_cast<std::streamoff>(at)).get();
    bytes.seekp(static_cast<std::streamoff>(at)).put(static_cast<char>(old ^ 0x40));
  }

  static std::string contents_of(const fs::path& file) {
    std::ifstream in{file, std::ios::binary};
    return {std::istreambuf_iterator<char>{in}, {}};
  }

  void flip_stored(const fs::path& db, const std::string& part) const {
    for (const auto& file : files())
      if (auto at = contents_of(db / file).find(part); at != std::string::npos)
        return flip(db / file, at);
    ADD_FAILURE() << "the bytes are in no file";
  }

  /// Expects that each key is right, or else named as lost by its vnode. @returns the lost ones.
  /// @param counts_doubts false: only those that do not have their right value in doubt.
  std::set<std::string> lost_keys(bool counts_doubts = true) const {
    auto copy = open_rocksdb(directory / "copy", {}, false).opened;
    std::map<vnode_id, key_ranges> lost;
    for (const auto& [id, bytes] : copy->load_records().records)
      lost[id] = protocol::decode_vnode_record(bytes).value().losses.records;
    std::set<std::string> names;
    for (const auto& [at, object] : model) {
      auto is_lost = lost[at.first].contains(protocol::point_of(protocol::key_tag, at.second));
      auto is_right = copy->get(at.first, at.second).object.value_or("") == object;
      EXPECT_TRUE(is_lost || is_right) << at.second;
      if (is_lost && (counts_doubts || !is_right))
        names.insert(std::to_string(at.first.partition) + at.second);
    }
    return names;
  }

  temporary_directory directory{in_memory()};
  copy_terms terms;
  std::mt19937 random{1};
  uint64_t time = 0;
  std::map<std::pair<vnode_id, std::string>, std::string> model;
};

} // namespace

TEST_F(SoundCopy, ASoundDatabaseLosesNothing) {
  auto made = copy_after([](const fs::path&) {});
  ASSERT_TRUE(made) << made.error().text;
  EXPECT_EQ(made->damaged_vnodes, 0U);
  EXPECT_EQ(lost_keys().size(), 0U);
}

TEST_F(SoundCopy, ABadBlockCostsOnlyItsKeys) {
  for (const auto& [key, lost_max] :
       {std::pair{name(150), 40U}, {name(101), 3U}}) { // The second one is in a blob file.
    auto part = model[{{1, 2}, key}].substr(50, 30);
    auto made = copy_after([&](const fs::path& db) { flip_stored(db, part); });
    ASSERT_TRUE(made) << made.error().text;
    EXPECT_EQ(made->damaged_vnodes, 1U);
    auto lost = lost_keys();
    EXPECT_EQ(lost.count("2" + key), 1U);
    EXPECT_LE(lost.size(), lost_max);
  }
}

// These would not end if the search for a range began with ever longer keys.
TEST_F(SoundCopy, AMegabyteOfZerosCostsOnlyItsKeys) {
  constexpr size_t zeros = 1200 << 10;
  for (auto [count, bytes] : {std::pair<size_t, size_t>{4000, 500}, {500, 5000}}) { // Table blocks, then large values.
    auto file = add_keys(count, bytes);
    auto made = copy_after([&](const fs::path& db) {
      std::fstream{db / file, std::ios::in | std::ios::out | std::ios::binary}.seekp(100'000)
          << std::string(zeros, '\0');
    });
    ASSERT_TRUE(made) << made.error().text;
    auto zeroed_keys = static_cast<double>(zeros) / static_cast<double>(bytes);
    EXPECT_NEAR(static_cast<double>(lost_keys().size()), zeroed_keys, zeroed_keys / 8);
  }
}

TEST_F(SoundCopy, ManySeparateBadBlocksCostOnlyTheirKeys) {
  constexpr size_t bad_blocks = 100, keys_of_block = 8;
  auto file = add_keys(4000, 500);
  auto made = copy_after([&](const fs::path& db) {
    auto bytes = contents_of(db / file);
    for (size_t i = 0; i < bad_blocks; ++i)
      flip(db / file, bytes.find(model[{{1, 2}, name(2 * keys_of_block * i)}].substr(50, 30)));
  });
  ASSERT_TRUE(made) << made.error().text;
  EXPECT_NEAR(lost_keys().size(), bad_blocks * keys_of_block, bad_blocks);
}

TEST_F(SoundCopy, ADamagedFileCostsNoRecordOfTheOthers) {
  auto older = files();
  change([this](write_batch& batch) {
    for (uint16_t p : {0, 2})
      put(batch, {1, p}, name(150), 100);
  });
  change([](write_batch&) {});
  auto remove_newest = [&](const fs::path& db) {
    for (const auto& file : files())
      if (std::count(older.begin(), older.end(), file) == 0)
        fs::remove(db / file);
  };
  auto flip_newest = [this](const fs::path& db) { flip_stored(db, model[{{1, 0}, name(150)}].substr(50, 30)); };
  for (const auto& harm : {std::function{remove_newest}, std::function{flip_newest}}) {
    auto made = copy_after(harm);
    ASSERT_TRUE(made) << made.error().text;
    EXPECT_EQ(made->damaged_vnodes, 3U) << "the last vnode is behind the file";
    EXPECT_EQ(lost_keys(false), (std::set{"0" + name(150), "2" + name(150)}));
  }
}

TEST_F(SoundCopy, ADroppedVnodeDoesNotReturnWithoutTheFileThatDroppedIt) {
  change([this](write_batch& batch) {
    protocol::vnode_record dropped;
    dropped.role = protocol::vnode_role::none;
    batch.drop_vnode({1, 1});
    batch.save_record({1, 1}, protocol::encode(dropped));
    put(batch, {1, 1}, name(0), 100); // It marks the file.
  });
  change([](write_batch&) {});
  ASSERT_TRUE(copy_after([&](const fs::path& db) {
    for (const auto& file : files())
      if (contents_of(db / file).contains(model[{{1, 1}, name(0)}].substr(50, 30)))
        fs::remove(db / file);
  }));
  EXPECT_FALSE(open_rocksdb(directory / "copy", {}, false).opened->get({1, 1}, name(5)).object);
}

TEST_F(SoundCopy, ALoggedWriteInTheRangeOfABadBlockIsKept) {
  auto part = model[{{1, 2}, name(150)}].substr(50, 30);
  change([this](write_batch& batch) {
    put(batch, {1, 2}, name(150), 100);
    batch.log({1, 2}, {7, 1}, name(150));
  });
  ASSERT_TRUE(copy_after([&](const fs::path& db) { flip_stored(db, part); }));
  auto lost = lost_keys();
  EXPECT_EQ(lost.count("2" + name(150)), 0U);
  EXPECT_GT(lost.size(), 0U);
}

TEST_F(SoundCopy, AnyDamageLeavesRightKeysOrIsRefused) {
  size_t copies = 0, refusals = 0;
  for (const auto& file : files()) {
    auto size = fs::file_size(directory / "original" / file);
    for (auto at : {uint64_t{10}, random() % size, size - 5, size}) {
      SCOPED_TRACE(file.string() + " at " + std::to_string(at));
      auto made =
          copy_after([&](const fs::path& db) { at == size ? void(fs::remove(db / file)) : flip(db / file, at); });
      ++(made ? copies : refusals);
      if (made)
        lost_keys();
      else
        EXPECT_TRUE(is_damage(made.error().text)) << made.error().text;
    }
  }
  EXPECT_GE(copies, 12U) << "two table files and a blob file hold the data";
  EXPECT_GT(refusals, 0U) << "the files of the node's own records";
}

TEST_F(SoundCopy, WithoutRoomItConsumesTheOriginalAndSurvivesInterruptions) {
  {
    auto db = open_database(directory / "original", {}, false).opened;
    ASSERT_TRUE(db->db->SetOptions(db->families[cf_data], {{"target_file_size_base", "10000"}}).ok());
    ASSERT_TRUE(db->db->CompactRange({}, db->families[cf_data], nullptr, nullptr).ok());
  }
  auto part = model[{{1, 1}, name(150)}].substr(50, 30);
  auto harm = [&](const fs::path& db) { flip_stored(db, part); };
  terms.room = 0;
  ASSERT_FALSE(copy_after(harm));
  EXPECT_FALSE(has_consumed_original(directory / "copy"));

  terms.room = UINT64_MAX;
  terms.options.memtable_bytes = 8 << 10;
  size_t steps = 0, interruptions = 0;
  terms.goes_on = [&steps] { return ++steps % 16 != 0; };
  for (auto made = copy_after(harm); !made; made = copy_sound_data(directory / "db", directory / "copy", terms))
    ASSERT_LT(++interruptions, 100U) << made.error().text;
  EXPECT_GE(interruptions, 2U);
  EXPECT_LT(bytes_in(directory / "db") + 100'000, bytes_in(directory / "original"));
  auto lost = lost_keys();
  EXPECT_EQ(lost.count("1" + name(150)), 1U);
  EXPECT_LE(lost.size(), 40U);
}

TEST_F(SoundCopy, WithoutRoomItFreesLargeValuesAsItCopiesThem) {
  constexpr size_t value_bytes = 20'000, files_of_values = 10;
  for (size_t file = 0; file < files_of_values; ++file)
    change([&](write_batch& batch) {
      for (auto i = file; i < keys; i += files_of_values)
        put(batch, {1, 2}, name(i), value_bytes);
    });
  change([](write_batch&) {});
  auto on_disk = [this] {
    uint64_t sum = 0;
    struct stat facts{};
    for (const auto& entry : fs::directory_iterator{directory / "db"})
      sum +=
          entry.path().extension() == ".blob" && ::stat(entry.path().c_str(), &facts) == 0 ? facts.st_blocks * 512 : 0;
    return sum;
  };
  terms.options.memtable_bytes = 64 << 10;
  terms.room = keys * value_bytes / 2;
  size_t steps = 0, interruptions = 0;
  terms.goes_on = [&steps] { return ++steps % 50 != 0; };
  auto part = model[{{1, 2}, name(150)}].substr(50, 30);
  for (auto made = copy_after([&](const fs::path& db) { flip_stored(db, part); }); !made;
       made = copy_sound_data(directory / "db", directory / "copy", terms))
    ASSERT_LT(++interruptions, 20U) << made.error().text;
  EXPECT_GE(interruptions, 2U);
  EXPECT_LT(on_disk(), keys * value_bytes / 10);
  EXPECT_EQ(lost_keys(), std::set<std::string>{"2" + name(150)});
}

TEST_F(SoundCopy, ADamagedLargeValueTouchesOnlyItsOwnVnode) {
  change([this](write_batch& batch) { put(batch, {1, 2}, "a first key", 5000); });
  change([](write_batch&) {});
  auto made =
      copy_after([this](const fs::path& db) { flip_stored(db, model[{{1, 2}, "a first key"}].substr(50, 30)); });
  EXPECT_EQ(made.value().damaged_vnodes, 1U);
  EXPECT_EQ(lost_keys(), std::set<std::string>{"2a first key"});
}

TEST_F(SoundCopy, DamageAtTheBeginningOfSeveralBucketsCostsNoKeyBetweenThem) {
  std::set<std::string> parts;
  change([&](write_batch& batch) {
    for (bucket_id bucket : {0, 2, 3}) {
      batch.save_record({bucket, 0}, protocol::encode(protocol::vnode_record{}));
      for (size_t i = 0; i < 10; ++i)
        put(batch, {bucket, 0}, name(i), 5000);
      parts.insert(model[{{bucket, 0}, name(0)}].substr(50, 30));
    }
    put(batch, {1, 0}, name(0), 5000);
    parts.insert(model[{{1, 0}, name(0)}].substr(50, 30));
  });
  change([](write_batch&) {});
  ASSERT_TRUE(copy_after([&](const fs::path& db) {
    for (const auto& part : parts)
      flip_stored(db, part);
  }));
  EXPECT_EQ(lost_keys(), std::set<std::string>{"0" + name(0)});
}

TEST_F(SoundCopy, ABadFirstBlockCostsNothingInFrontOfItsFile) {
  change([this](write_batch& batch) { put(batch, {1, 3}, name(5), 100); });
  change([](write_batch&) {});
  auto made = copy_after([this](const fs::path& db) { flip_stored(db, model[{{1, 3}, name(5)}].substr(50, 30)); });
  EXPECT_EQ(made.value().damaged_vnodes, 1U);
  EXPECT_EQ(lost_keys(), std::set<std::string>{"3" + name(5)});
}

TEST_F(SoundCopy, KeysOfOtherFilesSurviveInTheRangeOfABadBlock) {
  change([this](write_batch& batch) {
    for (auto i : {size_t{2}, keys - 2})
      put(batch, {1, 1}, name(i), 100);
  });
  change([](write_batch&) {});
  ASSERT_TRUE(copy_after([this](const fs::path& db) {
    for (size_t i : {2, 10}) // The second is in a file whose later keys lie in the range of the first.
      flip_stored(db, model[{{1, 1}, name(i)}].substr(50, 30));
  }));
  auto lost = lost_keys();
  EXPECT_EQ(lost.count("1" + name(2)) + lost.count("1" + name(10)), 2U);
  EXPECT_LT(lost.size(), keys / 4) << "one block, and a few keys that the filter lets through";
}

TEST_F(SoundCopy, AVnodeLearnsWhereItsLogResumes) {
  change([this](write_batch& batch) {
    for (uint64_t i = 1; i <= 3000; ++i)
      batch.log({1, 1}, {7, i}, i == 1500 ? model[{{1, 0}, name(5)}].substr(60) + "logged" : std::to_string(random()));
  });
  change([](write_batch&) {});
  ASSERT_TRUE(copy_after([this](const fs::path& db) { flip_stored(db, "logged"); }));
  auto records = open_rocksdb(directory / "copy", {}, false).opened->load_records().records;
  auto resumes = protocol::decode_vnode_record(records.at(1).second).value().losses.log_resumes.value_or(dot{});
  EXPECT_GT(resumes.counter, 1500U);
  EXPECT_LT(resumes.counter, 1900U);
  EXPECT_EQ(lost_keys().size(), 0U);
}

} // namespace crema::storage::testing::sound_copy_test
