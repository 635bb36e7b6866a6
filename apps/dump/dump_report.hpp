// What a dump may lack: printed, stored as marks, and passed on to the run that continues it.
//
// Invariant: a resumed dump has the marks and the exit code that the earlier runs have earned. Their output may be a
// pipe or a full disk, so the cursor carries them: "shop:17,error=bucket_feed%3A_keys_may_be_missing".
#pragma once

#include "apps/dump/record.hpp"
#include "apps/transfer/coverage.hpp"
#include "apps/transfer/failures.hpp"

#include <map>
#include <optional>
#include <string>
#include <vector>

namespace crema::cli {

struct dump_cursor {
  std::string bucket, position;
  std::vector<std::string> errors{}, warnings{};

  /// Shortens the marks if there are many or long ones.
  std::string text() const;
  static std::optional<dump_cursor> parse(const std::string& text);
};

class dump_report {
public:
  /// @param accepts_gaps the dump was asked for whatever can be read, so gaps are only warnings.
  explicit dump_report(bool accepts_gaps) : accepts_gaps_(accepts_gaps) {}

  void continue_from(const dump_cursor& earlier);
  void fail(std::string why) { failures_.add(std::move(why)); }
  void warn(const std::string& why);
  void leave_out(std::string what) { left_out_.push_back(std::move(what)); }
  void cover(const std::string& bucket, const coverage& x) { coverage_.add(bucket, x); }
  /// Counts a key of which the format holds only the newest value.
  void drop_siblings(const record& x, const char* format);

  std::vector<std::string> marks() const;
  dump_cursor cursor(const std::string& bucket, const std::string& position) const;
  /// Prints all but mere notes also if `quiet`. @returns the exit code.
  int tell(bool quiet) const;

private:
  std::vector<std::string> warnings() const;
  failures gaps() const;

  struct dropped_siblings {
    std::string first_key, format;
    uint64_t keys = 0;
  };

  bool accepts_gaps_;
  failures failures_;
  coverage_report coverage_;
  std::vector<std::string> warnings_, left_out_;
  std::map<std::string, dropped_siblings> siblings_; // By bucket.
};

} // namespace crema::cli
