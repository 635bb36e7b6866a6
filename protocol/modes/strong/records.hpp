// The two kinds of records of a strong partition: keys, and the pages of their collections. Replication moves both by
// name. A page's name begins with a prefix that keys must not have, and the store keeps pages apart from keys.
#pragma once

#include "commands/collections/hash_meta.hpp"
#include "commands/collections/head.hpp"
#include "protocol/data/object.hpp"
#include "protocol/data/page.hpp"

#include <string>
#include <string_view>

namespace crema::protocol::strong {

/// It is no valid UTF-8, and too long for a random binary key to begin with it.
constexpr std::string_view page_prefix = "\xff\xfe\xc0page\xf5";

inline bool is_page_name(std::string_view name) { return name.starts_with(page_prefix); }
inline std::string full_page_name(std::string_view name) { return std::string{page_prefix}.append(name); }
/// The order of a full copy and of a scrub: all keys, then all pages.
inline bool name_precedes(std::string_view a, std::string_view b) {
  return is_page_name(a) != is_page_name(b) ? is_page_name(b) : a < b;
}

inline commands::value_type type_of(const lww_view& x) {
  return static_cast<commands::value_type>(x.head_type.value_or(0));
}

inline commands::key_deadlines deadlines_of(const lww_view& x) {
  return commands::deadlines_of(type_of(x), x.value, x.expires_at);
}

/// True for a collection or string that cannot be read from this record alone, and for a damaged head.
inline bool needs_pages(const lww_view& x) {
  if (!x.head_type)
    return false;
  auto head = commands::collection_head::decode(x.value);
  return !head || head->has_pages() || type_of(x) == commands::value_type::string;
}

inline commands::entry entry_of(const lww_view& x) {
  return {std::string{x.value}, x.expires_at, type_of(x), 0, x.head_type == 0};
}

inline std::string encode_entry(const commands::entry& x, timestamp time, dot stamp) {
  lww_view view{time, stamp, x.expires_at, false, x.value};
  if (x.is_head())
    view.head_type = static_cast<uint8_t>(x.type);
  return encode_lww(view);
}

} // namespace crema::protocol::strong
