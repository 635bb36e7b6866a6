#include "apps/dump/rdb_output.hpp"

#include "apps/dump/marks.hpp"
#include "apps/transfer/wall_clock.hpp"
#include "commands/rdb/format.hpp"
#include "config/json_reader.hpp"
#include "protocol/ring/slot.hpp"

#include <fmt/format.h>

namespace crema::cli {

namespace {

using commands::stream_id, commands::value_type, commands::rdb::collection_encoder;

/// Takes the commands of commands/export.cpp, in which every argument has a fixed position.
result<void> encode_stream_command(const command_words& words, collection_encoder& out) {
  const auto& name = words[0];
  auto size = words.size();
  if (name == "xadd" && words[1] == "maxlen") // This form only creates an empty stream.
    return {};
  if (name == "xadd" && size >= 4 && size % 2 == 0) {
    CREMA_TRY(auto id, stream_id::parse(words[1]));
    out.add_entry(id, {words.begin() + 2, words.end()});
  } else if (name == "xsetid" && size == 6) {
    commands::rdb::stream_counters counters;
    CREMA_TRY(counters.last_id, stream_id::parse(words[1]));
    CREMA_TRY(counters.entries_added, commands::parse_cursor(words[3]));
    CREMA_TRY(counters.max_deleted_id, stream_id::parse(words[5]));
    out.set_counters(counters);
  } else if (name == "xgroup" && size == 6) {
    CREMA_TRY(auto last_id, stream_id::parse(words[3]));
    CREMA_TRY(auto entries_read, commands::parse_integer(words[5]));
    out.add_group(words[2], last_id, entries_read >= 0 ? std::optional{entries_read} : std::nullopt);
  } else if (name == "xgroup" && size == 4) {
    out.add_consumer(words[2], {words[3], ms_since_1970()});
  } else if (auto is_claim = name == "xclaim"; is_claim ? size == 11 : name == "kv.xpending" && size == 6) {
    CREMA_TRY(auto id, stream_id::parse(words[is_claim ? 4 : 3]));
    CREMA_TRY(auto time, commands::parse_cursor(words[is_claim ? 6 : 4]));
    CREMA_TRY(auto deliveries, commands::parse_cursor(words[is_claim ? 8 : 5]));
    out.add_pending(words[1], {id, words[2], time, deliveries});
  } else {
    return commands::syntax_error();
  }
  return {};
}

/// @pre type_built_by(words) is the type of the collection.
result<void> encode_exported(const command_words& words, const std::map<std::string_view, uint64_t>& deadlines,
                             collection_encoder& out) {
  auto type = out.type();
  if (type == value_type::stream)
    return encode_stream_command(words, out);
  if (deadline_set_by(words) != 0)
    return {};
  for (size_t i = 1; i < words.size(); ++i) {
    const auto& word = words[i];
    if (type == value_type::hash) {
      out.add_field(word, words[++i], value_or(deadlines, word, 0));
    } else if (type == value_type::zset) {
      CREMA_TRY(auto score, commands::parse_double(word));
      out.add_scored(words[++i], score);
    } else {
      out.add(word);
    }
  }
  return {};
}

value_type collection_type_named(std::string_view name) {
  for (auto type : {value_type::list, value_type::set, value_type::zset, value_type::hash})
    if (commands::type_name(type) == name)
      return type;
  return value_type::stream;
}

} // namespace

rdb_output::rdb_output(dump_output& out, commands::rdb::dialect format, uint32_t partitions,
                       const std::vector<std::string>& libraries)
    : out_(out), format_(format), partitions_(partitions) {
  auto start = commands::rdb::file_header(format);
  for (const auto& code : libraries)
    commands::rdb::append_function(start, code);
  emit(start);
}

void rdb_output::emit(std::string_view bytes) {
  checksum_ = commands::rdb::checksum(bytes, checksum_);
  out_.write(bytes);
}

void rdb_output::begin_bucket(const bucket_facts& bucket) {
  bucket_ = bucket;
  last_keys_.clear();
  checksum_before_bucket_ = checksum_;
}

void rdb_output::rewind_bucket() {
  last_keys_.clear();
  checksum_ = checksum_before_bucket_;
  selected_db_.reset();
}

bool rdb_output::is_new(const std::string& key) const {
  auto last = last_keys_.find(protocol::partition_of(key, partitions_));
  return last == last_keys_.end() || key > last->second;
}

/// A bucket without keys is not selected, so Redis need not have its db.
std::string rdb_output::key_record(uint8_t encoding, const std::string& key, uint64_t expires_at) {
  if (is_new(key))
    last_keys_[protocol::partition_of(key, partitions_)] = key;
  std::string bytes;
  if (std::exchange(selected_db_, bucket_.db) != bucket_.db)
    commands::rdb::append_select_db(bytes, bucket_.db);
  commands::rdb::append_key(bytes, encoding, key, expires_at);
  return bytes;
}

void rdb_output::write(const record& x) {
  if (x.part) {
    if (auto written = write_part(x.key, *x.part); !written)
      out_.give_up(written.error().text);
    return;
  }
  auto bytes = key_record(commands::rdb::code::string, x.key, x.values.front().expires_at);
  commands::rdb::append_string(bytes, x.values.front().value);
  emit(bytes);
}

void rdb_output::write_mark(const std::string& text) {
  std::string bytes{static_cast<char>(commands::rdb::code::aux)};
  commands::rdb::append_string(bytes, mark_key);
  commands::rdb::append_string(bytes, text);
  emit(bytes);
}

result<void> rdb_output::write_part(const std::string& key, const collection_part& part) {
  constexpr size_t memory_bytes_max = size_t{4} << 20;
  if (part.number == 1 || part.cancelled) {
    collection_.emplace(collection_type_named(part.type), format_, part.earliest_deadline());
    waiting_.discard();
  }
  auto deadlines = part.field_deadlines();
  for (const auto& words : part.commands) {
    if (!encode_exported(words, deadlines, *collection_))
      return fail("the export of key " + config::quoted(key) + " cannot be read: the node is of another release");
    if (words[0] == "xadd" && !all_of(words, commands::rdb::listpack_writer::is_portable))
      unportable_key_ = key;
  }
  if (!part.last && collection_->body.size() > memory_bytes_max) {
    std::string body;
    body.swap(collection_->body);
    return waiting_.append(body);
  }
  if (!part.last || part.cancelled || (collection_->type() == value_type::hash && collection_->count() == 0))
    return {};
  collection_->finish();
  needs_redis_7_4_ = needs_redis_7_4_ || collection_->format() != format_;
  emit(key_record(collection_->encoding(), key, part.expires_at) + collection_->head());
  CREMA_CHECK(waiting_.read_all([this](std::string_view piece) {
    emit(piece);
    return out_.error().empty();
  }));
  emit(collection_->body);
  waiting_.discard();
  return {};
}

/// The CRC is linear: a change of the file changes it by the CRC of the changed bits, with zeros everywhere else.
void rdb_output::raise_version() {
  namespace rdb = commands::rdb;
  auto header = rdb::file_header(rdb::dialect::redis_7_4);
  auto change = rdb::checksum(header) ^ rdb::checksum(rdb::file_header(format_));
  const std::string zeros(size_t{64} << 10, '\0');
  for (auto at = header.size(); at < out_.bytes(); at += zeros.size())
    change = rdb::checksum(std::string_view{zeros}.substr(0, out_.bytes() - at), change);
  if (out_.overwrite_start(header))
    checksum_ ^= change;
}

/// On standard output the header stays as it is. Redis reads each type that it knows under any version.
void rdb_output::finish() {
  if (needs_redis_7_4_ && out_.can_overwrite())
    raise_version();
  emit(commands::rdb::file_end(checksum_));
}

std::vector<std::string> rdb_output::notes() const {
  constexpr uint64_t default_databases = 16;
  std::vector<std::string> lines;
  if (needs_redis_7_4_)
    lines.emplace_back(
        "the file has hash fields that expire, so it needs Redis 7.4 or later: use --format rdb-valkey for Valkey 9");
  if (!unportable_key_.empty())
    lines.push_back("the stream " + config::quoted(unportable_key_) +
                    " has a field or value of 16378 or 2097146 bytes, which Redis from 8.8 and Valkey from 9.1 cannot "
                    "read in the format of earlier releases: use --format resp for them");
  if (auto db = selected_db_.value_or(0); db >= default_databases) // Buckets come in the order of their dbs.
    lines.push_back(fmt::format("the file has keys in db {}: start redis-server with --databases {}", db, db + 1));
  return lines;
}

} // namespace crema::cli
