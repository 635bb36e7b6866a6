// Reads the arguments of one command in Redis' log: options, times, and lists with a count.
#pragma once

#include "apps/import/log_effect.hpp"
#include "commands/arguments.hpp"

#include <set>

namespace crema::cli::importer {

/// A failure means that the arguments are invalid.
class log_arguments {
protected:
  static constexpr std::string_view comparisons = "ifeq ifne ifdeq ifdne";

  /// "KEYWORD count items...", and the options before and after it.
  struct listing {
    command_words items;
    std::set<std::string> options;
    uint64_t expires_at = 0;
  };

  /// Both arguments outlive this object.
  log_arguments(command_words& words, const log_context& context) : words_(words), in_(words, 1), context_(context) {}

  /// @param names in lower case, with spaces between them. @returns the one that came next, or "".
  std::string take_one_of(std::string_view names);
  result<std::string> next();
  result<uint64_t> next_db();
  int64_t unit_of_command() const;
  result<uint64_t> time_of(std::string_view number, int64_t unit_ms, bool is_relative) const;
  /// Reads the time of EXPIRE, HPEXPIREAT and their like.
  result<uint64_t> time_of_command();
  result<uint64_t> stored(const result<uint64_t>& time) const;
  /// @returns 0 unless EX, PX, EXAT or PXAT comes next.
  result<uint64_t> expiry_option();
  result<command_words> set_options(bool keeps_condition = true);
  /// Reads all remaining arguments. @param options see take_one_of(). @param width the words of each item.
  result<listing> listing_of(std::string_view keyword, std::string_view options, size_t width = 1);

  command_words& words_;
  commands::argument_reader in_;
  const log_context& context_;
};

} // namespace crema::cli::importer
