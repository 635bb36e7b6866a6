#include "storage/blob_files.hpp"

#include <rocksdb/metadata.h>

#include <algorithm>
#include <filesystem>

namespace crema::storage {

namespace {

constexpr uint64_t blob_garbage_min = uint64_t{16} << 20;
constexpr uint64_t blob_bytes_per_step = uint64_t{256} << 20; // Other compactions wait while these are moved.

rocksdb::ColumnFamilyMetaData data_files_of(database& db) {
  rocksdb::ColumnFamilyMetaData files;
  db.db->GetColumnFamilyMetaData(db.families[cf_data], &files);
  std::sort(files.blob_files.begin(), files.blob_files.end(),
            [](const auto& a, const auto& b) { return a.blob_file_number < b.blob_file_number; });
  return files;
}

} // namespace

uint64_t blob_bytes(database& db) {
  uint64_t bytes = 0;
  return db.db->GetIntProperty(db.families[cf_data], rocksdb::DB::Properties::kLiveBlobFileSize, &bytes) ? bytes : 0;
}

uint64_t blob_bytes_of(database& db, uint64_t count) {
  uint64_t blobs = 0, bytes = 0;
  for (const auto& x : data_files_of(db).blob_files) {
    blobs += x.total_blob_count - x.garbage_blob_count;
    bytes += x.total_blob_bytes - x.garbage_blob_bytes;
  }
  return count >= blobs ? bytes : bytes / blobs * count;
}

rocksdb::Status check_blob_files(database& db) {
  auto files = data_files_of(db);
  for (const auto& x : files.blob_files) {
    auto path = db.path + "/" + std::filesystem::path{x.blob_file_name}.filename().string();
    std::error_code missing;
    if (std::filesystem::file_size(path, missing) == x.blob_file_size)
      continue;
    auto now = data_files_of(db); // A compaction may have deleted the file meanwhile.
    if (none_of(now.blob_files, [&x](const auto& y) { return y.blob_file_number == x.blob_file_number; }))
      continue;
    if (!missing || missing == std::errc::no_such_file_or_directory)
      return rocksdb::Status::Corruption(path, missing ? "is missing" : "has the wrong size");
    return is_media_error(": " + missing.message()) ? rocksdb::Status::Corruption(path, missing.message())
                                                    : rocksdb::Status::IOError(path, missing.message());
  }
  return {};
}

size_t blob_files_to_empty(const std::vector<blob_usage>& files, uint64_t table_bytes, bool quiet) {
  blob_usage all;
  for (const auto& x : files)
    all = {all.live + x.live, all.garbage + x.garbage};
  if (all.garbage < std::max(blob_garbage_min, (all.live + table_bytes) / (quiet ? 4 : 1)))
    return 0;
  size_t count = 0;
  for (blob_usage taken; 4 * taken.garbage < 3 * all.garbage && taken.live < std::max(blob_bytes_per_step, table_bytes);
       ++count)
    taken = {taken.live + files[count].live, taken.garbage + files[count].garbage};
  return count;
}

size_t blob_files_to_empty(const std::vector<blob_usage>& files, const protocol::disk_state& disk) {
  uint64_t garbage = 0;
  for (const auto& x : files)
    garbage += x.garbage;
  size_t count = 0;
  for (uint64_t live = 0; garbage > disk.reserve / 16; garbage -= files[count++].garbage)
    if ((live += files[count].live) > disk.room / 2 && count > 0)
      break;
  return count;
}

namespace {

/// @param choose as blob_files_to_empty().
template <class Choose>
rocksdb::Status empty_blob_files(database& db, std::atomic<bool>& stop, Choose choose) {
  for (uint64_t oldest = 0; !stop;) {
    auto files = data_files_of(db);
    std::vector<blob_usage> usage;
    usage.reserve(files.blob_files.size());
    for (const auto& x : files.blob_files)
      usage.push_back({x.total_blob_bytes - x.garbage_blob_bytes, x.garbage_blob_bytes});
    auto count = choose(usage, files.size);
    if (count == 0 || files.blob_files.front().blob_file_number == oldest) // The last step has freed nothing.
      break;
    oldest = files.blob_files.front().blob_file_number;
    auto options = manual_compaction(stop);
    options.bottommost_level_compaction = rocksdb::BottommostLevelCompaction::kForceOptimized;
    options.blob_garbage_collection_policy = rocksdb::BlobGarbageCollectionPolicy::kForce;
    options.blob_garbage_collection_age_cutoff =
        std::min(1.0, (static_cast<double>(count) + 0.5) / static_cast<double>(usage.size()));
    if (auto s = db.db->CompactRange(options, db.families[cf_data], nullptr, nullptr); !s.ok())
      return s;
  }
  return {};
}

} // namespace

rocksdb::Status collect_blob_garbage(database& db, bool quiet, std::atomic<bool>& stop) {
  if (blob_bytes(db) < blob_garbage_min)
    return {};
  return empty_blob_files(db, stop, [quiet](const auto& files, uint64_t table_bytes) {
    return blob_files_to_empty(files, table_bytes, quiet);
  });
}

rocksdb::Status collect_blob_garbage(database& db, const protocol::disk_state& disk, std::atomic<bool>& stop) {
  return empty_blob_files(db, stop, [&disk](const auto& files, uint64_t) { return blob_files_to_empty(files, disk); });
}

} // namespace crema::storage
