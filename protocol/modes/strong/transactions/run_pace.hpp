// Decides what the run of an attempt does when a record has not been fetched, so that the cost of all its runs is
// linear in that of the last one.
//
// A run first *guesses*: it takes a missing key for absent, and goes on to find more keys, which are all fetched in one
// round trip. Its result is thrown away. That fails if each key depends on the last. So after some runs that have not
// doubled their reads, a run is *suspended* until the record arrives. It still guesses now and then.
//
// A script that fails on an absent key would find only one key in each run. Its next runs guess that a key holds what a
// similar one holds, for as long as that doubles their reads.
#pragma once

#include "base/tunable.hpp"

#include <algorithm>

namespace crema::protocol::strong {

class run_pace {
public:
  /// @param commands of the whole group.
  void begin_run(size_t commands) {
    further_commands_ = std::max<size_t>(commands, 1) - 1;
    key_waits_left_ = key_waits_;
    reads_ = guesses_ = idle_steps_ = 0;
  }
  /// Not called for a run that is given up to be repeated in slices, because the repetition reads no more than it.
  void end_run() {
    constexpr size_t reads_per_wait = 8;
    auto has_doubled = reads_ >= 2 * reads_before_;
    slow_runs_ += has_doubled ? 0 : 1;
    key_waits_ = has_doubled && guesses_ > waits_min ? 0 : waits_min + reads_ / reads_per_wait;
    if (guesses_values() && ++runs_with_values_ > 2 && !has_doubled) // The first two runs do not show the effect yet.
      guessed_ = guess::absence_for_good;
    reads_before_ = reads_;
  }
  /// A run that took long is not repeated as often.
  void on_long_run() { slow_runs_ += slow_runs_allowed() / 2; }
  void on_failed_guess() { guessed_ = std::max(guessed_, guess::values); }
  void on_read(size_t count = 1) { reads_ += is_guessing() ? 0 : count; }

  bool is_guessing() const { return guesses_ > 0; }
  bool guesses_values() const { return guessed_ == guess::values; }
  bool may_wait() const { return !is_guessing() && slow_runs_ >= slow_runs_allowed(); }
  bool take_key_wait() {
    if (!may_wait() || key_waits_left_ == 0)
      return false;
    --key_waits_left_;
    return true;
  }
  /// A wrong guess locks a key in vain, so guesses are bounded by the reads before them and by the commands.
  /// @returns false at that bound.
  bool take_guess() {
    constexpr size_t guesses_per_read = 8;
    idle_steps_ = 0;
    return ++guesses_ < guesses_min() + guesses_per_read * (reads_ + 2 * further_commands_);
  }
  /// Called as a script goes on. A wrong guess may have led it into an endless loop. @returns false to stop it.
  bool take_step() {
    constexpr size_t idle_steps_max = 200;
    return !is_guessing() || ++idle_steps_ < idle_steps_max;
  }

private:
  enum class guess { absence, values, absence_for_good };

  static constexpr size_t waits_min = 16;
  static constexpr tunable<size_t> slow_runs_max{12, 0, 2}, guesses_min{64, 1, 3};

  /// Pipelines and groups cannot be suspended. They are split instead, which costs more than some further runs.
  size_t slow_runs_allowed() const { return slow_runs_max() * (further_commands_ > 0 ? 3 : 1); }

  guess guessed_ = guess::absence;
  size_t runs_with_values_ = 0, slow_runs_ = 0, reads_before_ = 0, further_commands_ = 0, key_waits_ = waits_min;
  size_t reads_ = 0, guesses_ = 0, idle_steps_ = 0, key_waits_left_ = 0; // Of the present run.
};

} // namespace crema::protocol::strong
