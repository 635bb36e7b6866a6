#include "apps/import/byte_file.hpp"

#include "apps/transfer/interrupt.hpp"

#include <algorithm>
#include <cerrno>
#include <cstring>

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

namespace crema::cli::importer {

namespace {

constexpr size_t read_bytes_max = size_t{256} << 10;

unexpected file_error(const std::string& what, const char* fix = "") {
  return fail(errc::storage_failure, "cannot " + what + ": " + std::strerror(errno) + fix);
}

result<byte_file> copy_of_pipe(int fd, const std::string& name, const std::string& spool_dir) {
  CREMA_TRY(auto copy, byte_file::temporary(spool_dir, name));
  std::string buffer(read_bytes_max, '\0');
  while (!interrupted()) {
    auto size = ::read(fd, buffer.data(), buffer.size());
    if (size == 0)
      return copy;
    if (size < 0 && errno != EINTR)
      return file_error("read " + name);
    CREMA_CHECK(copy.append({buffer.data(), static_cast<size_t>(std::max<ssize_t>(size, 0))}));
  }
  return fail("interrupted; nothing was written");
}

} // namespace

result<byte_file> byte_file::open(const std::string& path, const std::string& spool_dir) {
  if (path == "-")
    return copy_of_pipe(STDIN_FILENO, "standard input", spool_dir);
  auto opened = std::make_shared<storage::descriptor>(::open(path.c_str(), O_RDONLY | O_CLOEXEC));
  struct stat found{};
  if (!opened->valid() || ::fstat(opened->get(), &found) != 0)
    return file_error("open " + path);
  if (!S_ISREG(found.st_mode))
    return copy_of_pipe(opened->get(), path, spool_dir);
  return byte_file{path, std::move(opened), static_cast<uint64_t>(found.st_size)};
}

result<byte_file> byte_file::temporary(const std::string& spool_dir, std::string name) {
  auto path = spool_dir + "/crema-import-XXXXXX";
  auto opened = std::make_shared<storage::descriptor>(::mkostemp(path.data(), O_CLOEXEC));
  if (!opened->valid() || ::unlink(path.c_str()) != 0)
    return file_error("create a file in " + spool_dir, " (--spool-dir names another directory)");
  return byte_file{std::move(name), std::move(opened)};
}

result<void> byte_file::write_at(uint64_t offset, std::string_view bytes) {
  while (!bytes.empty()) {
    auto written = ::pwrite(descriptor->get(), bytes.data(), bytes.size(), static_cast<off_t>(offset));
    if (written < 0)
      return file_error("store " + name, " (--spool-dir names another directory)");
    bytes.remove_prefix(static_cast<size_t>(written));
    offset += static_cast<uint64_t>(written);
  }
  size = std::max(size, offset);
  return {};
}

bool byte_file::discard_before(uint64_t offset) const {
  return ::fallocate(descriptor->get(), FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE, 0, static_cast<off_t>(offset)) == 0;
}

result<std::string_view> file_source::peek() {
  if (!rest_.empty() || offset_ >= file_.size)
    return rest_;
  buffer_.resize(read_bytes_max);
  auto size = ::pread(file_.descriptor->get(), buffer_.data(), std::min<uint64_t>(buffer_.size(), file_.size - offset_),
                      static_cast<off_t>(offset_));
  if (size < 0)
    return file_error("read " + file_.name);
  if (size == 0)
    return fail(file_.name + " has shrunk while it was read: import a copy of it");
  return rest_ = {buffer_.data(), static_cast<size_t>(size)};
}

} // namespace crema::cli::importer
