// A file without a name, for data that must wait and may not fit into memory. It is in $TMPDIR, or else in /var/tmp.
#pragma once

#include "base/result.hpp"

#include <functional>
#include <string_view>

namespace crema::cli {

class temporary_file {
public:
  temporary_file() = default;
  temporary_file(const temporary_file&) = delete;
  temporary_file& operator=(const temporary_file&) = delete;
  ~temporary_file() { discard(); }

  /// The first call creates the file.
  result<void> append(std::string_view bytes);
  /// Passes the whole content on in pieces, until `take` returns false.
  result<void> read_all(const std::function<bool(std::string_view)>& take) const;
  result<std::string> read(uint64_t offset, size_t size) const;
  uint64_t size() const { return size_; }
  void discard();
  /// Negative while there is no file. Its position stays at the start.
  int fd() const { return fd_; }

private:
  int fd_ = -1;
  uint64_t size_ = 0;
};

} // namespace crema::cli
