// Debian builds RocksDB without the processor's CRC32C instruction, and RocksDB checksums its write-ahead log and blob
// files with CRC32C. The linker sends the calls of rocksdb::crc32c::Extend here (storage/CMakeLists.txt). ISA-L chooses
// its code for the processor at run time, and has a portable version.
#include "storage/fast_crc32c.hpp"

#include <isa-l/crc.h>

#include <algorithm>

namespace crema::storage {

uint32_t extend_crc32c(uint32_t crc, const char* data, size_t size) {
  constexpr size_t step_max = size_t{1} << 30;                            // ISA-L takes the size as an int.
  auto* next = reinterpret_cast<unsigned char*>(const_cast<char*>(data)); // It does not write.
  auto state = ~crc;
  for (size_t step = 0; size > 0; next += step, size -= step) {
    step = std::min(size, step_max);
    state = crc32_iscsi(next, static_cast<int>(step), state);
  }
  return ~state;
}

} // namespace crema::storage
