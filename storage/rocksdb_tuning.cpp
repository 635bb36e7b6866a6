#include "storage/rocksdb_tuning.hpp"

#include "storage/keys.hpp"
#include "storage/object_merge.hpp"
#include "storage/run_memtable.hpp"
#include "storage/table_check.hpp"
#include "storage/table_files.hpp"

#include <rocksdb/cache.h>
#include <rocksdb/convenience.h>
#include <rocksdb/filter_policy.h>
#include <rocksdb/table.h>

#include <algorithm>

namespace crema::storage {

namespace {

constexpr size_t small_memtable_bytes = 1 << 20;
constexpr size_t blob_bytes_min = 4 << 10; // More than a page of a tree, which is patched and read in runs.
constexpr size_t log_run_bytes = log_key_bytes - sizeof(uint64_t);

rocksdb::CompressionType best_compression() {
  auto supported = rocksdb::GetSupportedCompressions();
  auto found = std::find(supported.begin(), supported.end(), rocksdb::kLZ4Compression);
  return found == supported.end() ? rocksdb::kNoCompression : rocksdb::kLZ4Compression;
}

rocksdb::BlockBasedTableOptions table_options(const std::shared_ptr<rocksdb::Cache>& cache) {
  rocksdb::BlockBasedTableOptions result;
  result.block_cache = cache;
  // Index and filter blocks count against the cache.
  result.cache_index_and_filter_blocks = true;
  result.cache_index_and_filter_blocks_with_high_priority = true;
  result.pin_l0_filter_and_index_blocks_in_cache = true;
  // In pieces: the index of a file of 64 MB has some 400 KB, and who scans a page of a vnode would read all of it.
  result.index_type = rocksdb::BlockBasedTableOptions::kTwoLevelIndexSearch;
  result.checksum = table_checksum;
  result.format_version = table_format;
  result.block_size = 4 << 10;
  return result;
}

rocksdb::ColumnFamilyOptions common(size_t memtable_bytes, uint64_t file_bytes,
                                    const rocksdb::BlockBasedTableOptions& table) {
  rocksdb::ColumnFamilyOptions result;
  result.write_buffer_size = memtable_bytes;
  result.max_write_buffer_number = 2;
  result.target_file_size_base = file_bytes;
  result.blob_file_size = 4 * file_bytes;
  result.max_bytes_for_level_base = 4 * file_bytes;
  result.arena_block_size = std::min<size_t>(memtable_bytes / 8, 256 << 10);
  result.force_consistency_checks = true;
  result.compression = best_compression();
  result.table_factory = make_watched_tables(table);
  return result;
}

} // namespace

rocksdb::DBOptions database_options(const rocksdb_options& options) {
  rocksdb::DBOptions result;
  result.env = table_file_environment();
  result.create_if_missing = false;
  result.paranoid_checks = true;
  result.recycle_log_file_num = 0;
  // Bounds the replay at start: without it the small column families, which rarely fill a memtable, would keep old
  // write-ahead logs alive.
  result.max_total_wal_size = std::max(4 * options.memtable_bytes, options.table_file_bytes / 8);
  result.max_open_files = options.table_files_max;
  // The limit is divided among shards, and a full shard closes files. With 64 shards, that begins at half of the limit.
  result.table_cache_numshardbits = 2;
  result.max_background_jobs = std::max(2, options.background_threads);
  result.max_manifest_file_size = options.table_file_bytes / 4;
  result.manifest_preallocation_size = options.table_file_bytes / 16;
  result.bytes_per_sync = 1 << 20;
  // One writer thread per shard: what concurrent memtable writes cost would buy nothing.
  result.allow_concurrent_memtable_write = false;
  result.enable_write_thread_adaptive_yield = false;
  // All that is written is in the write-ahead log. RocksDB counts the question whether there is room as a write that is
  // not, and would flush at every stop.
  result.avoid_flush_during_shutdown = true;
  result.info_log_level = rocksdb::WARN_LEVEL;
  result.keep_log_file_num = 3;
  result.max_log_file_size = 1 << 20;
  result.stats_dump_period_sec = 0;
  result.stats_persist_period_sec = 0;
  return result;
}

std::vector<rocksdb::ColumnFamilyDescriptor> column_families(const rocksdb_options& options) {
  constexpr int cache_shard_bits = 3;
  auto cache = rocksdb::NewLRUCache(options.cache_bytes, cache_shard_bits);
  auto plain = table_options(cache);
  auto filtered = plain;
  filtered.filter_policy.reset(rocksdb::NewBloomFilterPolicy(10));
  // Of objects they are whole, and stay while their file is open: to find their pieces was a third of a read.
  filtered.index_type = rocksdb::BlockBasedTableOptions::kBinarySearch;
  filtered.index_block_restart_interval = 16; // A smaller index: each step of a search waits for memory.
  filtered.metadata_cache_options.unpartitioned_pinning = rocksdb::PinningTier::kAll;
  filtered.metadata_cache_options.partition_pinning = rocksdb::PinningTier::kAll; // Files of older releases.

  auto data = common(options.memtable_bytes, options.table_file_bytes, filtered);
  data.merge_operator = make_object_merge();
  // How many operands a read joins is bounded above the store (cached_store.hpp): max_successive_merges would search
  // the memtable at every write.
  data.max_successive_merges = 0;
  // Files of small values are compacted by their size, after about five. Those of large values hold only a few keys,
  // which are not worth rewriting the next level for. But a read of siblings visits every file that has the key.
  data.level0_file_num_compaction_trigger = 12;
  // A bulk load makes some twenty files while one compaction runs. A node that is slowed down for that falls behind the
  // others, and its clients' writes time out.
  data.level0_slowdown_writes_trigger = 48;
  data.level0_stop_writes_trigger = 64;
  // The levels are sized from the last one upwards, so it holds most of the data, and little of that is outdated.
  data.level_compaction_dynamic_level_bytes = true;
  data.max_bytes_for_level_base = std::min<uint64_t>(16 * options.memtable_bytes, options.compaction_bytes / 2);
  data.memtable_factory = make_run_memtables(vnode_prefix_bytes);
  data.memtable_whole_key_filtering = true;
  data.memtable_prefix_bloom_size_ratio = 0.05;
  // Compactions move only the keys of large values. blob_files.hpp frees the space of those that are replaced.
  data.enable_blob_files = true;
  data.min_blob_size = blob_bytes_min;
  data.blob_compression_type = data.compression;
  data.blob_cache = cache;

  // No filter: it is only read in ranges. Entries of one vnode and replica id come in order.
  auto log = common(options.memtable_bytes, options.table_file_bytes, plain);
  log.memtable_factory = make_run_memtables(log_run_bytes);
  auto small = common(std::min(small_memtable_bytes, options.memtable_bytes), options.table_file_bytes, plain);
  auto due_entries = small; // The due entries of one vnode are written nearly in key order, which suits runs.
  due_entries.memtable_factory = data.memtable_factory;
  std::vector<rocksdb::ColumnFamilyDescriptor> result(cf_count);
  result[cf_default] = {rocksdb::kDefaultColumnFamilyName, small};
  result[cf_data] = {"data", data};
  result[cf_log] = {"log", log};
  result[cf_meta] = {"meta", small};
  result[cf_due] = {"graves", due_entries};
  for (auto& family : result)
    family.options.max_compaction_bytes = options.compaction_bytes;
  return result;
}

rocksdb::CompactRangeOptions manual_compaction(std::atomic<bool>& stop) {
  rocksdb::CompactRangeOptions options;
  options.exclusive_manual_compaction = false;
  options.max_subcompactions = 1;
  options.canceled = &stop;
  return options;
}

} // namespace crema::storage
