// SIGTERM and SIGINT: all threads block them, and the main thread waits for them.
#pragma once

#include <spdlog/logger.h>

#include <chrono>
#include <csignal>
#include <functional>
#include <memory>

namespace crema {

/// As in Redis, neither a closed terminal nor the reload of a supervisor ends a node.
void ignore_hangups();

/// To be called before any thread is started. @returns the blocked signals.
sigset_t block_signals();

/// @returns the signal that has arrived, or 0 if none did in time.
int wait_for_signal(const sigset_t& signals, std::chrono::nanoseconds limit);

/// Ends the process if an orderly stop makes no progress for 4.5 s, or at the second signal.
/// @param awaits_pops the stop has no time limit while this is true. Called from another thread.
/// @returns the function that reports the end of a stage of the stop.
std::function<void()> watch_stop(sigset_t signals, std::shared_ptr<spdlog::logger> log,
                                 std::function<bool()> awaits_pops);

} // namespace crema
