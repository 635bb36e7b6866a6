#include "storage/ballast.hpp"

#include "storage/files.hpp"

#include <cerrno>

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

namespace crema::storage {

namespace {

std::string ballast_path(const std::string& database) { return database + "/BALLAST"; }

} // namespace

uint64_t ballast_bytes(const std::string& database) {
  struct stat found{};
  return ::stat(ballast_path(database).c_str(), &found) == 0 ? static_cast<uint64_t>(found.st_blocks) * S_BLKSIZE : 0;
}

std::error_code grow_ballast(const std::string& database, uint64_t bytes) {
  descriptor file{::open(ballast_path(database).c_str(), O_WRONLY | O_CREAT | O_CLOEXEC, 0644)};
  if (file.valid() && ::fallocate(file.get(), FALLOC_FL_KEEP_SIZE, 0, static_cast<off_t>(bytes)) == 0)
    return {};
  return {errno, std::generic_category()};
}

bool release_ballast(const std::string& database) { return ::unlink(ballast_path(database).c_str()) == 0; }

} // namespace crema::storage
