// The lines that an import prints.
#pragma once

#include <cstdint>
#include <functional>
#include <string>

namespace crema::cli::importer {

/// Prints a line on standard error, in place of the progress line of a terminal. Any thread may call it.
void remark(const std::string& line);
/// Replaces the printing of remark(). Call it before the import begins.
void send_remarks_to(std::function<void(const std::string&)> sink);
/// Prints a result on standard output at once, because scripts wait for these lines.
void announce(const std::string& line);

/// Prints the first of many problems, and counts all.
class findings {
public:
  static constexpr uint64_t shown_max = 50;

  void add(const std::string& line);
  void add_unshown(uint64_t count) { count_ += count; }
  uint64_t count() const { return count_; }

private:
  uint64_t count_ = 0;
};

/// `db 0, key "name"`
std::string name_of_key(uint64_t db, const std::string& key);

} // namespace crema::cli::importer
