// Damages real RocksDB files at their structural places. Every read returns the right data or reports damage.
#include "storage/damage.hpp"
#include "storage/meta_copy.hpp"
#include "storage/record_file.hpp"
#include "storage/table_check.hpp"
#include "tests/storage/database_files.hpp"
#include "tests/storage/layered_database.hpp"
#include "tests/support/seed_count.hpp"

#include <gtest/gtest.h>

#include <fstream>

#include <fcntl.h>
#include <sys/resource.h>
#include <unistd.h>

namespace crema::storage::testing::damage_sweep_test {

namespace {

namespace fs = std::filesystem;

std::string read(const fs::path& path) {
  std::ifstream in{path, std::ios::binary};
  std::string bytes(fs::file_size(path), '\0');
  in.read(bytes.data(), static_cast<std::streamsize>(bytes.size()));
  return bytes;
}

void patch(const fs::path& path, size_t at, const std::string& bytes) {
  std::fstream file{path, std::ios::binary | std::ios::in | std::ios::out};
  file.seekp(static_cast<std::streamoff>(at)) << bytes;
}

void flip(const fs::path& path, size_t at, size_t bit = 6) {
  patch(path, at, {static_cast<char>(read(path).at(at) ^ (1 << bit))});
}

/// The offsets of the records of a log or MANIFEST.
std::vector<size_t> records_in(std::string_view bytes) {
  std::vector<size_t> found;
  for (size_t at = 0; at + 7 <= bytes.size(); at += -at % 32768 < 7 ? -at % 32768 : 0) {
    found.push_back(at);
    at += 7 + little_endian(bytes.substr(at + 4, 2));
  }
  return found;
}

/// The offsets of the blocks of a table file. Data comes first, then filter, index, deleted ranges and properties.
std::vector<size_t> blocks_in(std::string_view bytes) {
  std::vector<size_t> found{0};
  for (size_t end = 5; end < bytes.size(); ++end)
    if (static_cast<uint8_t>(bytes[end - 5]) < 8 && is_sound_block(bytes.substr(found.back(), end - found.back())))
      found.push_back(end);
  EXPECT_EQ(found.back(), bytes.size() - table_footer_bytes);
  return found;
}

size_t structural_place(const fs::path& file, const std::string& bytes, std::mt19937& random) {
  auto any_of = [&](const std::vector<size_t>& x) { return x[random() % x.size()]; };
  auto anywhere = random() % bytes.size();
  if (file.extension() == ".sst") {
    auto blocks = blocks_in(bytes);
    auto late = blocks[blocks.size() - 1 - random() % std::min<size_t>(blocks.size() - 1, 6)];
    return any_of({anywhere, random() % 30, any_of(blocks), late + random() % 30, late - 1 - random() % 13,
                   blocks.back() + random() % 12, bytes.size() - 1 - random() % 12});
  }
  if (file.extension() == ".log" || file.filename().string().starts_with("MANIFEST")) {
    auto records = records_in(bytes);
    return any_of({anywhere, 0, records.back(), any_of(records), any_of(records) + 4 + random() % 3});
  }
  return any_of({anywhere, anywhere % 64, bytes.size() - 1 - anywhere % 32}); // A blob file has a header and a footer.
}

/// @returns what it has done.
std::string damage(const fs::path& file, std::mt19937& random) {
  auto bytes = read(file);
  auto how = random() % 10;
  if (how == 0 || bytes.empty()) {
    fs::remove(file);
    return "removed";
  }
  auto at = structural_place(file, bytes, random), page = at / 4096 * 4096;
  if (how < 3)
    fs::resize_file(file, at);
  else if (how == 3)
    patch(file, page, std::string(std::min<size_t>(4096, bytes.size() - page), '\0'));
  else
    flip(file, at, random() % 8);
  return (how < 3    ? "cut at "
          : how == 3 ? "zeroed at "
                     : "flipped at ") +
         std::to_string(at) + " of " + std::to_string(bytes.size());
}

/// Runs all kinds of reads, beginning with `first`, because only the first one that meets damage has to find it.
/// @returns whether all have succeeded.
bool reads_all(const layered_database& model, store& s, size_t first = 0) {
  auto is_whole = true;
  for (size_t i = 0; i < read_kinds; ++i) {
    auto kind = (first + i) % read_kinds;
    auto what = model.compare(s, kind);
    EXPECT_TRUE(what.ok() ? is_whole : is_damage(what.error) && is_damage(s.health().error))
        << "read " << kind << ": " << what.error;
    is_whole = is_whole && what.ok();
  }
  EXPECT_TRUE(is_whole || is_damage(put(s, here, "key", lww(1, "value")).error));
  return is_whole;
}

bool opens_and_reads_all(const layered_database& model, const std::string& path, size_t first = 0) {
  auto result = open_rocksdb(path, small_files(), false);
  EXPECT_TRUE(result.opened || is_damage(result.what.error)) << result.what.error;
  return result.opened && reads_all(model, *result.opened, first);
}

/// @returns whether it has succeeded.
bool compacts(const std::string& path) {
  auto [db, what] = open_database(path, small_files(), false);
  rocksdb::CompactRangeOptions all;
  all.bottommost_level_compaction = rocksdb::BottommostLevelCompaction::kForceOptimized;
  all.blob_garbage_collection_policy = rocksdb::BlobGarbageCollectionPolicy::kForce;
  all.blob_garbage_collection_age_cutoff = 1;
  for (size_t i = 0; what.ok() && i < cf_count; ++i)
    if (auto s = db->db->CompactRange(all, db->families[i], nullptr, nullptr); !s.ok())
      what = db->health->fail("compact", s.ToString());
  EXPECT_TRUE(what.ok() || is_damage(what.error)) << what.error;
  return what.ok();
}

TEST(DamageSweep, EveryOutcomeIsTheRightDataOrADetectedFault) {
  const std::vector<std::string> kinds{".sst",     ".sst",     ".sst",    ".sst",    ".sst",   ".sst",
                                       ".blob",    ".blob",    ".log",    ".log",    ".log",   "MANIFEST",
                                       "MANIFEST", "MANIFEST", "CURRENT", "OPTIONS", "SYNCED", "IDENTITY"};
  size_t detected = 0;
  for (uint32_t seed = 0; seed < seed_count(3) && !HasFailure(); ++seed) {
    layered_database model{seed};
    ASSERT_TRUE(opens_and_reads_all(model, model.copy())) << "seed=" << seed;
    std::mt19937 random{seed};
    for (const auto& kind : kinds) {
      auto path = model.copy();
      auto running = random() % 3 == 0 ? open_rocksdb(path, small_files(), false).opened : nullptr;
      if (running)
        model.write_again(*running);
      auto files = files_of(path, kind);
      ASSERT_FALSE(files.empty()) << kind;
      const auto& file = files[random() % files.size()];
      SCOPED_TRACE("seed=" + std::to_string(seed) + (running ? " open " : " closed ") + file.string() + " " +
                   damage(file, random));
      if (running)
        reads_all(model, *running, random());
      running.reset();
      auto meta = copy_of_meta(parent_of(path));
      EXPECT_TRUE(meta.opened ? model.compare(*meta.opened, read_meta).ok() : is_damage(meta.what.error))
          << meta.what.error;
      detected += opens_and_reads_all(model, path, random()) ? 0 : 1;
      compacts(path);
      opens_and_reads_all(model, path, random());
    }
  }
  EXPECT_GT(detected, 0U);
}

TEST(DamageSweep, EveryReadNoticesABadFirstBlockInTheNextFileOfALevel) {
  layered_database model{0};
  for (size_t kind = 0; kind < read_kinds; ++kind) {
    auto path = model.copy();
    for (const auto& name : model.later_tables())
      flip(path + name, 10);
    auto result = open_rocksdb(path, small_files(), false);
    ASSERT_EQ(result.what.error, "");
    EXPECT_TRUE(is_damage(model.compare(*result.opened, kind).error)) << kind;
  }
}

TEST(DamageSweep, ACompactionFailsAtABadFirstBlockAndKeepsItsInput) {
  layered_database model{0};
  for (size_t i = 0; i < model.later_tables().size(); i += 4) {
    auto path = model.copy();
    auto file = path + model.later_tables()[i];
    flip(file, 10);
    EXPECT_FALSE(compacts(path));
    flip(file, 10);
    EXPECT_TRUE(opens_and_reads_all(model, path));
  }
}

TEST(DamageSweep, APreloadThatMeetsDamageFailsTheStore) {
  layered_database model{0};
  auto path = model.copy();
  auto s = open_rocksdb(path, small_files(), false).opened;
  for (const auto& name : model.later_tables())
    flip(path + name, 10);
  s->preload(here, "", 10'000).wait();
  EXPECT_TRUE(is_damage(s->health().error));
}

TEST(DamageSweep, AScanNoticesAnyTableFileThatDisappearsBeforeItIsOpened) {
  layered_database model{0};
  auto path = model.copy();
  auto few = small_files();
  few.table_files_max = 20; // A start opens only two.
  size_t noticed = 0;
  for (const auto& file : files_of(path, ".sst")) {
    auto s = open_rocksdb(model.copy(), few, false).opened;
    fs::remove(file);
    noticed += reads_all(model, *s, read_scan) ? 0 : 1;
  }
  EXPECT_GT(noticed, 0U);
}

TEST(DamageSweep, AFooterCannotTurnChecksumsOff) {
  layered_database model{0};
  auto path = model.copy();
  auto file = path + model.later_tables().front();
  patch(file, fs::file_size(file) - table_footer_bytes, {rocksdb::kNoChecksum});
  EXPECT_FALSE(opens_and_reads_all(model, path));
}

TEST(DamageSweep, AManifestThatEndsEarlyIsHarmlessOrRefusedBeforeAFileIsLost) {
  for (uint32_t seed = 0; seed < seed_count(3) && !HasFailure(); ++seed) {
    layered_database model{seed};
    auto path = model.copy();
    auto manifest = files_of(path, "MANIFEST").at(0);
    auto bytes = read(manifest);
    for (auto at : records_in(bytes)) {
      SCOPED_TRACE("seed=" + std::to_string(seed) + " cut at " + std::to_string(at));
      fs::resize_file(manifest, at);
      if (opens_and_reads_all(model, path))
        model.copy();
      patch(manifest, 0, bytes);
    }
    EXPECT_TRUE(opens_and_reads_all(model, path));
  }
}

TEST(DamageSweep, AManifestThatACrashHasTornOpens) {
  layered_database model{0};
  auto path = model.copy();
  auto db = open_database(path, small_files(), false).opened;
  auto manifest = files_of(path, "MANIFEST").at(0).filename();
  auto synced_bytes = fs::file_size(path / manifest);
  ASSERT_TRUE(db->db->DisableFileDeletions().ok()); // The crash comes before them.
  for (auto which : {cf_default, cf_meta})
    ASSERT_TRUE(db->db->Put({}, db->families[which], "unused", "").ok());
  ASSERT_TRUE(db->db->Flush({}, db->families).ok());
  for (auto at = synced_bytes; at < fs::file_size(path / manifest); at += 23) {
    temporary_directory torn{in_memory()};
    fs::copy(path, torn.path());
    fs::resize_file(torn.path() / manifest, at);
    EXPECT_TRUE(opens_and_reads_all(model, torn.path())) << at;
  }
}

TEST(DamageSweep, ASoundDatabaseOpensAfterAnyFlushesAndNewManifests) {
  temporary_directory directory{in_memory()};
  std::mt19937 random{1};
  for (uint32_t round = 0; round < 10 * seed_count(3); ++round) {
    auto options = small_files();
    options.table_file_bytes = uint64_t{1024} << random() % 8; // A MANIFEST is replaced at a quarter of this.
    auto [db, what] = open_database(directory / "db", options, true);
    ASSERT_EQ(what.error, "") << round;
    for (auto steps = random() % 16; steps > 0; --steps) {
      auto* family = db->families[1 + random() % (cf_count - 1)];
      auto choice = random() % 5;
      auto s = choice < 2    ? db->db->Flush({}, family)
               : choice == 2 ? db->db->Put({}, family, "1", "")
               : choice == 3 ? db->db->Delete({}, family, "1")
                             : db->db->DeleteRange({}, family, "0", "2");
      ASSERT_TRUE(s.ok() && db->synced.advance(db->db->GetLatestSequenceNumber()).ok());
    }
  }
}

TEST(DamageSweep, ALackOfDescriptorsIsNoDamageAndShortensNoRead) {
  layered_database model{0};
  auto path = model.copy();
  auto few = small_files();
  few.table_files_max = 20;
  auto s = open_rocksdb(path, few, false).opened;
  rlimit usual{};
  ASSERT_EQ(::getrlimit(RLIMIT_NOFILE, &usual), 0);
  const rlimit none{0, usual.rlim_max};
  ASSERT_EQ(::setrlimit(RLIMIT_NOFILE, &none), 0);
  auto errors = open_rocksdb(path, few, false).what.error;
  for (size_t kind = 0; kind < read_kinds; ++kind)
    errors += model.compare(*s, kind).error;
  ASSERT_EQ(::setrlimit(RLIMIT_NOFILE, &usual), 0);
  EXPECT_NE(errors.find("cannot read"), std::string::npos);
  EXPECT_FALSE(is_damage(errors)) << errors;
  EXPECT_TRUE(reads_all(model, *s));
  EXPECT_NE(s->health().error.find("cannot read key"), std::string::npos) << "only a named value stops writes";
}

TEST(DamageSweep, AScanThatMayNotWaitSkipsNoFileThatIsOnlyOnDisk) {
  layered_database model{0, ::testing::TempDir()};
  auto path = model.copy();
  auto s = open_rocksdb(path, small_files(), false).opened;
  for (const auto& name : model.later_tables()) {
    descriptor file{::open((path + name).c_str(), O_RDONLY | O_CLOEXEC)};
    ASSERT_EQ(::fsync(file.get()), 0);
    ASSERT_EQ(::posix_fadvise(file.get(), 0, 0, POSIX_FADV_DONTNEED), 0);
  }
  EXPECT_TRUE(reads_all(model, *s, read_without_waiting));
}

TEST(DamageSweep, OnlyErrorsOfTheMediumAreDamage) {
  for (auto code : {EIO, EBADMSG, ENOSPC, EMFILE, EACCES, ENOMEM}) {
    errno = code;
    EXPECT_EQ(is_media_error(system_error("file", "read").error), code == EIO || code == EBADMSG) << code;
  }
}

} // namespace

} // namespace crema::storage::testing::damage_sweep_test
