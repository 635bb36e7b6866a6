#include "apps/usage/help.hpp"

#include "apps/usage/option_facts.hpp"
#include "base/text.hpp"

#include <CLI/CLI.hpp>

#include <array>
#include <set>
#include <utility>

namespace crema::cli {

namespace {

constexpr size_t help_columns = 100;
constexpr size_t help_name_columns_max = 26; // A longer name gets a line of its own.

struct task_group {
  std::string_view family, title, commands;
};

/// A command that no group names is listed last.
constexpr std::array<task_group, 9> task_groups{{
    {"crema", "Run nodes", "serve node cluster"},
    {"crema", "Read and write keys", "get put set del explain"},
    {"crema", "Operate a cluster", "status ctl config tls"},
    {"crema", "Back up and move data", "backup restore dump load import"},
    {"crema", "Reuse or replace a node's data", "rebuild detach"},
    {"ctl", "Inspect the cluster", "status ready events hints ring"},
    {"ctl", "Maintain nodes and replicas", "ok-to-stop drain undrain sync-point repair"},
    {"ctl", "Change the members", "plan apply commit jobs pause resume cancel force-epoch"},
    {"ctl", "Manage buckets and users", "bucket password acl"},
}};

struct help_entry {
  std::string name, text;
};

/// Continues `line` with the words of `text`. Further lines are indented to where the text began.
std::string wrapped_after(std::string line, std::string_view text) {
  const auto indent = line.size();
  std::string lines;
  for (auto word : split(text)) {
    if (line.size() > indent && line.size() + 1 + word.size() > help_columns)
      lines += std::exchange(line, std::string(indent, ' ')) + "\n";
    line.append(line.size() > indent ? " " : "").append(word);
  }
  return lines + line + "\n";
}

std::string help_section(std::string_view title, const std::vector<help_entry>& entries, size_t name_columns = 0) {
  for (const auto& x : entries)
    if (x.name.size() <= help_name_columns_max)
      name_columns = std::max(name_columns, x.name.size());
  auto text = entries.empty() ? "" : "\n" + std::string{title} + ":\n";
  for (const auto& x : entries) {
    auto line = "  " + x.name;
    if (x.name.size() > name_columns)
      text += std::exchange(line, "") + "\n";
    line.resize(name_columns + 4, ' ');
    text += wrapped_after(line, x.text);
  }
  return text;
}

std::string command_sections(const CLI::App& family) {
  auto rest = commands_of(family);
  size_t name_columns = 0;
  for (const auto* x : rest)
    name_columns = std::max(name_columns, x->get_name().size());
  std::string text;
  std::vector<help_entry> entries;
  for (const auto& group : task_groups) {
    for (auto name : split(group.family == family.get_name() ? group.commands : ""))
      if (auto x = std::find_if(rest.begin(), rest.end(), [name](auto* y) { return y->get_name() == name; });
          x != rest.end()) {
        entries.push_back({(*x)->get_name(), (*x)->get_description()});
        rest.erase(x);
      }
    text += help_section(group.title, std::exchange(entries, {}), name_columns);
  }
  for (const auto* x : rest)
    entries.push_back({x->get_name(), x->get_description()});
  return text + help_section(text.empty() ? "Commands" : "Other commands", entries, name_columns);
}

/// Leaves out the options that the description names already.
std::string related_options(const std::set<CLI::Option*>& options, const std::string& description,
                            std::string_view separator) {
  std::set<std::string> names;
  for (const auto* x : options)
    if (!description.starts_with("With " + x->get_name() + ":"))
      names.insert(x->get_name());
  return joined({names.begin(), names.end()}, separator);
}

/// "Seconds to wait (default: 30; 1 to 3600)"
std::string text_of_option(const CLI::Option& option, const option_facts& facts) {
  constexpr size_t bound_digits_max = 9; // A larger bound only guards against overflow.
  auto text = option.get_description();
  std::vector<std::string> notes;
  auto note = [&notes](const std::string& label, const std::string& fact) {
    if (!fact.empty())
      notes.push_back(label + fact);
  };
  if (auto own = text.rfind(" (default: "); own != std::string::npos && text.back() == ')') {
    notes.push_back(text.substr(own + 2, text.size() - own - 3));
    text.erase(own);
  } else if (!facts.value.empty()) {
    note("default: ", option.get_default_str());
  }
  note("allowed: ", joined(facts.allowed));
  if (!facts.max.empty())
    note("allowed: ", facts.min + (facts.max.size() > bound_digits_max ? " or more" : " to " + facts.max));
  note("environment: ", option.get_envname());
  note("needs ", related_options(option.get_needs(), text, " and "));
  note("not with ", related_options(option.get_excludes(), text, " or "));
  return notes.empty() ? text : text + " (" + joined(notes, "; ") + ")";
}

/// Wraps the prose anew: a line that ends no sentence continues on the next one. Indented lines stay as they are.
std::string footer_section(const std::string& footer) {
  std::string text, paragraph;
  for (auto line : split_lines(footer)) {
    if (line.starts_with("Example") && !text.empty())
      text += "\n";
    if (line.empty() || line.front() == ' ') {
      text += (paragraph.empty() ? "" : wrapped_after("", std::exchange(paragraph, ""))) + std::string{line} + "\n";
      continue;
    }
    paragraph.append(paragraph.empty() ? "" : " ").append(line);
    if (line.back() == '.')
      text += wrapped_after("", std::exchange(paragraph, ""));
  }
  text += paragraph.empty() ? "" : wrapped_after("", paragraph);
  return text.empty() ? text : "\n" + text;
}

} // namespace

std::string help_of(const CLI::App& command) {
  auto usage = "Usage: " + full_name(command) + (commands_of(command).empty() ? "" : " COMMAND") + " [OPTIONS]";
  std::vector<help_entry> arguments, options;
  for (const auto* x : visible_options(command)) {
    auto facts = facts_of(*x);
    if (x->get_positional()) {
      auto name = x->get_name() + (x->get_expected_max() > 1 ? "..." : "");
      usage += x->get_required() ? " " + name : " [" + name + "]";
      arguments.push_back({x->get_name(), text_of_option(*x, facts)});
    } else if (x != command.get_help_ptr()) {
      auto names = x->get_name(false, true);
      auto name = joined(split(names, ','), ", ", [](std::string_view one) { return std::string{one}; });
      options.push_back({facts.value.empty() ? name : name + " " + facts.value, text_of_option(*x, facts)});
    }
  }
  options.push_back({"-h, --help", "Print this help"});
  return wrapped_after("", command.get_description()) + usage + "\n" + command_sections(command) +
         help_section("Arguments", arguments) + help_section("Options", options) + footer_section(command.get_footer());
}

} // namespace crema::cli
