// Writes the records of a dump as lines of JSON or as commands.
#pragma once

#include "apps/dump/output.hpp"
#include "apps/dump/record.hpp"

#include <optional>
#include <string>

namespace crema::cli {

/// Every failure is reported through dump_output::error().
class text_output {
public:
  enum class format : uint8_t { json, resp };

  /// @param is_resumed an earlier run has written the beginning.
  text_output(dump_output& out, format what, bool is_resumed);

  /// Makes the following commands go to this db. Without it, they go to the db that their reader has selected.
  void select(uint64_t db);
  void write(record&& x);
  /// Ends the open transaction, so that the output can be cut here.
  void end_page();
  /// Writes a long command that changes nothing. @pre The format is RESP, and no page is open.
  void write_padding();
  /// See marks.hpp for both.
  void write_mark(const std::string& text);
  void finish();

private:
  std::string line_of(const record& x) const;
  std::string begin_guard();

  dump_output& out_;
  bool is_json_, is_resumed_;
  uint64_t db_ = 0;
  std::optional<uint64_t> guard_began_; // Where in the output.
};

} // namespace crema::cli
