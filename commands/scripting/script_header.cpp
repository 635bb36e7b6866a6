#include "commands/scripting/script_header.hpp"

#include <algorithm>
#include <array>
#include <sstream>

namespace crema {

namespace {

constexpr std::array flags{"no-writes", "allow-oom", "allow-stale", "no-cluster", "allow-cross-slot-keys"};

std::string read_flags(const std::string& list, script_header& header) {
  std::istringstream in{list};
  for (std::string flag; std::getline(in, flag, ',');) {
    if (std::find(flags.begin(), flags.end(), flag) == flags.end())
      return "ERR Unexpected flag in script shebang: " + flag;
    header.writes = header.writes && flag != flags.front();
  }
  return {};
}

} // namespace

script_header read_script_header(const std::string& script) {
  script_header header;
  if (script.rfind("#!", 0) != 0)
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
        word.rfind("flags=", 0) == 0 ? read_flags(word.substr(6), header) : "ERR Unknown lua shebang option: " + word;
  return header;
}

} // namespace crema
