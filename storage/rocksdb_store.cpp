#include "storage/rocksdb_store.hpp"

#include "base/listed_range.hpp"
#include "storage/checked_iterator.hpp"
#include "storage/keys.hpp"
#include "storage/reclaimer.hpp"
#include "storage/rocksdb_batch.hpp"
#include "storage/rocksdb_open.hpp"
#include "storage/space_watch.hpp"
#include "storage/sync_thread.hpp"
#include "storage/table_files.hpp"
#include "storage/worker_pool.hpp"

#include <rocksdb/perf_level.h>
#include <rocksdb/snapshot.h>

#include <algorithm>
#include <atomic>
#include <cassert>
#include <filesystem>
#include <limits>
#include <map>

namespace crema::storage {

namespace {

/// RocksDB counts key comparisons per thread unless told otherwise; nobody reads the counts.
void count_nothing() { rocksdb::SetPerfLevel(rocksdb::PerfLevel::kDisable); }

/// A disk serves so many reads nearly as fast as one.
constexpr size_t reads_at_a_time = 32;

bool is_answer(const rocksdb::Status& s) { return s.ok() || s.IsNotFound(); }

std::string to_string(vnode_id vnode) {
  return "bucket " + std::to_string(vnode.bucket) + ", partition " + std::to_string(vnode.partition);
}

class rocksdb_store final : public store {
public:
  rocksdb_store(std::unique_ptr<database> opened, const rocksdb_options& options)
      : database_(std::move(opened)), health_(*database_->health),
        space_(options.tell_space ? std::make_unique<space_watch>(*database_, options) : nullptr),
        reclaimer_(*database_, space_.get()), background_([this] { sync().ok(); }) {
    reading_.fill_cache = false; // The object is kept above the store; nobody asks for its neighbours in the block.
  }
  ~rocksdb_store() override {
    if (space_)
      space_->stop(); // The threads that are joined next may be waiting for space.
  }

  std::unique_ptr<write_batch> make_batch() const override { return std::make_unique<rocksdb_batch>(*database_); }

  status write(write_batch& batch) override { return batch.operations() == 0 ? health() : *write_with({}, batch); }

  std::optional<status> try_write(write_batch& batch) override {
    // Writing it would take so long that the caller had better go on serving reads.
    constexpr size_t large_bytes = size_t{8} << 20, many_operations = 20'000;
    if (batch.bytes() >= large_bytes || batch.operations() >= many_operations)
      return std::nullopt;
    // Each write that is refused counts against the next ones while RocksDB slows writers down: so it is asked first.
    if ((halted_.load(std::memory_order_relaxed) && is_halted()) || (space_ && space_->holds_writes()))
      return std::nullopt;
    rocksdb::WriteOptions at_once;
    at_once.no_slowdown = true;
    auto written = write_with(at_once, batch);
    halted_.store(!written, std::memory_order_relaxed);
    return written;
  }

  void write_later(std::shared_ptr<write_batch> batch, std::function<void(status)> done) override {
    writer_.add([this, batch = std::move(batch), done = std::move(done)] {
      if (space_)
        space_->wait_for_space();
      done(*write_with({}, *batch));
    });
  }

  status sync() override {
    if (health_.has_failed())
      return health();
    auto written = database_->db->GetLatestSequenceNumber();
    if (written <= database_->synced.sequence())
      return {}; // An idle node leaves its disk in peace.
    auto s = database_->db->SyncWAL();
    if (!s.ok())
      return fail("sync", s);
    auto noted = database_->synced.advance(written);
    return noted.ok() ? status{} : health_.fail("sync", noted.error);
  }

  void sync_later(const std::function<void(status)>& done) override {
    syncer_.add([this, done] { done(sync()); });
  }
  void request_sync() override { background_.request(); }
  status health() const override { return health_.failure(); }
  uint64_t written() const override { return database_->db->GetLatestSequenceNumber(); }
  uint64_t synced() const override { return database_->synced.sequence(); }

  read_result get(vnode_id vnode, std::string_view key) const override { return get_with(reading_, vnode, key); }

  std::optional<read_result> try_get(vnode_id vnode, std::string_view key) const override {
    read_scope at_once{false};
    auto found = get(vnode, key);
    return at_once.gave_up() ? std::nullopt : std::optional{std::move(found)};
  }

  /// The blocks enter RocksDB's cache, because not every file system can read its own cache without waiting.
  std::shared_future<void> preload(vnode_id vnode, const std::string& key, size_t count) override {
    return load([this, vnode, key, count]() mutable {
      constexpr size_t bytes_max = size_t{4} << 20;
      size_t bytes = 0;
      get_with({}, vnode, key);
      auto wants_more = [&](auto, auto object) { return --count > 0 && (bytes += object.size()) < bytes_max; };
      rocksdb::ReadOptions bounded;
      bounded.max_skippable_internal_keys = gap_entries;
      if (--count > 0) // The read that follows reports any error.
        static_cast<void>(scan_with(bounded, vnode, key, wants_more).ok());
    });
  }

  peek_result peek(vnode_id vnode, std::string_view key) override {
    read_scope at_once{false, peeked_bytes_max};
    if (auto found = get(vnode, key); !at_once.gave_up())
      return {std::move(found.object).value_or("")};
    return {{}, load([this, vnode, name = std::string{key}] {
              read_scope unless_large{true, peeked_bytes_max};
              get_with({}, vnode, name);
            })};
  }

  size_t waiting_preloads() const override { return loaders_.waiting(); }

  /// RocksDB would read the cold keys one after the other.
  std::vector<read_result> get_many(const std::vector<key_ref>& keys) const override {
    std::vector<read_result> result(keys.size());
    std::vector<size_t> cold;
    for (size_t i = 0; i < keys.size(); ++i)
      if (auto found = keys.size() > 1 ? try_get(keys[i].vnode, keys[i].key) : get(keys[i].vnode, keys[i].key))
        result[i] = std::move(*found);
      else
        cold.push_back(i);
    readers_.run_all(cold.size(), [&](size_t i) { result[cold[i]] = get(keys[cold[i]].vnode, keys[cold[i]].key); });
    return result;
  }

  status scan(vnode_id vnode, std::string_view after,
              const std::function<bool(std::string_view, std::string_view)>& visit) const override {
    return scan_with(scanning(), vnode, after, visit);
  }

  std::optional<status>
  scan_with_gaps(vnode_id vnode, std::string_view after, scan_options how,
                 const std::function<bool(std::string_view, std::string_view)>& visit) const override {
    auto options = scanning();
    options.max_skippable_internal_keys = gap_entries;
    options.fill_cache = how.series != nullptr;
    if (how.may_wait)
      return scan_with(options, vnode, after, visit, how.series);
    read_scope at_once{false};
    auto visit_and_wait = [&visit](std::string_view key, std::string_view object) {
      read_scope of_visitor{true};
      return visit(key, object);
    };
    auto scanned = scan_with(options, vnode, after, visit_and_wait, how.series);
    return at_once.gave_up() ? std::nullopt : std::optional{std::move(scanned)};
  }

  std::unique_ptr<snapshot> take_snapshot(vnode_id vnode) const override {
    return std::make_unique<vnode_snapshot>(*this, vnode);
  }

  status scan_log(vnode_id vnode, const std::vector<protocol::dot_range>& ranges,
                  const std::function<bool(const dot&, std::string_view)>& visit) const override {
    // One iterator for all: to make one costs as much as to walk over some thirty entries, and there may be a range for
    // every second of them.
    checked_iterator it{*database_, cf_log, scanning(), vnode_end(vnode)};
    dot at; // Of the entry on which the iterator stands, if it does.
    for (const auto& r : ranges) {
      if (r.last < r.first)
        continue;
      // Nor does it go further than it has to: what has been trimmed lies there, and is stepped over one by one.
      dot first{r.replica, r.first}, last{r.replica, r.last};
      auto is_near = it.valid() && at.replica == r.replica && at.counter + 16 >= r.first;
      if (!is_near)
        it.seek(log_key(vnode, first));
      for (; it.valid(); it.next()) {
        auto entry = parse_log_key(it.key());
        if (!entry)
          return damaged_entry("log", vnode);
        at = entry->id;
        if (!(at < first) && !(last < at) && !visit(at, it.value()))
          return {};
        if (!(at < last))
          break;
      }
      if (!it.valid())
        break;
    }
    return it.outcome().ok() ? status{} : cannot_read(vnode, it.outcome());
  }

  status scan_due_entries_from(vnode_id vnode, const due_entry& first, timestamp until,
                               const std::function<bool(timestamp, std::string_view)>& visit) const override {
    bool malformed = false;
    auto end = until == std::numeric_limits<timestamp>::max() ? vnode_end(vnode) : due_entry_key(vnode, until + 1, {});
    auto what = scan_range(cf_due, due_entry_key(vnode, first.due, first.key), end, vnode, [&](auto bytes, auto) {
      auto found = parse_due_entry_key(bytes);
      malformed = !found;
      return found && visit(found->due, found->key);
    });
    return malformed ? damaged_entry("grave", vnode) : what;
  }

  std::optional<status>
  try_scan_due_entries_from(vnode_id vnode, const due_entry& first, timestamp until,
                            const std::function<bool(timestamp, std::string_view)>& visit) const override {
    read_scope at_once{false};
    auto scanned = scan_due_entries_from(vnode, first, until, visit);
    return at_once.gave_up() ? std::nullopt : std::optional{std::move(scanned)};
  }

  clocks_result load_clocks() const override {
    std::map<vnode_id, protocol::dot_clock> clocks;
    auto what = load_saved_clocks(clocks);
    if (what.ok())
      what = join_log(clocks);
    if (!what.ok())
      return {{}, what};
    return {{clocks.begin(), clocks.end()}, {}};
  }

  records_result load_records() const override {
    records_result result;
    bool malformed = false;
    result.what = scan_range(cf_meta, std::string{record_prefix}, prefix_end(std::string{record_prefix}), {},
                             [&](std::string_view key, std::string_view bytes) {
                               auto vnode = parse_vnode_key(record_prefix, key);
                               malformed = !vnode;
                               if (vnode)
                                 result.records.emplace_back(*vnode, bytes);
                               return vnode.has_value();
                             });
    if (malformed)
      result.what = damaged_entry("record", {});
    return result;
  }

  std::optional<usage> used() const override {
    usage result;
    for (auto cf : {cf_data, cf_log})
      for (const auto* what :
           {&rocksdb::DB::Properties::kEstimateLiveDataSize, &rocksdb::DB::Properties::kCurSizeAllMemTables}) {
        uint64_t bytes = 0;
        if (database_->db->GetIntProperty(family(cf), *what, &bytes))
          result.stored += bytes;
      }
    std::error_code error;
    auto space = std::filesystem::space(database_->db->GetName(), error);
    result.disk_free = error ? 0 : space.available;
    return result;
  }

  read_result get_meta(std::string_view name) const override {
    std::string value;
    auto s = read(reading_, cf_meta, name_key(name), value);
    if (s.ok())
      return {std::move(value), {}};
    if (s.IsNotFound())
      return {};
    // Several callers take no value for a default, so nothing that they conclude from it may be written.
    return {std::nullopt, fail("read " + std::string{name}, s)};
  }

private:
  class vnode_snapshot final : public snapshot {
  public:
    vnode_snapshot(const rocksdb_store& of, vnode_id vnode) : of_(of), vnode_(vnode), held_(&*of.database_->db) {}

    status scan_from(std::string_view first,
                     const std::function<bool(std::string_view, std::string_view)>& visit) const override {
      return of_.scan_range(
          cf_data, data_key(vnode_, first), prefix_end(vnode_prefix(vnode_)), vnode_,
          [&](auto key, auto object) { return visit(key.substr(vnode_prefix_bytes), object); }, held_.snapshot());
    }

  private:
    const rocksdb_store& of_;
    vnode_id vnode_;
    mutable rocksdb::ManagedSnapshot held_;
  };

  rocksdb::ColumnFamilyHandle* family(column_family which) const { return database_->families[which]; }

  std::shared_future<void> load(std::function<void()> read) {
    auto task = std::make_shared<std::packaged_task<void()>>(std::move(read));
    std::shared_future<void> loaded = task->get_future();
    loaders_.add([task] { (*task)(); });
    return loaded;
  }

  /// @returns nothing if the write would have had to wait, and was not to.
  std::optional<status> write_with(rocksdb::WriteOptions how, write_batch& batch) {
    assert(dynamic_cast<rocksdb_batch*>(&batch) != nullptr); // From make_batch() of this store.
    auto& mine = static_cast<rocksdb_batch&>(batch);
    if (health_.has_failed())
      return health();
    if (!mine.failure().ok())
      return status{database_->path + ": cannot write: " + mine.failure().ToString()};
    how.disableWAL = mine.operations() == 0; // It asks for room, and leaves no trace.
    count_nothing();
    auto s = database_->db->Write(how, &mine.raw());
    if (how.no_slowdown && s.IsIncomplete())
      return std::nullopt;
    if (!s.ok())
      return fail("write", s);
    if (!mine.dropped().empty() || !mine.erased().empty())
      reclaimer_.note(mine.dropped(), mine.erased());
    if (space_)
      space_->note_written(mine.bytes());
    return status{};
  }

  /// Are writers stopped or slowed down?
  bool is_halted() const {
    uint64_t stopped = 0, rate = 0;
    database_->db->GetIntProperty(rocksdb::DB::Properties::kIsWriteStopped, &stopped);
    database_->db->GetIntProperty(rocksdb::DB::Properties::kActualDelayedWriteRate, &rate);
    return stopped != 0 || rate != 0;
  }

  status fail(const std::string& action, const rocksdb::Status& s) const {
    health_.note(s);
    return health_.fail(action, s.ToString());
  }

  rocksdb::Status read(const rocksdb::ReadOptions& how, column_family which, std::string_view key,
                       std::string& value) const {
    if (health_.is_damaged())
      return rocksdb::Status::Corruption();
    return watched([&] { return database_->db->Get(how, family(which), key, &value); });
  }

  read_result get_with(const rocksdb::ReadOptions& how, vnode_id vnode, std::string_view key) const {
    count_nothing();
    std::string value;
    auto s = read(how, cf_data, data_key(vnode, key), value);
    return to_result(s, vnode, std::move(value));
  }

  status scan_with(const rocksdb::ReadOptions& how, vnode_id vnode, std::string_view after,
                   const std::function<bool(std::string_view, std::string_view)>& visit,
                   scan_series* series = nullptr) const {
    auto begin = data_key(vnode, after);
    if (!after.empty())
      begin.push_back('\0'); // The smallest key above `after`.
    auto s = walk(
        how, cf_data, begin, prefix_end(vnode_prefix(vnode)),
        [&](auto key, auto object) { return visit(key.substr(vnode_prefix_bytes), object); }, series);
    if (!s.ok() && series != nullptr)
      series->reset();
    return s.ok() ? status{} : cannot_read(vnode, s);
  }

  read_result to_result(const rocksdb::Status& s, vnode_id vnode, std::string value) const {
    if (s.ok())
      return {std::move(value), {}};
    if (s.IsNotFound())
      return {};
    return {std::nullopt, cannot_read(vnode, s)};
  }
  status cannot_read(vnode_id vnode, const rocksdb::Status& s) const {
    health_.note(s);
    return health_.is_damaged() ? health()
                                : status{database_->path + ": cannot read " + to_string(vnode) + ": " + s.ToString()};
  }
  status damaged_entry(const char* what, vnode_id vnode) const {
    return {database_->path + ": malformed " + what + " entry of " + to_string(vnode)};
  }

  /// Visits begin <= key < end within one snapshot. With `as_of` it also visits gaps.
  template <class Visit>
  status scan_range(column_family which, const std::string& begin, const std::optional<std::string>& end,
                    vnode_id vnode, Visit visit, const rocksdb::Snapshot* as_of = nullptr) const {
    auto options = scanning();
    options.snapshot = as_of;
    options.max_skippable_internal_keys = as_of != nullptr ? gap_entries : 0;
    auto s = walk(options, which, begin, end, visit);
    return s.ok() ? status{} : cannot_read(vnode, s);
  }

  template <class Visit>
  rocksdb::Status walk(const rocksdb::ReadOptions& options, column_family which, const std::string& begin,
                       const std::optional<std::string>& end, Visit visit, scan_series* series = nullptr) const {
    std::optional<checked_iterator> alone;
    if (series == nullptr)
      alone.emplace(*database_, which, options, end);
    else if (!*series)
      *series = std::make_shared<checked_iterator>(*database_, which, options, end);
    auto& it = series != nullptr ? *static_cast<checked_iterator*>(series->get()) : *alone;
    it.seek(begin);
    for (std::string stop, value;; it.seek(stop + '\0')) {
      for (; it.valid(); it.next())
        if (!visit(it.key(), it.value()))
          return {};
      if (options.max_skippable_internal_keys == 0 || !it.outcome().IsIncomplete())
        return it.outcome();
      // The key at which the iterator has given up can be alive, under versions that are newer than the snapshot.
      auto s = it.stopped_at(stop);
      if (s.ok())
        s = read(options, which, stop, value);
      if (!is_answer(s))
        return s;
      if (!visit(std::string_view{stop}, s.ok() ? std::string_view{value} : std::string_view{}))
        return {};
    }
  }

  status load_saved_clocks(std::map<vnode_id, protocol::dot_clock>& clocks) const {
    bool malformed = false;
    vnode_id last;
    auto what = scan_range(cf_meta, std::string{clock_prefix}, prefix_end(std::string{clock_prefix}), {},
                           [&](std::string_view key, std::string_view bytes) {
                             auto vnode = parse_vnode_key(clock_prefix, key);
                             auto clock = protocol::dot_clock::decode(bytes);
                             malformed = !vnode || !clock;
                             last = vnode.value_or(last);
                             if (!malformed)
                               clocks.emplace(*vnode, std::move(*clock));
                             return !malformed;
                           });
    return malformed ? damaged_entry("clock", last) : what;
  }

  /// Adds the logged dots. What a saved clock's base covers is jumped over, one seek per (vnode, replica id): after a
  /// long run most of the log lies there.
  status join_log(std::map<vnode_id, protocol::dot_clock>& clocks) const {
    checked_iterator it{*database_, cf_log, scanning(), std::nullopt};
    vnode_id vnode;
    protocol::dot_clock* clock = nullptr;
    protocol::dot_range run; // Dots in a row, not yet in the clock; none if `last` is 0.
    auto add_run = [&] {
      if (run.last != 0)
        clock->add(run);
      run = {};
    };
    for (it.seek(""); it.valid();) {
      auto entry = parse_log_key(it.key());
      if (!entry || entry->id.counter == 0)
        return damaged_entry("log", vnode);
      const auto& d = entry->id;
      if (clock != nullptr && entry->vnode == vnode && run.last != 0 && d.replica == run.replica &&
          d.counter == run.last + 1) {
        run.last = d.counter;
        it.next();
        continue;
      }
      add_run();
      vnode = entry->vnode;
      clock = &clocks[vnode];
      auto base = clock->base(d.replica);
      if (d.counter <= base && base < std::numeric_limits<uint64_t>::max()) {
        it.seek(log_key(vnode, {d.replica, base + 1}));
        continue;
      }
      run = {d.replica, d.counter, d.counter};
      it.next();
    }
    add_run();
    return it.outcome().ok() ? status{} : cannot_read(vnode, it.outcome());
  }

  static rocksdb::ReadOptions scanning() {
    rocksdb::ReadOptions result;
    result.verify_checksums = true;
    result.fill_cache = false; // One scan must not throw out what clients read.
    return result;
  }

  std::unique_ptr<database> database_;
  database_health& health_;
  std::unique_ptr<space_watch> space_;                 ///< May be null.
  rocksdb::ReadOptions reading_;                       ///< Checksums are verified by default.
  std::atomic<bool> halted_{false};                    ///< Were writers, when last tried?
  reclaimer reclaimer_;                                ///< It compacts the database.
  sync_thread background_;                             ///< It syncs this.
  worker_pool syncer_{"crema-sync"};                   ///< The same, for whoever waits for it.
  worker_pool loaders_{"crema-load", reads_at_a_time}; ///< They read for preload().
  mutable worker_pool readers_{"crema-read",
                               reads_at_a_time}; ///< They read for get_many(), whose caller must not wait for preloads.
  worker_pool writer_{"crema-write"};            ///< Last: it writes what had to wait.
};

} // namespace

open_result open_rocksdb(const std::string& path, const rocksdb_options& options, bool create) {
  auto result = open_database(path, options.tell_space ? fitted_to_disk(options, path) : options, create);
  if (!result.opened)
    return {nullptr, result.what};
  return {std::make_unique<rocksdb_store>(std::move(result.opened), options), {}};
}

} // namespace crema::storage
