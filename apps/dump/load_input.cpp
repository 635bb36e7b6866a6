#include "apps/dump/load_input.hpp"

#include "apps/transfer/interrupt.hpp"

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <utility>

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

namespace crema::cli {

namespace {

/// A slow pipe must not hold up its first record, so one whole line of JSON is enough.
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

result<void> load_input::open(const load_arguments& given, bool skips_start) {
  const auto& file = name_ = given.file;
  fd_ = file == "-" ? STDIN_FILENO : ::open(file.c_str(), O_RDONLY | O_CLOEXEC);
  struct stat found{};
  if (fd_ < 0 || ::fstat(fd_, &found) != 0)
    return fail("cannot open " + file + ": " + std::strerror(errno));
  if (S_ISDIR(found.st_mode))
    return fail(describe_directory(given));
  is_file_ = S_ISREG(found.st_mode);
  for (auto has_more = ::isatty(fd_) == 0; has_more && !is_enough_to_recognise(start_);) {
    CREMA_TRY(has_more, read_more());
  }
  if (start_.starts_with(byte_order_mark))
    start_.erase(0, byte_order_mark.size());
  if (auto refusal = describe_binary_format(start_, given))
    return fail(*refusal);
  if (auto refusal = skips_start ? std::nullopt : describe_text_format(start_, given))
    return fail(*refusal);
  auto first = start_.find_first_not_of(" \t\r\n");
  begins_with_json_ = first != std::string::npos && start_[first] == '{';
  if (!is_file_)
    return begins_with_json_ || start_.empty() ? result<void>{} : copy_pipe();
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
