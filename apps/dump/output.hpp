// Where `crema dump` writes: a file, or standard output. A file ends with a whole page of keys, whatever happens: then
// the dump can go on from there.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

namespace crema::cli {

class dump_output {
public:
  dump_output() = default;
  dump_output(const dump_output&) = delete;
  dump_output& operator=(const dump_output&) = delete;
  ~dump_output();

  /// @param file empty: standard output.
  /// @param append adds to the file. If `lines`, a last line without an end is cut off first: a crash may leave one.
  /// @returns false, and error() says why; so do the others.
  bool open(const std::string& file, bool append, bool lines);
  bool write(std::string_view bytes);
  /// Puts white space before the last newline. @pre The output has lines, and bytes() > 0.
  bool extend_last_line(std::string_view space);
  bool can_overwrite() const { return ours_ && regular_; }
  /// Replaces the first bytes. @pre can_overwrite(), and the file was not opened to append.
  bool overwrite_start(std::string_view bytes);
  /// What was written so far is to stay.
  bool end_page();
  /// Takes back what has come since the last page, if that is possible.
  void drop_page();
  /// Takes back all that has come since bytes() had this value. @returns false if that is not possible.
  bool rewind_to(uint64_t bytes);
  /// Makes all later writes fail for this reason.
  void give_up(const std::string& why) { error_ = why; }
  /// On disk.
  bool finish();

  const std::string& error() const { return error_; }
  uint64_t bytes() const { return bytes_; }

private:
  bool fail(const char* what);
  bool flush();
  bool cut_off_half_line();
  bool cut_to(uint64_t size);

  std::string name_ = "standard output";
  int fd_ = -1;
  bool ours_ = false;          ///< Opened here.
  bool regular_ = false;       ///< Can be cut.
  bool holds_newline_ = false; ///< The last one stays in the buffer, because a pipe cannot take it back.
  std::string buffer_;
  uint64_t bytes_ = 0;       ///< Taken, all in all.
  uint64_t page_begins_ = 0; ///< In the file.
  std::string error_;
};

} // namespace crema::cli
