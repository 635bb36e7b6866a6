// States a layout of bytes once, for writing and for reading:
//
//   template <class Io, class Member>
//   void member_layout(Io& io, Member& x) { io(x.id, x.name, as_be16(x.port)); }
//
// A field's type gives its encoding. A bool or an enum of one byte is a u8, any other number a varint, and a string has
// its size in front. A vector, set or map is a varint count followed by its elements. as_u8(), as_be16() and as_u64()
// choose a fixed width. The reader fails on a varint that is too large for its field, and on a repeated key.
#pragma once

#include "base/bytes.hpp"
#include "base/types.hpp"

#include <optional>
#include <type_traits>
#include <utility>

namespace crema::protocol {

template <size_t Bytes, class T>
struct fixed_width {
  T& value;
};
template <class T>
fixed_width<1, T> as_u8(T& x) {
  return {x};
}
template <class T>
fixed_width<2, T> as_be16(T& x) {
  return {x};
}
template <class T>
fixed_width<8, T> as_u64(T& x) {
  return {x};
}

class layout_writer {
public:
  static constexpr bool reads = false;
  byte_writer out;

  template <class... Fields>
  void operator()(const Fields&... all) {
    (field(all), ...);
  }
  /// The count, and then each element by `layout`.
  template <class List, class Layout>
  void list(const List& all, Layout layout) {
    out.varint(all.size());
    for (const auto& x : all)
      layout(x);
  }
  /// A u8 that says whether the value is there. @returns true if it is, and must follow.
  template <class T>
  bool has(const std::optional<T>& x) {
    field(x.has_value());
    return x.has_value();
  }

private:
  template <class T>
  void field(const T& x) {
    if constexpr (std::is_class_v<T>)
      list(x, [this](const auto& element) { this->field(element); });
    else if constexpr (sizeof(T) == 1)
      out.u8(static_cast<uint8_t>(x));
    else
      out.varint(static_cast<uint64_t>(x));
  }
  template <size_t Bytes, class T>
  void field(fixed_width<Bytes, T> x) {
    if constexpr (Bytes == 1)
      out.u8(static_cast<uint8_t>(x.value));
    else if constexpr (Bytes == 2)
      out.be16(x.value);
    else
      out.u64(x.value);
  }
  template <class Key, class Value>
  void field(const std::pair<Key, Value>& x) {
    (*this)(x.first, x.second);
  }
  void field(const std::string& x) { out.bytes(x); }
  void field(vnode_id x) { (*this)(as_be16(x.bucket), as_be16(x.partition)); }
};

/// Has the members of layout_writer. Lists must be empty before they are read.
class layout_reader {
public:
  static constexpr bool reads = true;
  byte_reader& in;

  template <class... Fields>
  void operator()(Fields&&... all) {
    (field(all), ...);
  }
  template <class List, class Layout>
  void list(List& all, Layout layout) {
    auto count = in.varint();
    for (uint64_t i = 0; i < count && in.ok(); ++i) {
      typename assignable<typename List::value_type>::type x{};
      layout(x);
      all.insert(all.end(), std::move(x));
    }
    require(all.size() == count);
  }
  template <class T>
  bool has(std::optional<T>& x) {
    x = in.u8() != 0 ? std::optional{T{}} : std::nullopt;
    return x.has_value();
  }
  void require(bool is_valid) {
    if (!is_valid)
      in.fail();
  }

private:
  template <class T>
  struct assignable {
    using type = T;
  };
  template <class Key, class Value>
  struct assignable<std::pair<const Key, Value>> {
    using type = std::pair<Key, Value>;
  };

  template <class T>
  void field(T& x) {
    if constexpr (std::is_class_v<T>) {
      list(x, [this](auto& element) { this->field(element); });
    } else if constexpr (sizeof(T) == 1) {
      x = static_cast<T>(in.u8());
    } else {
      auto wide = in.varint();
      x = static_cast<T>(wide);
      require(static_cast<uint64_t>(x) == wide);
    }
  }
  template <size_t Bytes, class T>
  void field(fixed_width<Bytes, T> x) {
    x.value = static_cast<T>(Bytes == 1 ? in.u8() : Bytes == 2 ? in.be16() : in.u64());
  }
  template <class Key, class Value>
  void field(std::pair<Key, Value>& x) {
    (*this)(x.first, x.second);
  }
  void field(std::string& x) { x = in.bytes(); }
  void field(vnode_id& x) { (*this)(as_be16(x.bucket), as_be16(x.partition)); }
};

} // namespace crema::protocol
