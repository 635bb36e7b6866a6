#include "gateway/dispatch/action_text.hpp"

#include "base/text.hpp"
#include "protocol/health/event_list.hpp"

namespace crema::gateway::resp {

namespace {

/// Returns the text that stands for the argument at this position.
using argument_filter = std::string_view (*)(const argument_views& args, size_t i);

constexpr std::string_view hidden_argument = "(hidden)";

bool is_listed_word(std::string_view word, std::string_view list) {
  auto words = split(list);
  return std::any_of(words.begin(), words.end(), [word](auto x) { return iequals(word, x); });
}

std::string_view show_argument(const argument_views& args, size_t i) { return args[i]; }

/// A word that is no rule may be a password without its sign.
std::string_view show_acl_rule(const argument_views& args, size_t i) {
  auto is_known = i == 2 || args[i].find_first_of("+-~%&(") == 0 || args[i].starts_with("bucket:") ||
                  is_listed_word(args[i], "on off nopass reset resetpass allkeys resetkeys allchannels resetchannels "
                                          "allcommands nocommands allbuckets resetbuckets clearselectors");
  return is_known && args[i].find_first_of("><#!") == std::string_view::npos ? args[i] : hidden_argument;
}

std::string_view show_setting(const argument_views& args, size_t i) {
  auto name = i % 2 == 1 ? to_lower(args[i - 1].substr(0, 64)) : "";
  return !name.contains("pass") && !name.contains("auth") ? args[i] : hidden_argument;
}

std::string_view show_first_name(const argument_views& args, size_t i) { return i < 4 ? args[i] : hidden_argument; }

std::string_view show_option(const argument_views& args, size_t i) {
  return is_listed_word(args[i], "drop flush append replace") ? args[i] : hidden_argument;
}

/// The first line of a library has its name.
std::string_view show_library(const argument_views& args, size_t i) {
  return args[i].starts_with("#!") ? args[i].substr(0, args[i].find('\n')) : show_option(args, i);
}

struct action_row {
  std::string_view names;
  protocol::event_kind kind;
  argument_filter show = show_argument;
  std::string_view verbs{}; ///< Not empty: the first argument must be one of them.
  size_t size_min = 0;
};

/// The ring manager records KV.TOPOLOGY COMMIT, because only it knows the plan.
const std::vector<action_row>& action_rows_of(const command& spec) {
  using kind = protocol::event_kind;
  static constexpr action_row rows[] = {
      {"flushall flushdb", kind::flush},
      {"kv.topology", kind::topology, show_argument, "cancel pause resume"},
      {"kv.topology", kind::topology, show_argument, "force", 4}, // Without an epoch it only shows the plan.
      {"kv.topology", kind::node, show_argument, "drain undrain"},
      {"shutdown", kind::node},
      {"kv.repair", kind::repair, show_argument, "start pause resume cancel"},
      {"acl|setuser", kind::user, show_acl_rule},
      {"acl|deluser acl|load", kind::user},
      {"kv.acl", kind::user, show_option},
      {"config|set", kind::config, show_setting},
      {"sentinel|set", kind::config, show_first_name},
      {"sentinel|config", kind::config, show_first_name, "set"},
      {"sentinel|monitor sentinel|remove sentinel|reset", kind::config},
      {"sentinel|failover", kind::failover},
      {"function|load", kind::function, show_library},
      {"function|restore", kind::function, show_option},
      {"function|delete function|flush function|kill script|flush script|kill", kind::function},
      {"client|kill client|pause client|unpause client|unblock", kind::client},
      {"monitor config|resetstat slowlog|reset latency|reset kv.trace|reset", kind::diagnostics},
      {"acl|log", kind::diagnostics, show_argument, "reset"},
  };
  static const auto by_number = [] {
    std::vector<std::vector<action_row>> all(every_command().size());
    for (const auto& row : rows)
      for (auto name : split(row.names))
        all[find_named(name)->number].push_back(row);
    return all;
  }();
  return by_number[spec.number];
}

} // namespace

std::optional<protocol::event> describe_action(const command& spec, const argument_views& args) {
  constexpr auto bytes_max = protocol::event_list::text_bytes_max;
  for (const auto& row : action_rows_of(spec)) {
    size_t first = spec.is_subcommand() ? 2 : 1;
    if (args.size() < row.size_min ||
        (!row.verbs.empty() && (args.size() <= first || !is_listed_word(args[first], row.verbs))))
      continue;
    auto text = to_upper(spec.name);
    std::replace(text.begin(), text.end(), '|', ' ');
    for (auto i = first; i < args.size() && text.size() <= bytes_max; ++i) {
      auto shown = row.show(args, i).substr(0, bytes_max);
      shown = shown.substr(0, shown.find_last_not_of('\n') + 1);
      text.append(" ").append(shown.empty() ? "\"\"" : shown);
    }
    return protocol::event{row.kind, std::move(text)};
  }
  return std::nullopt;
}

} // namespace crema::gateway::resp
