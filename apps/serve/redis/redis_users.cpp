#include "apps/serve/redis/redis_users.hpp"

#include "apps/serve/redis/directive_values.hpp"
#include "base/saved_text.hpp"
#include "config/json_reader.hpp"
#include "gateway/acl/acl_file.hpp"
#include "storage/files.hpp"

#include <fmt/format.h>

#include <iterator>
#include <sstream>

namespace crema::cli::serving {

namespace {

/// An ACL file has no quotes, so a password can contain them.
std::vector<std::string> words_without_quoting(std::string_view line) {
  std::istringstream in{std::string{line}};
  return {std::istream_iterator<std::string>{in}, {}};
}

result<std::vector<directive>> lines_of_aclfile(const directive& aclfile, const std::string& path) {
  auto file = storage::read_file(path);
  if (!file.bytes)
    return aclfile.wrong(file.what.ok() ? path + " does not exist" : file.what.error);
  std::vector<directive> lines;
  auto saved = content_lines(*file.bytes);
  if (!saved)
    return aclfile.wrong(path + " " + saved.error().text);
  for (auto [number, line] : *saved) {
    auto place = fmt::format("{}:{}", path, number);
    auto words = words_without_quoting(line);
    if (words.empty() || words.front() != "user")
      return fail(place + ": a line of an ACL file begins with `user`");
    lines.push_back({"user", {words.begin() + 1, words.end()}, place + ": user"});
  }
  return lines;
}

} // namespace

result<void> read_redis_users(std::vector<directive> lines, const directive* aclfile, redis_settings& out) {
  CREMA_TRY(auto file, aclfile != nullptr ? text_value(*aclfile) : "");
  if (aclfile != nullptr && !file.empty()) {
    if (!lines.empty())
      return lines.front().wrong("there is also an aclfile (allowed: one of the two)");
    out.acl_file = out.path_of(file);
    CREMA_TRY(lines, lines_of_aclfile(*aclfile, out.acl_file));
  }
  for (auto& line : lines) {
    if (line.values.size() == 1) // --user "NAME RULES"
      line.values = words_without_quoting(line.values.front());
    if (line.values.empty() || !gateway::acl::is_user_name(line.values.front()))
      return line.wrong("needs a name without spaces");
    if (out.users.stored.contains(line.values.front()))
      return line.wrong(config::quoted(line.values.front()) + " is defined twice");
    if (auto added = out.users.add(line.values, out.all_channels, {}); !added)
      return line.wrong(added.error().text);
    out.user_rules += line_with_words(line.values) + (out.all_channels ? " allchannels\n" : "\n");
  }
  return {};
}

} // namespace crema::cli::serving
