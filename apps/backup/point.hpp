// A backup: the cluster as it was at one moment, or as far as it got. Says which files it is made of.
#pragma once

#include "apps/backup/member_patch.hpp"
#include "apps/backup/packed_file.hpp"
#include "apps/transfer/cluster_settings.hpp"
#include "apps/transfer/coverage.hpp"
#include "base/containers.hpp"

#include <nlohmann/json.hpp>

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace crema::cli {

/// Keys in their order, first without and then with their values.
struct saved_part {
  file_facts keys, values;

  uint64_t bytes() const { return keys.bytes + values.bytes; }
};

struct saved_bucket {
  nlohmann::json settings; ///< As create-bucket takes them.
  /// Its parts hold the whole bucket. Else they hold what has changed since the backup before.
  bool whole = false;
  uint64_t keys = 0;    ///< That the backup has.
  uint64_t missing = 0; ///< Keys that could not be read: they are as the backup before has them, or not there.
  std::vector<saved_part> parts;
  uint64_t partitions = 0; ///< Set if it was sharded while it ran, and has fewer partitions than the cluster.
  /// The newest feature that its own parts use.
  enum class feature : uint8_t { strings, collections, field_deadlines, patches };
  feature needs = feature::strings;
  /// With a gap, the keys that could not be read are as the backup before has them, or not there.
  coverage covered{};
  bool in_import = false; ///< An unfinished import had postponed the expiry of its keys.
  /// Its large collections are stored as heads and pages (saved_key.hpp). All backups of a chain agree on this.
  bool has_pages = false;
  /// Where the next run goes on in the change feed: the cursor of a leaderless bucket, or the place of each strong
  /// partition. An empty one makes that run compare all keys.
  std::vector<std::string> feed{};
  bool is_estimated = false; ///< `keys` is the cluster's estimate.
  patch_bases bases{};       ///< Only a crdt bucket with a change feed has any.
  uint64_t feed_ms = 0;      ///< The cluster's time when the run read the feed of a leaderless bucket. 0: it has not.

  /// True if a key that the backup lacks may have existed when it began.
  bool may_lack_keys() const { return missing > 0 || !covered.is_whole(); }
  /// True if it lacks more than the last writes of nodes that were down, so that its run has failed.
  bool is_partial() const { return missing > 0 || !covered.gap.empty(); }
  std::string name() const;
  bool is_called(const std::string& name_or_db) const;
  /// The settings that decide how its keys are saved: "eventual, siblings", "strong, transactions: slot".
  std::string kind() const;
};

struct backup_point {
  uint64_t number = 0; ///< From 1 on.
  std::string cluster;
  std::string cluster_id;  ///< Empty: an older release has made the backup, or ran on all nodes.
  std::string founding_id; ///< Distinguishes clusters that were founded from one file. Empty: no member knew it.
  uint64_t nodes = 0, partitions = 0;
  uint64_t begun_ms = 0, ended_ms = 0; ///< Since 1970.
  bool complete = false;               ///< The run has ended. Else it was interrupted, and only helps the next one.
  uint64_t builds_on = 0;              ///< The backup that its changes refer to. 0: the one before.
  uint64_t tier = 0; ///< Not 0: `crema backup --follow` has made it, and thins it by age (point_tiers.hpp).
  std::vector<saved_bucket> buckets;
  std::vector<std::string> users; ///< As ACL LIST tells them.
  std::string users_missing;      ///< Why they are not there.
  cluster_settings settings;
  std::vector<std::string> left_out; ///< The buckets that --bucket has not chosen.
  std::vector<std::string> gaps;     ///< Why the list of buckets, the users or the settings may be wrong.
  std::vector<std::string> refused;  ///< The users and settings that the backup's user may not read, in words.

  uint64_t base() const { return builds_on != 0 ? builds_on : number - 1; }
  /// True if its run has failed for something that it lacks.
  bool is_partial() const;
  const saved_bucket* find_bucket(const std::string& name) const;
  uint64_t keys() const;
  bool has_estimates() const {
    return any_of(buckets, [](const auto& b) { return b.is_estimated; });
  }
  uint64_t bytes() const; ///< Of its own files.
};

/// The marks of a backup, as sentences: the warnings, and then the notes.
/// @param bucket a name or db: only what concerns this one.
std::vector<std::string> marks_of(const backup_point& x, const std::string& bucket = "");
/// The causes of is_partial(), the members whose last writes may be missing, and the settings that were refused.
std::vector<std::string> warnings_of(const backup_point& x, const std::string& bucket = "");
/// The buckets that were not chosen, and the members without which every write quorum was met.
std::vector<std::string> notes_of(const backup_point& x, const std::string& bucket = "");
/// The members whose last writes may be missing.
std::set<std::string> lacking_nodes_of(const backup_point& x);
/// What a backup that is not partial may lack, such as "the last writes of n3 and users". Empty: nothing.
std::string exceptions_of(const backup_point& x);
/// "complete", "complete except for the last writes of n3", "partial" or "interrupted".
std::string state_of(const backup_point& x);

std::string to_text(const backup_point& x);
/// @returns nothing if the text is not what to_text() has made.
std::optional<backup_point> point_in(std::string_view text);

} // namespace crema::cli
