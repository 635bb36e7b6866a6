// What a command answers, as Redis would; the gateway writes it in the client's protocol.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

namespace crema::commands {

/// Of a request, and of its reply: each travels in one message between nodes. More is refused.
constexpr size_t exchange_bytes_max = size_t{56} << 20;

struct reply {
  /// Behind `array` those that only scripts make.
  enum class kind : uint8_t {
    nil,
    status,
    error,
    integer,
    bulk,
    array,
    map,
    set,
    real,
    big_number,
    verbatim,
    published
  };
  static constexpr int nested_max = 32; ///< Lists in lists, of a script.

  kind what = kind::nil;
  int64_t number = 0; ///< integer
  std::string text;   ///< error: with its code, "ERR syntax error". verbatim: behind its format, "txt:"
  /// array, set. map: keys and values in turns. published: the script's own reply, then channels and texts in turns.
  std::vector<reply> items;

  bool has_items() const {
    return what == kind::array || what == kind::map || what == kind::set || what == kind::published;
  }

  static reply ok() { return status("OK"); }
  static reply status(std::string text) { return {kind::status, 0, std::move(text), {}}; }
  static reply error(std::string text) { return {kind::error, 0, std::move(text), {}}; }
  static reply integer(int64_t x) { return {kind::integer, x, {}, {}}; }
  static reply bulk(std::string text) { return {kind::bulk, 0, std::move(text), {}}; }
  static reply array(std::vector<reply> items) { return {kind::array, 0, {}, std::move(items)}; }

  /// Encoded it has no more.
  size_t bytes() const {
    auto sum = 12 + text.size();
    for (const auto& item : items)
      sum += item.bytes();
    return sum;
  }

  friend bool operator==(const reply& a, const reply& b) {
    return a.what == b.what && a.number == b.number && a.text == b.text && a.items == b.items;
  }
  friend bool operator!=(const reply& a, const reply& b) { return !(a == b); }
};

} // namespace crema::commands
