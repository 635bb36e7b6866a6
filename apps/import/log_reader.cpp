#include "apps/import/log_reader.hpp"

#include "base/text.hpp"
#include "base/whole_number.hpp"
#include "config/json_reader.hpp"

namespace crema::cli::importer {

namespace {

result<uint64_t> length_in(const std::string& line, char marker) {
  auto length = !line.empty() && line[0] == marker ? protocol::parse_whole<uint32_t>(std::string_view{line}.substr(1))
                                                   : std::nullopt;
  if (!length)
    return fail(std::string{"expected '"} + marker + "' and a length, but found " + config::quoted(line));
  return *length;
}

} // namespace

result<std::optional<std::string>> read_line(commands::rdb::source& in) {
  constexpr size_t log_line_bytes_max = size_t{64} << 10;
  for (std::string line; line.size() <= log_line_bytes_max;) {
    CREMA_TRY(auto bytes, in.peek());
    if (bytes.empty())
      return std::nullopt;
    auto end = bytes.find('\n');
    line += bytes.substr(0, end);
    in.consume(end == std::string_view::npos ? bytes.size() : end + 1);
    if (end == std::string_view::npos)
      continue;
    if (!line.empty() && line.back() == '\r')
      line.pop_back();
    return line;
  }
  return fail("a line is longer than 64 KiB");
}

result<bool> read_bytes(commands::rdb::source& in, uint64_t size,
                        const std::function<result<void>(std::string_view)>& take) {
  while (size > 0) {
    CREMA_TRY(auto bytes, in.peek());
    if (bytes.empty())
      return false;
    bytes = bytes.substr(0, size);
    CREMA_CHECK(take(bytes));
    in.consume(bytes.size());
    size -= bytes.size();
  }
  return true;
}

result<std::optional<command_words>> read_command(commands::rdb::source& in) {
  CREMA_TRY(auto line, read_line(in));
  if (!line)
    return std::nullopt;
  command_words words;
  if (line->empty() || line->front() == '#')
    return words;
  CREMA_TRY(auto count, length_in(*line, '*'));
  auto append = [&words](std::string_view bytes) {
    words.back() += bytes;
    return result<void>{};
  };
  while (words.size() < count) {
    CREMA_TRY(line, read_line(in));
    if (!line)
      return std::nullopt;
    CREMA_TRY(auto size, length_in(*line, '$'));
    words.emplace_back();
    CREMA_TRY(auto is_whole, read_bytes(in, size, append));
    CREMA_TRY(line, read_line(in));
    if (!is_whole || !line)
      return std::nullopt;
    if (!line->empty())
      return fail("an argument is longer than its length says");
  }
  return words;
}

bool is_in_multi_after(const command_words& command, bool was_in_multi) {
  if (command.empty())
    return was_in_multi;
  return was_in_multi ? !iequals(command[0], "exec") : iequals(command[0], "multi");
}

} // namespace crema::cli::importer
