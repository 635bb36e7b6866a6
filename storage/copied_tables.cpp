#include "storage/copied_tables.hpp"

#include "storage/file_holes.hpp"
#include "storage/read_watch.hpp"

#include <rocksdb/sst_file_reader.h>
#include <rocksdb/table.h>

#include <algorithm>
#include <filesystem>

namespace crema::storage {

namespace {

/// The size of the data blocks in front of `key`, or of all if there is no key. 0 if damage hides it. RocksDB does not
/// tell where a block is, but a seek reads no earlier one.
uint64_t bytes_in_front(const rocksdb::Options& options, const std::string& path, const std::string* key) {
  rocksdb::SstFileReader reader{options};
  if (!watched([&] { return reader.Open(path); }).ok())
    return 0;
  auto all = reader.GetTableProperties()->data_size;
  if (key == nullptr)
    return all;
  rocksdb::Status fault;
  read_watch watch{fault};
  std::unique_ptr<rocksdb::Iterator>{reader.NewIterator({})}->Seek(*key);
  return watch.lowest_offset() < all ? watch.lowest_offset() : 0;
}

} // namespace

copied_tables::copied_tables(database& original, column_family which) {
  rocksdb::BlockBasedTableOptions uncached;
  uncached.no_block_cache = true;
  options_.table_factory.reset(rocksdb::NewBlockBasedTableFactory(uncached));
  options_.env = original.db->GetEnv();
  options_.merge_operator = original.db->GetOptions(original.families[which]).merge_operator;
  rocksdb::ColumnFamilyMetaData data;
  original.db->GetColumnFamilyMetaData(original.families[which], &data);
  for (const auto& level : data.levels) {
    uint64_t half_copied = 0; // Without holes, one file of each level.
    for (const auto& file : level.files) {
      auto path = original.path + file.name;
      auto takes_holes = can_punch_holes(path);
      tables_.push_back({path, file.smallestkey, file.largestkey, level.level == 0, takes_holes});
      if (takes_holes) { // A file that does not open is not copied, and one of level 0 keeps its index.
        auto blocks = level.level == 0 ? bytes_in_front(options_, path, nullptr) : 0;
        freed_bytes_ += blocks > 0 ? blocks : file.size;
      } else if (std::error_code code; level.level > 0 && std::filesystem::exists(path, code)) {
        freed_bytes_ += std::min<uint64_t>(half_copied, file.size);
        half_copied = std::max<uint64_t>(half_copied, file.size);
      }
    }
  }
}

result<void> copied_tables::free_before(const std::string& next) {
  auto is_passed = [&next](const table& x) { return x.largest < next; };
  for (const auto& x : tables_) {
    std::error_code code;
    if (is_passed(x) && !x.is_of_level_0) {
      std::filesystem::resize_file(x.path, 0, code); // RocksDB keeps it open, so removing it would free nothing.
    } else if (x.takes_holes && x.smallest < next) {
      auto bytes = bytes_in_front(options_, x.path, is_passed(x) ? nullptr : &next);
      code = bytes > 0 ? punch_hole(x.path, 0, bytes) : code;
    }
    if (code && code != std::errc::no_such_file_or_directory)
      return fail(x.path + ": cannot be freed: " + code.message());
  }
  std::erase_if(tables_, is_passed);
  return {};
}

} // namespace crema::storage
