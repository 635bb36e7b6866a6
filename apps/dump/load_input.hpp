// Opens the input of `crema load`, and refuses a format that it does not read.
#pragma once

#include "apps/dump/input_format.hpp"
#include "apps/transfer/temporary_file.hpp"

#include <string>

namespace crema::cli {

class load_input {
public:
  load_input() = default;
  load_input(const load_input&) = delete;
  load_input& operator=(const load_input&) = delete;
  ~load_input();

  /// A pipe of commands is first copied to a temporary file, so that all of them can be checked before one runs.
  /// @param skips_start the first lines are left out, so they say nothing about the format of a text.
  result<void> open(const load_arguments& given, bool skips_start);

  int fd() const { return copy_.fd() >= 0 ? copy_.fd() : fd_; }
  /// True if fd() is a regular file, which can be read twice.
  bool is_file() const { return is_file_; }
  uint64_t size() const { return size_; }
  /// The bytes of a pipe that have been read already.
  const std::string& start() const { return start_; }
  bool begins_with_json() const { return begins_with_json_; }

private:
  /// Appends to start_. @returns false at the end of the input.
  result<bool> read_more();
  result<void> copy_pipe();

  std::string name_, start_;
  int fd_ = -1;
  bool is_file_ = false, begins_with_json_ = false;
  uint64_t size_ = 0;
  temporary_file copy_;
};

} // namespace crema::cli
