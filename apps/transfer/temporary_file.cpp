#include "apps/transfer/temporary_file.hpp"

#include <algorithm>
#include <cerrno>
#include <cstdlib>
#include <cstring>

#include <fcntl.h>
#include <unistd.h>

namespace crema::cli {

namespace {

std::string temporary_directory() {
  const auto* chosen = std::getenv("TMPDIR");
  return chosen != nullptr && *chosen != '\0' ? chosen : "/var/tmp";
}

unexpected temporary_file_failure(const char* action) {
  std::string cause = std::strerror(errno);
  return fail(std::string{"cannot "} + action + " a temporary file in " + temporary_directory() + ": " + cause +
              "; set TMPDIR to a directory with enough room");
}

} // namespace

result<void> temporary_file::append(std::string_view bytes) {
  if (fd_ < 0) {
    auto name = temporary_directory() + "/crema-XXXXXX";
    fd_ = ::mkostemp(name.data(), O_CLOEXEC);
    if (fd_ < 0 || ::unlink(name.c_str()) != 0)
      return temporary_file_failure("create");
  }
  while (!bytes.empty()) {
    auto written = ::pwrite(fd_, bytes.data(), bytes.size(), static_cast<off_t>(size_));
    if (written <= 0)
      return temporary_file_failure("write to");
    bytes.remove_prefix(static_cast<size_t>(written));
    size_ += static_cast<size_t>(written);
  }
  return {};
}

result<void> temporary_file::read_all(const std::function<bool(std::string_view)>& take) const {
  std::string piece(std::min(size_, uint64_t{1} << 20), '\0');
  for (uint64_t offset = 0; offset < size_;) {
    auto got = ::pread(fd_, piece.data(), piece.size(), static_cast<off_t>(offset));
    if (got <= 0)
      return temporary_file_failure("read");
    offset += static_cast<size_t>(got);
    if (!take({piece.data(), static_cast<size_t>(got)}))
      break;
  }
  return {};
}

result<std::string> temporary_file::read(uint64_t offset, size_t size) const {
  std::string bytes(size, '\0');
  if (::pread(fd_, bytes.data(), size, static_cast<off_t>(offset)) != static_cast<ssize_t>(size))
    return fail(std::string{"cannot read a temporary file: "} + std::strerror(errno));
  return bytes;
}

void temporary_file::discard() {
  if (fd_ >= 0)
    ::close(fd_);
  fd_ = -1;
  size_ = 0;
}

} // namespace crema::cli
