#include "storage/wal_check.hpp"

#include "base/bytes.hpp"
#include "storage/manifest.hpp"
#include "storage/record_file.hpp"

#include <rocksdb/env.h>
#include <rocksdb/write_batch.h>

#include <algorithm>
#include <charconv>
#include <map>
#include <utility>
#include <vector>

namespace crema::storage {

namespace {

/// The paths of the logs from number `first` on.
rocksdb::Status list_logs(const std::string& database, uint64_t first, std::map<uint64_t, std::string>& logs) {
  std::vector<std::string> names;
  auto listed = rocksdb::Env::Default()->GetChildren(database, &names);
  for (const auto& name : names) {
    uint64_t number = 0;
    auto parsed = std::from_chars(name.c_str(), name.c_str() + name.size(), number);
    if (parsed.ec == std::errc{} && std::string_view{parsed.ptr} == ".log" && number >= first)
      logs[number].append(database).append("/").append(name);
  }
  return listed;
}

} // namespace

// RocksDB deletes a log only after it has synced the record that makes the log obsolete. So a MANIFEST that was torn by
// a crash finds all of its logs, and one that has lost synced records either does too, which is harmless, or is
// refused.
rocksdb::Status check_logs(const std::string& database, uint64_t synced, uint64_t& first) {
  manifest tables;
  std::map<uint64_t, std::string> logs;
  if (auto s = read_manifest(database, tables); !s.ok())
    return s;
  if (auto s = list_logs(database, tables.first_log, logs); !s.ok())
    return s;
  auto causes = "a write-ahead log (*.log) is missing or damaged, or " + tables.path + " has lost records";
  if ((tables.needs_first_log && !logs.contains(tables.first_log)) ||
      (!logs.empty() && logs.begin()->first >= tables.next_file))
    return rocksdb::Status::Corruption("no log continues the table files", causes);
  first = tables.before_logs + 1;
  wal_check check{first};
  auto is_first_record = true;
  for (const auto& log : logs) {
    auto read = read_records(log.second, [&](std::string_view record) {
      auto sequence = protocol::byte_reader{record}.u64();
      if (std::exchange(is_first_record, false) && (log.first == tables.first_log || sequence < first)) {
        first = sequence;
        check = wal_check{first};
      }
      return check.accept(log.second, record);
    });
    if (!read.outcome.ok())
      return read.outcome;
  }
  synced = std::max(synced, tables.last_flushed); // A flush syncs the logs, which other column families still need.
  return check.last() < synced ? rocksdb::Status::Corruption(check.describe_end(synced), causes) : rocksdb::Status{};
}

rocksdb::WalFilter::WalProcessingOption wal_check::LogRecordFound(unsigned long long, const std::string& file,
                                                                  const rocksdb::WriteBatch& batch,
                                                                  rocksdb::WriteBatch*, bool*) {
  return accept(file, batch.Data()) ? WalProcessingOption::kContinueProcessing : at_gap_;
}

bool wal_check::accept(const std::string& file, std::string_view record) {
  // The record's header (rocksdb/db/write_batch.cc): fixed64 sequence number, fixed32 count; little-endian.
  protocol::byte_reader header{record};
  auto sequence = header.u64();
  auto count = little_endian(header.raw(4));
  if (!header.ok() || sequence != next_)
    return false;
  next_ += count;
  file_ = file;
  return true;
}

std::string wal_check::describe_end(uint64_t synced) const {
  return "the write-ahead log " + file_ + " cannot be read beyond write " + std::to_string(last()) +
         ", and writes up to " + std::to_string(synced) + " were synced";
}

} // namespace crema::storage
