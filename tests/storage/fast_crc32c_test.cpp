#include "storage/fast_crc32c.hpp"

#include <gtest/gtest.h>
#include <isa-l/crc.h>

#include <random>
#include <string>

namespace crema::storage::testing::fast_crc32c_test {

/// RocksDB's own function, with which earlier releases have written their files.
uint32_t crc32c_of_rocksdb(uint32_t crc, const char* data,
                           size_t size) __asm__("__real__ZN7rocksdb6crc32c6ExtendEjPKcm");

TEST(FastCrc32c, HasTheStandardCheckValue) { EXPECT_EQ(extend_crc32c(0, "123456789", 9), 0xE3069283U); }

TEST(FastCrc32c, AgreesWithRocksdbAndWithThePortableVersion) {
  std::mt19937 random{1};
  std::string bytes(200'000, '\0');
  for (auto& x : bytes)
    x = static_cast<char>(random());
  for (size_t size = 0; size < bytes.size() - 64; size += 1 + size / 50) {
    auto* data = bytes.data() + random() % 64;
    auto before = static_cast<uint32_t>(random());
    auto crc = extend_crc32c(before, data, size);
    ASSERT_EQ(crc, crc32c_of_rocksdb(before, data, size)) << size;
    ASSERT_EQ(crc, ~crc32_iscsi_base(reinterpret_cast<unsigned char*>(data), static_cast<int>(size), ~before)) << size;
  }
}

} // namespace crema::storage::testing::fast_crc32c_test
