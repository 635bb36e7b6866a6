#pragma once

#include <cstddef>
#include <cstdint>

namespace crema::storage {

/// The CRC32C of the bytes whose checksum is `crc`, followed by `data`. The linker gives RocksDB this function.
uint32_t extend_crc32c(uint32_t crc, const char* data, size_t size) __asm__("__wrap__ZN7rocksdb6crc32c6ExtendEjPKcm");

} // namespace crema::storage
