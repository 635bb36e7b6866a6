// Commands on the bits of strings. Bits are counted from the highest bit of the first byte.
#include "commands/collections/paged_string.hpp"
#include "commands/numbers.hpp"
#include "commands/table.hpp"

#include <algorithm>
#include <bit>
#include <cstring>
#include <utility>

namespace crema::commands {

namespace {

constexpr size_t combined_bytes_max = size_t{256} << 20; // Other writers wait meanwhile.

bool bit_in(const std::string& value, size_t at) {
  return at / 8 < value.size() && (static_cast<unsigned char>(value[at / 8]) >> (7 - at % 8) & 1) != 0;
}

result<size_t> parse_bit_offset(const std::string& text, size_t bytes_max) {
  auto offset = to_integer(text);
  if (!offset || *offset < 0 || static_cast<size_t>(*offset) / 8 >= bytes_max)
    return fail("ERR bit offset is not an integer or out of range");
  return static_cast<size_t>(*offset);
}

/// The bits that BITCOUNT and BITPOS look at: [first, last].
struct bit_range {
  int64_t first = 0, last = 0;
  bool empty() const { return first > last; }
};

/// Parses START [END [BYTE|BIT]] from `at` on. Of several mistakes it reports the one that Redis finds first.
result<bit_range> parse_bit_range(const arguments& args, size_t at, size_t bytes, bool unit_before_end) {
  if (args.size() == at)
    return bit_range{0, static_cast<int64_t>(bytes) * 8 - 1};
  auto in_bits = args.size() > at + 2 && iequals(args[at + 2], "bit");
  auto known_unit = in_bits || args.size() <= at + 2 || iequals(args[at + 2], "byte");
  auto first = parse_integer(args[at]);
  auto last = parse_integer(args.size() > at + 1 ? args[at + 1] : "-1");
  if (args.size() > at + 3 || (first && !known_unit && (unit_before_end || last)))
    return syntax_error();
  CREMA_CHECK(first);
  CREMA_CHECK(last);
  auto [from, to] = clamp_range(*first, *last, static_cast<int64_t>(in_bits ? bytes * 8 : bytes));
  return from > to ? bit_range{1, 0} : in_bits ? bit_range{from, to} : bit_range{from * 8, to * 8 + 7};
}

/// The bits of a range, in words of 64 where the range has a whole one. The order of bits within a word is unspecified.
class bit_walk {
public:
  bit_walk(const std::string& value, const bit_range& range, work_meter& meter)
      : value_(value), at_(range.first), last_(range.last), meter_(meter) {}

  int64_t count() {
    int64_t ones = 0;
    while (at_ <= last_) {
      auto whole = word();
      ones += whole ? std::popcount(*whole) : static_cast<int>(bit());
      at_ += whole ? word_bits : 1;
    }
    return ones;
  }

  /// @returns the position of the first such bit; -1: there is none.
  int64_t find(bool wanted) {
    while (at_ <= last_) {
      auto lacks_it = word() == (wanted ? 0 : UINT64_MAX);
      if (!lacks_it && bit() == wanted)
        return at_;
      at_ += lacks_it ? word_bits : 1;
    }
    return -1;
  }

private:
  static constexpr int64_t word_bits = 64;

  bool bit() const { return bit_in(value_, static_cast<size_t>(at_)); }
  std::optional<uint64_t> word() {
    meter_.charge(4);
    if (at_ % 8 != 0 || at_ + word_bits - 1 > last_)
      return std::nullopt;
    uint64_t bits = 0;
    std::memcpy(&bits, &value_[static_cast<size_t>(at_) / 8], sizeof bits);
    return bits;
  }

  const std::string& value_;
  int64_t at_, last_;
  work_meter& meter_;
};

/// Both counted from the end: then it is empty, however short the value is.
bool ends_before_it_begins(const std::string& first, const std::string& last) {
  auto from = to_integer(first), to = to_integer(last);
  return from && to && *from < 0 && *to < 0 && *from > *to;
}

result<reply> setbit(const arguments& args, keyspace& keys) {
  CREMA_TRY(auto offset, parse_bit_offset(args[2], value_bytes_max));
  if (args[3] != "0" && args[3] != "1")
    return fail("ERR bit is not an integer or out of range");
  CREMA_TRY(const auto* old, keys.find_as(args[1], value_type::string));
  auto stored = read_string(keys, old, offset / 8, 1);
  auto was = bit_in(stored, offset % 8);
  if (stored.empty() || was != (args[3] == "1")) {
    auto mask = 0x80U >> offset % 8;
    auto byte = stored.empty() ? 0U : static_cast<unsigned char>(stored[0]);
    write_string(keys, args[1], offset / 8,
                 std::string(1, static_cast<char>(args[3] == "1" ? byte | mask : byte & ~mask)));
    keys.notify(event_class::string, "setbit", args[1]);
  }
  return reply::integer(was ? 1 : 0);
}

result<reply> getbit(const arguments& args, keyspace& keys) {
  CREMA_TRY(auto offset, parse_bit_offset(args[2], size_t{512} << 20)); // The longest value in Redis.
  CREMA_TRY(const auto* found, keys.find_as(args[1], value_type::string));
  return reply::integer(bit_in(read_string(keys, found, offset / 8, 1), offset % 8) ? 1 : 0);
}

result<reply> bitcount(const arguments& args, keyspace& keys) {
  if (args.size() == 3)
    return syntax_error();
  auto string = keys.find_string(args[1]); // A wrong argument is reported before a wrong type.
  CREMA_TRY(auto range, parse_bit_range(args, 2, string_size(string.value_or(nullptr)), false));
  CREMA_TRY(const auto* found, string);
  if (found == nullptr || (args.size() > 3 && ends_before_it_begins(args[2], args[3])))
    return reply::integer(0);
  return reply::integer(bit_walk{found->value, range, keys.meter()}.count());
}

result<reply> bitpos(const arguments& args, keyspace& keys) {
  CREMA_TRY(auto bit, parse_integer(args[2]));
  if (bit != 0 && bit != 1)
    return fail("ERR The bit argument must be 1 or 0.");
  auto string = keys.find_string(args[1]);
  CREMA_TRY(auto range, parse_bit_range(args, 3, string_size(string.value_or(nullptr)), true));
  CREMA_TRY(const auto* found, string);
  if (found == nullptr)
    return reply::integer(bit == 1 ? -1 : 0);
  auto position = bit_walk{found->value, range, keys.meter()}.find(bit == 1);
  // Zeros follow the value, unless the client gave an end.
  auto ends_open = position < 0 && bit == 0 && args.size() < 5 && !range.empty();
  return reply::integer(ends_open ? static_cast<int64_t>(found->value.size()) * 8 : position);
}

result<reply> bitop(const arguments& args, keyspace& keys) {
  auto what = to_lower(args[1]);
  if (what != "and" && what != "or" && what != "xor" && what != "not")
    return syntax_error();
  if (what == "not" && args.size() != 4)
    return fail("ERR BITOP NOT must be called with a single source key.");
  std::string combined; // A key that is not there is all zeros, and so is what lies behind a value.
  auto combine = [&combined, &meter = keys.meter()](std::string_view source, auto operation) {
    combined.resize(std::max(combined.size(), source.size()));
    constexpr size_t piece_bytes = 4096;
    for (size_t at = 0; at < combined.size();) {
      auto end = std::min(at + piece_bytes, combined.size());
      meter.charge(end - at);
      for (auto* bytes = combined.data(); at < end; ++at)
        bytes[at] = static_cast<char>(operation(bytes[at], at < source.size() ? source[at] : '\0'));
    }
  };
  for (size_t i = 3, bytes = 0; i < args.size(); ++i) {
    CREMA_TRY(const auto* x, keys.find_string(args[i]));
    auto source = x != nullptr ? std::string_view{x->value} : std::string_view{};
    if (i == 3 || what == "or")
      combine(source, std::bit_or<>{});
    else if (what == "and")
      combine(source, std::bit_and<>{});
    else
      combine(source, std::bit_xor<>{});
    if (bytes += combined.size(); bytes > combined_bytes_max)
      return fail("TOOBIG BITOP of more than " + std::to_string(combined_bytes_max) + " bytes; nothing was changed");
  }
  if (what == "not")
    combine({}, [](char x, char /*other*/) { return ~x; });
  auto size = combined.size();
  if (size == 0) {
    keys.erase(args[2]);
  } else {
    keys.put(args[2], {std::move(combined)});
    keys.notify(event_class::string, "set", args[2]);
  }
  return reply::integer(static_cast<int64_t>(size));
}

} // namespace

void add_bitmap_commands(data_table& table) {
  using namespace row_terms;
  // clang-format off
  table.add("bitmap", "bitmap", {
    {"bitcount", -2, readonly, key(1, read_value), bitcount, "2.6.0", "Count the bits that are set"},
    {"bitop", -4, write | denyoom | may_be_slow, key(2, replace_value) + keys_from(3, read_value), bitop, "2.6.0",
     "AND, OR, XOR or NOT of values"},
    {"bitpos", -3, readonly, key(1, read_value), bitpos, "2.8.7", "Find the first set or clear bit"},
    {"getbit", 3, readonly | fast, key(1, read_value), getbit, "2.2.0", "Get a bit"},
    {"setbit", 4, write | denyoom, key(1, modify), setbit, "2.2.0", "Set a bit"},
  });
  // clang-format on
}

} // namespace crema::commands
