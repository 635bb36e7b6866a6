// Saves what has changed in one bucket since the backup before: compares the versions of all keys with those that are
// saved already, and reads only the values of others. A strong bucket is read from a snapshot of each partition, and
// these are opened at one moment. In a partition that cannot be read in full, no key is recorded as gone.
//
// With a change feed, only the keys that it names are examined (bucket_saver_feed.cpp).
#pragma once

#include "apps/backup/merged_keys.hpp"
#include "apps/backup/part_writer.hpp"
#include "apps/transfer/failures.hpp"
#include "apps/transfer/snapshot_scan.hpp"
#include "protocol/changes/change.hpp"

#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

namespace crema::cli {

class bucket_saver {
public:
  /// @param known what is saved already.
  /// @param after_page is called with the number of keys that were looked at since the last time. False: stop.
  bucket_saver(pipeline& nodes, merged_keys& known, part_writer& out, key_order order, failures& failed,
               std::function<bool(uint64_t)> after_page)
      : nodes_(nodes), known_(known), out_(out), order_(order), failures_(failed), after_page_(std::move(after_page)) {}

  /// Both return false, and error() says why, if they did not get to the end. What is written is right all the same.
  /// @param survey its gaps are the partitions that cannot be read now.
  /// @pre The bucket is selected.
  bool save_snapshots(const bucket_scan& survey);
  bool save_key_by_key(bucket_scan& scan);
  /// As save_snapshots(), for saved_bucket::has_pages. It compares only the partitions whose log does not reach back.
  /// @param places as in saved_bucket::feed, before and after.
  bool save_records(const bucket_scan& survey, std::vector<std::string>& places);
  /// For a leaderless bucket. keys() is not known afterwards. @param cursor before and after.
  /// @param unread gets the members that could not be asked.
  bool save_changes(bucket_scan& scan, std::string& cursor, std::set<std::string>& unread);
  /// Why a try has failed, if another one may succeed.
  enum class setback : uint8_t { none, snapshot_ended, no_snapshots, cursor_too_old, data_repaired };
  setback set_back_by() const { return setback_; }
  /// The cluster's time when save_changes() began. 0: it has not.
  uint64_t feed_ms() const { return feed_ms_; }

  uint64_t keys() const { return keys_; }
  uint64_t changed() const { return changed_; }
  uint64_t gone() const { return gone_; }
  uint64_t missing() const { return missing_; }
  /// Nothing: the feed has not named the marker of an import.
  std::optional<bool> has_found_import() const { return has_found_import_; }
  const std::string& error() const { return error_; }

private:
  struct looked_at {
    std::string key;
    std::string before;  ///< The version that is saved; empty: none.
    bool listed = false; ///< Else it is gone.
    bool changed = false;
  };

  bool fail(std::string why);
  bool lost_nodes();
  void begin(const std::string& bucket, const bucket_scan::partition_gaps& gaps);
  bool finish();
  /// Fails with error() unless the step has succeeded and goes_on().
  result<void> checked(bool has_succeeded);
  result<void> save_page(snapshot_scan& scan);
  /// @param from null if `read` has the whole collection.
  result<void> save_collection(snapshot_scan* from, const looked_at& x, resp_reply& read);
  /// Passes each part to `take`, which returns false to stop. @param scan is kept open meanwhile, unless it is null.
  /// @returns the reason if only this collection cannot be read.
  result<std::optional<failure>> read_parts(collection_export parts, snapshot_scan* scan,
                                            const std::function<bool(collection_part&&)>& take);
  bool compare(const std::vector<std::string>& listed);
  bool ask_versions(bucket_scan& scan);
  bool read_changed(bucket_scan& scan);
  /// @returns false if the key is no collection, so that it still has to be read.
  bool save_by_scan(bucket_scan& scan, const looked_at& x);
  void write_reply(looked_at& x, resp_reply& told);
  /// All that are gone before this one.
  void write_gone(size_t until);
  void write_gone(const std::string& key);
  void could_not_read(const looked_at& x, const std::string& why);
  bool goes_on();
  bool end_snapshots(snapshot_scan& scan, const result<void>& done);
  result<void> save_partition(snapshot_scan& scan, const open_snapshot& from, std::string& place);
  result<void> compare_records(snapshot_scan& scan, const open_snapshot& from);
  /// @param names in the order of the backup. @param checks_pages leaves out the keys whose pages do not fit together.
  result<void> save_named(snapshot_scan& scan, const open_snapshot& from, const std::vector<std::string>& names,
                          bool checks_pages);
  /// @returns the keys that cannot be read, each with the reason.
  result<std::map<std::string, std::string>> find_broken_keys(snapshot_scan& scan, const open_snapshot& from,
                                                              const std::vector<std::string>& keys);
  void write_change(protocol::change&& x, std::string version);
  /// @returns false if the key has to be saved as a whole.
  bool save_patch(bucket_scan& scan, const protocol::change& x);
  static bool tells_of_repair(const failure& x);

  pipeline& nodes_;
  merged_keys& known_;
  part_writer& out_;
  key_order order_;
  failures& failures_;
  std::function<bool(uint64_t)> after_page_;

  std::string bucket_;
  const bucket_scan::partition_gaps* gaps_ = nullptr;
  std::optional<saved_key> next_known_;
  std::vector<looked_at> page_;
  size_t written_ = 0; ///< So many of the page are done with.
  std::string last_;   ///< Of all keys that were listed.
  uint64_t keys_ = 0, changed_ = 0, gone_ = 0, missing_ = 0;
  std::optional<bool> has_found_import_;
  setback setback_ = setback::none;
  uint64_t feed_ms_ = 0;
  std::string error_;
};

} // namespace crema::cli
