// crema has no expiry for hash fields. With --skip-unsupported it keeps those that live, and must not keep those that
// have expired. A command of a log can extend or end the expiry of a field, so the times are followed to the log's end.
#pragma once

#include "apps/import/key_parts.hpp"
#include "apps/import/log_effect.hpp"

#include <map>

namespace crema::cli::importer {

/// For a key that no log follows.
void drop_expired_fields(key_part& part, uint64_t now_ms);

class field_expiry {
public:
  using hash_name = std::pair<uint64_t, std::string>; ///< The db and the key.

  void on_part(uint64_t db, const key_part& part);
  /// Follows the commands and the field times of an effect.
  void on_write(uint64_t db, const log_effect& x);
  void copy(const hash_name& from, const hash_name& to);
  void erase(const hash_name& hash);
  void erase_db(uint64_t db);

  /// A command for several fields is logged with those that did not exist. HINCRBY keeps the time of a field, but would
  /// create such a one without it. @returns true once if the command increments a field whose existence is unknown.
  bool take_doubt(uint64_t db, const command_words& command);
  void erase_field(const hash_name& hash, const std::string& field);

  /// True if the times take more memory than is allowed.
  bool is_full() const { return bytes_ > bytes_max; }
  /// Forgets all times. @returns HDEL commands for the fields that have expired, by db.
  std::map<uint64_t, std::vector<command_words>> take_deletions(uint64_t now_ms);

private:
  static constexpr size_t bytes_max = size_t{1} << 30, entry_bytes = 100;

  struct deadline {
    uint64_t at = 0;
    bool may_be_absent = false;
  };

  const deadline* find(const hash_name& hash, const std::string& field) const;
  void set(const hash_name& hash, const std::string& field, deadline time);
  void on_command(uint64_t db, const command_words& command);

  std::map<hash_name, std::map<std::string, deadline>> hashes_;
  size_t bytes_ = 0;
};

} // namespace crema::cli::importer
