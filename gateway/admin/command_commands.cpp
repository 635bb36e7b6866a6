// COMMAND: what clients ask to learn which commands there are, and where their keys are.
#include "gateway/resp/command_facts.hpp"
#include "gateway/resp/command_keys.hpp"
#include "gateway/resp/commands.hpp"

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

void write_keys(writer& out, const key_specification& x) {
  out.map(3);
  out.bulk("flags");
  write_words(out, x.flags);
  write_place(out, "begin_search", "index", {{"index", x.first}});
  if (x.counted)
    write_place(out, "find_keys", "keynum", {{"keynumidx", 0}, {"firstkey", 1}, {"keystep", 1}});
  else
    write_place(out, "find_keys", "range", {{"lastkey", x.last}, {"keystep", x.step}, {"limit", 0}});
}

void describe(writer& out, const command& x) {
  auto facts = facts_of(x);
  auto tips = split(facts.tips);
  auto keys = key_specifications(facts);
  auto subcommands = subcommands_of(x);
  out.array(10);
  out.bulk(x.name);
  out.integer(x.arity);
  write_words(out, split(facts.flags));
  out.integer(x.first_key);
  out.integer(x.last_key);
  out.integer(x.key_step);
  write_words(out, split(facts.categories), "@");
  out.set(tips.size());
  for (auto tip : tips)
    out.bulk(tip);
  out.set(keys.size());
  for (const auto& one : keys)
    write_keys(out, one);
  out.set(subcommands.size());
  for (const auto& one : subcommands)
    describe(out, one);
}

void document(writer& out, const command& x) {
  auto subcommands = subcommands_of(x);
  out.bulk(x.name);
  out.map(subcommands.size() > 0 ? 4 : 3);
  out.bulk("summary");
  out.bulk(x.summary);
  out.bulk("since");
  out.bulk(x.since);
  out.bulk("group");
  out.bulk(x.group);
  if (subcommands.size() == 0)
    return;
  out.bulk("subcommands");
  out.map(subcommands.size());
  for (const auto& one : subcommands)
    document(out, one);
}

// The commands named from the third argument on, or all.
std::vector<const command*> named_commands(call& c) {
  std::vector<const command*> result;
  for (size_t i = 2; i < c.args.size(); ++i)
    result.push_back(find_named(c.args[i]));
  if (c.args.size() <= 2)
    for (const auto& x : all_commands())
      result.push_back(&x);
  return result;
}

struct found_key {
  std::string_view key;
  std::vector<std::string_view> flags;
};

/// SET reads the old value only if it is asked to.
std::vector<std::string_view> flags_in(const std::vector<std::string_view>& args, const key_specification& x) {
  if (x.flags.back() != "variable_flags")
    return x.flags;
  return has_option_get(args) ? std::vector<std::string_view>{"RW", "access", "update"}
                              : std::vector<std::string_view>{"OW", "update"};
}

std::vector<found_key> find_keys(const command& spec, const std::vector<std::string_view>& args) {
  std::vector<found_key> found;
  auto place = places_of_keys(spec).begin();
  for (const auto& x : key_specifications(facts_of(spec))) {
    auto [first, end] = range_of(*place, args);
    for (auto i = first; i < end; i += place->step)
      found.push_back({args[i], flags_in(args, x)});
    ++place;
  }
  return found;
}

} // namespace

void run_command(call& c) { c.args.size() == 1 ? command_info(c) : unknown_subcommand(c); }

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

void command_docs(call& c) {
  auto commands = named_commands(c);
  commands.erase(std::remove(commands.begin(), commands.end(), nullptr), commands.end());
  c.reply.map(commands.size());
  for (const auto* x : commands)
    document(c.reply, *x);
}

void command_count(call& c) { c.reply.integer(static_cast<int64_t>(all_commands().size())); }

void command_list(call& c) {
  if (c.args.size() != 2 && (c.args.size() != 5 || !same_word(c.args[2], "filterby")))
    return syntax_error(c);
  auto by = c.args.size() == 5 ? to_lower(c.args[3].substr(0, 16)) : "";
  if (!by.empty() && by != "module" && by != "aclcat" && by != "pattern")
    return syntax_error(c);
  auto wanted = [&](const command& x) {
    if (by == "pattern")
      return glob_matches(c.args[4], x.name);
    auto categories = split(facts_of(x).categories);
    return by.empty() || (by == "aclcat" && std::any_of(categories.begin(), categories.end(),
                                                        [&](auto one) { return same_word(c.args[4], one); }));
  };
  std::vector<std::string_view> names;
  for (const auto& x : every_command())
    if (wanted(x))
      names.push_back(x.name);
  c.reply.array(names.size());
  for (auto name : names)
    c.reply.bulk(name);
}

void command_getkeys(call& c) {
  std::vector<std::string_view> args(c.args.begin() + 2, c.args.end());
  const auto* spec = find_command(args);
  if (spec == nullptr)
    return c.reply.error("ERR Invalid command specified");
  if (facts_of(*spec).keys.empty())
    return c.reply.error("ERR The command has no key arguments");
  if (!arity_fits(*spec, args.size()))
    return c.reply.error("ERR Invalid number of arguments specified for command");
  auto found = find_keys(*spec, args);
  auto with_flags = c.spec.name == "command|getkeysandflags";
  c.reply.array(found.size());
  for (const auto& x : found) {
    if (with_flags)
      c.reply.array(2);
    c.reply.bulk(x.key);
    if (with_flags)
      write_words(c.reply, x.flags);
  }
}

} // namespace crema::gateway::resp
