#include "storage/meta_copy.hpp"

#include "storage/keys.hpp"
#include "storage/memory_store.hpp"
#include "storage/rocksdb_open.hpp"

namespace crema::storage {

open_result copy_of_meta(const std::string& data_dir) {
  auto found = open_database_to_read(data_dir + "/db");
  if (!found.opened)
    return {nullptr, found.what};
  auto copy = open_memory(make_memory_disk());
  auto batch = copy->make_batch();
  const rocksdb::Slice prefix{name_prefix.data(), name_prefix.size()};
  std::unique_ptr<rocksdb::Iterator> at{found.opened->db->NewIterator({}, found.opened->families[cf_meta])};
  for (at->Seek(prefix); at->Valid() && at->key().starts_with(prefix); at->Next())
    batch->put_meta(at->key().ToString().substr(prefix.size()), at->value().ToString());
  if (!at->status().ok())
    return {nullptr, {found.opened->path + ": the database is damaged: " + at->status().ToString()}};
  auto written = copy->write(*batch);
  return {written.ok() ? std::move(copy) : nullptr, written};
}

} // namespace crema::storage
