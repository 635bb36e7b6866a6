// Which of the writes that were acknowledged before a backup or dump began it may lack.
#pragma once

#include <set>
#include <string>
#include <utility>
#include <vector>

namespace crema::cli {

struct coverage {
  /// Members that were not read. A write is missing only if it asked for a smaller W than its bucket has.
  std::set<std::string> unread;
  /// Those of them that can make a write quorum by themselves, so that their own last writes may be missing.
  std::set<std::string> lacking;
  /// Not empty: why any write may be missing. The command then fails.
  std::string gap;
  /// Not empty: why a strong bucket was not read as of one moment, so that a value that moved may be missing.
  std::string drift{};

  /// True if no write can be missing.
  bool is_whole() const { return lacking.empty() && gap.empty() && drift.empty(); }
  void add_gap(const std::string& why) { gap += (gap.empty() ? "keys may be missing: " : "; ") + why; }
};

/// The coverage of several buckets as sentences, one for all buckets of which the same is true.
class coverage_report {
public:
  void add(const std::string& bucket, const coverage& x);
  std::vector<std::string> gaps() const { return in_words(gaps_); }
  /// These two name the members that were not read: where they can make a write quorum, and where they cannot. A drift
  /// is a warning too.
  std::vector<std::string> warnings() const { return in_words(warnings_); }
  std::vector<std::string> notes() const { return in_words(notes_); }

private:
  using findings = std::vector<std::pair<std::string, std::vector<std::string>>>; // Each with its buckets.
  static std::vector<std::string> in_words(const findings& all);

  findings gaps_, warnings_, notes_;
};

} // namespace crema::cli
