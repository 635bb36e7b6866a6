#include "apps/dump/text_output.hpp"

#include "apps/dump/collection_commands.hpp"
#include "apps/dump/marks.hpp"
#include "gateway/dispatch/dump_guard.hpp"

#include <utility>

namespace crema::cli {

namespace {

std::string resp_of(const std::vector<command_words>& all) {
  std::string text;
  for (const auto& words : all)
    append_command(text, words);
  return text;
}

} // namespace

text_output::text_output(dump_output& out, format what, bool is_resumed)
    : out_(out), is_json_(what == format::json), is_resumed_(is_resumed) {
  if (!is_json_ && !is_resumed)
    out_.write(resp_frame.begin);
}

void text_output::select(uint64_t db) {
  db_ = db;
  if (!is_json_ && db == 0)
    out_.write(resp_of({command_words{"SELECT", "0"}}));
}

void text_output::write(record&& x) {
  constexpr uint64_t guarded_bytes_max = 1 << 20; // Redis holds a transaction in memory.
  auto text = is_json_ ? line_of(x) : x.what == record::kind::checkpoint ? "" : begin_guard();
  if (!is_json_ && x.what != record::kind::state)
    append_command(text, x.what == record::kind::gone
                             ? command_words{"DEL", x.key}
                             : command_words{x.what == record::kind::flush ? "FLUSHDB" : "PING"});
  else if (!is_json_ && x.part)
    append_part(text, x.key, std::move(*x.part));
  else if (!is_json_)
    append_command(text, set_command(x, x.values.front()));
  out_.write(text);
  if (guard_began_ && out_.bytes() - *guard_began_ > guarded_bytes_max)
    end_page();
}

std::string text_output::line_of(const record& x) const {
  auto line = to_json(x);
  if (out_.bytes() == 0 && !is_resumed_)
    line.insert(line.size() - 1, json_frame.begin);
  return line;
}

/// See gateway/dispatch/dump_guard.hpp. @returns what has to come before the next key.
std::string text_output::begin_guard() {
  if (guard_began_ || db_ == 0)
    return "";
  guard_began_ = out_.bytes();
  std::string key{gateway::resp::dump_guard_key};
  return resp_of(
      {{"SELECT", "0"}, {"WATCH", key}, {"SELECT", std::to_string(db_)}, {"SET", key, ""}, {"DEL", key}, {"MULTI"}});
}

void text_output::end_page() {
  if (std::exchange(guard_began_, std::nullopt))
    out_.write(resp_of({command_words{"EXEC"}}));
}

void text_output::write_mark(const std::string& text) {
  record x{{}, std::string{mark_key}, {{text, 0, mark_expires_at}}};
  out_.write(is_json_ ? line_of(x) : resp_of({set_command(x, x.values.front())}));
}

void text_output::write_padding() {
  constexpr size_t padding_bytes = 16'000;
  out_.write(resp_of({command_words{"TYPE", std::string(padding_bytes, ' ')}}));
}

void text_output::finish() {
  if (!is_json_) {
    out_.write(resp_frame.end);
    return;
  }
  if (out_.bytes() == 0 && is_resumed_) // The end needs a line.
    write_mark("");
  if (out_.bytes() > 0)
    out_.extend_last_line(json_frame.end);
}

} // namespace crema::cli
