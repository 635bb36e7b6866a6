// Writes the keys of a backup into their buckets, one bucket after the other, and counts what becomes of them.
#pragma once

#include "apps/backup/merged_keys.hpp"
#include "apps/backup/restore_options.hpp"
#include "apps/backup/restore_plan.hpp"
#include "apps/transfer/collection_writer.hpp"
#include "apps/transfer/failures.hpp"
#include "apps/transfer/progress.hpp"
#include "apps/transfer/room_check.hpp"

#include <algorithm>

namespace crema::cli {

/// Pruning drops the keys that had expired when the bucket was read, and must not change what --skip means.
inline bool counts_for_skip(const saved_key& x, const saved_bucket& bucket) {
  return !x.has_expired_by(bucket.feed_ms);
}

class key_restorer {
public:
  key_restorer(const restore_options& o, pipeline& nodes, room_check& room, failures& failed_ones)
      : o_(o), nodes_(nodes), room_(room), failures_(failed_ones) {}

  /// Reports the keys that the cluster refuses as failures. Fails if the restore cannot go on.
  result<void> write_bucket(const restore_step& step, merged_keys saved, progress& shown);

  uint64_t restored() const { return restored_; }
  uint64_t bytes() const { return bytes_; }
  uint64_t expired() const { return expired_ + collections_.expired(); }
  /// The existing keys that --missing has left alone.
  uint64_t kept() const { return kept_ + collections_.kept(); }
  /// True if a collection has failed in a bucket that takes it in steps, so a part of it may be there.
  bool has_broken_off() const { return has_broken_off_; }
  /// The value of --skip with which a later run continues.
  uint64_t done() const { return std::max(std::min(done_, skip_max_), o_.skip); }

private:
  result<void> write_key(const restore_step& step, saved_key&& x);
  /// @returns false if the pipeline has given up; so do the next two.
  bool write_values(const restore_step& step, saved_key&& x);
  bool write_part(const restore_step& step, saved_key&& x);
  bool remove_expired(const restore_step& step, const std::string& key);
  void refused(const restore_step& step, const std::string& key, const std::string& why);

  const restore_options& o_;
  pipeline& nodes_;
  room_check& room_;
  failures& failures_;
  collection_writer collections_{nodes_, o_.missing};
  bool has_broken_off_ = false;
  uint64_t read_ = 0; // Keys of the backup, from the first on.
  uint64_t done_ = 0; // So many of them need not be restored again.
  uint64_t restored_ = 0, expired_ = 0, kept_ = 0, bytes_ = 0;
  uint64_t skip_max_ = UINT64_MAX; // The number of keys before the first one that was refused or found no room.
};

} // namespace crema::cli
