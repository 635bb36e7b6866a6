#include "commands/rdb/value_reader.hpp"

#include "commands/held_time.hpp"
#include "commands/metered.hpp"
#include "commands/numbers.hpp"
#include "commands/rdb/format.hpp"

#include <cmath>
#include <cstring>

namespace crema::commands::rdb {

result<bool> value_reader::read(uint8_t encoding, const key_header& key) {
  key_ = key;
  has_begun_ = false;
  CREMA_CHECK(read_encoded(encoding));
  if (!names_.finish(in_.meter()))
    return in_.damaged("a member or field occurs twice");
  return has_begun_;
}

bool value_reader::knows(uint8_t encoding) const {
  return encoding <= (in_.at.is_valkey ? code::valkey_expiring_hash : code::template_array_reference);
}

unexpected value_reader::refuse_unknown(uint8_t encoding) {
  return in_.refuse("the RDB is damaged, or has a type that crema does not know: the code " + std::to_string(encoding));
}

result<void> value_reader::read_encoded(uint8_t encoding) {
  using kind = packed::kind;
  using unsupported = unsupported_item::kind;
  switch (knows(encoding) ? encoding : uint8_t{code::end}) {
  case code::string:
    CREMA_CHECK(in_.string(first_));
    CREMA_CHECK(begin(value_type::string));
    return out_.string_value(first_);
  case code::list:
    return read_elements(value_type::list);
  case code::set:
    return read_elements(value_type::set);
  case code::hash:
    return read_elements(value_type::hash);
  case code::zset_text:
  case code::zset:
    return read_scored(encoding == code::zset_text);
  case code::hash_zipmap:
    return read_packed(value_type::hash, kind::zipmap);
  case code::list_ziplist:
    return read_packed(value_type::list, kind::ziplist);
  case code::set_intset:
    return read_packed(value_type::set, kind::intset);
  case code::zset_ziplist:
    return read_packed(value_type::zset, kind::ziplist);
  case code::hash_ziplist:
    return read_packed(value_type::hash, kind::ziplist);
  case code::hash_listpack:
    return read_packed(value_type::hash, kind::listpack);
  case code::zset_listpack:
    return read_packed(value_type::zset, kind::listpack);
  case code::set_listpack:
    return read_packed(value_type::set, kind::listpack);
  case code::list_ziplists:
    return read_list_nodes(kind::ziplist);
  case code::list_listpacks:
    return read_list_nodes(kind::listpack);
  case code::old_expiring_hash:
  case code::expiring_hash:
    return read_expiring_fields(encoding);
  case code::expiring_hash_listpack:
    CREMA_CHECK(in_.time_ms()); // The earliest expiry.
    [[fallthrough]];
  case code::old_expiring_hash_listpack:
    return read_packed(value_type::hash, kind::listpack, true);
  case code::template_listpack:
  case code::template_listpack_reference:
  case code::template_array:
  case code::template_array_reference:
    return read_templated(encoding);
  case code::stream_1:
  case code::stream_2:
  case code::stream_3:
  case code::stream_4:
  case code::stream_5:
    CREMA_CHECK(begin(value_type::stream));
    return read_stream(in_, out_, encoding);
  case code::array:
    CREMA_CHECK(skip_array());
    return report_unsupported(in_, out_, unsupported::other_value, "a value of the type array");
  case code::old_module:
  case code::module: {
    CREMA_TRY(auto name, read_module_name(in_));
    if (encoding == code::module)
      CREMA_CHECK(skip_module_data(in_));
    CREMA_CHECK(report_unsupported(in_, out_, unsupported::module_value, "a value of the module type " + name));
    if (encoding == code::old_module)
      return in_.refuse("only the module " + name + " can find the end of its value");
    return {};
  }
  default:
    return refuse_unknown(encoding);
  }
}

result<void> value_reader::begin(value_type type) {
  if (std::exchange(has_begun_, true))
    return {};
  key_.type = type;
  return out_.begin_key(key_);
}

result<void> value_reader::add(value_type type, std::string_view name, std::string_view value, uint64_t expires_at_ms) {
  CREMA_CHECK(begin(type));
  if (type == value_type::list)
    return out_.list_element(name);
  names_.add(name);
  if (type == value_type::set)
    return out_.set_member(name);
  if (expires_at_ms > INT64_MAX)
    return in_.damaged("the expiry of a field is invalid");
  return out_.hash_field(name, value, limited_deadline(expires_at_ms));
}

result<void> value_reader::add_scored(std::string_view member, std::optional<double> score) {
  if (!score || std::isnan(*score))
    return in_.damaged("a score is not a number");
  CREMA_CHECK(begin(value_type::zset));
  names_.add(member);
  return out_.zset_member(member, *score);
}

result<void> value_reader::read_elements(value_type type) {
  CREMA_TRY(auto count, in_.length());
  for (; count > 0; --count) {
    CREMA_CHECK(in_.string(first_));
    if (type == value_type::hash)
      CREMA_CHECK(in_.string(second_));
    CREMA_CHECK(add(type, first_, second_));
  }
  return {};
}

/// A score in text has one byte for its size, and three sizes stand for special values.
result<void> value_reader::read_scored(bool as_text) {
  constexpr uint8_t not_a_number = 253, infinity = 254;
  CREMA_TRY(auto count, in_.length());
  for (; count > 0; --count) {
    CREMA_CHECK(in_.string(first_));
    CREMA_TRY(auto size, as_text ? in_.byte() : uint8_t{sizeof(double)});
    CREMA_TRY(auto bytes, in_.fixed(size < not_a_number ? size : 0));
    std::optional<double> score;
    if (!as_text) {
      auto bits = little_endian(bytes);
      std::memcpy(&score.emplace(), &bits, sizeof bits);
    } else {
      score = size <= not_a_number ? to_double(bytes) : size == infinity ? HUGE_VAL : -HUGE_VAL;
    }
    CREMA_CHECK(add_scored(first_, score));
  }
  return {};
}

/// Redis writes the expiry before each field, counted from 1 at the earliest one. Valkey writes it after the value.
result<void> value_reader::read_expiring_fields(uint8_t encoding) {
  auto is_valkey = in_.at.is_valkey;
  CREMA_TRY(auto earliest, encoding == code::expiring_hash ? in_.time_ms() : int64_t{1});
  CREMA_TRY(auto count, in_.length());
  for (; count > 0; --count) {
    CREMA_TRY(auto distance, is_valkey ? uint64_t{0} : in_.length());
    CREMA_CHECK(in_.string(first_));
    CREMA_CHECK(in_.string(second_));
    CREMA_TRY(auto time, is_valkey ? in_.time_ms() : int64_t{-1});
    auto expires_at = distance != 0 ? distance + static_cast<uint64_t>(earliest) - 1
                      : time != -1  ? std::max<uint64_t>(static_cast<uint64_t>(time), 1)
                                    : 0;
    CREMA_CHECK(add(value_type::hash, first_, second_, expires_at));
  }
  return {};
}

/// Among listpacks, a node can also be one large element.
result<void> value_reader::read_list_nodes(packed::kind what) {
  constexpr uint64_t plain_node = 1, packed_node = 2;
  CREMA_TRY(auto count, in_.length());
  for (; count > 0; --count) {
    CREMA_TRY(auto container, what == packed::kind::listpack ? in_.length() : packed_node);
    if (container == packed_node) {
      CREMA_CHECK(read_packed(value_type::list, what));
    } else if (container == plain_node) {
      CREMA_CHECK(in_.string(first_));
      CREMA_CHECK(add(value_type::list, first_));
    } else {
      return in_.damaged("a node of a list has an unknown form");
    }
  }
  return {};
}

result<packed> value_reader::open_packed(packed::kind what) {
  constexpr std::array<const char*, 4> names{"a listpack", "a ziplist", "an intset", "a zipmap"};
  CREMA_CHECK(in_.string(first_));
  if (auto opened = packed::open(what, first_, in_.meter()))
    return *opened;
  return in_.damaged(names[static_cast<size_t>(what)] + std::string{" is inconsistent"});
}

result<void> value_reader::read_packed(value_type type, packed::kind what, bool has_expiries) {
  CREMA_TRY(auto elements, open_packed(what));
  auto has_pairs = type == value_type::hash || type == value_type::zset;
  if (elements.left() % (has_expiries ? 3 : has_pairs ? 2 : 1) != 0)
    return in_.damaged("a member or field lacks its value");
  while (elements.left() > 0) {
    auto name = elements.next();
    auto value = has_pairs ? elements.next() : packed_element{};
    auto expires_at = has_expiries ? elements.next().number().value_or(-1) : 0;
    CREMA_CHECK(type == value_type::zset ? add_scored(name.text(), to_double(value.text()))
                                         : add(type, name.text(), value.text(), static_cast<uint64_t>(expires_at)));
  }
  return {};
}

result<std::vector<std::string>> value_reader::read_field_names(bool are_packed) {
  constexpr size_t bytes_max = size_t{64} << 20;
  std::optional<packed> elements;
  if (are_packed) {
    CREMA_TRY(elements, open_packed(packed::kind::listpack));
  }
  CREMA_TRY(auto count, elements ? elements->left() : in_.length());
  if (count == 0)
    return in_.damaged("a hash template has no fields");
  std::vector<std::string> names;
  for (; count > 0; --count) {
    metered_push(in_.meter(), names, std::string{elements ? elements->next().text() : ""});
    auto& name = names.back();
    if (!elements)
      CREMA_CHECK(in_.string(name));
    template_bytes_ += name.size() + sizeof(std::string);
    if (template_bytes_ > bytes_max)
      return in_.too_large("the RDB has more than 64 MiB of hash templates");
  }
  return names;
}

result<void> value_reader::read_template() {
  CREMA_TRY(auto id, in_.length());
  CREMA_TRY(templates_[id], read_field_names(false));
  return {};
}

/// A payload has the field names before the values, and a file refers to a template. A listpack of values begins with
/// the id of the template.
result<void> value_reader::read_templated(uint8_t encoding) {
  auto has_names = encoding == code::template_listpack || encoding == code::template_array;
  std::vector<std::string> own_names;
  if (has_names) {
    CREMA_TRY(auto form, in_.length());
    CREMA_TRY(own_names, read_field_names(form == 0));
  }
  std::optional<packed> values;
  if (encoding <= code::template_listpack_reference) {
    CREMA_TRY(values, open_packed(packed::kind::listpack));
  }
  CREMA_TRY(auto id, values      ? static_cast<uint64_t>(values->next().number().value_or(-1))
                     : has_names ? uint64_t{0}
                                 : in_.length());
  auto found = templates_.find(id);
  if (!has_names && found == templates_.end())
    return in_.refuse("a hash refers to an unknown template: the RDB is damaged, or must be read from its start");
  const auto& names = has_names ? own_names : found->second;
  if (values && values->left() != names.size())
    return in_.damaged("a hash does not fit its template");
  for (const auto& name : names) {
    if (!values)
      CREMA_CHECK(in_.string(second_));
    CREMA_CHECK(add(value_type::hash, name, values ? values->next().text() : second_));
  }
  return {};
}

/// The count, an optional insert position, and then each element's index, tag and value.
result<void> value_reader::skip_array() {
  constexpr uint64_t integer_tag = 1, real_tag = 2;
  CREMA_TRY(auto count, in_.length());
  CREMA_TRY(auto has_position, in_.length());
  CREMA_CHECK(in_.skip_lengths(has_position != 0 ? 1 : 0));
  for (; count > 0; --count) {
    CREMA_CHECK(in_.skip_lengths(1));
    CREMA_TRY(auto tag, in_.length());
    if (tag == integer_tag || tag == real_tag)
      CREMA_CHECK(in_.fixed(8));
    else
      CREMA_CHECK(in_.skip_string());
  }
  return {};
}

result<void> report_unsupported(input& in, visitor& out, unsupported_item::kind what, std::string description) {
  return out.unsupported(
      {what, in.at.db, in.key ? std::optional<std::string_view>{*in.key} : std::nullopt, std::move(description)});
}

/// The id has nine characters of 6 bits, and then 10 bits of a version.
result<std::string> read_module_name(input& in) {
  constexpr std::string_view alphabet = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_";
  CREMA_TRY(auto id, in.length());
  std::string name;
  for (int shift = 58; shift >= 10; shift -= 6)
    name += alphabet[(id >> shift) % 64];
  return name;
}

result<void> skip_module_data(input& in) {
  enum : uint8_t { end, signed_number, unsigned_number, short_real, real, text };
  for (;;) {
    CREMA_TRY(auto tag, in.length());
    if (tag == end)
      return {};
    if (tag == signed_number || tag == unsigned_number)
      CREMA_CHECK(in.length());
    else if (tag == short_real || tag == real)
      CREMA_CHECK(in.fixed(tag == real ? 8 : 4));
    else if (tag == text)
      CREMA_CHECK(in.skip_string());
    else
      return in.damaged("the data of a module has an unknown tag");
  }
}

} // namespace crema::commands::rdb
