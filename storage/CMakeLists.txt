find_package(RocksDB REQUIRED)
# As a shared library it calls its own functions through a table (docs/internals/decisions.md). Sanitizers suppress it by that name.
if(CREMA_SHARED_ROCKSDB OR CREMA_SANITIZE OR NOT TARGET RocksDB::rocksdb)
  set(rocksdb RocksDB::rocksdb-shared)
else()
  set(rocksdb RocksDB::rocksdb)
endif()
find_library(ISAL_LIBRARY isal REQUIRED)
crema_library(storage crema_protocol crema_config ${rocksdb} ${ISAL_LIBRARY} ${XXHASH_LIBRARY} spdlog::spdlog fmt::fmt nlohmann_json::nlohmann_json)
crema_units(crema_storage 1)
# The static RocksDB computes its CRC32C with fast_crc32c.cpp.
set(crc32c _ZN7rocksdb6crc32c6ExtendEjPKcm)
target_link_options(crema_storage INTERFACE LINKER:--wrap=${crc32c},--undefined=__wrap_${crc32c})
