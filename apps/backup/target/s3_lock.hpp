// A lease on an S3 prefix. Writing excludes other writers, and pruning excludes readers; a writer that prunes holds two
// leases. It needs only listings that show every finished write, which more servers offer than conditional writes.
//
// A run puts an empty object "locks/<kind>-<machine>-<pid>-<random>-<renewal>", and then lists the folder. It has the
// lock if it finds no conflicting object. Of two runs, at least one therefore sees the other. The holder renews the
// lease by putting the next object and removing the one before. A run removes the object of another if that is older
// than the lease by the server's clock, or if its process on this machine has ended. The former holder finds its
// object gone, and writes nothing more.
#pragma once

#include "apps/backup/target/s3_client.hpp"
#include "config/periodic_thread.hpp"

#include <mutex>

namespace crema::cli {

class s3_lock {
public:
  enum class kind : uint8_t { read, write, prune };

  /// @param client must outlive the lock, and is used only in the calling thread.
  s3_lock(s3_client& client, kind what);
  s3_lock(const s3_lock&) = delete;
  s3_lock& operator=(const s3_lock&) = delete;
  ~s3_lock();

  /// Waits until a holder has ended, has let its lease run out, or has shown by a renewal that it lives. A reader waits
  /// longer, and goes on without a lock if it cannot write. @returns false if a holder has stayed.
  result<bool> acquire();
  /// True if acquire() has found the lease of a writer.
  bool has_seen_writer() const { return has_seen_writer_; }
  /// Succeeds if no other run can have the lock within the next seconds.
  result<void> check();

private:
  std::string own_name(uint64_t renewal) const;
  bool conflicts_with(const std::string& name) const;
  /// Removes the stale locks. @returns the names of the conflicting ones that remain.
  result<std::vector<std::string>> find_rivals();
  /// @pre `mutex_` is locked.
  result<void> renew();

  s3_client& client_;
  s3_client renewer_;
  const kind kind_;
  bool has_seen_writer_ = false;
  std::string holder_; ///< The name of the object without the renewal. Empty: none has been put.
  std::mutex mutex_;   ///< For `renewer_`, `renewal_` and `is_lost_`.
  uint64_t renewal_ = 0;
  bool is_lost_ = false;
  std::atomic<std::chrono::seconds> safe_until_{};
  config::periodic_thread renewals_;
};

} // namespace crema::cli
