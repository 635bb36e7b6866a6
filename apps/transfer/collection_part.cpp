#include "apps/transfer/collection_part.hpp"

#include "base/text.hpp"
#include "base/whole_number.hpp"
#include "commands/held_time.hpp"
#include "config/json_reader.hpp"
#include "config/loose_json.hpp"
#include "gateway/http/body_text.hpp"

#include <nlohmann/json.hpp>

namespace crema::cli {

namespace {

result<uint64_t> positive_field(const nlohmann::json& line, const char* name, uint64_t if_absent) {
  if (!line.contains(name))
    return if_absent;
  if (auto number = config::number_in(line, name); number > 0 && number <= INT64_MAX)
    return number;
  return fail(std::string{name} + " is not a number from 1 up");
}

result<bool> boolean_field(const nlohmann::json& line, const char* name) {
  auto found = line.find(name);
  if (found != line.end() && !found->is_boolean())
    return fail(std::string{name} + " is neither true nor false");
  return found != line.end() && *found == true;
}

} // namespace

size_t collection_part::bytes() const {
  size_t sum = 0;
  for (const auto& command : commands)
    for (const auto& word : command)
      sum += word.size();
  return sum;
}

std::map<std::string_view, uint64_t> collection_part::field_deadlines() const {
  std::map<std::string_view, uint64_t> all;
  for (size_t i = 1; i < commands.size(); ++i)
    if (auto at = deadline_set_by(commands[i]); at != 0)
      for (auto field = commands[i].begin() + 4; field != commands[i].end(); ++field)
        all[*field] = at;
  return all;
}

uint64_t collection_part::earliest_deadline() const {
  uint64_t earliest = 0;
  for (const auto& command : commands)
    if (auto at = deadline_set_by(command); at != 0 && (earliest == 0 || at < earliest))
      earliest = at;
  return earliest;
}

uint64_t deadline_set_by(const command_words& command) {
  if (command.size() < 5 || !iequals(command[0], "hpexpireat") || !iequals(command[2], "fields") ||
      command[3] != std::to_string(command.size() - 4))
    return 0;
  auto at = static_cast<uint64_t>(protocol::to_integer(command[1]).value_or(0));
  return commands::real_expiry(at) < commands::held_span ? at : 0;
}

size_t weight_of(const command_words& command) {
  constexpr size_t word_overhead_bytes = 40;
  size_t sum = 0;
  for (const auto& word : command)
    sum += word.size() + word_overhead_bytes;
  return sum;
}

void put_part(nlohmann::ordered_json& line, const collection_part& x) {
  line["type"] = x.type;
  if (x.number > 1 || !x.last)
    line["part"] = x.number;
  if (!x.last)
    line["more"] = true;
  if (x.cancelled)
    line["cancelled"] = true;
  if (x.expires_at > 0)
    line["expires_at"] = x.expires_at;
  auto& commands = line["commands"] = nlohmann::ordered_json::array();
  for (const auto& command : x.commands) {
    auto& words = commands.emplace_back();
    for (const auto& word : command)
      words.push_back(gateway::http::json_of_word(word));
  }
}

result<command_words> words_in(const nlohmann::json& list) {
  if (!list.is_array() || list.empty())
    return fail("a command is not a list of words");
  command_words words;
  for (const auto& word : list) {
    const auto* encoded = word.is_object() && word.size() == 1 ? &config::field_in(word, "base64") : nullptr;
    auto bytes = word.is_string()                             ? std::optional{word.get<std::string>()}
                 : encoded != nullptr && encoded->is_string() ? gateway::http::from_base64(encoded->get<std::string>())
                                                              : std::nullopt;
    if (!bytes)
      return fail(R"(a word of a command is neither text nor {"base64": "..."})");
    words.push_back(std::move(*bytes));
  }
  return words;
}

result<collection_part> part_in(const nlohmann::json& line) {
  collection_part x{config::text_in(line, "type")};
  CREMA_TRY(x.number, positive_field(line, "part", 1));
  CREMA_TRY(x.expires_at, positive_field(line, "expires_at", 0));
  CREMA_TRY(x.cancelled, boolean_field(line, "cancelled"));
  CREMA_TRY(auto more, boolean_field(line, "more"));
  x.last = !more;
  const auto& commands = config::field_in(line, "commands");
  // A later part may be empty: expired fields and some records of a consumer group need no command.
  if (!commands.is_array() || (commands.empty() && x.number == 1))
    return fail("commands is not a list of commands");
  for (const auto& command : commands) {
    CREMA_TRY(auto words, words_in(command));
    if (x.type.empty() || type_built_by(words) != x.type)
      return fail(config::quoted(words.front().substr(0, 64)) + " with " + std::to_string(words.size() - 1) +
                  " arguments does not build the type " + config::quoted(x.type.substr(0, 64)));
    x.commands.push_back(std::move(words));
  }
  return x;
}

std::string_view type_built_by(const command_words& command) {
  if (command.size() < 2)
    return {};
  if (deadline_set_by(command) != 0)
    return "hash";
  auto name = to_lower(command[0]);
  auto has_pairs = command.size() % 2 == 1;
  auto adds_to_group = name == "xgroup" && (iequals(command[1], "create") || iequals(command[1], "createconsumer"));
  if (name == "xadd" || name == "xsetid" || name == "xclaim" || name == "kv.xpending" || adds_to_group)
    return "stream";
  return name == "rpush"               ? "list"
         : name == "sadd"              ? "set"
         : name == "hset" && has_pairs ? "hash"
         : name == "zadd" && has_pairs ? "zset"
                                       : "";
}

size_t key_position(std::string_view name) { return iequals(name, "xgroup") ? 2 : 1; }

command_words with_key(command_words command, const std::string& key) {
  command.insert(command.begin() + static_cast<ptrdiff_t>(key_position(command.front())), key);
  return command;
}

command_words expiry_command(const std::string& key, uint64_t expires_at) {
  return expires_at == 0 ? command_words{"PERSIST", key} : command_words{"PEXPIREAT", key, std::to_string(expires_at)};
}

} // namespace crema::cli
