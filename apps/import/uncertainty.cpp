#include "apps/import/uncertainty.hpp"

#include "commands/table.hpp"

namespace crema::cli::importer {

namespace {

using commands::argument_reader;

/// Runs the command on an empty db, where only its arguments can be wrong.
result<void> check_options(const command_words& command) {
  commands::stored_keys none;
  commands::keyspace keys{none, 0, {commands::collection_support::enabled}};
  try {
    auto outcome = commands::run(command, keys);
    return outcome.what == commands::reply::kind::error ? fail(outcome.text) : result<void>{};
  } catch (const commands::request_aborted&) {
    return commands::syntax_error();
  }
}

/// The question is the same search, for one member more and with distances.
result<uncertainty> of_geo_search(std::string_view name, const command_words& command) {
  auto is_radius = name != "geosearchstore";
  ptrdiff_t first_option = !is_radius ? 3 : name == "georadius" ? 6 : 5;
  command_words question(command.begin() + (is_radius ? 0 : 1), command.begin() + first_option);
  question[0] = is_radius ? std::string{name} + "_ro" : "geosearch";
  uint64_t count = 0;
  for (argument_reader in{command, static_cast<size_t>(first_option)}; in.more();) {
    if (in.take("any"))
      return uncertainty{"COUNT with ANY, which takes the members that Redis finds first"};
    if (in.take_with_value("count")) {
      CREMA_TRY(count, commands::parse_positive(in.next()));
    } else if (in.take("store") || in.take("storedist")) {
      in.skip(is_radius ? 1 : 0);
    } else if (in.take_with_value("frommember")) {
      question.insert(question.end(), {"frommember", std::string{in.next()}});
    } else {
      question.emplace_back(in.next());
    }
  }
  if (count == 0)
    return uncertainty{};
  question.insert(question.end(), {"withdist", "count", std::to_string(std::min<uint64_t>(count + 1, INT64_MAX))});
  return uncertainty{
      "a COUNT that ends between members at the same distance", {question}, [count](const auto& replies) {
        const auto& found = replies[0].elements;
        return found.size() <= count || found[count - 1].elements.at(1).text != found[count].elements.at(1).text;
      }};
}

/// Only ALPHA with BY has no rule for elements of equal weight.
uncertainty of_sort(const command_words& command) {
  command_words patterns;
  auto is_alphabetical = false;
  for (argument_reader in{command, 2}; in.more();) {
    if (in.take_with_value("by"))
      patterns.emplace_back(in.next());
    else if (in.take("alpha"))
      is_alphabetical = true;
    else if (auto option = in.next(); iequals(option, "get") || iequals(option, "store"))
      in.skip(1);
  }
  if (patterns.size() > 1)
    return {"more than one BY"};
  if (!is_alphabetical || patterns.empty() || !patterns[0].contains('*'))
    return {};
  return {"ALPHA with BY on elements of equal weight",
          {{"SORT_RO", command[1], "ALPHA", "BY", patterns[0], "GET", patterns[0], "GET", "#"}},
          [](const auto& replies) {
            const auto& pairs = replies[0].elements;
            for (size_t i = 2; i + 1 < pairs.size(); i += 2)
              if (pairs[i].what == pairs[i - 2].what && pairs[i].text == pairs[i - 2].text &&
                  pairs[i + 1].text != pairs[i - 1].text)
                return false;
            return true;
          }};
}

/// @param key_at the two bounds follow the key.
uncertainty of_range_by_name(const command_words& command, size_t key_at) {
  if (command[key_at + 1] == "-" && command[key_at + 2] == "+")
    return {};
  const auto& key = command[key_at];
  return {"a range by name in a sorted set with different scores",
          {{"ZRANGE", key, "0", "0", "WITHSCORES"}, {"ZRANGE", key, "-1", "-1", "WITHSCORES"}},
          [](const auto& replies) {
            return replies[0].elements.empty() || replies[0].elements.at(1).text == replies[1].elements.at(1).text;
          }};
}

} // namespace

result<uncertainty> uncertainty_of(std::string_view name, const command_words& command) {
  auto is_geo = name == "geosearchstore" || name == "georadius" || name == "georadiusbymember";
  if (is_geo || name == "sort" || name == "zrangestore" || name == "zunionstore" || name == "zinterstore" ||
      name == "zdiffstore")
    CREMA_CHECK(check_options(command));
  if (is_geo)
    return of_geo_search(name, command);
  if (name == "sort")
    return of_sort(command);
  if (name == "zremrangebylex")
    return of_range_by_name(command, 1);
  if (name == "zrangestore" &&
      std::any_of(command.begin() + 5, command.end(), [](auto& x) { return iequals(x, "bylex"); }))
    return of_range_by_name(command, 2);
  // A server logs the effects of these instead.
  if (name == "spop" || name == "xautoclaim" || (name == "xclaim" && command[4] != "0"))
    return uncertainty{"a choice by chance or by the clock"};
  return uncertainty{};
}

} // namespace crema::cli::importer
