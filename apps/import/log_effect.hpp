// Translates a command of Redis' log into what crema has to do. A log holds only commands that have succeeded, so
// their conditions can be dropped. A form that is not parsed completely, or whose result may differ, is unsupported.
#pragma once

#include "apps/import/uncertainty.hpp"

#include <functional>

namespace crema::cli::importer {

constexpr const char* script_cache_note = "the script cache is not imported; clients fill it again by themselves";

struct log_effect {
  enum class kind : uint8_t {
    none,
    ignored,  ///< The command is not about stored data. `note` tells the user so.
    select,   ///< Selects `db`.
    write,    ///< Runs `commands` in the selected db.
    restore,  ///< `words`: the key and the payload. The key gets `expires_at`.
    copy,     ///< `words`: a key of the selected db, and the key in `db` that it replaces.
    move,     ///< The same, and the first key is deleted.
    swap_dbs, ///< Swaps `db` and `other_db`.
    flush_db,
    flush_all,
    load_functions,    ///< `words`: the code of each library.
    replace_functions, ///< The same, and all other libraries are deleted.
    delete_function,   ///< `words`: the name of the library.
  };

  kind what = kind::none;
  std::vector<command_words> commands{};
  command_words words{};
  uint64_t db = 0, other_db = 0, expires_at = 0;
  std::string note{};
  /// The part of the command that crema cannot represent. The other fields then describe the rest of it.
  std::string unsupported{};
  uncertainty doubt{}; ///< If it has questions, their answers decide whether `commands` may run.
};

struct log_context {
  uint64_t now_ms = 0;                        ///< Relative times count from here.
  std::function<uint64_t(uint64_t)> stored{}; ///< Maps the time of a key to the one that is stored (held_expiry.hpp).
  bool is_before_redis_7 = false;
};

/// @pre The command has a word.
log_effect effect_of(command_words command, const log_context& context);

} // namespace crema::cli::importer
