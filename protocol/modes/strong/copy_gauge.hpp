// Decides whether the log that is kept for an absent owner has outgrown the full copy which it saves.
//
// The store cannot tell the size of one partition, so the gauge reads it, a page at a time. It stops at twice the size
// of the log, and begins again when the log has grown to that size. Its work therefore follows the log, not the data.
#pragma once

#include "protocol/modes/strong/log_store.hpp"

namespace crema::protocol::strong {

class copy_gauge {
public:
  /// Reads up to `page_bytes`. A log of at most that size is always kept.
  /// @returns true once the whole partition has been read, and is smaller than the log.
  bool is_outgrown_by(uint64_t log_bytes, log_store& store, size_t page_bytes) {
    if (log_bytes <= page_bytes)
      *this = {};
    if (log_bytes <= std::max<uint64_t>(page_bytes, at_least_))
      return false;
    auto is_at_end = true;
    store.scan_all(std::string{after_}, [&, page_end = read_ + page_bytes](auto name, auto record) {
      after_ = name;
      read_ += name.size() + record.size();
      is_at_end = read_ <= page_end;
      return is_at_end;
    });
    if (!is_at_end && read_ < 2 * log_bytes)
      return false;
    at_least_ = std::exchange(read_, 0);
    after_.clear();
    return at_least_ < log_bytes;
  }

private:
  uint64_t at_least_ = 0; // The result of the last measurement.
  uint64_t read_ = 0;     // By the one that is under way, up to the record `after_`.
  std::string after_;
};

} // namespace crema::protocol::strong
