// Backups and dumps hold a collection as the commands that rebuild it (commands/export.hpp), in parts of about 1 MiB.
// The commands do not name the key. In JSON, a part is these fields in the line of its key:
//
//   "type": "list", "part": 1, "more": true, "commands": [["rpush", "milk", {"base64": "/w=="}]]
//   "type": "list", "part": 2, "expires_at": 1797829200000, "commands": [["rpush", "tea"]]
//
// The last part has no "more". A part with "cancelled": true withdraws the parts before it.
#pragma once

#include "base/result.hpp"

#include <nlohmann/json_fwd.hpp>

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

namespace crema::cli {

using command_words = std::vector<std::string>;

struct collection_part {
  std::string type;    ///< As TYPE reports it.
  uint64_t number = 1; ///< From 1.
  bool last = true;
  bool cancelled = false;  ///< The dump has lost its snapshot. If the key still exists, it follows again.
  uint64_t expires_at = 0; ///< In milliseconds since 1970; 0: never. The value in the last part counts.
  std::vector<command_words> commands{};

  size_t bytes() const;
  /// The time of each field that an HPEXPIREAT names after the first HSET. The views point into `commands`.
  std::map<std::string_view, uint64_t> field_deadlines() const;
  /// The earliest time of any HPEXPIREAT; 0: there is none.
  uint64_t earliest_deadline() const;
};

/// Commands are gathered into transactions of about this weight.
constexpr size_t transaction_weight_max = size_t{1} << 20;
/// The size of a command as a transaction counts it, with an overhead for each word.
size_t weight_of(const command_words& command);

/// The words of a JSON list that is not empty.
result<command_words> words_in(const nlohmann::json& list);
void put_part(nlohmann::ordered_json& line, const collection_part& x);
/// Accepts only the commands that an export of the part's type can contain.
result<collection_part> part_in(const nlohmann::json& line);

/// The type whose export can contain this command; empty: there is none. @param command without the key.
std::string_view type_built_by(const command_words& command);
/// The time in "HPEXPIREAT time FIELDS n field ..."; 0: the command is not of this form.
uint64_t deadline_set_by(const command_words& command);
/// The index of the key among the words of a command with this name.
size_t key_position(std::string_view name);
/// @pre type_built_by() knows the command.
command_words with_key(command_words command, const std::string& key);
/// PEXPIREAT, or PERSIST if `expires_at` is 0.
command_words expiry_command(const std::string& key, uint64_t expires_at);

} // namespace crema::cli
