#include "commands/convergence.hpp"

namespace crema::commands {

namespace {

bool replaces_key(const command_spec& spec, const handler& run) {
  return run.as_put != nullptr || spec.has(flag::puts_pairs | flag::removes | flag::checks_absence);
}

/// The options of ZADD, some of which GEOADD has too.
struct member_options {
  std::string_view condition{};
  score_bound bound = score_bound::none;
  bool increments = false;

  bool take_from(argument_reader& in) {
    for (std::string_view word : {"nx", "xx"})
      if (in.take(word)) {
        condition = word;
        return true;
      }
    for (auto [word, meaning] : {std::pair{"gt", score_bound::at_least}, {"lt", score_bound::at_most}})
      if (in.take(word)) {
        bound = meaning;
        return true;
      }
    if (in.take("incr"))
      return increments = true;
    return in.take("ch");
  }
};

/// @param in is behind the key.
member_options take_member_options(const convergence& column, argument_reader& in) {
  member_options options;
  while (column.has_options && options.take_from(in)) {
  }
  return options;
}

} // namespace

std::string convergent_limit::refusal() const {
  return "TOOBIG a collection in a crdt bucket holds at most " + std::to_string(members) + " members and " +
         std::to_string(bytes) + " bytes: " + advice;
}

bool can_converge(const command_spec& spec, const handler& run) {
  if (spec.has(flag::readonly))
    return spec.takes_keys() && spec.group != "list" && spec.group != "stream";
  return spec.converges.what != effect::unstated || spec.has(flag::expiry_only) || replaces_key(spec, run);
}

void key_access::append(key_access next) {
  // A deadline in the past removes the key, and a later write creates it anew.
  if (next.what == effect::replaces || (what == effect::expires && next.writes() && next.what != effect::expires))
    what = effect::replaces;
  else if (next.what == effect::expires && what != effect::replaces)
    what = effect::expires;
  needs_all = needs_all || next.needs_all;
  needs_string = needs_string || next.needs_string;
  needs_size = needs_size || next.needs_size;
  if (!elements)
    elements = std::move(next.elements);
  else if (next.elements)
    elements->insert(elements->end(), next.elements->begin(), next.elements->end());
  if (members.empty())
    members = std::move(next.members);
  else
    members.insert(members.end(), next.members.begin(), next.members.end());
}

key_access access_of(const data_command& command, argument_reader in) {
  const auto& column = command.converges;
  if (column.what == effect::unstated) {
    if (auto parse = command.run.as_put) {
      in.skip(2);
      return {effect::replaces, false, parse(in, 0).value_or(put_options{}).returns_old};
    }
    if (replaces_key(command, command.run))
      return {effect::replaces};
    if (command.has(flag::expiry_only))
      return {effect::expires};
    return {effect::reads, !command.has(flag::returns_values | flag::metadata_only), command.has(flag::returns_values),
            command.has(flag::metadata_only)};
  }
  key_access access{column.what, column.needs == key_part::everything, column.needs == key_part::string,
                    column.needs == key_part::size};
  if (column.what == effect::merges) {
    access.needs_string = false;
    auto& elements = access.elements.emplace();
    for (in.skip(2); command.takes_one_key() && in.more();)
      elements.push_back(in.next());
  }
  if (column.needs != key_part::members)
    return access;
  in.skip(2);
  auto options = take_member_options(column, in);
  if (options.increments)
    access.what = effect::adds;
  access.bound = options.bound;
  for (auto scores = in; access.bound != score_bound::none && scores.more(); scores.skip(column.step - 1U))
    access.scores.push_back(scores.next());
  for (in.skip(column.offset); in.more(); in.skip(column.step - 1U))
    access.members.push_back(in.next());
  return access;
}

/// A call that does not parse is left to its handler, which reports the error.
std::string refused_option(const data_command& command, const argument_views& args) {
  if (command.run.as_put != nullptr || (command.has(flag::puts_pairs) && command.keys.begin()->counted)) {
    auto parsed = command.run.as_put != nullptr ? command.run.as_put({args, 2}, 0) : parse_counted_pairs({args, 1}, 0);
    auto options = parsed.value_or(put_options{});
    options.keeps_expiry = options.returns_old = false;
    return std::string{options.conditional_option()};
  }
  if (command.has(flag::removes) && command.takes_one_key() && args.size() > 2)
    return "a condition";
  if (command.has(flag::reads_by_pattern) && sorts_by_pattern(args))
    return "BY or GET";
  if (command.converges.what == effect::reads && command.has(flag::write)) {
    size_t keys = 0;
    command.for_each_key(args, [&keys](size_t /*at*/, unsigned /*use*/) { ++keys; });
    return keys > 1 ? "STORE" : "";
  }
  argument_reader in{args, 2};
  auto options = take_member_options(command.converges, in);
  return options.increments && options.bound != score_bound::none ? "INCR and GT or LT" : to_upper(options.condition);
}

} // namespace crema::commands
