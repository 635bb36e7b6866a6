// Binary data for cmsgpack and struct. Nothing here has a destructor, so an error in Lua may skip it.
#pragma once

#include <lua5.1/lua.hpp>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <string_view>

namespace crema {

enum class byte_order : uint8_t { big, little };

/// A growing string in memory that Lua counts and frees. Unlike luaL_Buffer, it lets its user push and pop meanwhile.
class script_bytes {
public:
  /// Takes one slot on top of the stack.
  explicit script_bytes(lua_State* lua) : lua_(lua), slot_(lua_gettop(lua) + 1) { lua_pushnil(lua); }

  size_t size() const { return size_; }
  void push_result() const { lua_pushlstring(lua_, size_ > 0 ? data_ : "", size_); }
  void add(std::string_view text) { std::copy(text.begin(), text.end(), extend(text.size())); }
  void add_zeros(size_t count) { std::fill_n(extend(count), count, '\0'); }
  /// Bytes beyond the eighth are zero.
  void add_integer(uint64_t x, size_t bytes, byte_order order = byte_order::big) {
    auto* to = extend(bytes);
    for (size_t i = 0; i < bytes; ++i, x >>= 8)
      to[order == byte_order::little ? i : bytes - 1 - i] = static_cast<char>(x);
  }

private:
  char* extend(size_t bytes) {
    if (bytes > capacity_ - size_) {
      capacity_ = std::max({size_ + bytes, 2 * capacity_, size_t{128}});
      auto* larger = static_cast<char*>(lua_newuserdata(lua_, capacity_));
      std::copy_n(data_, size_, larger);
      data_ = larger;
      lua_replace(lua_, slot_);
    }
    size_ += bytes;
    return data_ + (size_ - bytes);
  }

  lua_State* lua_;
  int slot_;
  char* data_ = nullptr;
  size_t size_ = 0, capacity_ = 0;
};

/// Only the eight least significant bytes count.
inline uint64_t read_unsigned(std::string_view bytes, byte_order order = byte_order::big) {
  uint64_t x = 0;
  for (size_t i = 0; i < bytes.size(); ++i)
    x = x << 8 | static_cast<uint8_t>(bytes[order == byte_order::big ? i : bytes.size() - 1 - i]);
  return x;
}

inline int64_t read_signed(std::string_view bytes, byte_order order = byte_order::big) {
  auto unused_bits = bytes.empty() || bytes.size() >= 8 ? 0 : 64 - 8 * bytes.size();
  return static_cast<int64_t>(read_unsigned(bytes, order) << unused_bits) >> unused_bits;
}

template <class To, class From>
To same_bits(From x) {
  static_assert(sizeof(To) == sizeof(From));
  To result;
  std::memcpy(&result, &x, sizeof(x));
  return result;
}

/// @pre there are 4 or 8 bytes.
inline double read_float(std::string_view bytes, byte_order order = byte_order::big) {
  auto bits = read_unsigned(bytes, order);
  return bytes.size() == 4 ? same_bits<float>(static_cast<uint32_t>(bits)) : same_bits<double>(bits);
}

/// @pre `bytes` is 4 or 8.
inline uint64_t bits_of_float(double x, size_t bytes) {
  return bytes == 4 ? same_bits<uint32_t>(static_cast<float>(x)) : same_bits<uint64_t>(x);
}

} // namespace crema
