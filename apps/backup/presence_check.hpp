// Reads the keys of a backup ahead, and asks the selected bucket in batches which of them it has.
#pragma once

#include "apps/backup/merged_keys.hpp"
#include "apps/transfer/pipeline.hpp"

#include <deque>

namespace crema::cli {

class presence_check {
public:
  presence_check(merged_keys& saved, pipeline& nodes, bool is_strong)
      : saved_(saved), nodes_(nodes), is_strong_(is_strong) {}

  /// As merged_keys::next(). Also returns nothing after an error().
  std::optional<saved_key> next();
  /// True if the bucket has the key that next() has returned last.
  bool is_present() const { return is_present_; }
  const std::string& error() const { return error_; }

private:
  result<void> read_ahead();

  merged_keys& saved_;
  pipeline& nodes_;
  bool is_strong_, is_present_ = false;
  std::deque<saved_key> ahead_;
  std::deque<bool> answers_; // One for each entry of ahead_ that begins a key.
  std::string error_;
};

} // namespace crema::cli
