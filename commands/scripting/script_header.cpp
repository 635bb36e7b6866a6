#include "commands/scripting/script_header.hpp"

#include "base/text.hpp"
#include "commands/function_library.hpp"

#include <sstream>

namespace crema {

namespace {

/// Removes the quotes of name="x" or 'name=x'.
std::string unquoted(std::string word) {
  auto first = word.find_first_of("\"'");
  if (first != std::string::npos && first + 1 < word.size() && word.back() == word[first])
    word.erase(first, 1).pop_back();
  return word;
}

std::string read_flags(const std::string& list, script_header& header) {
  const auto& flags = commands::script_flags;
  std::istringstream in{list};
  for (std::string flag; std::getline(in, flag, ',');) {
    if (!contains(flags, flag))
      return "ERR Unexpected flag in script shebang: " + flag;
    header.writes = header.writes && flag != flags.front();
    header.allows_oom = header.allows_oom || flag == flags[1];
  }
  return {};
}

} // namespace

script_header read_script_header(const std::string& script) {
  script_header header;
  if (!script.starts_with("#!"))
    return header;
  header.size = script.find('\n');
  if (header.size == std::string::npos) {
    header.fault = "ERR Invalid script shebang";
    return header;
  }
  std::istringstream words{script.substr(0, header.size)};
  std::string word;
  words >> word;
  if (word != "#!lua")
    header.fault = "ERR Unexpected engine in script shebang: " + word;
  while (header.fault.empty() && words >> word)
    header.fault =
        word.starts_with("flags=") ? read_flags(word.substr(6), header) : "ERR Unknown lua shebang option: " + word;
  return header;
}

result<std::string> read_library_name(const std::string& code) {
  if (!code.starts_with("#!"))
    return fail("ERR Missing library metadata");
  if (!code.contains('\n'))
    return fail("ERR Invalid library metadata");
  std::istringstream words{code.substr(0, code.find('\n'))};
  std::string engine;
  words >> engine;
  std::optional<std::string> name;
  for (std::string word; words >> word;) {
    word = unquoted(std::move(word));
    if (!iequals(word.substr(0, 5), "name="))
      return fail("ERR Invalid metadata value given: " + word);
    if (name)
      return fail("ERR Invalid metadata value, name argument was given multiple times");
    name = word.substr(5);
  }
  if (!name)
    return fail("ERR Library name was not given");
  if (!is_function_name(*name))
    return fail(std::string{"ERR "} + bad_function_name);
  if (!iequals(engine, "#!lua"))
    return fail("ERR Engine '" + engine.substr(2) + "' not found");
  return *name;
}

bool is_function_name(std::string_view name) {
  return !name.empty() &&
         all_of(name, [](char c) { return to_lower(c) != to_upper(c) || (c >= '0' && c <= '9') || c == '_'; });
}

} // namespace crema
