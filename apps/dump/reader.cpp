#include "apps/dump/reader.hpp"

#include "apps/dump/input_format.hpp"
#include "apps/dump/marks.hpp"
#include "apps/transfer/interrupt.hpp"
#include "base/types.hpp"
#include "gateway/dispatch/dump_guard.hpp"
#include "gateway/wire/command_table.hpp"

#include <cerrno>
#include <cstring>

#include <unistd.h>

namespace crema::cli {

namespace {

using outcome = gateway::resp::request_parser::status;

constexpr size_t chunk_bytes = size_t{256} * 1024;
// A line holds one reply of a node, each byte of which may be written as \u0001. The rest is for the key and the
// syntax.
constexpr size_t json_line_bytes_max = 7 * commands::exchange_bytes_max;

} // namespace

bool record_reader::fill() {
  if (at_ >= buffer_.size() / 2) { // Moved less than once a byte.
    buffer_.erase(0, at_);
    at_ = 0;
  }
  auto size = buffer_.size();
  buffer_.resize(size + chunk_bytes);
  ssize_t got = 0;
  do
    got = ended_ || interrupted() ? 0 : ::read(fd_, buffer_.data() + size, chunk_bytes);
  while (got < 0 && errno == EINTR);
  if (got < 0)
    error_ = std::strerror(errno);
  buffer_.resize(size + static_cast<size_t>(std::max<ssize_t>(got, 0)));
  bytes_read_ += buffer_.size() - size;
  ended_ = ended_ || got <= 0;
  return got > 0;
}

bool record_reader::find_out_format() {
  while (!started_) {
    if (rest().empty() && !fill())
      return false;
    started_ = true;
    commands_ = rest().front() == '*';
  }
  return true;
}

std::optional<record_reader::entry> record_reader::next() {
  if (!find_out_format())
    return std::nullopt;
  std::optional<entry> found;
  do
    found = commands_ ? next_command() : next_line();
  while (found && take_mark(*found));
  // The command that could not be read may have been a part of the open collection.
  auto* wrong = found && found->number != last_of_collection_ ? std::get_if<std::string>(&found->what) : nullptr;
  if (auto lost = !found || wrong != nullptr ? collection_.break_off() : std::nullopt; lost && wrong != nullptr)
    *wrong += "; " + *lost;
  else if (lost)
    found = entry{number_, "the file ends within a collection, so " + *lost, true};
  // What was cut off by an interruption or a bad disk is not the file's fault.
  return interrupted() || !error_.empty() ? std::nullopt : std::move(found);
}

bool record_reader::take_mark(const entry& x) {
  constexpr size_t marks_max = 200;
  const auto* mark = std::get_if<record>(&x.what);
  if (mark == nullptr || mark->key != mark_key || mark->values.size() != 1 ||
      mark->values.front().expires_at != mark_expires_at)
    return false;
  if (const auto& text = mark->values.front().value; !text.empty() && marks_.size() < marks_max)
    marks_.push_back(text.substr(0, mark_bytes_max));
  return true;
}

bool record_reader::is_skipped(const std::variant<record, std::string>& read) const {
  if (const auto* x = std::get_if<record>(&read); x != nullptr && number_ <= skip_ && on_skipped_)
    on_skipped_(*x);
  return number_ <= skip_;
}

void record_reader::read_frame_of(std::string_view line) {
  auto space = line.substr(line.find_last_not_of(" \t\r") + 1);
  if (space.starts_with(json_frame.begin)) {
    begin_frame();
    space.remove_prefix(json_frame.begin.size());
  }
  is_in_frame_ = is_in_frame_ && !space.starts_with(json_frame.end);
}

/// The parser would pass over the frame. @pre A command begins here.
void record_reader::read_frame_of_commands() {
  auto skips = [this](std::string_view bytes) {
    while (rest().size() < bytes.size() && fill()) {
    }
    auto is_next = rest().starts_with(bytes);
    at_ += is_next ? bytes.size() : 0;
    return is_next;
  };
  for (;;)
    if (skips(resp_frame.begin))
      begin_frame();
    else if (skips(resp_frame.end))
      is_in_frame_ = false;
    else
      return;
}

std::optional<record_reader::entry> record_reader::next_line() {
  for (;;) {
    size_t looked_at = 0;
    size_t end = 0;
    bool too_long = false;
    while ((end = rest().find('\n', looked_at)) == std::string_view::npos) {
      looked_at = rest().size();
      if (looked_at > json_line_bytes_max) {
        too_long = true;
        buffer_.clear();
        at_ = looked_at = 0;
      }
      if (!fill())
        break;
    }
    auto cut_off = end == std::string_view::npos;
    auto line = rest().substr(0, end);
    if (cut_off && line.empty() && !too_long)
      return std::nullopt;
    at_ += cut_off ? line.size() : end + 1; // `line` is valid until the next fill().
    ++number_;
    if (too_long)
      return entry{number_, "longer than " + std::to_string(json_line_bytes_max) + " bytes"};
    read_frame_of(line);
    auto is_unwanted = (number_ <= skip_ && !on_skipped_) || (skips_json_strings_ && !line.contains("\"commands\""));
    if (is_unwanted && line.starts_with("{"))
      continue;
    auto read = read_line(line);
    if (!read || is_skipped(*read))
      continue;
    if (auto* wrong = std::get_if<std::string>(&*read); wrong != nullptr && cut_off)
      *wrong = "the file ends within this line: " + *wrong;
    auto is_other_command = was_command_ && std::holds_alternative<std::string>(*read);
    return entry{number_, std::move(*read), is_other_command};
  }
}

/// @returns nothing if there is nothing to load in it.
std::optional<std::variant<record, std::string>> record_reader::read_line(std::string_view line) {
  was_command_ = false;
  if (line.starts_with(byte_order_mark)) // Files have been concatenated.
    line.remove_prefix(byte_order_mark.size());
  auto begin = line.find_first_not_of(" \t\r");
  if (begin == std::string_view::npos)
    return std::nullopt;
  if (line[begin] == '{' || line[begin] == '*')
    return from_json(line);
  gateway::resp::request_parser parser;
  auto ended = std::string{line} + "\n";
  if (parser.next(ended).what != outcome::command)
    return from_json(line); // Which says what is allowed.
  was_command_ = gateway::resp::find_command(parser.arguments().front()) != nullptr;
  return read_command(parser.arguments());
}

std::optional<std::variant<record, std::string>>
record_reader::read_command(const std::vector<std::string_view>& words) {
  auto of_guard = words.size() > 1 && words[1] == gateway::resp::dump_guard_key;
  if (of_guard || (in_guard_ && words.size() == 1 && (words[0] == "MULTI" || words[0] == "EXEC"))) {
    in_guard_ = words[0] != "EXEC";
    return std::nullopt;
  }
  if (words.size() == 2 && iequals(words[0], "select")) {
    bucket_ = words[1];
    return std::nullopt;
  }
  if (collection_.accepts(bucket_, words)) {
    last_of_collection_ = number_;
    return collection_.take(bucket_, words);
  }
  auto read = from_command(words);
  if (auto* x = std::get_if<record>(&read))
    x->bucket = bucket_;
  return read;
}

std::optional<record_reader::entry> record_reader::next_command() {
  for (auto begins_command = true; !broken_;) {
    if (begins_command)
      read_frame_of_commands();
    auto parsed = parser_.next(rest());
    begins_command = parsed.what != outcome::incomplete;
    if (parsed.what == outcome::error) { // Nobody knows where the next one begins.
      broken_ = true;
      return entry{number_ + 1, parser_.error_text() + "; nothing behind it can be read"};
    }
    if (parsed.what == outcome::incomplete) {
      at_ += parsed.consumed;
      if (fill())
        continue;
      broken_ = !rest().empty();
      return broken_ ? std::optional{entry{number_ + 1, "the file ends within this command"}} : std::nullopt;
    }
    ++number_;
    auto read = parsed.what == outcome::command
                    ? read_command(parser_.arguments())
                    : std::variant<record, std::string>{"a value of " + std::to_string(parser_.oversized_bytes()) +
                                                        " bytes (allowed: " + std::to_string(value_bytes_max) + ")"};
    at_ += parsed.consumed;
    if (read && !is_skipped(*read)) {
      auto is_other_command = parsed.what == outcome::command && std::holds_alternative<std::string>(*read);
      return entry{number_, std::move(*read), is_other_command};
    }
  }
  return std::nullopt;
}

} // namespace crema::cli
