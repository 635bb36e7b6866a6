#include "apps/transfer/footprint.hpp"

#include "base/text.hpp"

#include <algorithm>

namespace crema::cli {

namespace {

/// The head of a collection counts up to this much more than MEMORY USAGE reports.
constexpr uint64_t collection_head_bytes = 64;

/// The pages of a collection add about 1 % to short elements, and up to a second copy to long ones.
footprint element_of(uint64_t bytes) {
  constexpr uint64_t long_element = 8192, short_element = 256;
  return {bytes, bytes + 1 + bytes * std::min(bytes + short_element, long_element) / long_element};
}

/// @param first the index of the first argument after the key.
footprint arguments_of(const command_words& command, size_t first) {
  constexpr uint64_t per_item = 2, per_member = 6, per_field = 7, per_score = 24, per_entry = 20, per_word = 16;
  auto is = [&command](std::string_view name) { return iequals(command.front(), name); };
  auto size_at = [&command](size_t i) -> uint64_t { return i < command.size() ? command[i].size() : 0; };
  footprint sum;
  if (is("rpush") || is("sadd")) {
    for (auto i = first; i < command.size(); ++i)
      sum += element_of(size_at(i) + (is("rpush") ? per_item : per_member));
  } else if (is("hset")) {
    for (auto i = first; i < command.size(); i += 2)
      sum += element_of(size_at(i) + size_at(i + 1) + per_field);
  } else if (is("zadd")) { // A sorted set stores its members twice.
    for (auto i = first; i < command.size(); i += 2)
      sum += element_of(2 * size_at(i + 1) + per_score);
  } else if (is("xadd")) {
    auto bytes = per_entry;
    for (auto i = first + 1; i < command.size(); ++i)
      bytes += size_at(i);
    sum = element_of(bytes);
    sum.most += per_item * command.size();
  } else {
    for (auto i = first; i < command.size(); ++i)
      sum.most += per_word + 2 * size_at(i);
  }
  return sum;
}

} // namespace

footprint footprint_of(const incoming_key& x) {
  auto bytes = x.begins() ? bytes_per_stored_key + x.key.size() + x.value.size() : 0;
  footprint sum{bytes, bytes};
  if (x.part == nullptr)
    return sum;
  sum.most += collection_head_bytes;
  for (const auto& command : x.part->commands)
    sum += arguments_of(command, 1);
  return sum;
}

uint64_t most_added_by(const command_words& command) {
  if (command.size() < 2)
    return 0;
  if (!iequals(command.front(), "set") && !iequals(command.front(), "mset"))
    return bytes_per_stored_key + collection_head_bytes + command[1].size() + arguments_of(command, 2).most;
  uint64_t bytes = 0;
  for (auto word = command.begin() + 1; word != command.end(); ++word)
    bytes += bytes_per_stored_key / 2 + word->size();
  return bytes;
}

} // namespace crema::cli
