#include "storage/rocksdb_store.hpp"

#include "base/listed_range.hpp"
#include "config/worker_pool.hpp"
#include "storage/background_reads.hpp"
#include "storage/database_reader.hpp"
#include "storage/keys.hpp"
#include "storage/reclaimer.hpp"
#include "storage/rocksdb_batch.hpp"
#include "storage/rocksdb_open.hpp"
#include "storage/space_watch.hpp"
#include "storage/startup_reads.hpp"
#include "storage/sync_queue.hpp"
#include "storage/table_files.hpp"
#include "storage/write_witness.hpp"

#include <rocksdb/snapshot.h>

#include <atomic>
#include <cassert>
#include <filesystem>
#include <limits>

#ifdef __SANITIZE_THREAD__
extern "C" void AnnotateIgnoreWritesBegin(const char* file, int line);
extern "C" void AnnotateIgnoreWritesEnd(const char* file, int line);
#endif

namespace crema::storage {

namespace {

/// The leader of a write group copies the batches of the other threads. RocksDB orders that with atomics, which
/// ThreadSanitizer cannot see. The reports have no frame of RocksDB, so no suppression can single them out.
rocksdb::Status write_in_group(rocksdb::DB& db, const rocksdb::WriteOptions& how, rocksdb::WriteBatch& batch) {
#ifdef __SANITIZE_THREAD__
  AnnotateIgnoreWritesBegin(__FILE__, __LINE__); // Reads as well.
  auto result = db.Write(how, &batch);
  AnnotateIgnoreWritesEnd(__FILE__, __LINE__);
  return result;
#else
  return db.Write(how, &batch);
#endif
}

class rocksdb_store final : public store {
public:
  rocksdb_store(std::unique_ptr<database> opened, const rocksdb_options& options)
      : database_(std::move(opened)), health_(*database_->health),
        space_(options.tell_space ? std::make_unique<space_watch>(*database_, options) : nullptr),
        reclaimer_(*database_, space_.get()), witness_(options.witness),
        syncs_([this] { return written(); }, [this](uint64_t upto) { return sync_log(upto); }) {}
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
    if (space_ && space_->holds_writes())
      return std::nullopt;
    std::optional<status> written;
    // Each write that is refused counts against the next ones while RocksDB slows writers down: so it is asked first.
    if (!halted_.load(std::memory_order_relaxed) || !(is_stopped() || is_slowed())) {
      rocksdb::WriteOptions at_once;
      at_once.no_slowdown = true;
      written = write_with(at_once, batch);
      halted_.store(!written, std::memory_order_relaxed);
    }
    // A slowdown can last minutes, and write_later() does not wait for its end. So it must not count as a lack of room.
    return !written && batch.operations() == 0 && !is_stopped() ? health() : written;
  }

  void write_later(std::shared_ptr<write_batch> batch, std::function<void(status)> done) override {
    writer_.add([this, batch = std::move(batch), done = std::move(done)] {
      if (space_)
        space_->wait_for_space();
      done(*write_with({}, *batch));
    });
  }

  status sync() override { return health_.has_failed() ? health() : syncs_.sync(); }
  void sync_later(const std::function<void(status)>& done) override {
    health_.has_failed() ? done(health()) : syncs_.sync_later(done);
  }
  void request_sync() override { syncs_.sync_later({}); }
  status health() const override { return health_.failure(); }
  uint64_t written() const override { return database_->db->GetLatestSequenceNumber(); }
  uint64_t synced() const override { return database_->synced.sequence(); }

  read_result get(vnode_id vnode, std::string_view key) const override {
    return reader_.get(without_caching(), vnode, key);
  }
  std::optional<read_result> try_get(vnode_id vnode, std::string_view key) const override {
    return reader_.try_get(vnode, key);
  }
  std::optional<read_result> get_or_load(vnode_id vnode, std::string_view key,
                                         std::shared_future<void>& loading) override {
    return loads_.get_or_load(vnode, key, loading);
  }
  std::shared_future<void> preload(vnode_id vnode, const std::string& key, size_t count) override {
    return loads_.preload(vnode, key, count);
  }
  peek_result peek(vnode_id vnode, std::string_view key) override { return loads_.peek(vnode, key); }
  size_t waiting_preloads() const override { return loads_.waiting_preloads(); }
  std::vector<read_result> get_many(const std::vector<key_ref>& keys) const override { return loads_.get_many(keys); }

  status scan(vnode_id vnode, std::string_view after,
              const std::function<bool(std::string_view, std::string_view)>& visit) const override {
    return reader_.scan(without_caching(), vnode, after, visit);
  }

  std::optional<status>
  scan_with_gaps(vnode_id vnode, std::string_view after, scan_options how,
                 const std::function<bool(std::string_view, std::string_view)>& visit) const override {
    auto options = without_caching();
    options.max_skippable_internal_keys = gap_entries;
    options.fill_cache = how.series != nullptr;
    if (how.may_wait)
      return reader_.scan(options, vnode, after, visit, how.series);
    read_scope at_once{false};
    auto visit_and_wait = [&visit](std::string_view key, std::string_view object) {
      read_scope of_visitor{true};
      return visit(key, object);
    };
    auto scanned = reader_.scan(options, vnode, after, visit_and_wait, how.series);
    return at_once.gave_up() ? std::nullopt : std::optional{std::move(scanned)};
  }

  std::optional<status> scan_span(vnode_id vnode, const key_span& keys, bool may_wait,
                                  const span_visitor& visit) const override {
    if (may_wait)
      return reader_.scan_span(vnode, keys, visit);
    read_scope at_once{false};
    auto scanned = reader_.scan_span(vnode, keys, visit);
    return at_once.gave_up() ? std::nullopt : std::optional{std::move(scanned)};
  }
  std::shared_future<void> preload_span(vnode_id vnode, const key_span& keys, size_t count) override {
    return loads_.preload_span(vnode, keys, count);
  }

  std::unique_ptr<snapshot> take_snapshot(vnode_id vnode) const override {
    return std::make_unique<vnode_snapshot>(*this, vnode);
  }

  status scan_log(vnode_id vnode, const std::vector<protocol::dot_range>& ranges,
                  const std::function<bool(const dot&, std::string_view)>& visit) const override {
    // One iterator for all: to make one costs as much as to walk over some thirty entries, and there may be a range for
    // every second of them.
    auto it = reader_.iterate(cf_log, vnode_end(vnode));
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
          return reader_.damaged_entry("log", vnode);
        at = entry->id;
        if (!(at < first) && !(last < at) && !visit(at, it.value()))
          return {};
        if (!(at < last))
          break;
      }
      if (!it.valid())
        break;
    }
    return reader_.outcome(vnode, it.outcome());
  }

  status scan_due_entries_from(vnode_id vnode, const due_entry& first, timestamp until,
                               const std::function<bool(timestamp, std::string_view)>& visit) const override {
    bool malformed = false;
    auto end = until == std::numeric_limits<timestamp>::max() ? vnode_end(vnode) : due_entry_key(vnode, until + 1, {});
    auto what =
        reader_.scan_range(cf_due, due_entry_key(vnode, first.due, first.key), end, vnode, [&](auto bytes, auto) {
          auto found = parse_due_entry_key(bytes);
          malformed = !found;
          return found && visit(found->due, found->key);
        });
    return malformed ? reader_.damaged_entry("grave", vnode) : what;
  }

  std::optional<status>
  try_scan_due_entries_from(vnode_id vnode, const due_entry& first, timestamp until,
                            const std::function<bool(timestamp, std::string_view)>& visit) const override {
    read_scope at_once{false};
    auto scanned = scan_due_entries_from(vnode, first, until, visit);
    return at_once.gave_up() ? std::nullopt : std::optional{std::move(scanned)};
  }

  clocks_result load_clocks() const override { return stored_clocks(reader_); }
  records_result load_records() const override { return stored_records(reader_); }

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
    auto s = reader_.read(without_caching(), cf_meta, name_key(name), value);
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
      return of_.reader_.scan_range(
          cf_data, data_key(vnode_, first), prefix_end(vnode_prefix(vnode_)), vnode_,
          [&](auto key, auto object) { return visit(key.substr(vnode_prefix_bytes), object); }, held_.snapshot());
    }

  private:
    const rocksdb_store& of_;
    vnode_id vnode_;
    mutable rocksdb::ManagedSnapshot held_;
  };

  rocksdb::ColumnFamilyHandle* family(column_family which) const { return database_->families[which]; }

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
    auto s = write_in_group(*database_->db, how, mine.raw());
    if (how.no_slowdown && s.IsIncomplete())
      return std::nullopt;
    if (!s.ok())
      return fail("write", s);
    if (witness_)
      witness_->note(written());
    if (!mine.dropped().empty() || !mine.erased().empty())
      reclaimer_.note(mine.dropped(), mine.erased());
    if (space_)
      space_->note_written(mine.bytes());
    return status{};
  }

  status sync_log(uint64_t upto) {
    if (health_.has_failed())
      return health();
    if (auto s = database_->db->SyncWAL(); !s.ok())
      return fail("sync", s);
    auto noted = database_->synced.advance(upto);
    return noted.ok() ? status{} : health_.fail("sync", noted.error);
  }

  bool is_stopped() const { return is_set(rocksdb::DB::Properties::kIsWriteStopped); }
  bool is_slowed() const { return is_set(rocksdb::DB::Properties::kActualDelayedWriteRate); }
  bool is_set(const std::string& property) const {
    uint64_t value = 0;
    return database_->db->GetIntProperty(property, &value) && value != 0;
  }

  status fail(const std::string& action, const rocksdb::Status& s) const {
    health_.note(s);
    return health_.fail(action, s.ToString());
  }

  std::unique_ptr<database> database_;
  database_health& health_;
  database_reader reader_{*database_};
  std::unique_ptr<space_watch> space_;     ///< May be null.
  std::atomic<bool> halted_{false};        ///< The last attempt found writers stopped or slowed down.
  reclaimer reclaimer_;                    ///< It compacts the database.
  std::shared_ptr<write_witness> witness_; ///< May be null.
  sync_queue syncs_;
  mutable background_reads loads_{reader_};
  config::worker_pool writer_{"crema-write"}; ///< Last: it writes what had to wait.
};

} // namespace

open_result open_rocksdb(const std::string& path, const rocksdb_options& options, bool create) {
  auto result = open_database(path, options.tell_space ? fitted_to_disk(options, path) : options, create);
  if (!result.opened)
    return {nullptr, result.what};
  return {std::make_unique<rocksdb_store>(std::move(result.opened), options), {}};
}

} // namespace crema::storage
