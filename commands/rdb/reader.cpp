#include "commands/rdb/reader.hpp"

#include "base/whole_number.hpp"
#include "commands/rdb/format.hpp"
#include "commands/rdb/value_reader.hpp"

namespace crema::commands::rdb {

namespace {

constexpr size_t file_header_bytes = 9;

std::optional<position> parse_file_header(std::string_view start) {
  position x;
  x.is_valkey = start.starts_with("VALKEY");
  if (start.size() < file_header_bytes || (!x.is_valkey && !start.starts_with("REDIS")))
    return std::nullopt;
  auto version = protocol::parse_whole<unsigned>(start.substr(0, file_header_bytes).substr(x.is_valkey ? 6 : 5));
  x.version = version.value_or(0);
  return version ? std::optional{x} : std::nullopt;
}

/// Each module that has attached data to the next key wrote a class id of 4 bytes and its data.
result<void> skip_key_metadata(input& in) {
  CREMA_TRY(auto count, in.length());
  for (; count > 0; --count) {
    CREMA_CHECK(in.fixed(4));
    CREMA_CHECK(skip_module_data(in));
  }
  return {};
}

result<void> report_key_metadata(input& in, visitor& out) {
  return report_unsupported(in, out, unsupported_item::kind::module_data, "data that a module has attached to a key");
}

class file_reader {
public:
  file_reader(source& from, visitor& out, const read_options& options) : in_(from, options), out_(out) {}

  result<position> read() {
    if (in_.at.offset == 0)
      CREMA_CHECK(read_header());
    for (;;) {
      if (!is_within_key_)
        key_.offset = in_.offset();
      CREMA_TRY(auto opcode, in_.byte());
      if (opcode == code::end)
        return read_checksum();
      CREMA_CHECK(read_record(opcode));
    }
  }

private:
  result<void> read_header() {
    CREMA_TRY(auto start, in_.fixed(file_header_bytes));
    auto header = parse_file_header(start);
    if (!header)
      return fail("the input is not an RDB: it does not begin with REDIS or VALKEY and a version");
    in_.at.is_valkey = header->is_valkey;
    auto version = in_.at.version = header->version;
    if (header->is_valkey ? version < valkey_version_min || version > valkey_version_max
                          : version < 1 || version > redis_version_max)
      return fail("the RDB has version " + std::to_string(version) + ", and crema reads versions 1 to " +
                  std::to_string(redis_version_max) + " of Redis and " + std::to_string(valkey_version_min) + " to " +
                  std::to_string(valkey_version_max) + " of Valkey");
    return {};
  }

  /// A server with `rdbchecksum no` writes zero.
  result<position> read_checksum() {
    constexpr unsigned first_version_with_checksum = 5;
    auto computed = in_.settle().checksum;
    CREMA_TRY(auto stored, in_.fixed(in_.at.version >= first_version_with_checksum ? 8 : 0).transform(little_endian));
    if (stored != 0 && stored != computed)
      return in_.damaged("its checksum is wrong");
    return in_.settle();
  }

  result<void> read_record(uint8_t opcode) {
    switch (opcode) {
    case code::select_db: {
      CREMA_TRY(in_.at.db, in_.length());
      return out_.select_db(in_.at.db);
    }
    case code::db_size:
      return in_.skip_lengths(2);
    case code::slot_info:
      return in_.skip_lengths(3);
    case code::aux:
      CREMA_CHECK(in_.string(name_));
      CREMA_CHECK(in_.string(text_));
      return out_.aux(name_, text_);
    case code::function:
      CREMA_CHECK(in_.string(text_));
      return out_.function(text_);
    case code::old_function:
      return skip_old_function();
    case code::module_aux: {
      CREMA_TRY(auto name, read_module_name(in_));
      CREMA_CHECK(skip_module_data(in_));
      return report(unsupported_item::kind::module_data, "global data of the module type " + name);
    }
    case code::hash_template:
      if (in_.at.is_valkey)
        return in_.refuse("the RDB is damaged, or has a record that crema does not know: the code 242");
      return values_.read_template();
    case code::key_metadata:
      return in_.at.is_valkey ? skip_slot_import() : read_key_prefix(opcode);
    case code::expiry_ms:
    case code::expiry_s:
    case code::idle_time:
    case code::enterprise_recency:
    case code::frequency:
      return read_key_prefix(opcode);
    default:
      return read_key(opcode);
    }
  }

  /// Reads a record that belongs to the next key. Its idle seconds and its LFU counter reach the visitor as aux fields.
  result<void> read_key_prefix(uint8_t opcode) {
    is_within_key_ = true;
    if (opcode == code::idle_time) {
      CREMA_TRY(auto seconds, in_.length());
      return out_.aux("key-idle", std::to_string(seconds));
    }
    if (opcode == code::frequency) {
      CREMA_TRY(auto counter, in_.byte());
      return out_.aux("key-frequency", std::to_string(counter));
    }
    if (opcode == code::enterprise_recency)
      return in_.skip_lengths(1);
    if (opcode == code::key_metadata) {
      has_metadata_ = true;
      return skip_key_metadata(in_);
    }
    CREMA_TRY(auto number, in_.fixed(opcode == code::expiry_ms ? 8 : 4).transform(signed_little_endian));
    key_.expires_at_ms = opcode == code::expiry_s ? number * 1000 : number;
    return {};
  }

  result<void> read_key(uint8_t encoding) {
    if (auto named = in_.string(name_); !named) // An unknown record need not begin with a key.
      return values_.knows(encoding) || !in_.has_refused() ? named : values_.refuse_unknown(encoding);
    key_.name = in_.key.emplace(name_);
    key_.db = in_.at.db;
    if (std::exchange(has_metadata_, false))
      CREMA_CHECK(report_key_metadata(in_, out_));
    CREMA_TRY(auto is_visited, values_.read(encoding, key_));
    if (is_visited)
      CREMA_CHECK(out_.end_key(in_.settle()));
    in_.key.reset();
    key_ = {};
    is_within_key_ = false;
    return {};
  }

  /// The name, the engine, an optional description and the code.
  result<void> skip_old_function() {
    CREMA_CHECK(in_.skip_string());
    CREMA_CHECK(in_.skip_string());
    CREMA_TRY(auto has_description, in_.length());
    if (has_description != 0)
      CREMA_CHECK(in_.skip_string());
    CREMA_CHECK(in_.skip_string());
    return report(unsupported_item::kind::old_function, "a function of a release candidate of Redis 7.0");
  }

  /// The name of the job, and its ranges of slots.
  result<void> skip_slot_import() {
    CREMA_CHECK(in_.skip_string());
    CREMA_TRY(auto ranges, in_.length());
    for (; ranges > 0; --ranges)
      CREMA_CHECK(in_.skip_lengths(2));
    return report(unsupported_item::kind::slot_import, "an unfinished import of slots");
  }

  result<void> report(unsupported_item::kind what, std::string description) {
    return report_unsupported(in_, out_, what, std::move(description));
  }

  input in_;
  visitor& out_;
  value_reader values_{in_, out_};
  key_header key_;
  bool is_within_key_ = false, has_metadata_ = false;
  std::string name_, text_;
};

result<bool> read_payload_value(input& in, visitor& out) {
  CREMA_TRY(auto encoding, in.byte());
  if (encoding == code::key_metadata && !in.at.is_valkey) {
    CREMA_CHECK(skip_key_metadata(in));
    CREMA_TRY(encoding, in.byte());
    CREMA_CHECK(report_key_metadata(in, out));
  }
  CREMA_TRY(auto is_visited, value_reader(in, out).read(encoding, {}));
  if (!is_visited && encoding != code::module && encoding != code::array)
    return in.damaged("a collection is empty");
  return is_visited;
}

} // namespace

bool has_file_header(std::string_view start) { return parse_file_header(start).has_value(); }

result<position> read_file(source& in, visitor& out, const read_options& options) {
  return file_reader{in, out, options}.read();
}

result<void> read_payload(std::string_view payload, visitor& out, const read_options& options) {
  work_meter counter;
  auto opened = open_payload(payload, options.meter != nullptr ? *options.meter : counter);
  if (!opened)
    return fail(wrong_payload_footer);
  memory_source bytes{opened->body};
  input in{bytes, options};
  in.at = {0, 0, 0, opened->version, opened->version >= valkey_version_min};
  auto is_visited = read_payload_value(in, out);
  if (!is_visited && !in.has_refused())
    return unexpected{is_visited.error()};
  if (!is_visited && is_visited.error().why == errc::too_big)
    return fail(errc::too_big, "TOOBIG the payload is too large: " + is_visited.error().text);
  if (!is_visited || in.offset() != opened->body.size())
    return fail("ERR Bad data format");
  return *is_visited ? out.end_key(in.settle()) : result<void>{};
}

} // namespace crema::commands::rdb
