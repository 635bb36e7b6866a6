#include "apps/dump/load_input.hpp"

#include "apps/dump/input_format.hpp"
#include "apps/dump/interrupt.hpp"
#include "base/text.hpp"

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <utility>

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

namespace crema::cli {

namespace {

/// An append-only file begins with SELECT, or with MULTI or FUNCTION before it. The name is in the third line.
bool may_be_append_only(std::string_view start) {
  if (start.substr(0, 1) != "*")
    return false;
  for (int line = 0; line < 2; ++line)
    start.remove_prefix(std::min(start.size(), start.find('\n') + 1));
  auto name = start.substr(0, start.find('\r'));
  return iequals(name, "select") || iequals(name, "multi") || iequals(name, "function");
}

/// A slow pipe must not hold up its first record, so one whole line of JSON, or the name of a command, is enough.
bool is_enough_to_recognise(std::string_view start) {
  constexpr size_t bytes_max = 4096;
  auto lines = std::count(start.begin(), start.end(), '\n');
  return start.size() >= bytes_max || lines >= 3 || (lines > 0 && start.front() == '{');
}

} // namespace

load_input::~load_input() {
  if (fd_ >= 0 && name_ != "-")
    ::close(fd_);
}

result<bool> load_input::read_more() {
  constexpr size_t piece_bytes = size_t{64} << 10;
  auto size = start_.size();
  start_.resize(size + piece_bytes);
  ssize_t got = 0;
  do {
    if (interrupted())
      return fail("interrupted; nothing was loaded");
    got = ::read(fd_, start_.data() + size, piece_bytes);
  } while (got < 0 && errno == EINTR);
  if (got < 0)
    return fail("cannot read " + name_ + ": " + std::strerror(errno));
  start_.resize(size + static_cast<size_t>(got));
  return got > 0;
}

result<void> load_input::open(const std::string& file) {
  name_ = file;
  fd_ = file == "-" ? STDIN_FILENO : ::open(file.c_str(), O_RDONLY | O_CLOEXEC);
  struct stat found {};
  if (fd_ < 0 || ::fstat(fd_, &found) != 0)
    return fail("cannot open " + file + ": " + std::strerror(errno));
  if (S_ISDIR(found.st_mode))
    return fail(describe_directory(file));
  is_file_ = S_ISREG(found.st_mode);
  for (auto has_more = ::isatty(fd_) == 0; has_more && !is_enough_to_recognise(start_);) {
    CREMA_TRY(has_more, read_more());
  }
  if (start_.rfind(byte_order_mark, 0) == 0)
    start_.erase(0, byte_order_mark.size());
  if (auto refusal = describe_other_format(start_, file))
    return fail(*refusal);
  auto first = start_.find_first_not_of(" \t\r\n");
  begins_with_json_ = first != std::string::npos && start_[first] == '{';
  if (!is_file_)
    return may_be_append_only(start_) ? copy_pipe() : result<void>{};
  size_ = static_cast<uint64_t>(found.st_size);
  if (::lseek(fd_, -static_cast<off_t>(std::exchange(start_, {}).size()), SEEK_CUR) < 0)
    return fail("cannot read " + file + ": " + std::strerror(errno));
  return {};
}

result<void> load_input::copy_pipe() {
  while (!start_.empty()) {
    CREMA_CHECK(copy_.append(start_));
    size_ += start_.size();
    start_.clear();
    CREMA_CHECK(read_more());
  }
  is_file_ = true;
  return {};
}

} // namespace crema::cli
