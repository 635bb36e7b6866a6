// Bits are counted from the highest of the first byte.
#include "base/types.hpp"
#include "protocol/modes/strong/command_list.hpp"
#include "protocol/modes/strong/numbers.hpp"

#include <algorithm>
#include <functional>
#include <utility>

namespace crema::protocol::strong {

namespace {

constexpr size_t combined_bytes_max = size_t{256} << 20; // Others wait meanwhile.

bool bit_in(const std::string& value, size_t at) {
  return at / 8 < value.size() && (static_cast<unsigned char>(value[at / 8]) >> (7 - at % 8) & 1) != 0;
}

std::optional<size_t> offset_in(const std::string& text, size_t bytes_max) {
  auto x = to_integer(text);
  return x && *x >= 0 && static_cast<size_t>(*x) / 8 < bytes_max ? std::optional{static_cast<size_t>(*x)}
                                                                 : std::nullopt;
}

reply wrong_offset() { return reply::error("ERR bit offset is not an integer or out of range"); }

/// The bits that BITCOUNT and BITPOS look at: [first, last].
struct bit_range {
  int64_t first = 0, last = 0;
  bool empty() const { return first > last; }
};

/// @param args START [END [BYTE|BIT]] from `at` on. Of several mistakes the one is told that Redis finds first.
std::optional<reply> read_range(const arguments& args, size_t at, size_t bytes, bool unit_before_end,
                                bit_range& range) {
  auto unit = args.size() > at + 2 ? in_small_letters(args[at + 2]) : "byte";
  auto in_bits = unit == "bit";
  auto known_unit = in_bits || unit == "byte";
  auto first = to_integer(args[at]);
  auto last = args.size() > at + 1 ? to_integer(args[at + 1]) : std::optional<int64_t>{-1};
  if (args.size() > at + 3 || (first && !known_unit && (unit_before_end || last)))
    return syntax_error();
  if (!first || !last)
    return not_an_integer();
  auto size = static_cast<int64_t>(in_bits ? bytes * 8 : bytes);
  auto from = std::max<int64_t>(*first < 0 ? *first + size : *first, 0);
  auto to = std::min(std::max<int64_t>(*last < 0 ? *last + size : *last, 0), size - 1);
  if (from > to)
    range = {1, 0};
  else
    range = in_bits ? bit_range{from, to} : bit_range{from * 8, to * 8 + 7};
  return std::nullopt;
}

bool is_whole_byte(int64_t at, const bit_range& range) { return at % 8 == 0 && at + 7 <= range.last; }

int64_t count_in(const std::string& value, const bit_range& range) {
  int64_t count = 0;
  for (auto at = range.first; at <= range.last;) {
    auto whole = is_whole_byte(at, range);
    count += whole ? __builtin_popcount(static_cast<unsigned char>(value[static_cast<size_t>(at) / 8]))
                   : static_cast<int>(bit_in(value, static_cast<size_t>(at)));
    at += whole ? 8 : 1;
  }
  return count;
}

/// @returns where the first such bit is; -1: nowhere.
int64_t find_in(const std::string& value, const bit_range& range, bool bit) {
  const auto without = static_cast<char>(bit ? 0 : 0xff);
  for (auto at = range.first; at <= range.last;) {
    auto nothing = is_whole_byte(at, range) && value[static_cast<size_t>(at) / 8] == without;
    if (!nothing && bit_in(value, static_cast<size_t>(at)) == bit)
      return at;
    at += nothing ? 8 : 1;
  }
  return -1;
}

/// Both counted from the end: then it is empty, however short the value is.
bool ends_before_it_begins(const std::string& first, const std::string& last) {
  auto from = to_integer(first), to = to_integer(last);
  return from && to && *from < 0 && *to < 0 && *from > *to;
}

} // namespace

reply setbit(const arguments& args, key_changes& keys) {
  auto offset = offset_in(args[2], value_bytes_max);
  if (!offset)
    return wrong_offset();
  auto bit = to_integer(args[3]);
  if (!bit || (*bit != 0 && *bit != 1))
    return reply::error("ERR bit is not an integer or out of range");
  const auto* old = keys.find(args[1]);
  auto changed = old != nullptr ? *old : entry{};
  auto was = bit_in(changed.value, *offset);
  changed.value.resize(std::max(changed.value.size(), *offset / 8 + 1));
  auto mask = 0x80U >> *offset % 8;
  auto byte = static_cast<unsigned char>(changed.value[*offset / 8]);
  changed.value[*offset / 8] = static_cast<char>(*bit == 1 ? byte | mask : byte & ~mask);
  keys.put(args[1], std::move(changed));
  return reply::integer(was ? 1 : 0);
}

reply getbit(const arguments& args, key_changes& keys) {
  auto offset = offset_in(args[2], size_t{512} << 20); // As far as values of Redis go.
  if (!offset)
    return wrong_offset();
  const auto* x = keys.find(args[1]);
  return reply::integer(x != nullptr && bit_in(x->value, *offset) ? 1 : 0);
}

reply bitcount(const arguments& args, key_changes& keys) {
  const auto* x = keys.find(args[1]);
  if (x == nullptr)
    return reply::integer(0);
  if (args.size() == 3)
    return syntax_error();
  bit_range range{0, static_cast<int64_t>(x->value.size()) * 8 - 1};
  if ((args.size() == 4 || args.size() == 5) && ends_before_it_begins(args[2], args[3]))
    return reply::integer(0);
  if (args.size() > 3)
    if (auto error = read_range(args, 2, x->value.size(), false, range))
      return *error;
  return reply::integer(count_in(x->value, range));
}

reply bitpos(const arguments& args, key_changes& keys) {
  auto bit = to_integer(args[2]);
  if (!bit)
    return not_an_integer();
  if (*bit != 0 && *bit != 1)
    return reply::error("ERR The bit argument must be 1 or 0.");
  const auto* x = keys.find(args[1]);
  if (x == nullptr)
    return reply::integer(*bit == 1 ? -1 : 0);
  auto size = static_cast<int64_t>(x->value.size()) * 8;
  bit_range range{0, size - 1};
  if (args.size() > 3)
    if (auto error = read_range(args, 3, x->value.size(), true, range))
      return *error;
  auto found = find_in(x->value, range, *bit == 1);
  // Behind the value there are zeros, unless the client said where to stop.
  auto ends_open = found < 0 && *bit == 0 && args.size() < 5 && !range.empty();
  return reply::integer(ends_open ? size : found);
}

reply bitop(const arguments& args, key_changes& keys) {
  auto what = in_small_letters(args[1]);
  if (what != "and" && what != "or" && what != "xor" && what != "not")
    return syntax_error();
  if (what == "not" && args.size() != 4)
    return reply::error("ERR BITOP NOT must be called with a single source key.");
  std::string result; // A key that is not there is all zeros, and so is what lies behind a value.
  auto combine = [&result](std::string_view source, auto operation) {
    result.resize(std::max(result.size(), source.size()));
    for (size_t at = 0; at < result.size(); ++at)
      result[at] = static_cast<char>(operation(result[at], at < source.size() ? source[at] : '\0'));
  };
  for (size_t i = 3, bytes = 0; i < args.size(); ++i) {
    const auto* x = keys.find(args[i]);
    auto source = x != nullptr ? std::string_view{x->value} : std::string_view{};
    if (i == 3 || what == "or")
      combine(source, std::bit_or<>{});
    else if (what == "and")
      combine(source, std::bit_and<>{});
    else
      combine(source, std::bit_xor<>{});
    if (bytes += result.size(); bytes > combined_bytes_max)
      return reply::error("TOOBIG BITOP of more than " + std::to_string(combined_bytes_max) +
                          " bytes; nothing was changed");
  }
  if (what == "not")
    std::transform(result.begin(), result.end(), result.begin(), std::bit_not<>{});
  auto size = result.size();
  if (size == 0)
    keys.erase(args[2]);
  else
    keys.put(args[2], {std::move(result)});
  return reply::integer(static_cast<int64_t>(size));
}

} // namespace crema::protocol::strong
