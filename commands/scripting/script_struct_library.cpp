// struct: values in the binary layout that a format such as ">I2c0" describes, as in Redis.
#include "commands/scripting/script_bytes.hpp"
#include "commands/scripting/script_libraries.hpp"

#include <climits>

namespace crema {

namespace {

/// Goes through the fields of the format, which is the first argument.
class struct_format {
public:
  enum class kind : uint8_t { signed_integer, unsigned_integer, real, padding, characters, zero_terminated };
  struct field {
    kind what = kind::padding;
    size_t bytes = 0; ///< 0 for "c0" and "s", whose sizes depend on the data.
  };

  explicit struct_format(lua_State* lua) : lua_(lua), next_(luaL_checkstring(lua, 1)) {}
  bool done() const { return *next_ == '\0'; }
  byte_order order() const { return order_; }

  /// An option that only changes a setting is a padding of no bytes.
  field take() {
    constexpr size_t options_between_looks = 4096;
    if (++options_ % options_between_looks == 0)
      check_time(lua_);
    auto option = *next_++;
    auto integer = option >= 'a' ? kind::signed_integer : kind::unsigned_integer;
    // clang-format off
    switch (option) {
    case 'b': case 'B': return {integer, 1};
    case 'h': case 'H': return {integer, 2};
    case 'i': case 'I': return {integer, take_integer_size()};
    case 'l': case 'L': case 'T': return {integer, 8};
    case 'f': return {kind::real, 4};
    case 'd': return {kind::real, 8};
    case 'x': return {kind::padding, 1};
    case 'c': return {kind::characters, take_number(1)};
    case 's': return {kind::zero_terminated, 0};
    case '<': order_ = byte_order::little; break;
    case '>': order_ = byte_order::big; break;
    case '!': take_alignment(); break;
    case ' ': break;
    default: luaL_argerror(lua_, 1, lua_pushfstring(lua_, "invalid format option '%c'", option));
    }
    // clang-format on
    return {};
  }

  /// The bytes to skip at `offset` before the field begins.
  size_t gap_before(field x, size_t offset) const {
    return x.bytes == 0 || x.what == kind::characters ? 0 : (0 - offset) & (std::min(x.bytes, alignment_) - 1);
  }

private:
  size_t take_number(size_t usual) {
    const auto* first = next_;
    size_t x = 0;
    for (; *next_ >= '0' && *next_ <= '9'; ++next_)
      if (x = 10 * x + static_cast<size_t>(*next_ - '0'); x > INT_MAX)
        luaL_error(lua_, "integral size overflow");
    return next_ == first ? usual : x;
  }

  size_t take_integer_size() {
    constexpr int bytes_max = 32;
    auto bytes = take_number(4);
    if (bytes > bytes_max)
      luaL_error(lua_, "integral size %d is larger than limit of %d", static_cast<int>(bytes), bytes_max);
    return bytes;
  }

  void take_alignment() {
    alignment_ = take_number(8);
    if (alignment_ == 0 || (alignment_ & (alignment_ - 1)) != 0)
      luaL_error(lua_, "alignment %d is not a power of 2", static_cast<int>(alignment_));
  }

  lua_State* lua_;
  const char* next_;
  byte_order order_ = byte_order::little;
  size_t alignment_ = 1, options_ = 0;
};

using field_kind = struct_format::kind;

/// Two's complement. A number that does not fit into 64 bits gives what it gives in Redis on x86.
uint64_t bits_of_integer(double x) {
  if (x >= 0)
    return x < 0x1p64 ? static_cast<uint64_t>(x) : 0;
  return static_cast<uint64_t>(x >= -0x1p63 ? static_cast<int64_t>(x) : INT64_MIN);
}

int pack_struct(lua_State* lua) {
  struct_format format{lua};
  lua_pushnil(lua); // Stands for the first missing argument.
  script_bytes out{lua};
  for (int argument = 2; !format.done();) {
    auto field = format.take();
    out.add_zeros(format.gap_before(field, out.size()));
    if (field.what == field_kind::padding) {
      out.add_zeros(field.bytes);
    } else if (field.what == field_kind::characters || field.what == field_kind::zero_terminated) {
      auto text = checked_text(lua, argument++);
      luaL_argcheck(lua, text.size() >= field.bytes, argument, "string too short");
      out.add(field.bytes > 0 ? text.substr(0, field.bytes) : text);
      out.add_zeros(field.what == field_kind::zero_terminated ? 1 : 0);
    } else {
      auto x = luaL_checknumber(lua, argument++);
      out.add_integer(field.what == field_kind::real ? bits_of_float(x, field.bytes) : bits_of_integer(x), field.bytes,
                      format.order());
    }
  }
  out.push_result();
  return 1;
}

/// Returns the values, and then the position of the first byte that was not read.
int unpack_struct(lua_State* lua) {
  struct_format format{lua};
  auto data = checked_text(lua, 2);
  auto position = luaL_optinteger(lua, 3, 1);
  luaL_argcheck(lua, position != 0, 3, "offset must be 1 or greater");
  auto offset = static_cast<size_t>(position) - 1;
  auto take = [&](double bytes) {
    luaL_argcheck(lua, offset <= data.size() && bytes >= 0 && bytes <= static_cast<double>(data.size() - offset), 2,
                  "data string too short");
    auto taken = data.substr(offset, static_cast<size_t>(bytes));
    offset += taken.size();
    return taken;
  };
  auto arguments = lua_gettop(lua);
  while (!format.done()) {
    auto field = format.take();
    take(static_cast<double>(format.gap_before(field, offset)));
    auto bytes = take(static_cast<double>(field.bytes));
    luaL_checkstack(lua, 2, "too many results");
    if (field.what == field_kind::characters && field.bytes == 0) {
      if (lua_gettop(lua) == arguments || lua_isnumber(lua, -1) == 0)
        return luaL_error(lua, "format 'c0' needs a previous size");
      bytes = take(lua_tonumber(lua, -1));
      lua_pop(lua, 1);
    } else if (field.what == field_kind::zero_terminated) {
      auto end = data.find('\0', offset);
      if (end == std::string_view::npos)
        return luaL_error(lua, "unfinished string in data");
      bytes = take(static_cast<double>(end - offset));
      ++offset;
    }
    if (field.what == field_kind::signed_integer)
      lua_pushinteger(lua, read_signed(bytes, format.order()));
    else if (field.what == field_kind::unsigned_integer)
      lua_pushnumber(lua, static_cast<lua_Number>(read_unsigned(bytes, format.order())));
    else if (field.what == field_kind::real)
      lua_pushnumber(lua, read_float(bytes, format.order()));
    else if (field.what != field_kind::padding)
      lua_pushlstring(lua, bytes.data(), bytes.size());
  }
  lua_pushinteger(lua, static_cast<lua_Integer>(offset + 1));
  return lua_gettop(lua) - arguments;
}

int measure_struct(lua_State* lua) {
  size_t bytes = 0;
  for (struct_format format{lua}; !format.done();) {
    auto field = format.take();
    luaL_argcheck(lua, field.what != field_kind::zero_terminated, 1, "option 's' has no fixed size");
    luaL_argcheck(lua, field.what != field_kind::characters || field.bytes > 0, 1, "option 'c0' has no fixed size");
    bytes += format.gap_before(field, bytes) + field.bytes;
  }
  lua_pushinteger(lua, static_cast<lua_Integer>(bytes));
  return 1;
}

} // namespace

void add_struct_library(lua_State* lua) {
  constexpr luaL_Reg functions[] = {
      {"pack", pack_struct}, {"unpack", unpack_struct}, {"size", measure_struct}, {nullptr, nullptr}};
  lua_newtable(lua);
  luaL_register(lua, nullptr, functions);
  lua_setfield(lua, -2, "struct");
}

} // namespace crema
