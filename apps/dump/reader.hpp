// What `crema load` reads: lines of JSON, or commands as `redis-cli --pipe` takes them. The first byte says which. The
// size of the file does not matter: of it no more than one record is kept.
#pragma once

#include "apps/dump/collection_commands.hpp"
#include "apps/dump/record.hpp"
#include "gateway/wire/parser.hpp"

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <variant>

namespace crema::cli {

class record_reader {
public:
  /// @param fd stays the caller's.
  /// @param skip so many lines or commands; but a SELECT among them counts for those that follow.
  /// @param start the bytes that have been read from `fd` already.
  record_reader(int fd, uint64_t skip, std::string start = {})
      : fd_(fd), skip_(skip), bytes_read_(start.size()), buffer_(std::move(start)) {}

  struct entry {
    uint64_t number = 0;                    ///< Of the line or command, from 1.
    std::variant<record, std::string> what; ///< Or why it cannot be loaded.
    /// The input is intact here, and has a command with a meaning that is not loaded, such as INCR or a lone DEL.
    bool is_other_command = false;
  };
  /// @returns nothing at the end, when interrupted, or if reading failed: then error() says why.
  std::optional<entry> next();
  /// Makes next() pass over lines of JSON that hold no collection, without parsing them.
  void skip_json_strings() { skips_json_strings_ = true; }
  /// Shows the records among the skipped lines or commands.
  void on_skipped(std::function<void(const record&)> see) { on_skipped_ = std::move(see); }
  const std::string& error() const { return error_; }
  /// "line" or "command": what numbers count.
  const char* unit() const { return commands_ ? "command" : "line"; }
  bool reads_resp() const { return commands_; }
  /// False if the last entry was a line of JSON.
  bool was_command() const { return commands_ || was_command_; }
  uint64_t bytes_read() const { return bytes_read_; }
  /// The first marks (marks.hpp) of what has been read. next() does not return them.
  const std::vector<std::string>& marks() const { return marks_; }
  /// True if a dump has begun and not ended.
  bool lacks_end() const { return has_lost_end_ || is_in_frame_; }

private:
  bool fill();
  std::string_view rest() const { return std::string_view{buffer_}.substr(at_); }
  bool find_out_format();
  void begin_frame() { has_lost_end_ = std::exchange(is_in_frame_, true) || has_lost_end_; }
  void read_frame_of(std::string_view line);
  void read_frame_of_commands();
  bool is_skipped(const std::variant<record, std::string>& read) const;
  bool take_mark(const entry& x);
  std::optional<entry> next_line();
  std::optional<entry> next_command();
  std::optional<std::variant<record, std::string>> read_line(std::string_view line);
  std::optional<std::variant<record, std::string>> read_command(const std::vector<std::string_view>& words);

  int fd_;
  uint64_t skip_;
  std::function<void(const record&)> on_skipped_;
  uint64_t number_ = 0; ///< Of the last line or command.
  uint64_t bytes_read_ = 0;
  std::string buffer_;
  size_t at_ = 0; ///< What is before it in the buffer is done with.
  bool started_ = false, commands_ = false, ended_ = false;
  bool broken_ = false; ///< Of commands: nothing more can be read.
  gateway::resp::request_parser parser_;
  bool in_guard_ = false; ///< See gateway/dispatch/dump_guard.hpp.
  std::string bucket_;    ///< Of the last SELECT.
  collection_commands collection_;
  uint64_t last_of_collection_ = 0; ///< The number of the last command that `collection_` has taken.
  bool skips_json_strings_ = false;
  bool was_command_ = false; ///< The last line was a command that crema knows.
  bool is_in_frame_ = false, has_lost_end_ = false;
  std::vector<std::string> marks_;
  std::string error_;
};

} // namespace crema::cli
