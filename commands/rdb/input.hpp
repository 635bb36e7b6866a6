// Reads the lengths, numbers and strings of an RDB from a source, and keeps its offset and checksum.
#pragma once

#include "commands/rdb/reader.hpp"

namespace crema::commands::rdb {

class input {
public:
  /// Both outlive the input.
  input(source& from, const read_options& options)
      : at(options.resume_at.value_or(position{})), from_(from), options_(options) {}

  result<uint8_t> byte();
  /// The view is valid until the next call.
  result<std::string_view> fixed(size_t size);
  result<int64_t> time_ms();
  result<uint64_t> length();
  /// Replaces the content of `out`.
  result<void> string(std::string& out);
  result<void> skip_lengths(int count);
  result<void> skip_string() { return string(skipped_); }

  work_meter& meter() { return options_.meter != nullptr ? *options_.meter : counter_; }

  /// Consumes from the source what has been read, and updates the offset and the checksum in `at`.
  const position& settle();
  uint64_t offset() const { return at.offset + used_; }

  /// A failure of the input itself, with the offset and the key. @param what a clause: "a length is invalid".
  unexpected damaged(const std::string& what) { return refuse("the RDB is damaged: " + what); }
  unexpected too_large(const std::string& what) { return refuse(what, errc::too_big); }
  unexpected refuse(const std::string& what, errc why = errc::bad_request);
  /// True after refuse(): the failure did not come from the source or the visitor.
  bool has_refused() const { return has_refused_; }

  position at;
  std::optional<std::string> key; ///< The key whose value is being read.

private:
  result<void> refill();
  result<void> append(uint64_t size, std::string& out);
  result<uint64_t> length_after(uint8_t first);
  result<uint64_t> check_size(result<uint64_t> size);

  source& from_;
  const read_options& options_;
  work_meter counter_;
  std::string_view window_; // Bytes of the source that are not consumed. The first `used_` have been read.
  size_t used_ = 0;
  uint64_t expanded_bytes_ = 0;
  bool has_refused_ = false;
  std::string fixed_, compressed_, skipped_;
};

} // namespace crema::commands::rdb
