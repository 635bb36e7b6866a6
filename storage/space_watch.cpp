#include "storage/space_watch.hpp"

#include "storage/ballast.hpp"
#include "storage/blob_files.hpp"

#include <algorithm>
#include <filesystem>
#include <sstream>
#include <utility>

namespace crema::storage {

namespace {

uint64_t property_of_all(database& db, const std::string& name) {
  uint64_t sum = 0;
  return db.db->GetAggregatedIntProperty(name, &sum) ? sum : 0;
}

/// The size of level 0 and of the level that it is merged into. They are compacted in one piece, however far writers
/// are ahead of the compactions.
uint64_t top_level_bytes(database& db, column_family which) {
  std::string table; // Two lines of headings, and then the level, its files and their MiB in each line.
  db.db->GetProperty(db.families[which], rocksdb::DB::Properties::kLevelStats, &table);
  std::istringstream in{table.substr(table.rfind('-') + 1)};
  uint64_t sum = 0, base_level = 1;
  db.db->GetIntProperty(db.families[which], rocksdb::DB::Properties::kBaseLevel, &base_level);
  for (uint64_t level = 0, files = 0, mib = 0; in >> level >> files >> mib && level <= base_level;)
    sum += mib << 20;
  return sum;
}

} // namespace

rocksdb_options fitted_to_disk(rocksdb_options options, const std::string& path) {
  constexpr uint64_t bytes_min = 256 << 10;
  std::error_code unknown; // The space_watch reports it.
  auto capacity = std::filesystem::space(parent_of(path), unknown).capacity;
  if (unknown || capacity == 0)
    return options;
  auto reserve = protocol::default_reserve(capacity, options.memtable_bytes);
  auto part = std::max(reserve / 16, bytes_min);
  options.compaction_bytes = std::min(options.compaction_bytes, reserve / 2);
  options.memtable_bytes = std::min<uint64_t>(options.memtable_bytes, part);
  options.table_file_bytes = std::min(options.table_file_bytes, part);
  return options;
}

space_watch::space_watch(database& db, rocksdb_options options) : db_(db), options_(std::move(options)) {
  measure_locked();
  keep_ballast();
  db_.guard->let_writes_wait(true);
  thread_ = std::thread{[this] { run(); }};
}

space_watch::~space_watch() {
  stop();
  thread_.join();
}

void space_watch::stop() {
  db_.guard->let_writes_wait(false);
  std::lock_guard lock{mutex_};
  stopping_ = true;
  stopped_.notify_all();
}

void space_watch::wait_for_space() {
  std::unique_lock lock{mutex_};
  ++waiting_;
  while (holds_writes_ && !stopping_)
    stopped_.wait_for(lock, interval);
  --waiting_;
}

void space_watch::note_reclaimed() {
  std::lock_guard lock{mutex_};
  floor_ = 0;
  measure_locked();
  stopped_.notify_all();
}

void space_watch::note_written(uint64_t bytes) {
  if ((unmeasured_ += bytes) > unmeasured_max_)
    measure();
}

protocol::disk_state space_watch::measure() {
  std::lock_guard lock{mutex_};
  measure_locked();
  return state_;
}

void space_watch::run() {
  std::unique_lock lock{mutex_};
  while (!stopped_.wait_for(lock, interval, [this] { return stopping_; })) {
    stored_ = property_of_all(db_, rocksdb::DB::Properties::kLiveSstFilesSize) + blob_bytes(db_);
    measure_locked();
    keep_ballast();
  }
}

void space_watch::measure_locked() {
  constexpr uint64_t write_bytes = 64 << 10;
  constexpr std::chrono::seconds pause_max{3};
  unmeasured_ = 0;
  auto unflushed = property_of_all(db_, rocksdb::DB::Properties::kCurSizeAllMemTables);
  auto next_compaction = std::max(top_level_bytes(db_, cf_data), top_level_bytes(db_, cf_log));
  auto compacting = db_.guard->compacting_bytes();
  ballast_ = ballast_bytes(db_.path);
  std::error_code error;
  auto disk = std::filesystem::space(db_.path, error);
  if (error || disk.capacity == 0) {
    if (std::exchange(is_measurable_, false) && options_.warn)
      options_.warn(db_.path + ": the file system does not tell its free space, so no reserve is kept");
    unmeasured_max_ = UINT64_MAX;
    return;
  }
  available_ = disk.available;
  auto is_empty = available_ + ballast_ < write_bytes;
  auto reserve = options_.reserve_bytes != 0 ? options_.reserve_bytes
                                             : protocol::default_reserve(disk.capacity, options_.memtable_bytes);
  auto free = available_ + ballast_ + compacting;
  auto owed = unflushed + next_compaction - std::min(next_compaction, reserve / 2);
  auto room = free - std::min(free, owed);
  auto level_with = [&](uint64_t more) { return protocol::next_level(state_.level, room + more, reserve, stored_); };
  // Files that may or may not have been deleted yet change no level.
  state_ = {std::clamp(state_.level, level_with(db_.guard->just_compacted_bytes()), level_with(0)), room, reserve,
            (is_empty && waiting_ > 0) || db_.guard->has_waiting_writes()};
  auto now = std::chrono::steady_clock::now();
  if (now > above_floor_at_ + pause_max) // A large database takes long to compact.
    floor_ = 0;
  floor_ = std::max(floor_, protocol::room_floor(room, reserve));
  if (room >= floor_)
    above_floor_at_ = now;
  holds_writes_ = is_empty || room < floor_;
  unmeasured_max_ = state_.reserve / 64;
  options_.tell_space(state_);
}

/// The ballast holds the flushes of a restart, and more for the compactions of a large database. After a release it
/// takes back whatever is free, before the other program does.
void space_watch::keep_ballast() {
  auto for_flushes = std::min<uint64_t>(4 * options_.memtable_bytes, state_.reserve / 4);
  auto wanted = std::clamp(stored_ / 10, for_flushes, state_.reserve / 2);
  if (ballast_ > wanted + wanted / 4 && release_ballast(db_.path))
    available_ += std::exchange(ballast_, 0);
  auto step = wanted / 16;
  auto possible = std::min(wanted, ballast_ + available_ - std::min(available_, step));
  if (!has_ballast_ || possible <= ballast_ + step)
    return;
  auto error = grow_ballast(db_.path, possible);
  if (!error || error == std::errc::no_space_on_device || error == std::errc::interrupted)
    return;
  has_ballast_ = false;
  if (options_.warn)
    options_.warn(db_.path + ": no ballast can be allocated (" + error.message() +
                  "), so the node may not start if another program fills the disk");
}

} // namespace crema::storage
