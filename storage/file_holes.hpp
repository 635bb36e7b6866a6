// Gives parts of a file back to the file system. They read as zeros afterwards, and the file keeps its size.
#pragma once

#include "storage/files.hpp"

#include <fcntl.h>

#include <cerrno>
#include <filesystem>

namespace crema::storage {

inline std::error_code punch_hole(const std::string& path, uint64_t offset, uint64_t size) {
  descriptor file{::open(path.c_str(), O_WRONLY | O_CLOEXEC)};
  auto is_done = file.valid() && ::fallocate(file.get(), FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE,
                                             static_cast<off_t>(offset), static_cast<off_t>(size)) == 0;
  return {is_done ? 0 : errno, std::generic_category()};
}

inline bool can_punch_holes(const std::string& path) {
  std::error_code code;
  auto end = std::filesystem::file_size(path, code);
  return !code && !punch_hole(path, end, 1);
}

} // namespace crema::storage
