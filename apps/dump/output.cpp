#include "apps/dump/output.hpp"

#include <algorithm>
#include <cerrno>
#include <climits>
#include <cstring>

#include <fcntl.h>
#include <poll.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <unistd.h>

namespace crema::cli {

namespace {

constexpr size_t buffer_bytes_max = size_t{1} << 20;

uint64_t size_of(int fd) {
  struct stat found{};
  return ::fstat(fd, &found) == 0 ? static_cast<uint64_t>(found.st_size) : 0;
}

} // namespace

dump_output::~dump_output() {
  if (ours_)
    ::close(fd_);
}

bool dump_output::fail(const char* what) {
  error_ = std::string{"cannot "} + what + " " + name_ + ": " + std::strerror(errno);
  return false;
}

bool dump_output::open(const std::string& file, bool append, bool lines) {
  fd_ = STDOUT_FILENO;
  if (!file.empty()) {
    name_ = file;
    fd_ = ::open(file.c_str(), O_CREAT | O_CLOEXEC | (append ? O_RDWR | O_APPEND : O_WRONLY), 0666);
    if (fd_ < 0)
      return fail("open");
    ours_ = true;
  }
  struct stat found{};
  regular_ = ::fstat(fd_, &found) == 0 && S_ISREG(found.st_mode);
  holds_newline_ = lines && !regular_;
  if (ours_ && regular_ && append && lines && !cut_off_half_line())
    return fail("read the end of");
  has_old_bytes_ = ours_ && regular_ && !append;
  page_begins_ = has_old_bytes_ ? 0 : size_of(fd_);
  return true;
}

bool dump_output::cut_off_half_line() {
  auto end = size_of(fd_);
  char chunk[4096];
  for (auto begin = end; begin > 0;) {
    auto size = std::min<uint64_t>(begin, sizeof chunk);
    begin -= size;
    if (::pread(fd_, chunk, size, static_cast<off_t>(begin)) != static_cast<ssize_t>(size))
      return false;
    if (auto newline = std::string_view{chunk, size}.rfind('\n'); newline != std::string_view::npos)
      return begin + newline + 1 == end || ::ftruncate(fd_, static_cast<off_t>(begin + newline + 1)) == 0;
  }
  return end == 0 || ::ftruncate(fd_, 0) == 0;
}

bool dump_output::write(std::string_view bytes) {
  if (!error_.empty())
    return false;
  buffer_ += bytes;
  bytes_ += bytes.size();
  return buffer_.size() < buffer_bytes_max || flush();
}

bool dump_output::extend_last_line(std::string_view space) {
  if (!buffer_.empty())
    buffer_.pop_back();
  else if (rewind_to(bytes_ - 1))
    lacks_newline_ = true;
  else
    return false;
  return write(space) && write("\n");
}

/// @returns true if PIPE_BUF bytes can be written without blocking, or the write will fail.
bool dump_output::wait_for_reader() {
  constexpr int wait_ms = 1000;
  while_blocked_();
  pollfd out{fd_, POLLOUT, 0};
  auto ready = ::poll(&out, 1, wait_ms);
  return ready > 0 || (ready < 0 && errno != EINTR);
}

bool dump_output::flush() {
  if (std::exchange(has_old_bytes_, false) && !cut_to(0))
    return false;
  auto must_not_block = !regular_ && while_blocked_;
  auto size = buffer_.size() - (holds_newline_ && !buffer_.empty() ? 1 : 0);
  for (std::string_view left{buffer_.data(), size}; !left.empty();) {
    if (must_not_block && !wait_for_reader())
      continue;
    auto written = ::write(fd_, left.data(), must_not_block ? std::min<size_t>(left.size(), PIPE_BUF) : left.size());
    if (written > 0)
      left.remove_prefix(static_cast<size_t>(written));
    else if (errno != EINTR)
      return fail("write to");
  }
  buffer_.erase(0, size);
  return true;
}

bool dump_output::overwrite_start(std::string_view bytes) {
  return flush() &&
         (::pwrite(fd_, bytes.data(), bytes.size(), 0) == static_cast<ssize_t>(bytes.size()) || fail("write to"));
}

bool dump_output::end_page() {
  if (!flush())
    return false;
  page_begins_ = size_of(fd_);
  kept_bytes_ = bytes_;
  return true;
}

/// Standard output may lack O_APPEND, so its offset has to follow.
bool dump_output::cut_to(uint64_t size) {
  return (::ftruncate(fd_, static_cast<off_t>(size)) == 0 && ::lseek(fd_, 0, SEEK_END) >= 0) ||
         fail("cut off the end of");
}

bool dump_output::break_off() {
  if (!regular_)
    return error_.empty() && end_page() && check_reader();
  buffer_.clear();
  bytes_ = kept_bytes_;
  if (has_old_bytes_)
    return true;
  return !has_failed_sync_ && (size_of(fd_) <= page_begins_ || cut_to(page_begins_)) &&
         (!std::exchange(lacks_newline_, false) || ::write(fd_, "\n", 1) == 1);
}

bool dump_output::rewind_to(uint64_t bytes) {
  if (!regular_ || !error_.empty() || !flush() || !cut_to(size_of(fd_) - (bytes_ - bytes)))
    return false;
  bytes_ = bytes;
  return end_page();
}

uint64_t dump_output::taken_bytes() const {
  struct stat found{};
  int waiting = 0;
  auto is_pipe = ::fstat(fd_, &found) == 0 && S_ISFIFO(found.st_mode) && ::ioctl(fd_, FIONREAD, &waiting) == 0;
  return kept_bytes_ - std::min<uint64_t>(kept_bytes_, is_pipe ? static_cast<uint64_t>(waiting) : 0);
}

bool dump_output::check_reader() {
  if (pollfd out{fd_, POLLOUT, 0}; error_.empty() && ::poll(&out, 1, 0) > 0 && (out.revents & (POLLERR | POLLHUP)) != 0)
    error_ = "the reader of " + name_ + " has ended";
  return error_.empty();
}

bool dump_output::sync() {
  has_failed_sync_ = has_failed_sync_ || (regular_ && ::fsync(fd_) != 0);
  return !has_failed_sync_ || fail("write to");
}

bool dump_output::finish() {
  holds_newline_ = false;
  if (!error_.empty() || !end_page())
    return false;
  if (!ours_)
    return true;
  if (!sync())
    return false;
  ours_ = false;
  has_failed_sync_ = ::close(fd_) != 0;
  return !has_failed_sync_ || fail("close");
}

} // namespace crema::cli
