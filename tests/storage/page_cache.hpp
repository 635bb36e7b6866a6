// Makes files cold, so that reads have to go to the disk.
#pragma once

#include "storage/files.hpp"

#include <gtest/gtest.h>

#include <filesystem>

#include <fcntl.h>
#include <sys/mman.h>
#include <unistd.h>

namespace crema::storage::testing {

/// Returns false if the file system keeps the file in memory.
inline bool drop_from_page_cache(const std::filesystem::path& path) {
  descriptor file{::open(path.c_str(), O_RDONLY)};
  EXPECT_EQ(::posix_fadvise(file.get(), 0, 0, POSIX_FADV_DONTNEED), 0);
  auto* first_page = ::mmap(nullptr, 1, PROT_READ, MAP_SHARED, file.get(), 0);
  unsigned char resident = 0;
  EXPECT_EQ(::mincore(first_page, 1, &resident), 0);
  EXPECT_EQ(::munmap(first_page, 1), 0);
  return (resident & 1U) == 0;
}

} // namespace crema::storage::testing
