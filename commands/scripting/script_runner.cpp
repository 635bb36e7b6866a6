#include "commands/scripting/script_runner.hpp"

#include "commands/script_call.hpp"
#include "commands/scripting/script_header.hpp"
#include "commands/scripting/script_interpreter.hpp"
#include "commands/table.hpp"

#include <functional>
#include <utility>

namespace crema {

using commands::arguments;
using commands::reply;
using commands::script_call;

namespace {

constexpr size_t slow_max = 10'000;

size_t hash_of(std::string_view script) { return std::hash<std::string_view>{}(script); }

} // namespace

script_runner::script_runner(limits l) : limits_(std::move(l)) {}
script_runner::~script_runner() = default;

bool script_runner::is_slow(std::string_view script) const { return has_slow() && slow_.contains(hash_of(script)); }

reply script_runner::run(const arguments& args, commands::keyspace& keys, bool runs_inline,
                         std::optional<uint64_t> scope) {
  auto [reach, read_only, denied, function] = commands::script_call_of(args.front()).value();
  if (args.size() < 3)
    return reply::error("ERR wrong number of arguments for '" + std::string{read_only ? "eval_ro" : "eval"} +
                        "' command");
  auto keys_count = commands::script_key_count(args[2], args.size());
  if (!keys_count)
    return reply::error(keys_count.error().text);
  auto header = function.empty() ? read_script_header(args[1]) : script_header{};
  if (!header.fault.empty())
    return reply::error(header.fault);
  if (read_only && header.size > 0 && header.writes)
    return reply::error("ERR Can not execute a script with write flag using *_ro command.");

  auto interpreter = std::exchange(interpreter_, nullptr); // It does not come back after a failure.
  if (!interpreter) {
    interpreter = std::make_unique<script_interpreter>(limits_, log_);
    reset_libraries(); // A paused script may bring the other interpreter back, with older variables.
  }
  if (!function.empty()) {
    function_calls_ += scope ? 1 : 0;
    interpreter->reset_library(args[1], scope.transform([this](uint64_t x) { return std::pair{x, generation_}; }));
  }
  script_keys seen{keys, read_only || !header.writes, is_client_command_, ask_node_};
  seen.deny(std::move(denied));
  if (header.allows_oom)
    seen.allow_oom();
  if (reach != script_call::reach::all || runs_inline)
    seen.refuse_all_keys();
  if (reach == script_call::reach::declared)
    seen.allow_only({args.begin() + 3, args.begin() + 3 + static_cast<std::ptrdiff_t>(*keys_count)});
  reply result;
  try {
    result = interpreter->run(args, header.size, *keys_count, function, seen, runs_inline);
  } catch (const std::exception&) {
    throw;
  } catch (
      ...) { // The keys have interrupted the run. That is common, and a new interpreter compiles all scripts again.
    interpreter->recover();
    if (!interpreter->worn())
      interpreter_ = std::move(interpreter);
    throw;
  }
  if (runs_inline && (interpreter->why_stopped() == script_watch::cause::instructions || seen.wanted_all_keys())) {
    if (slow_.size() >= slow_max)
      slow_.clear();
    slow_.insert(hash_of(args[1]));
    throw too_long{};
  }
  if (runs_inline && interpreter->why_stopped() == script_watch::cause::time)
    throw too_long{}; // Not known to be slow by that: a clock counts what others do meanwhile.
  if (!interpreter->stopped())
    result = seen.keep(std::move(result));
  if (!interpreter->worn())
    interpreter_ = std::move(interpreter);
  return result;
}

std::string fault_in_lua(const std::string& script) {
  auto header = read_script_header(script);
  if (!header.fault.empty())
    return header.fault;
  script_limits limits;
  limits.time_max = std::chrono::milliseconds{50}; // The caller's thread serves other clients too.
  script_log nobody;
  script_interpreter compiler{limits, nobody, false};
  auto fault = compiler.fault_of(script, header.size, false);
  return compiler.why_stopped() == script_watch::cause::time ? "" : fault; // EVAL has more time to find out.
}

result<commands::function_library> compile_library(const std::string& code) {
  if (code.size() > commands::function_library::bytes_max)
    return fail(commands::function_library::too_large);
  CREMA_TRY(auto name, read_library_name(code));
  script_limits limits;
  limits.time_max = std::chrono::milliseconds{500};
  script_log nobody;
  script_interpreter loader{limits, nobody};
  auto functions = loader.functions_of(code);
  if (loader.why_stopped() == script_watch::cause::time)
    return fail("ERR Error registering functions: ERR FUNCTION LOAD timeout");
  return functions.transform([&](auto& all) { return commands::function_library{name, code, std::move(all)}; });
}

} // namespace crema
