#include "apps/import/log_arguments.hpp"

#include "apps/import/key_parts.hpp"
#include "commands/table.hpp"

namespace crema::cli::importer {

std::string log_arguments::take_one_of(std::string_view names) {
  for (auto name : split(names))
    if (in_.take(name))
      return std::string{name};
  return {};
}

result<std::string> log_arguments::next() {
  if (!in_.more())
    return commands::syntax_error();
  return std::string{in_.next()};
}

result<uint64_t> log_arguments::next_db() {
  CREMA_TRY(auto text, next());
  CREMA_TRY(auto number, commands::parse_in_range(text, 0, INT32_MAX));
  return static_cast<uint64_t>(number);
}

int64_t log_arguments::unit_of_command() const {
  return to_lower(words_[0][0]) == 'p' || to_lower(words_[0][1]) == 'p' ? 1 : 1000;
}

result<uint64_t> log_arguments::time_of(std::string_view number, int64_t unit_ms, bool is_relative) const {
  CREMA_TRY(auto at, commands::parse_integer(number));
  if (__builtin_mul_overflow(at, unit_ms, &at) ||
      __builtin_add_overflow(at, static_cast<int64_t>(is_relative ? context_.now_ms : 0), &at))
    return commands::invalid_expiry(words_[0]);
  return static_cast<uint64_t>(std::max<int64_t>(at, 1));
}

result<uint64_t> log_arguments::time_of_command() {
  CREMA_TRY(auto number, next());
  return time_of(number, unit_of_command(), to_lower(words_[0].back()) != 't');
}

result<uint64_t> log_arguments::stored(const result<uint64_t>& time) const {
  if (!time || *time == 0)
    return time;
  if (is_held(*time))
    return fail(reserved_time);
  return context_.stored(*time);
}

result<uint64_t> log_arguments::expiry_option() {
  for (std::string_view name : {"ex", "px", "exat", "pxat"})
    if (in_.take_with_value(name))
      return time_of(in_.next(), name[0] == 'p' ? 1 : 1000, name.size() == 2);
  return 0;
}

result<command_words> log_arguments::set_options(bool keeps_condition) {
  command_words options;
  while (in_.more()) {
    if (!take_one_of(comparisons).empty()) {
      CREMA_CHECK(next());
      continue;
    }
    CREMA_TRY(auto at, stored(expiry_option()));
    if (at > 0) {
      options.insert(options.end(), {"PXAT", std::to_string(at)});
      continue;
    }
    auto option = to_lower(in_.next());
    auto is_condition = option == "nx" || option == "xx";
    if (option == "keepttl" || (is_condition && keeps_condition))
      options.push_back(option);
    else if (option != "get" && !is_condition)
      return commands::syntax_error();
  }
  return options;
}

result<log_arguments::listing> log_arguments::listing_of(std::string_view keyword, std::string_view options,
                                                         size_t width) {
  listing x;
  while (in_.more()) {
    if (x.items.empty() && in_.take(keyword)) {
      CREMA_TRY(auto count, next_db());
      if (count == 0 || in_.left() < count * width)
        return commands::syntax_error();
      while (x.items.size() < count * width)
        x.items.emplace_back(in_.next());
    } else if (auto option = take_one_of(options); !option.empty()) {
      x.options.insert(option);
    } else {
      CREMA_TRY(x.expires_at, expiry_option());
      if (x.expires_at == 0)
        return commands::syntax_error();
    }
  }
  if (x.items.empty())
    return commands::syntax_error();
  return x;
}

} // namespace crema::cli::importer
