#include "apps/dump/record.hpp"

#include "commands/table.hpp"
#include "config/json_reader.hpp"
#include "config/json_size.hpp"
#include "config/json_text.hpp"
#include "gateway/http/body_text.hpp"
#include "gateway/wire/parser.hpp"

#include <nlohmann/json.hpp>

#include <algorithm>

namespace crema::cli {

namespace {

using gateway::http::get_bytes;
using gateway::http::put_bytes;
using nlohmann::json;
using nlohmann::ordered_json;

constexpr const char* allowed_json =
    R"( (allowed: {"bucket": "B", "key": "K", "value": "V", "ttl_ms": 1000}, without bucket and ttl_ms if you like; )"
    R"("expires_at" in milliseconds since 1970; )"
    R"("key_base64", "value_base64"; "siblings": [{"value": "V"}, ...] in place of a value; )"
    R"(for a collection "type": "set", "commands": [["sadd", "M"]], and "part": 1, "more": true if it has parts))";
constexpr const char* allowed_commands =
    " (allowed: SET key value [EX seconds | PX milliseconds | EXAT seconds | PXAT "
    "milliseconds], SETEX, PSETEX, SELECT; a collection between DEL and PERSIST or PEXPIREAT; "
    R"(or lines of JSON: {"key": "K", "value": "V"}))";

void put_value(ordered_json& object, const stored_value& x) {
  put_bytes(object, "value", x.value);
  if (x.ttl_ms > 0)
    object["ttl_ms"] = x.ttl_ms;
  if (x.expires_at > 0)
    object["expires_at"] = x.expires_at;
}

/// A field that is not known may be a misspelt one: "ttl" would make a value that never expires.
std::string unknown_field(const json& object, const std::vector<std::string>& known) {
  for (const auto& [name, value] : object.items())
    if (!contains(known, name))
      return "unknown field " + config::quoted(name);
  return "";
}

/// @returns what is wrong, or "".
std::string get_value(const json& object, stored_value& x) {
  auto value = get_bytes(object, "value");
  if (!value)
    return "no value, two of them, or one that is not text or base64";
  x.value = std::move(*value);
  for (auto [name, number] : {std::pair{"ttl_ms", &x.ttl_ms}, {"expires_at", &x.expires_at}}) {
    auto given = object.find(name);
    *number = given != object.end() && given->is_number_unsigned() ? given->get<uint64_t>() : 0;
    if (given != object.end() && *number == 0)
      return std::string{name} + " is no number from 1 up";
  }
  return x.ttl_ms > 0 && x.expires_at > 0 ? "both ttl_ms and expires_at" : "";
}

std::string get_siblings(const json& list, std::vector<stored_value>& values) {
  if (!list.is_array() || list.empty())
    return "siblings is no list of values";
  for (const auto& sibling : list) {
    if (!sibling.is_object())
      return "a sibling is no object";
    auto wrong = unknown_field(sibling, {"value", "value_base64", "ttl_ms", "expires_at"});
    if (wrong.empty())
      wrong = get_value(sibling, values.emplace_back());
    if (!wrong.empty())
      return "a sibling has " + wrong;
  }
  return "";
}

/// @returns what is wrong, or "".
std::string read(const json& line, record& x) {
  auto siblings = line.find("siblings");
  auto is_collection = line.contains("commands");
  if (line.contains("complete_until")) {
    x.what = record::kind::checkpoint;
    return unknown_field(line, {"complete_until"});
  }
  for (auto [name, what] : {std::pair{"gone", record::kind::gone}, {"flush", record::kind::flush}})
    if (auto flag = line.find(name); flag != line.end() && *flag == true)
      x.what = what;
  auto wrong =
      x.what == record::kind::flush  ? unknown_field(line, {"bucket", "flush"})
      : x.what == record::kind::gone ? unknown_field(line, {"bucket", "key", "key_base64", "gone"})
      : is_collection ? unknown_field(line, {"bucket", "key", "key_base64", "type", "part", "more", "cancelled",
                                             "expires_at", "commands"})
      : siblings == line.end()
          ? unknown_field(line, {"bucket", "key", "key_base64", "value", "value_base64", "ttl_ms", "expires_at"})
          : unknown_field(line, {"bucket", "key", "key_base64", "siblings"});
  if (!wrong.empty())
    return wrong;
  if (auto bucket = line.find("bucket"); bucket != line.end()) {
    if (!bucket->is_string() && !bucket->is_number_unsigned())
      return "bucket is no name or db";
    x.bucket = bucket->is_string() ? bucket->get<std::string>() : std::to_string(bucket->get<uint64_t>());
  }
  if (x.what == record::kind::flush)
    return "";
  auto key = get_bytes(line, "key");
  if (!key || key->empty())
    return "no key, two of them, or one that is not text or base64";
  x.key = std::move(*key);
  if (x.what == record::kind::gone)
    return "";
  if (is_collection) {
    auto part = part_in(line);
    if (!part)
      return part.error().text;
    x.part = std::move(*part);
    return "";
  }
  return siblings == line.end() ? get_value(line, x.values.emplace_back()) : get_siblings(*siblings, x.values);
}

/// Without "line 1": it is the line's own.
std::string syntax_error(const std::vector<config::problem>& problems) {
  constexpr size_t bytes_max = 200; // The parser repeats what it has read.
  if (problems.empty())
    return "no JSON object";
  const auto& first = problems.front();
  auto why = first.path.empty() ? first.what : first.path + " " + first.what;
  if (why.starts_with("line 1, "))
    why.erase(0, 8);
  return why.size() <= bytes_max ? why : why.substr(0, bytes_max) + "...";
}

} // namespace

result<std::vector<stored_value>> values_in_reply(resp_reply& told) {
  auto& fields = told.elements;
  if (fields.size() != 3 || fields[1].elements.empty() || fields[1].elements.size() != fields[2].elements.size())
    return fail("the reply to KV.VERSION cannot be read: the node is of another release");
  std::vector<stored_value> values;
  values.reserve(fields[1].elements.size());
  for (size_t i = 0; i < fields[1].elements.size(); ++i)
    values.push_back({std::move(fields[1].elements[i].text), 0,
                      static_cast<uint64_t>(std::max<int64_t>(fields[2].elements[i].integer, 0))});
  return values;
}

std::string to_json(const record& x) {
  ordered_json line;
  if (!x.bucket.empty())
    line["bucket"] = x.bucket;
  if (!x.key.empty())
    put_bytes(line, "key", x.key);
  if (x.what == record::kind::checkpoint)
    line["complete_until"] = x.complete_ms;
  else if (x.what != record::kind::state)
    line[x.what == record::kind::gone ? "gone" : "flush"] = true;
  else if (x.part)
    put_part(line, *x.part);
  else if (x.values.size() == 1)
    put_value(line, x.values.front());
  else
    for (const auto& value : x.values)
      put_value(line["siblings"].emplace_back(), value);
  return exact_json_text(line) + "\n";
}

std::variant<record, std::string> from_json(std::string_view line) {
  // A stream entry can have as many words as a command, and a word in base64 is two values. Others may precede it.
  constexpr size_t values_max = 3 * gateway::resp::arguments_max;
  if (!json_fits(line, SIZE_MAX, values_max)) // read_json() limits the depth.
    return "the line has more than " + std::to_string(values_max) + " JSON values" + allowed_json;
  std::vector<config::problem> problems;
  auto tree = config::read_json(line, problems);
  record x;
  auto wrong = !tree || !tree->is_object() || !problems.empty() ? syntax_error(problems) : read(*tree, x);
  if (!wrong.empty())
    return wrong + allowed_json;
  return x;
}

command_words set_command(const record& x, const stored_value& value) {
  command_words words{"SET", x.key, value.value};
  if (value.ttl_ms > 0)
    words.insert(words.end(), {"PX", std::to_string(value.ttl_ms)});
  else if (value.expires_at > 0)
    words.insert(words.end(), {"PXAT", std::to_string(value.expires_at)});
  return words;
}

std::variant<record, std::string> from_command(const std::vector<std::string_view>& words) {
  const auto* command = commands::data_commands().find(words[0]);
  if (command == nullptr || command->run.as_put == nullptr || !command->accepts(words.size()))
    return "cannot load " + config::quoted(std::string{words[0]}) + " with " + std::to_string(words.size() - 1) +
           " arguments" + allowed_commands;
  auto options = command->run.as_put({words, 2}, 0);
  if (!options)
    return options.error().text + allowed_commands;
  if (auto option = options->conditional_option(); !option.empty())
    return "SET with " + config::quoted(std::string{option}) + allowed_commands;
  record x;
  x.key = words[1];
  x.values.push_back({std::string{options->value}, options->lives.ttl_ms, options->lives.expires_at});
  return x;
}

} // namespace crema::cli
