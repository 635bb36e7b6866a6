// COMMAND: what clients ask to learn which commands there are, and where their keys are.
#include "base/glob.hpp"
#include "base/work_limit.hpp"
#include "gateway/dispatch/requester.hpp"
#include "gateway/sentinel/access.hpp"

#include <algorithm>

namespace crema::gateway::resp {

namespace {

void write_words(writer& out, const std::vector<std::string_view>& words, std::string_view before = "") {
  out.set(words.size());
  for (auto word : words)
    out.simple(std::string(before).append(word));
}

void write_place(writer& out, std::string_view name, std::string_view type,
                 const std::vector<std::pair<std::string_view, int>>& values) {
  out.bulk(name);
  out.map(2);
  out.bulk("type");
  out.bulk(type);
  out.bulk("spec");
  out.map(values.size());
  for (const auto& [field, value] : values) {
    out.bulk(field);
    out.integer(value);
  }
}

void write_keys(writer& out, const commands::key_spec& x) {
  out.map(3);
  out.bulk("flags");
  write_words(out, commands::key_flag_names(x.use));
  if (x.finder != nullptr) { // Clients then use COMMAND GETKEYS.
    write_place(out, "begin_search", "unknown", {});
    return write_place(out, "find_keys", "unknown", {});
  }
  write_place(out, "begin_search", "index", {{"index", x.first}});
  if (x.counted)
    write_place(out, "find_keys", "keynum", {{"keynumidx", 0}, {"firstkey", 1}, {"keystep", x.step}});
  else
    write_place(out, "find_keys", "range", {{"lastkey", x.last}, {"keystep", x.step}, {"limit", 0}});
}

/// The first key, the last key and the step, for clients that do not read key specifications.
std::array<int, 3> legacy_key_range(const command& x) {
  if (x.keys.begin() == x.keys.end() || x.keys.begin()->is_movable())
    return {0, 0, 0};
  const auto& last = x.has(flag::movablekeys) ? *x.keys.begin() : *(x.keys.end() - 1);
  return {x.keys.begin()->first, last.last < 0 ? last.last : last.first + last.last, last.step};
}

void describe(writer& out, const command& x) {
  out.array(10);
  out.bulk(x.name);
  out.integer(x.arity);
  write_words(out, x.flag_names());
  for (auto number : legacy_key_range(x))
    out.integer(number);
  write_words(out, x.categories(), "@");
  auto tips = split(x.tips);
  out.set(tips.size());
  for (auto tip : tips)
    out.bulk(tip);
  out.set(static_cast<size_t>(x.keys.end() - x.keys.begin()));
  for (const auto& run : x.keys)
    write_keys(out, run);
  auto subcommands = subcommands_of(&x);
  out.set(subcommands.size());
  for (const auto* one : subcommands)
    describe(out, *one);
}

void document(writer& out, const command& x) {
  auto subcommands = subcommands_of(&x);
  out.bulk(x.name);
  out.map(subcommands.empty() ? 3 : 4);
  for (auto text : std::initializer_list<std::string_view>{"summary", x.summary, "since", x.since, "group", x.group})
    out.bulk(text);
  if (subcommands.empty())
    return;
  out.bulk("subcommands");
  out.map(subcommands.size());
  for (const auto* one : subcommands)
    document(out, *one);
}

/// @returns null in place of a command that the client's port does not have.
const command* if_known(const call& c, const command* x) {
  return x != nullptr && is_known_to(c.client.info, *x) && !c.env.opts().disabled.has(x->name) ? x : nullptr;
}

std::vector<const command*> known_commands(const call& c) {
  auto all = subcommands_of(nullptr);
  all.erase(std::remove_if(all.begin(), all.end(), [&c](const auto* x) { return if_known(c, x) == nullptr; }),
            all.end());
  return all;
}

// The commands named from the third argument on, or all.
std::vector<const command*> named_commands(call& c) {
  if (c.args.size() <= 2)
    return known_commands(c);
  std::vector<const command*> named;
  for (size_t i = 2; i < c.args.size(); ++i)
    named.push_back(if_known(c, find_named(c.args[i])));
  return named;
}

void command_info(call& c) {
  auto commands = named_commands(c);
  c.reply.array(commands.size());
  for (const auto* x : commands) {
    if (x != nullptr)
      describe(c.reply, *x);
    else
      c.reply.null_array();
  }
}

result<void> run_command(call& c) {
  if (c.args.size() > 1)
    return unknown_subcommand(c);
  command_info(c);
  return {};
}

void command_docs(call& c) {
  auto commands = named_commands(c);
  commands.erase(std::remove(commands.begin(), commands.end(), nullptr), commands.end());
  c.reply.map(commands.size());
  for (const auto* x : commands)
    document(c.reply, *x);
}

void command_count(call& c) { c.reply.integer(static_cast<int64_t>(known_commands(c).size())); }

result<void> command_list(call& c) {
  if (c.args.size() != 2 && (c.args.size() != 5 || !iequals(c.args[2], "filterby")))
    return syntax_error();
  auto by = c.args.size() == 5 ? to_lower(c.args[3].substr(0, 16)) : "";
  if (!by.empty() && by != "module" && by != "aclcat" && by != "pattern")
    return syntax_error();
  auto wanted = [&](const command& x, work_meter& meter) {
    if (by == "pattern")
      return protocol::glob_matches(c.args[4], x.name, meter, true);
    return by.empty() || (by == "aclcat" && x.is_in(to_lower(c.args[4].substr(0, 32))));
  };
  std::vector<std::string_view> names;
  auto select = [&](work_meter& meter) {
    for (const auto& x : every_command())
      if (if_known(c, &x) != nullptr && wanted(x, meter))
        names.push_back(x.name);
  };
  if (!within_work_limit(select))
    return fail(protocol::costly_pattern);
  c.reply.array(names.size());
  for (auto name : names)
    c.reply.bulk(name);
  return {};
}

template <bool WithFlags>
result<void> command_getkeys(call& c) {
  std::vector<std::string_view> args(c.args.begin() + 2, c.args.end());
  const auto* spec = if_known(c, find_command(args));
  if (spec == nullptr)
    return fail("ERR Invalid command specified");
  if (!spec->takes_keys())
    return fail("ERR The command has no key arguments");
  if (!spec->accepts(args.size()))
    return fail("ERR Invalid number of arguments specified for command");
  std::vector<std::pair<size_t, unsigned>> found;
  spec->for_each_key(args, [&found](size_t i, unsigned use) { found.emplace_back(i, use); });
  const auto& last = *(spec->keys.end() - 1);
  auto lacks_keys = found.empty() || (last.counted && found.back().first < static_cast<size_t>(last.first));
  if (lacks_keys && !spec->has(flag::no_mandatory_keys))
    return fail("ERR Invalid arguments specified for command");
  c.reply.array(found.size());
  for (auto [i, use] : found) {
    if (WithFlags)
      c.reply.array(2);
    c.reply.bulk(args[i]);
    if (WithFlags)
      write_words(c.reply, commands::key_flag_names(commands::actual_use(use, args)));
  }
  return {};
}

} // namespace

void add_command_commands(command_table& table) {
  using namespace commands::row_terms;
  // clang-format off
  table.add("server", "connection", {
    {"command", -1, any_time | at_exec | container, {}, run_command, "2.8.13", "Describe the commands", tip::any_order},
    {"command|count", 2, any_time | at_exec, {}, command_count, "2.8.13", "Count the commands"},
    {"command|docs", -2, any_time | at_exec, {}, command_docs, "7.0.0",
     "Get the documentation of commands [name ...]", tip::any_order},
    {"command|getkeys", -3, any_time | at_exec, {}, command_getkeys<false>, "2.8.13", "Find the keys in a command"},
    {"command|getkeysandflags", -3, any_time | at_exec, {}, command_getkeys<true>, "7.0.0",
     "Find the keys in a command, with their access flags"},
    {"command|help", 2, any_time | at_exec, {}, run_help, "5.0.0", "List the subcommands"},
    {"command|info", -2, any_time | at_exec, {}, command_info, "2.8.13",
     "Get the arity, flags and keys of commands [name ...]", tip::any_order},
    {"command|list", -2, any_time | at_exec, {}, command_list, "7.0.0",
     "List the commands [FILTERBY MODULE m | ACLCAT category | PATTERN p]", tip::any_order},
  });
  // clang-format on
}

} // namespace crema::gateway::resp
