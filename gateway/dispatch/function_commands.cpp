// FUNCTION. The libraries belong to the whole cluster (context/function_store.hpp). FCALL is in script_commands.cpp.
#include "base/glob.hpp"
#include "base/work_limit.hpp"
#include "gateway/context/function_store.hpp"
#include "gateway/dispatch/function_dump.hpp"
#include "gateway/dispatch/repeated_edits.hpp"
#include "gateway/dispatch/requester.hpp"
#include "gateway/dispatch/script_kill.hpp"
#include "gateway/dispatch/settings_edit.hpp"

namespace crema::gateway::resp {

namespace {

using commands::function_library;
using library_compiler = std::function<result<function_library>(const std::string& code)>;

/// Runs on another thread, because compiling is slow. @param is_lenient it does not fail if it has been done before.
using library_edit = std::function<result<std::string>(settings_draft&, const library_compiler&, bool is_lenient)>;

void edit_libraries(call& c, bool is_lenient, const library_edit& apply) {
  auto with = [&](bool lenient) -> settings_edit {
    return [apply, lenient, facts = c.env.opts().facts](settings_draft& settings) {
      return apply(settings, [&facts](const std::string& code) { return facts->compile_library(code); }, lenient);
    };
  };
  edit_settings(c, is_lenient ? with(true) : once_per_master(c, with(false), with(true)));
}

void remove_all_libraries(settings_draft& settings) {
  for (const auto& x : stored_libraries(settings.before))
    remove_library(settings, x.name);
}

unexpected too_many_arguments(const call& c) {
  return fail("ERR unknown subcommand or wrong number of arguments for '" + std::string{c.args[1]} +
              "'. Try FUNCTION HELP.");
}

result<void> function_load(call& c) {
  for (size_t i = 2; i + 1 < c.args.size(); ++i)
    if (!iequals(c.args[i], "replace"))
      return fail("ERR Unknown option given: " + std::string{c.args[i].substr(0, 128)});
  auto load = [code = std::string{c.args.back()}](auto& draft, const auto& compile,
                                                  bool replaces) -> result<std::string> {
    for (const auto& x : stored_libraries(draft.before))
      if (replaces && x.code == code) // Applications repeat the command at each start.
        return std::string{x.name};
    CREMA_TRY(auto library, compile(code));
    if (remove_library(draft, library.name) && !replaces)
      return fail("ERR Library '" + library.name + "' already exists");
    CREMA_CHECK(add_library(draft, library));
    return library.name;
  };
  edit_libraries(c, c.args.size() > 3, load);
  return {};
}

void function_delete(call& c) {
  auto remove = [name = std::string{c.args[2]}](auto& settings, const auto&, bool is_lenient) -> result<std::string> {
    if (!remove_library(settings, name) && !is_lenient)
      return fail("ERR Library not found");
    return "";
  };
  edit_libraries(c, false, remove);
}

result<void> function_flush(call& c) {
  if (c.args.size() > 3)
    return too_many_arguments(c);
  if (c.args.size() == 3 && !iequals(c.args[2], "sync") && !iequals(c.args[2], "async"))
    return fail("ERR FUNCTION FLUSH only supports SYNC|ASYNC option");
  edit_libraries(c, true, [](auto& settings, const auto&, bool) {
    remove_all_libraries(settings);
    return "";
  });
  return {};
}

result<void> function_restore(call& c) {
  if (c.args.size() > 4)
    return too_many_arguments(c);
  auto policy = c.args.size() == 4 ? to_lower(c.args[3]) : "append";
  if (policy != "append" && policy != "replace" && policy != "flush")
    return fail("ERR Wrong restore policy given, value should be either FLUSH, APPEND or REPLACE.");
  CREMA_TRY(auto codes, read_library_dump(c.args[2]));
  auto restore = [policy, codes = std::move(codes)](auto& settings, const auto& compile,
                                                    bool replaces) -> result<std::string> {
    if (policy == "flush")
      remove_all_libraries(settings);
    std::map<std::string, function_library> restored;
    for (const auto& code : codes) { // All old libraries go first: a function may have moved from one to another.
      CREMA_TRY(auto library, compile(code));
      auto name = library.name;
      if ((remove_library(settings, name) && !replaces) || !restored.emplace(name, std::move(library)).second)
        return fail("ERR Library " + name + " already exists");
    }
    for (const auto& [name, library] : restored)
      CREMA_CHECK(add_library(settings, library));
    return "";
  };
  edit_libraries(c, policy != "append", restore);
  return {};
}

void function_dump(call& c) { c.reply.bulk(dump_libraries(stored_libraries(*c.env.settings()))); }

void write_function(writer& out, const commands::library_function& x) {
  out.map(3);
  out.bulk("name");
  out.bulk(x.name);
  out.bulk("description");
  x.description ? out.bulk(*x.description) : out.null();
  out.bulk("flags");
  std::vector<std::string_view> flags;
  for (size_t i = 0; i < commands::script_flags.size(); ++i)
    if ((x.flags >> i & 1) != 0)
      flags.push_back(commands::script_flags[i]);
  out.set(flags.size());
  for (auto word : flags)
    out.simple(word);
}

void write_library(writer& out, const function_library& x, bool with_code) {
  out.map(with_code ? 4 : 3);
  for (auto word : std::initializer_list<std::string_view>{"library_name", x.name, "engine", "LUA", "functions"})
    out.bulk(word);
  out.array(x.functions.size());
  for (const auto& function : x.functions)
    write_function(out, function);
  if (with_code) {
    out.bulk("library_code");
    out.bulk(x.code);
  }
}

result<void> function_list(call& c) {
  auto with_code = false;
  std::optional<std::string_view> pattern;
  for (size_t i = 2; i < c.args.size(); ++i)
    if (!with_code && iequals(c.args[i], "withcode"))
      with_code = true;
    else if (pattern || !iequals(c.args[i], "libraryname"))
      return fail("ERR Unknown argument " + std::string{c.args[i].substr(0, 128)});
    else if (++i == c.args.size())
      return fail("ERR library name argument was not given");
    else
      pattern = c.args[i];
  auto all = stored_libraries(*c.env.settings());
  auto select = [&](work_meter& meter) {
    auto is_left_out = [&](const auto& x) { return !protocol::glob_matches(*pattern, x.name, meter, true); };
    all.erase(std::remove_if(all.begin(), all.end(), is_left_out), all.end());
  };
  if (pattern && !within_work_limit(select))
    return fail(protocol::costly_pattern);
  c.reply.array(all.size());
  for (const auto& x : all)
    write_library(c.reply, x, with_code);
  return {};
}

/// A function counts as running once it is busy, at any node.
commands::reply running_function(const call& c) {
  using commands::reply;
  auto running = c.env.busy.oldest_function();
  const auto* bucket = running ? c.env.view().find_bucket(running->bucket) : nullptr;
  if (bucket == nullptr || !acl::may_use_bucket(*c.client.user(), *bucket))
    return {};
  work_meter meter;
  commands::reply_items words{meter}, fields{meter};
  for (const auto& word : running->call)
    words.add(word);
  fields.add("name", reply::bulk(running->call.size() > 1 ? running->call[1] : ""));
  fields.add("command", words.take(reply::kind::array));
  fields.add("duration_ms", reply::count((c.env.steady_us() - running->began_us) / 1000));
  return fields.take(reply::kind::map);
}

void function_stats(call& c) {
  using commands::reply;
  auto all = stored_libraries(*c.env.settings());
  size_t functions = 0;
  for (const auto& x : all)
    functions += x.functions.size();
  work_meter meter;
  commands::reply_items counts{meter}, engines{meter}, stats{meter};
  counts.add("libraries_count", reply::count(all.size()));
  counts.add("functions_count", reply::count(functions));
  engines.add("LUA", counts.take(reply::kind::map));
  stats.add("running_script", running_function(c));
  stats.add("engines", engines.take(reply::kind::map));
  write_reply(c.reply, stats.take(reply::kind::map));
}

void function_kill(call& c) { kill_busy_scripts(c, true); }

} // namespace

void add_function_commands(command_table& table) {
  using namespace commands::row_terms;
  // clang-format off
  table.add("scripting", "", {
    {"function", -2, container, {}, {}, "7.0.0", "Manage the cluster's libraries of Lua functions"},
  });
  table.add("scripting", "scripting", {
    {"function|delete", 3, write | noscript | barrier, {}, function_delete, "7.0.0", "Delete a library: name",
     tip::on_all_shards},
    {"function|dump", 2, noscript | at_exec, {}, function_dump, "7.0.0", "Get all libraries as a payload for RESTORE"},
    {"function|flush", -2, write | noscript | barrier, {}, function_flush, "7.0.0", "Delete all libraries",
     tip::on_all_shards},
    {"function|help", 2, any_time | at_exec, {}, run_help, "7.0.0", "List the subcommands"},
    {"function|kill", 2, noscript | allow_busy | at_exec | served_when_drained, {}, function_kill, "7.0.0",
     "End the busy functions of all nodes, and undo their writes",
     "request_policy:all_shards response_policy:one_succeeded"},
    {"function|list", -2, noscript | at_exec, {}, function_list, "7.0.0",
     "List libraries and their functions: [LIBRARYNAME pattern] [WITHCODE]", tip::any_order},
    {"function|load", -3, write | denyoom | noscript | barrier, {}, function_load, "7.0.0",
     "Add a library: [REPLACE] code", tip::on_all_shards},
    {"function|restore", -3, write | denyoom | noscript | barrier, {}, function_restore, "7.0.0",
     "Add the libraries of a dump: payload [APPEND | REPLACE | FLUSH]", tip::on_all_shards},
    {"function|stats", 2, noscript | allow_busy | at_exec, {}, function_stats, "7.0.0",
     "Count libraries and functions, and show a busy one", tip::report_by_shard},
  });
  // clang-format on
}

} // namespace crema::gateway::resp
