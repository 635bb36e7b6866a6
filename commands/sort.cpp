// SORT and SORT_RO.
#include "commands/collections/hash_fields.hpp"
#include "commands/collections/sorted_set.hpp"
#include "commands/key_uses.hpp"
#include "commands/table.hpp"

#include <cmath>

namespace crema::commands {

namespace {

struct sort_options {
  bool descending = false, alphabetical = false;
  int64_t offset = 0, limit = -1;
  std::optional<std::string_view> by;
  std::vector<std::string_view> gets;
  size_t store_at = 0; ///< The position of the destination key; 0: there is none.

  static result<sort_options> parse(argument_reader in) {
    sort_options options;
    while (in.more()) {
      if (auto is_descending = in.take("desc"); is_descending || in.take("asc")) {
        options.descending = is_descending;
      } else if (in.take("alpha")) {
        options.alphabetical = true;
      } else if (in.take_with_value("limit", 2)) {
        CREMA_TRY(options.offset, parse_integer(in.next()));
        CREMA_TRY(options.limit, parse_integer(in.next()));
      } else if (iequals(in.command(), "sort") && in.take_with_value("store")) {
        options.store_at = in.position();
        in.skip(1);
      } else if (in.take_with_value("by")) {
        options.by = in.next();
      } else if (in.take_with_value("get")) {
        options.gets.push_back(in.next());
      } else {
        return syntax_error();
      }
    }
    return options;
  }

  bool sorts() const { return !by || by->contains('*'); }

  rank_range window(uint64_t size) const {
    auto first = std::min(static_cast<uint64_t>(std::max<int64_t>(offset, 0)), size);
    return {first, first + std::min(size - first, static_cast<uint64_t>(limit))}; // A negative limit is none.
  }
};

std::pair<size_t, size_t> find_sort_destination(argument_reader in) {
  auto at = sort_options::parse(in).value_or(sort_options{}).store_at;
  return {at, at > 0 ? at + 1 : 0};
}

/// The value that a pattern of BY or GET names: "#", "prefix*suffix" or "prefix*suffix->field".
std::optional<std::string> look_up_pattern(keyspace& keys, std::string_view pattern, const std::string& element) {
  keys.meter().charge(30 + pattern.size() / 2 + element.size() / 4);
  auto star = pattern.find('*');
  if (star == std::string_view::npos)
    return pattern == "#" ? std::optional{element} : std::nullopt;
  auto arrow = pattern.find("->", star);
  auto has_field = arrow != std::string_view::npos && arrow + 2 < pattern.size();
  auto key = std::string{pattern.substr(0, has_field ? arrow : pattern.size())}.replace(star, 1, element);
  if (key.empty() || key.size() > key_bytes_max)
    return std::nullopt;
  std::optional<std::string> value;
  if (!has_field) {
    if (const auto* found = keys.find_string(key).value_or(nullptr))
      value = found->value;
  } else if (auto hash = collection::open(keys, key, value_type::hash)) {
    value = find_field(*hash, pattern.substr(arrow + 2));
  }
  if (auto* uses = keys.options().uses; uses != nullptr && value) { // For eviction, this counts as a GET.
    arguments get{"get", std::move(key)};
    static const auto* const command = data_commands().find_for(get);
    uses->on_command(*command, get, keys);
  }
  return value;
}

struct sorted_element {
  std::string element;
  double score = 0;
  std::optional<std::string> weight{}; ///< For ALPHA with BY.
};

std::vector<sorted_element> read_elements(collection from, rank_range ranks, bool backwards) {
  std::vector<sorted_element> elements;
  work_bytes held{from.meter()};
  auto add = [&](std::string_view element) {
    held.push(elements, {std::string{element}}, element.size());
    return true;
  };
  if (from.type() == value_type::zset)
    sorted_set{std::move(from)}.visit(ranks, [&add](auto member, double /*score*/) { add(member); }, backwards);
  else
    from.elements().visit(
        ranks.first, ranks.end, [&](auto key, auto value) { return add(key.empty() ? value : member_of(key)); },
        backwards);
  return elements;
}

result<void> sort_elements(std::vector<sorted_element>& elements, const sort_options& options, keyspace& keys) {
  work_bytes held{keys.meter()};
  size_t element_bytes = 0;
  for (auto& x : elements) {
    element_bytes += x.element.size();
    auto weight = options.by ? look_up_pattern(keys, *options.by, x.element) : std::nullopt;
    if (options.alphabetical) {
      held.add(weight ? weight->size() : 0);
      x.weight = std::move(weight);
    } else if (weight || !options.by) {
      const auto& text = weight ? *weight : x.element;
      keys.meter().charge(100 + text.size());
      char* end = nullptr;
      errno = 0;
      x.score = std::strtod(text.c_str(), &end);
      if (*end != '\0' || errno == ERANGE || std::isnan(x.score))
        return fail("ERR One or more scores can't be converted into double");
    }
  }
  auto by_weight_only = options.alphabetical && options.by;
  auto is_less = [by_weight_only](const sorted_element& a, const sorted_element& b) {
    return by_weight_only ? a.weight < b.weight : std::tie(a.score, a.element) < std::tie(b.score, b.element);
  };
  metered_sort(keys.meter(), elements, by_weight_only ? held.total() : element_bytes,
               [&](const auto& a, const auto& b) { return options.descending ? is_less(b, a) : is_less(a, b); });
  return {};
}

result<std::vector<sorted_element>> select_elements(collection from, sort_options options, keyspace& keys) {
  auto size = from.size();
  auto is_set = from.type() == value_type::set;
  if (!options.sorts() && is_set && (options.store_at > 0 || keys.options().in_script)) { // As in Redis.
    options.by.reset();
    options.alphabetical = true;
  }
  auto window = options.window(size);
  if (!options.sorts()) {
    auto backwards = options.descending && !is_set;
    return read_elements(std::move(from), backwards ? rank_range{size - window.end, size - window.first} : window,
                         backwards);
  }
  auto elements = read_elements(std::move(from), {0, size}, false);
  CREMA_CHECK(sort_elements(elements, options, keys));
  std::vector<sorted_element> selected;
  for (auto i = window.first; i < window.end; ++i)
    metered_push(keys.meter(), selected, std::move(elements[i]));
  metered_clear(keys.meter(), elements);
  return selected;
}

result<reply> sort_key(const arguments& args, keyspace& keys) {
  CREMA_TRY(auto options, sort_options::parse({args, 2}));
  const auto* found = keys.find(args[1]);
  auto is_a = [found](value_type type) { return found != nullptr && found->type == type; };
  CREMA_TRY(auto from,
            collection::open(keys, args[1],
                             is_a(value_type::set) || is_a(value_type::zset) ? found->type : value_type::list));
  CREMA_TRY(auto elements, select_elements(std::move(from), options, keys));
  if (options.gets.empty())
    options.gets.emplace_back("#");
  reply_items values{keys.meter()};
  for (const auto& x : elements)
    for (auto pattern : options.gets)
      values.add(reply::bulk_or_nil(look_up_pattern(keys, pattern, x.element)));
  metered_clear(keys.meter(), elements);
  if (options.store_at == 0)
    return values.take();
  collection stored{keys, args[options.store_at], value_type::list};
  auto items = values.take().items;
  std::vector<std::string_view> texts;
  for (const auto& x : items)
    metered_push(keys.meter(), texts, std::string_view{x.text});
  stored.elements().insert_all_at(0, texts);
  metered_clear(keys.meter(), items);
  stored.save("sortstore");
  return reply::count(stored.size());
}

} // namespace

bool sorts_by_pattern(const argument_views& args) {
  const arguments words(args.begin(), args.end());
  auto options = sort_options::parse({words, 2}).value_or(sort_options{});
  return (options.by && options.sorts()) || !options.gets.empty();
}

void add_sort_commands(data_table& table) {
  using namespace row_terms;
  // clang-format off
  table.add("generic", "set sortedset list", on_collections | dangerous | reads_by_pattern, {
    {"sort", -2, write | denyoom, key(1, read_value) + found_keys(2, find_sort_destination, replace_value), sort_key,
     "1.0.0", "Sort a list, set or sorted set [BY p] [LIMIT o n] [GET p] [ASC|DESC] [ALPHA] [STORE key]",
     on_everything(effect::reads)},
    {"sort_ro", -2, readonly, key(1, read_value), sort_key, "7.0.0", "As SORT, without STORE"},
  });
  // clang-format on
}

} // namespace crema::commands
