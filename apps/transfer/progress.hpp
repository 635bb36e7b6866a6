// How far a long command is, on standard error: a line that changes on a terminal, else a line now and then.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>

namespace crema::cli {

class progress {
public:
  /// @param all what `done` will be at the end, as far as it is known; 0: it is not.
  /// @param unit what is counted.
  progress(bool quiet, uint64_t all, std::string unit = "keys");
  ~progress() { clear(); }
  progress(const progress&) = delete;
  progress& operator=(const progress&) = delete;

  void show(uint64_t keys, uint64_t bytes, uint64_t done);
  /// So much was done by an earlier run, and says nothing about the speed of this one. Only the first call counts.
  void resume_at(uint64_t done);
  /// Makes room for other lines.
  void clear();
  /// The last line: "loaded 1000 keys, 1.2 MB in 2.0 s (500 keys/s)".
  void end(const std::string& verb, uint64_t keys, uint64_t bytes);

private:
  using clock = std::chrono::steady_clock;

  uint64_t keys_per_second(uint64_t keys) const;

  bool quiet_, terminal_;
  bool shown_ = false; ///< There is a line that is to be written over.
  uint64_t all_;
  std::optional<uint64_t> resumed_at_;
  std::string unit_;
  clock::time_point begin_ = clock::now(), last_ = begin_;
};

} // namespace crema::cli
