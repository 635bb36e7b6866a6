// Cuts the keys of an RDB into parts of bounded size, each with the commands that build it.
#pragma once

#include "apps/transfer/footprint.hpp"
#include "apps/transfer/import_marker.hpp"
#include "commands/held_time.hpp"
#include "commands/rdb/reader.hpp"

namespace crema::cli::importer {

/// A transaction has room for one command of this weight beside a full batch.
constexpr size_t command_weight_max = size_t{48} << 20;

using commands::held_base, commands::held_span, commands::is_held, commands::real_expiry;
constexpr const char* reserved_time = "an expiry time that the import reserves";

/// Says why crema cannot store a key with this name, as a noun phrase; empty if it can.
std::string flaw_of_key(const std::string& key);

struct key_part {
  uint64_t db = 0;
  std::string key;
  std::string value;       ///< The value of a string.
  collection_part content; ///< Its type may be "string". A cancelled part ends a key that has been reported.
  uint8_t heat = 0;        ///< Higher for a key that Redis has used later or more often. 0 if the RDB does not say.
  uint8_t frequency = 0;   ///< Redis' LFU counter, in the last part that read_rdb() gives. 0 if the RDB has none.

  bool is_string() const { return content.type == "string"; }
  incoming_key incoming() const { return {key, value, is_string() ? nullptr : &content, content.expires_at}; }
};

class source_handler {
public:
  virtual ~source_handler() = default;
  virtual result<void> on_part(key_part&& part) = 0;
  virtual result<void> on_function(const std::string& /*code*/) { return {}; }
  /// @param db nothing if the problem concerns the whole server. @param what includes the key.
  virtual void on_unsupported(std::optional<uint64_t> /*db*/, const std::string& /*what*/) {}
  virtual void on_aux(std::string_view /*name*/, std::string_view /*value*/) {}
  /// A file's log begins, with db 0 selected.
  virtual void on_log() {}
  virtual result<void> on_command(command_words&& /*command*/) { return {}; }
};

/// Reads one RDB. @param after_part is called after each part, and ends the read if it fails.
result<void> read_rdb(commands::rdb::source& in, source_handler& out, const std::function<result<void>()>& after_part);

/// Reads the payload of RESTORE as the value of `key`. @returns the first unsupported thing in it, or "".
result<std::string> read_restored(std::string_view payload, const std::string& key, uint64_t expires_at,
                                  const std::function<result<void>(key_part&&)>& on_part);

/// The commands that write a part over whatever the key held. @param expires_at replaces that of the part.
std::vector<command_words> commands_for_part(key_part&& part, uint64_t expires_at);

/// HPEXPIRETIME for these fields.
command_words deadlines_question(const std::string& key, command_words fields);

} // namespace crema::cli::importer
