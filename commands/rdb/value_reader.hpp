// Reads the value of one key, in any of its encodings, and passes it to a visitor.
#pragma once

#include "commands/rdb/distinct_names.hpp"
#include "commands/rdb/input.hpp"
#include "commands/rdb/packed.hpp"

#include <map>

namespace crema::commands::rdb {

class value_reader {
public:
  value_reader(input& in, visitor& out) : in_(in), out_(out) {}

  /// @param key its type is set here. @returns false if the key was not visited: it is empty or not supported.
  result<bool> read(uint8_t encoding, const key_header& key);
  /// Reads a record with field names that later hashes refer to.
  result<void> read_template();
  bool knows(uint8_t encoding) const;
  unexpected refuse_unknown(uint8_t encoding);

private:
  result<void> read_encoded(uint8_t encoding);
  /// Calls begin_key before the first element.
  result<void> begin(value_type type);
  /// Visits an element of a list, a member of a set, or a field of a hash with its value.
  result<void> add(value_type type, std::string_view name, std::string_view value = {}, uint64_t expires_at_ms = 0);
  result<void> add_scored(std::string_view member, std::optional<double> score);

  result<void> read_elements(value_type type);
  result<void> read_scored(bool as_text);
  result<void> read_expiring_fields(uint8_t encoding);
  result<void> read_list_nodes(packed::kind what);
  result<void> read_packed(value_type type, packed::kind what, bool has_expiries = false);
  result<void> read_templated(uint8_t encoding);
  result<std::vector<std::string>> read_field_names(bool are_packed);
  /// The container is valid until first_ changes.
  result<packed> open_packed(packed::kind what);
  result<void> skip_array();

  input& in_;
  visitor& out_;
  key_header key_;
  bool has_begun_ = false;
  distinct_names names_;
  std::string first_, second_;
  std::map<uint64_t, std::vector<std::string>> templates_; // The field names that hashes share, by id.
  size_t template_bytes_ = 0;
};

/// Reads a stream after begin_key.
result<void> read_stream(input& in, visitor& out, uint8_t encoding);

/// Reports an item, with the key that is being read, if there is one.
result<void> report_unsupported(input& in, visitor& out, unsupported_item::kind what, std::string description);
/// Reads the id that precedes the data of a module. @returns the name of the module's type.
result<std::string> read_module_name(input& in);
result<void> skip_module_data(input& in);

} // namespace crema::commands::rdb
