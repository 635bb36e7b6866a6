// Finds what RocksDB overlooks at a start: missing writes. RocksDB checks each record by itself, but takes a damaged
// length for the end of a MANIFEST, skips zeroed blocks, and replays whichever logs it finds. Every record of a log
// says the sequence number it starts at and how many it uses, so a gap shows.
#pragma once

#include <rocksdb/status.h>
#include <rocksdb/wal_filter.h>

#include <cstdint>
#include <string>

namespace crema::storage {

/// Checks that the logs begin where the table files end, and lead without a gap to the write `synced` and to the last
/// flushed write. It changes nothing on disk.
/// @param first receives the sequence number at which the replay must begin.
rocksdb::Status check_logs(const std::string& database, uint64_t synced, uint64_t& first);

/// Ends RocksDB's replay at a gap.
class wal_check final : public rocksdb::WalFilter {
public:
  explicit wal_check(uint64_t first) : next_(first) {}

  const char* Name() const override { return "crema.wal_check"; }
  void ColumnFamilyLogNumberMap(const std::map<uint32_t, uint64_t>&, const std::map<std::string, uint32_t>&) override {
    started_ = true;
  }
  WalProcessingOption LogRecordFound(unsigned long long number, const std::string& file,
                                     const rocksdb::WriteBatch& batch, rocksdb::WriteBatch* replacement,
                                     bool* replaced) override;
  /// A gap then ends the replay without an error, which RocksDB would ignore without its paranoid checks.
  void stop_at_gap() { at_gap_ = WalProcessingOption::kStopReplay; }
  /// Advances over the record, unless a gap precedes it.
  bool accept(const std::string& file, std::string_view record);

  /// Did the replay begin? (If not, what failed was something before it: CURRENT, MANIFEST, a table file.)
  bool started() const { return started_; }
  /// The last sequence number up to which nothing is missing.
  uint64_t last() const { return next_ - 1; }
  /// Says where the logs end, for an error.
  std::string describe_end(uint64_t synced) const;

private:
  bool started_ = false;
  WalProcessingOption at_gap_ = WalProcessingOption::kCorruptedRecord;
  uint64_t next_;                ///< The sequence number that the next record must start at.
  std::string file_ = "(*.log)"; ///< The file of the last good record.
};

} // namespace crema::storage
