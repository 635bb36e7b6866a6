// A small database with the layout of a large one, and a model of its contents. Each column family has a level of
// several files, below newer files that overwrite and delete. The seed decides what is still in write-ahead logs.
#pragma once

#include "storage/memory_store.hpp"
#include "storage/rocksdb_batch.hpp"
#include "tests/storage/store_contents.hpp"
#include "tests/storage/temporary_directory.hpp"

#include <algorithm>
#include <array>
#include <filesystem>
#include <random>

namespace crema::storage::testing {

inline rocksdb_options small_files() {
  rocksdb_options options;
  options.table_file_bytes = 256 << 10; // Large enough that no compaction starts by itself.
  return options;
}

enum read_kind : size_t {
  read_gets,
  read_many,
  read_scan,
  read_series,
  read_without_waiting,
  read_snapshot,
  read_log,
  read_due,
  read_clocks,
  read_vnode_records,
  read_meta,
  read_kinds
};

class layered_database {
public:
  explicit layered_database(uint32_t seed, const std::string& where = in_memory()) : directory_(where), random_(seed) {
    reopen();
    write(1);
    for (auto* family : db_->families) {
      EXPECT_TRUE(db_->db->SetOptions(family, {{"target_file_size_base", "5000"}}).ok());
      rocksdb::CompactRangeOptions all;
      all.bottommost_level_compaction = rocksdb::BottommostLevelCompaction::kForce;
      EXPECT_TRUE(db_->db->Flush({}, family).ok());
      write(50); // A second file, or the first would be moved and not split.
      EXPECT_TRUE(db_->db->CompactRange(all, family, nullptr, nullptr).ok());
      rocksdb::ColumnFamilyMetaData files;
      db_->db->GetColumnFamilyMetaData(family, &files);
      const auto& level = files.levels[family == db_->families[cf_data] ? files.levels.size() - 1 : 1].files;
      for (const auto& file : level) // A start reads the format, and would notice damage there.
        if (&file != &level.front() && !(file.smallestkey <= format_key && format_key <= file.largestkey))
          later_tables_.push_back(file.name);
    }
    for (int round = 0; round < 2; ++round) {
      for (auto which : {cf_data, cf_log, cf_meta, cf_due}) {
        if (which == cf_data || (round == 1 && seed % 3 == 1))
          write(7);
        EXPECT_TRUE(round == 0 || (seed % 3 != 0 && random_() % 2 == 0) ||
                    db_->db->Flush({}, db_->families[which]).ok());
      }
      if (round == 0)
        reopen();
    }
    if (seed % 2 == 0)
      write(7);
    if (seed % 5 == 2)
      reopen();
    db_.reset();
    for (size_t kind = 0; kind < read_kinds; ++kind)
      EXPECT_TRUE(read(*model_, kind, expected_[kind]).ok());
  }

  /// Replaces the previous copy.
  std::string copy() const {
    std::filesystem::remove_all(directory_ / "db");
    std::filesystem::copy(directory_ / "original", directory_ / "db");
    return directory_ / "db";
  }
  /// The table files that follow another one in their level, each with a leading slash.
  const std::vector<std::string>& later_tables() const { return later_tables_; }

  /// Puts synced records into the log that leave the contents as they are.
  void write_again(store& s) const {
    for (size_t i = 0; i < 3; ++i)
      EXPECT_TRUE(put(s, here, expected_[read_scan][i].first, expected_[read_scan][i].second).ok());
    EXPECT_TRUE(s.sync().ok());
  }

  /// Expects that the read returns all that the model holds, or a prefix of it and an error.
  status compare(const store& s, size_t kind) const {
    entries seen;
    auto what = read(s, kind, seen);
    const auto& all = expected_[kind];
    EXPECT_TRUE(seen.size() <= all.size() && std::equal(seen.begin(), seen.end(), all.begin()))
        << "wrong read " << kind;
    EXPECT_TRUE(!what.ok() || seen.size() == all.size()) << "short read " << kind;
    return what;
  }

private:
  static constexpr uint16_t keys = 200;
  static std::string name(size_t i) { return "key " + std::to_string(1000 + i); }

  void reopen() {
    db_.reset();
    auto result = open_database(directory_ / "original", small_files(), true);
    EXPECT_EQ(result.what.error, "");
    db_ = std::move(result.opened);
  }

  /// Writes about every `step`th key.
  void write(size_t step) {
    for (auto i = random_() % step; i < keys; i += step) {
      std::string text(random_() % 30 == 0 ? 5000 : 130, '\0');
      std::generate(text.begin(), text.end(), [this] { return static_cast<char>(random_()); });
      auto brief = text.substr(0, 130);
      auto object = lww(++time_, text);
      auto choice = random_() % 8;
      rocksdb_batch batch{*db_};
      auto twin = model_->make_batch();
      for (write_batch* b : {static_cast<write_batch*>(&batch), twin.get()}) {
        choice < 3 ? b->merge(here, name(i), object) : b->replace(here, name(i), object);
        b->log(here, {7, time_}, brief);
        b->add_due(here, i + 1, brief);
        b->save_record({1, static_cast<uint16_t>(i)}, brief);
        b->put_meta(name(i), brief);
        if (choice == 0 && step > 1) {
          b->erase(here, name(i));
          b->trim_log(here, {7, i + 1, i + 3});
        }
      }
      EXPECT_TRUE(db_->db->Write({}, &batch.raw()).ok() && model_->write(*twin).ok());
    }
    EXPECT_TRUE(db_->db->SyncWAL().ok() && db_->synced.advance(db_->db->GetLatestSequenceNumber()).ok());
  }

  static status read_keys(const store& s, size_t kind, entries& seen) {
    std::array<std::string, keys> names;
    std::vector<store::key_ref> refs(keys);
    for (size_t i = 0; i < keys; ++i)
      refs[i] = {here, names[i] = name(i)};
    auto many = kind == read_many ? s.get_many(refs) : std::vector<store::read_result>{};
    for (size_t i = 0; i < keys; ++i) {
      auto found = kind == read_many ? many[i] : kind == read_meta ? s.get_meta(names[i]) : s.get(here, names[i]);
      if (!found.what.ok())
        return found.what;
      seen.emplace_back(names[i], found.object.value_or(""));
    }
    return {};
  }

  /// Short scans with one iterator. A scan that would have to wait is continued by one that does.
  static status read_in_pages(const store& s, bool may_wait, entries& seen) {
    scan_series series;
    for (auto waits = may_wait;;) {
      auto end = seen.size() + 30;
      auto what =
          s.scan_with_gaps(here, seen.empty() ? "" : seen.back().first, {waits, &series}, [&](auto key, auto object) {
            if (!object.empty())
              seen.emplace_back(key, object);
            return seen.size() < end;
          });
      if (what && (!what->ok() || seen.size() < end))
        return *what;
      waits = may_wait || !what;
    }
  }

  static status read(const store& s, size_t kind, entries& seen) {
    auto add = [&seen](std::string_view key, std::string_view value) {
      if (!value.empty()) // Not a gap.
        seen.emplace_back(key, value);
      return true;
    };
    switch (kind) {
    case read_scan:
      return s.scan(here, {}, add);
    case read_series:
    case read_without_waiting:
      return read_in_pages(s, kind == read_series, seen);
    case read_snapshot:
      return s.take_snapshot(here)->scan_from({}, add);
    case read_log:
      return s.scan_log(here, {{7, 1, 150}, {7, 180, last_counter}},
                        [&](auto d, auto key) { return add(name(d.counter), key); });
    case read_due:
      return s.scan_due_entries(here, last_counter, [&](auto due, auto key) { return add(name(due), key); });
    case read_clocks: {
      auto loaded = s.load_clocks();
      for (const auto& [vnode, clock] : loaded.clocks)
        add(name(vnode.partition), clock.encode());
      return loaded.what;
    }
    case read_vnode_records: {
      auto loaded = s.load_records();
      for (const auto& [vnode, record] : loaded.records)
        add(name(vnode.partition), record);
      return loaded.what;
    }
    default:
      return read_keys(s, kind, seen);
    }
  }

  temporary_directory directory_;
  std::mt19937 random_;
  uint64_t time_ = 0;
  std::unique_ptr<database> db_; ///< Only while it is built.
  std::unique_ptr<store> model_ = open_memory(make_memory_disk());
  std::array<entries, read_kinds> expected_;
  std::vector<std::string> later_tables_;
};

} // namespace crema::storage::testing
