// BITFIELD and BITFIELD_RO: integers of any width at any bit offset of a string.
#include "commands/collections/paged_string.hpp"
#include "commands/numbers.hpp"
#include "commands/table.hpp"

namespace crema::commands {

namespace {

__extension__ using wide_integer = __int128;

struct field_operation {
  enum class kind : uint8_t { get, set, add };
  enum class on_overflow : uint8_t { wrap, saturate, give_up };
  kind what = kind::get;
  on_overflow overflow = on_overflow::wrap;
  bool is_signed = false;
  size_t bits = 0, offset = 0;
  int64_t operand = 0;

  size_t first_byte() const { return offset / 8; }
  size_t byte_count() const { return (offset % 8 + bits + 7) / 8; }
  wide_integer span() const { return wide_integer{1} << bits; }
  wide_integer least() const { return is_signed ? -span() / 2 : 0; }
  /// The value of the field with the same lowest bits.
  wide_integer wrapped(wide_integer x) const { return ((x - least()) & (span() - 1)) + least(); }

  /// @returns nothing if the value does not fit and the operation is to fail.
  std::optional<wide_integer> fit(wide_integer x) const {
    if (x == wrapped(x) || overflow == on_overflow::wrap)
      return wrapped(x);
    if (overflow == on_overflow::give_up)
      return std::nullopt;
    return x < least() ? least() : least() + span() - 1;
  }

  /// @param bytes the byte_count() bytes that hold the field. They are changed in place.
  reply apply(std::string& bytes) const {
    wide_integer all = 0;
    for (auto byte : bytes)
      all = all << 8 | static_cast<unsigned char>(byte);
    auto shift = bytes.size() * 8 - offset % 8 - bits;
    auto old = wrapped(all >> shift);
    if (what == kind::get)
      return reply::integer(static_cast<int64_t>(old));
    auto assigned = is_signed ? wide_integer{operand} : wide_integer{static_cast<uint64_t>(operand)};
    auto value = fit(what == kind::add ? old + operand : assigned);
    if (!value)
      return {};
    all ^= ((old ^ *value) & (span() - 1)) << shift;
    for (auto byte = bytes.rbegin(); byte != bytes.rend(); ++byte, all >>= 8)
      *byte = static_cast<char>(all);
    return reply::integer(static_cast<int64_t>(what == kind::add ? *value : old));
  }

  /// Reads the type, the offset and the operand.
  result<void> read(argument_reader& in) {
    auto type = in.next(), place = in.next();
    is_signed = type.starts_with("i");
    auto width = is_signed || type.starts_with("u") ? to_integer(type.substr(1)).value_or(0) : 0;
    if (width < 1 || width > (is_signed ? 64 : 63))
      return fail("ERR Invalid bitfield type. Use something like i16 u8. Note that u64 is not supported but i64 is.");
    bits = static_cast<size_t>(width);
    auto counts_fields = place.starts_with("#");
    auto first_bit =
        wide_integer{to_integer(place.substr(counts_fields ? 1 : 0)).value_or(-1)} * (counts_fields ? width : 1);
    auto bytes_max = what == kind::get ? (size_t{512} << 20) + 8 : value_bytes_max; // The former as in Redis.
    if (first_bit < 0 || first_bit + width > wide_integer{bytes_max} * 8)
      return fail("ERR bit offset is not an integer or out of range");
    offset = static_cast<size_t>(first_bit);
    if (what != kind::get) {
      CREMA_TRY(operand, parse_integer(in.next()));
    }
    return {};
  }
};

result<std::vector<field_operation>> parse_field_operations(argument_reader in, work_meter& meter) {
  using kind = field_operation::kind;
  using on_overflow = field_operation::on_overflow;
  std::vector<field_operation> operations;
  field_operation next;
  while (in.more()) {
    meter.charge_items();
    if (in.take_with_value("overflow")) {
      auto word = to_lower(in.next());
      if (word != "wrap" && word != "sat" && word != "fail")
        return fail("ERR Invalid OVERFLOW type specified");
      next.overflow = word == "wrap" ? on_overflow::wrap : word == "sat" ? on_overflow::saturate : on_overflow::give_up;
      continue;
    }
    if (in.take_with_value("get", 2))
      next.what = kind::get;
    else if (in.take_with_value("set", 3))
      next.what = kind::set;
    else if (in.take_with_value("incrby", 3))
      next.what = kind::add;
    else
      return syntax_error();
    CREMA_CHECK(next.read(in));
    operations.push_back(next);
  }
  return operations;
}

template <bool ReadOnly>
result<reply> bitfield(const arguments& args, keyspace& keys) {
  CREMA_TRY(auto operations, parse_field_operations({args, 2}, keys.meter()));
  auto writes = [](const field_operation& x) { return x.what != field_operation::kind::get; };
  if (ReadOnly && any_of(operations, writes))
    return fail("ERR BITFIELD_RO only supports the GET subcommand");
  CREMA_CHECK(keys.find_as(args[1], value_type::string));
  reply_items values{keys.meter()};
  auto has_changed = false;
  for (const auto& x : operations) {
    auto stored = read_string(keys, keys.find(args[1]), x.first_byte(), x.byte_count());
    auto bytes = stored;
    bytes.resize(x.byte_count());
    values.add(x.apply(bytes));
    if (writes(x) && bytes != stored) {
      write_string(keys, args[1], x.first_byte(), bytes);
      has_changed = true;
    }
  }
  if (has_changed)
    keys.notify(event_class::string, "setbit", args[1]);
  return values.take();
}

} // namespace

void add_bitfield_commands(data_table& table) {
  using namespace row_terms;
  // clang-format off
  table.add("bitmap", "bitmap", needs_upgrade, {
    {"bitfield", -2, write | denyoom, key(1, modify), bitfield<false>, "3.2.0",
     "Get, set and increment integers at bit offsets"},
    {"bitfield_ro", -2, readonly | fast, key(1, read_value), bitfield<true>, "6.0.0", "Get integers at bit offsets"},
  });
  // clang-format on
}

} // namespace crema::commands
