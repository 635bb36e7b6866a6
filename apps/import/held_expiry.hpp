// A log is applied later than it was written, so a key must not expire in crema before the log says so: a later
// command may extend its life, and a write to a key that has vanished would bring back a part of it without an expiry.
// The import therefore holds an expiry by adding a huge constant to it. RENAME, COPY and KEEPTTL carry a held expiry
// like any other, and the end of the import subtracts the constant again. The deadlines of hash fields are held alike.
//
// A file's log holds every expiry. A live import holds only those that are near, and sweeps the buckets before the
// earliest other one is reached. If it comes too late for that, it has to copy the source again.
#pragma once

#include "apps/import/batch_writer.hpp"

namespace crema::cli::importer {

class held_expiry {
public:
  enum class scope : uint8_t { none, near, all };

  held_expiry(batch_writer& writer, scope held) : writer_(writer), held_(held) {}

  scope held() const { return held_; }
  /// The value to store for an expiry; 0 stays 0.
  uint64_t stored(uint64_t expires_at);
  /// Applies stored() to the time of each HPEXPIREAT.
  std::vector<command_words> hold_fields(std::vector<command_words> commands);
  /// True if a key may have expired in crema although the log has not deleted it.
  bool is_too_late() const;
  /// Holds what has come near. Call it before every commit. Fails with errc::late if is_too_late().
  result<void> keep_up();

private:
  batch_writer& writer_;
  scope held_;
};

/// Releases all held expiry times, which deletes the keys whose time has passed, and removes the markers.
result<void> finish_import(batch_writer& writer);

} // namespace crema::cli::importer
