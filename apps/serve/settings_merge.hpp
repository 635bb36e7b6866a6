// A node's configuration (its redis.conf, flags and ACL file) gives settings that the whole cluster stores. One rule
// holds for each setting, each user and the password (docs/reference/configuration.md):
//
//   A start stores the lines that were added, changed or removed since the node last read its configuration, unless
//   the cluster has changed that value while the node was away. A node that joins has no such lines. Nor does a start
//   store a value that the cluster has had since then, and has replaced.
//
// Invariants: a configuration that asks for a login never leaves the cluster open, a removed line never opens it, and
// no start removes its last administrator unless the configuration has none, or lowers the budget below the data that
// came from Redis. This code does no I/O, but is slow where it has to hash a password.
#pragma once

#include "apps/serve/serve_directory.hpp"
#include "gateway/acl/acl_file.hpp"
#include "protocol/ring/ring.hpp"

#include <map>
#include <set>
#include <string>
#include <vector>

namespace crema::cli::serving {

/// The names are those of settings, "requirepass" and "user NAME".
using texts_by_setting = std::map<std::string, std::string>;

/// The ring has the disabled commands only so that nodes can compare theirs. Each node follows its own lines.
constexpr const char* disabled_commands_setting = "rename-command";
/// The size of the data that the founder has loaded from the files of Redis.
constexpr const char* loaded_bytes_setting = "loaded-bytes";

struct given_settings {
  texts_by_setting settings; ///< As in ring::settings. An empty value is a line that gives the default.
  gateway::acl::defined_users users;
  std::string user_rules; ///< The text of all users, whose hash older releases have recorded.
  std::string password;   ///< Empty: not given.
  /// A redis.conf also speaks for the lines that it lacks, and an ACL file does so for the users.
  bool has_redis_conf = false, has_acl_file = false;
  bool certificates_log_in = false;
};

bool needs_login(const gateway::acl::stored_users& users);

class settings_merge {
public:
  /// @param at_start the ring as the node knew it when it stopped.
  settings_merge(given_settings given, const serve_record& before, const protocol::ring& at_start);

  /// The changes that this start makes to the ring.
  std::vector<protocol::user_change> changes_for(const protocol::ring& ring);
  /// Leaves maxmemory and its policy to a later start. @returns false if that changes nothing.
  bool postpone_budget();
  /// ACL LOAD has read these users from the node's ACL file, and has stored them.
  void on_acl_load(gateway::acl::defined_users users);
  /// A warning for each value in which the configuration and the ring differ. None contains a password or a hash.
  texts_by_setting differences_from(const protocol::ring& ring) const;
  /// Records the lines that the next start compares its configuration with.
  void note_in(serve_record& record) const;
  /// Adds the values that have changed since the last call to serve_record::later_values.
  /// @returns false if there are none.
  bool note_later_values(const protocol::ring& ring, serve_record& record);

private:
  void read_lines();
  void recall_lines(const serve_record& before);
  bool line_means(const std::string& name, const std::string& value) const;
  bool is_edited(const std::string& name) const;
  bool speaks_for(const std::string& name) const;
  bool is_budget_too_low(const protocol::ring& ring) const;
  void keep_login(const gateway::acl::stored_users& before, gateway::acl::stored_users& after);
  void keep_administrator(const gateway::acl::stored_users& before, gateway::acl::stored_users& after);

  given_settings given_;
  texts_by_setting lines_, last_lines_; // The configuration now and at the last start, with values as in the ring.
  texts_by_setting at_start_;           // The ring's values.
  texts_by_setting noted_{at_start_};   // The ring's values at the last note_later_values().
  std::map<std::string, std::vector<std::string>> later_values_; // As the last run has recorded them.
  std::set<std::string> held_back_; // Edits that this start does not store. The next one tries again.
  mutable std::map<std::string, std::pair<std::string, bool>> compared_; // The last result of line_means(), by name.
};

} // namespace crema::cli::serving
