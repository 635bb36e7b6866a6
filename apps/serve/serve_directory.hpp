// The directory of `crema serve`. It may hold other files too, such as the dump.rdb of Redis.
//
//   node/            the data directory of the node
//   cluster-secret   readable only by its owner
//   serve.json       what earlier starts have learned
#pragma once

#include "base/result.hpp"
#include "config/address.hpp"
#include "storage/files.hpp"

#include <map>
#include <optional>
#include <string>
#include <vector>

namespace crema::cli::serving {

/// A dump of Redis, or its append-only files.
struct file_state {
  uint64_t bytes = 0, modified_ns = 0;
  std::string content; ///< importer::fingerprint_of().
};

/// The instance that a directory belongs to, and the files of Redis that its starts have seen.
struct data_origin {
  uint16_t port = 0;
  std::string names;                       ///< The options that name the files.
  std::string loaded;                      ///< The path of the file that this node has loaded; empty: none.
  std::map<std::string, file_state> files; ///< By path.
};

/// The content of serve.json.
struct serve_record {
  std::string name;
  std::string host;                     ///< The advertised host, if it was detected.
  bool joins = false;                   ///< The node belongs to a cluster that exists, so it must never found one.
  std::optional<config::address> join;  ///< The last --join, if it was a single node.
  std::string contact;                  ///< The name of the member that has answered there.
  std::vector<config::address> members; ///< The peer addresses of the other members.
  std::optional<std::string> password;  ///< A hash of the last --requirepass, or empty. Absent before the first start.
  std::map<std::string, std::string> settings; ///< The last lines for settings and users (settings_merge.hpp).
  /// The cluster's values of each setting and user since this node last read its configuration, oldest first.
  std::map<std::string, std::vector<std::string>> later_values;
  std::vector<std::string> users; ///< Only from older releases: the users of the last start.
  std::string users_hash;         ///< A hash of their rules.
  bool has_begun_load = false;    ///< A start has begun to load the files of Redis.
  bool sharded = false;           ///< The first start had --sharded.

  std::optional<data_origin> origin; ///< Absent in the records of older releases.

  bool has_served() const { return password.has_value(); }
};

/// The directory of `crema serve` without --dir: CREMA_DIR, or ./crema-serve.
std::string default_directory();
std::string data_dir_in(const std::string& dir);
/// The absolute path without symbolic links, as far as it exists and can be read.
std::string resolved_path(const std::string& path);

class serve_directory {
public:
  /// Creates the directory if needed, locks it, and reads the record.
  /// @param read_only nothing is created, and later changes are not stored.
  static result<serve_directory> open(const std::string& path, bool read_only = false);
  /// The same for a directory that holds the data of a node.
  static result<serve_directory> open_existing(const std::string& path);
  /// Reads the record of a directory that may be in use.
  static std::optional<serve_record> record_in(const std::string& path);

  const std::string& path() const { return path_; }
  std::string secret_file() const { return path_ + "/cluster-secret"; }
  /// The text of that file, including its comments. Empty if there is none yet.
  result<std::string> kept_secret() const;
  /// Stores `given`. If that is empty, the stored secret stays, or a new one is made. @returns the secret in use.
  result<std::string> keep_secret(const std::string& given) const;
  /// Makes `record` durable, if it has changed.
  result<void> save();

  serve_record record;

private:
  std::string record_file() const { return path_ + "/serve.json"; }

  std::string path_; // Absolute.
  storage::descriptor lock_;
  std::string saved_;
  bool is_read_only_ = false;
};

} // namespace crema::cli::serving
