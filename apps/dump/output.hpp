// Where `crema dump` writes: a file, or standard output. A file ends with a whole page of keys, whatever happens: then
// the dump can go on from there.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <utility>

namespace crema::cli {

class dump_output {
public:
  dump_output() = default;
  dump_output(const dump_output&) = delete;
  dump_output& operator=(const dump_output&) = delete;
  ~dump_output();

  /// @param file empty: standard output. An old file stays as it is until the first bytes go out.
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
  /// Ends a dump early. A file loses what has come since the last page. A pipe cannot, and gets all of it, so that it
  /// ends with a whole record. @returns false if the output may lack something of its pages.
  bool break_off();
  /// Takes back all that has come since bytes() had this value. @returns false if that is not possible.
  bool rewind_to(uint64_t bytes);
  /// Makes all later writes fail for this reason.
  void give_up(const std::string& why) { error_ = why; }
  /// Calls this at least once a second while a pipe takes its time.
  void while_blocked(std::function<void()> call) { while_blocked_ = std::move(call); }
  /// The bytes that the reader of a pipe has taken out of it. For any other output, those of whole pages.
  uint64_t taken_bytes() const;
  /// Fails if the reader of a pipe has ended.
  bool check_reader();
  /// Makes the whole pages of a file durable.
  bool sync();
  /// On disk.
  bool finish();

  const std::string& error() const { return error_; }
  uint64_t bytes() const { return bytes_; }
  /// The bytes of whole pages.
  uint64_t kept_bytes() const { return kept_bytes_; }
  bool is_file() const { return regular_; }

private:
  bool fail(const char* what);
  bool flush();
  bool wait_for_reader();
  bool cut_off_half_line();
  bool cut_to(uint64_t size);

  std::string name_ = "standard output";
  int fd_ = -1;
  bool ours_ = false;            ///< Opened here.
  bool regular_ = false;         ///< Can be cut.
  bool holds_newline_ = false;   ///< The last one stays in the buffer, because a pipe cannot take it back.
  bool has_old_bytes_ = false;   ///< The file is still to be emptied.
  bool lacks_newline_ = false;   ///< The one that ends the last page was cut off.
  bool has_failed_sync_ = false; ///< Any page may be lost.
  std::function<void()> while_blocked_;
  std::string buffer_;
  uint64_t kept_bytes_ = 0;
  uint64_t bytes_ = 0;       ///< Taken, all in all.
  uint64_t page_begins_ = 0; ///< In the file.
  std::string error_;
};

} // namespace crema::cli
