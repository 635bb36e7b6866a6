// Dumps a strong bucket from snapshots, and goes on after they have ended, also in a later run.
//
// Invariant: after a success, the dump has all keys of one snapshot. A position is the number of written keys, and a
// hash of their names and versions. If a new snapshot begins with the same keys, the dump continues behind them.
// Otherwise a value may have moved into the written part, so the bucket begins again.
#pragma once

#include "apps/dump/record.hpp"
#include "apps/transfer/snapshot_scan.hpp"

#include <optional>
#include <set>
#include <string>

namespace crema::cli {

class snapshot_dumper {
public:
  struct position {
    uint64_t keys = 0, hash = 0;

    /// Digits, and more of them than a cursor of SCAN has. The beginning is "0" for both.
    std::string cursor() const;
    /// Nothing: the cursor is one of SCAN.
    static std::optional<position> of(const std::string& cursor);
    void add(const snapshot_scan::listed_key& x);
  };

  class sink {
  public:
    virtual ~sink() = default;
    /// These two return false if the dump has to stop.
    virtual bool write(record&& x) = 0;
    virtual bool end_page(const std::string& cursor) = 0;
    /// The keys that were written so far have changed, and all follow again.
    virtual void begin_bucket_again() = 0;
    virtual void note_failure(const std::string& key, const std::string& why) = 0;
  };

  /// @pre The bucket is selected.
  snapshot_dumper(pipeline& nodes, sink& out, std::string bucket, std::string match, position from)
      : nodes_(nodes), out_(out), bucket_(std::move(bucket)), match_(std::move(match)), written_(from) {}

  /// Fails like ask_for_snapshot(). @param skipped as for a snapshot_scan.
  result<void> run(const std::set<uint32_t>& skipped);
  /// Keeps the snapshots from ending while the sink is blocked.
  void keep_open();

private:
  enum class outcome : uint8_t { dumped, changed };

  result<outcome> dump(snapshot_scan& scan);
  result<void> write_key(snapshot_scan& scan, const std::string& key, resp_reply& item);

  pipeline& nodes_;
  sink& out_;
  std::string bucket_, match_;
  position written_;
  std::optional<snapshot_scan> scan_;
};

} // namespace crema::cli
