// What a command answers, as Redis would; the gateway writes it in the client's protocol.
#pragma once

#include "base/work_meter.hpp"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace crema::commands {

/// Of a request, and of its reply: each travels in one message between nodes. More is refused.
constexpr size_t exchange_bytes_max = size_t{56} << 20;

struct reply {
  /// The numbers travel between nodes and are stored in the log.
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
    published,
    nil_array,
    pairs,   ///< An array of pairs in RESP3, and a flat array in RESP2.
    entries, ///< A map in RESP3, and an array of pairs in RESP2.
    boolean,
  };
  static constexpr int nested_max = 32; ///< Lists in lists, of a script.

  kind what = kind::nil;
  int64_t number = 0; ///< integer, boolean
  std::string text;   ///< error: with its code, "ERR syntax error". verbatim: behind its format, "txt:"
  /// array, set. map, pairs, entries: keys and values in turns.
  /// published: the script's own reply, then channels and texts in turns. A sharded channel is a status. A first pair
  /// of nil and a text has the record of script_pops. The last pair can be the report of script_reads.
  std::vector<reply> items;

  static bool has_pairs(kind x) { return x == kind::map || x == kind::pairs || x == kind::entries; }
  static bool has_items(kind x) { return x == kind::array || x == kind::set || x == kind::published || has_pairs(x); }

  static reply ok() { return status("OK"); }
  static reply status(std::string text) { return {kind::status, 0, std::move(text), {}}; }
  static reply error(std::string text) { return {kind::error, 0, std::move(text), {}}; }
  static reply integer(int64_t x) { return {kind::integer, x, {}, {}}; }
  static reply bulk(std::string text) { return {kind::bulk, 0, std::move(text), {}}; }
  static reply array(std::vector<reply> items) { return {kind::array, 0, {}, std::move(items)}; }
  /// Unlike an initializer list, it moves its arguments.
  template <class... Items>
  static reply array_of(Items... items) {
    auto all = array({});
    all.items.reserve(sizeof...(items));
    (all.items.push_back(std::move(items)), ...);
    return all;
  }
  static reply count(uint64_t x) { return integer(static_cast<int64_t>(x)); }
  static reply bulk_or_nil(std::optional<std::string> text) { return text ? bulk(std::move(*text)) : reply{}; }
  static reply nil_array() { return {kind::nil_array, 0, {}, {}}; }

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
};

/// Frees a reply that may have millions of items, and charges the meter meanwhile.
void discard_reply(work_meter& meter, reply& x);

/// Collects the items of a reply, charges for them, and aborts the request as soon as they exceed exchange_bytes_max.
class reply_items {
public:
  explicit reply_items(work_meter& meter) : meter_(meter) {}

  /// Aborts the request early if so many items cannot fit into a reply.
  static void check_count(uint64_t count);
  void reserve(uint64_t count);
  void add(reply x);
  void add(std::string_view text) { add(reply::bulk(std::string{text})); }
  void add(const char* text) { add(std::string_view{text}); }
  void add(const std::string& text) { add(std::string_view{text}); }
  /// Adds a name and its value to a map.
  void add(std::string_view name, reply value) {
    add(name);
    add(std::move(value));
  }
  work_meter& meter() const { return meter_; }
  size_t size() const { return items_.size(); }
  size_t bytes() const { return bytes_; }
  reply take(reply::kind what = reply::kind::array) { return {what, 0, {}, std::move(items_)}; }

private:
  work_meter& meter_;
  std::vector<reply> items_;
  size_t bytes_ = 0;
};

} // namespace crema::commands
