// libFuzzer: no call of a library function, whatever its arguments, crashes a node or escapes the limits of scripts.
// The input chooses functions and arguments. The list of functions comes from the interpreter, so none is left out.
#include "commands/scripting/script_runner.hpp"

#include <array>
#include <cstdlib>
#include <string>

namespace crema::script_fuzz {
namespace {

commands::reply run(const commands::arguments& args) {
  static script_runner runner{{10'000'000, size_t{8} << 20, std::chrono::milliseconds{100}}};
  commands::stored_keys stored;
  commands::keyspace keys{stored, 1'700'000'000'000};
  return runner.run(args, keys);
}

std::vector<commands::reply> library_functions() {
  auto names = run({"eval", R"(
    local names = {}
    for name, x in pairs(_G) do
      if type(x) == 'function' then names[#names + 1] = name end
      if type(x) == 'table' and name ~= '_G' then
        for field, f in pairs(x) do
          if type(f) == 'function' then names[#names + 1] = name .. '.' .. field end
        end
      end
    end
    table.sort(names)
    return names)",
                    "0"})
                   .items;
  if (names.size() < 80)
    std::abort();
  return names;
}

constexpr std::array values{"nil",
                            "true",
                            "0",
                            "1",
                            "-1",
                            "2",
                            "0.5",
                            "255",
                            "65535",
                            "2^31 - 1",
                            "2^31",
                            "-2^31",
                            "2^32",
                            "2^53",
                            "-2^63",
                            "1e308",
                            "1/0",
                            "0/0",
                            "''",
                            "'%'",
                            "'(.-)%1'",
                            "'%b()'",
                            "'%99d%q%s'",
                            "'>!4i3Bc0sd'",
                            "('\\145'):rep(5000)",
                            "'\\223\\255\\255\\255\\255\\1'",
                            "'get'",
                            "'setrange'",
                            "('a'):rep(70000)",
                            "('['):rep(5000)",
                            "{}",
                            "{1, 'a', 3}",
                            "{[2^30] = 1}",
                            "{a = {b = {}}}",
                            "{err = 1, ok = {}}",
                            "cycle",
                            "cjson.null",
                            "_G",
                            "string",
                            "tostring",
                            "function() return true end",
                            "function(...) return ... end",
                            "function() while true do end end",
                            "coroutine.create(error)",
                            "setmetatable({}, {__index = function() return 1 end})",
                            "last"};

class input {
public:
  explicit input(std::string_view bytes) : rest_(bytes) {}
  bool empty() const { return rest_.empty(); }
  std::string_view take(size_t count) {
    auto taken = rest_.substr(0, count);
    rest_.remove_prefix(taken.size());
    return taken;
  }
  size_t below(size_t limit) { return empty() ? 0 : static_cast<uint8_t>(take(1).front()) % limit; }

private:
  std::string_view rest_;
};

/// Each call can use the result of the one before. Texts of the input are passed in ARGV.
commands::arguments script_from(input in) {
  static const auto functions = library_functions();
  commands::arguments args{"eval", "", "0"};
  std::string source = "local cycle, last = {}; cycle[1] = cycle\n";
  for (int calls = 0; calls < 4 && !in.empty(); ++calls) {
    source += "last = select(2, pcall(" + functions[in.below(functions.size())].text;
    for (auto count = in.below(6); count > 0; --count) {
      if (auto choice = in.below(64); choice < values.size()) {
        source += std::string{", "} + values[choice];
      } else {
        args.emplace_back(in.take(in.below(256)));
        source += ", ARGV[" + std::to_string(args.size() - 3) + "]";
      }
    }
    source += "))\n";
  }
  args[1] = source + "return last";
  return args;
}

} // namespace
} // namespace crema::script_fuzz

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using namespace crema::script_fuzz;
  auto reply = run(script_from(input{{reinterpret_cast<const char*>(data), size}}));
  if (reply.text.starts_with("ERR Error compiling script") ||
      run({"eval", "return bit.tohex(255, 2)", "0"}).text != "ff")
    std::abort(); // The generator is wrong, or the script has damaged the interpreter for later ones.
  return 0;
}
