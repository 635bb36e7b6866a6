// What is counted for INFO, LATENCY HISTOGRAM and /metrics.
//
// Each gateway thread has its own counters, so that counting costs no locked instruction; who asks adds them up.
#pragma once

#include "base/duration_class.hpp"
#include "gateway/stats/bucket_times.hpp"
#include "gateway/stats/counter.hpp"
#include "gateway/stats/hot_keys.hpp"
#include "gateway/stats/pace.hpp"

#include <array>
#include <cstdint>
#include <map>
#include <mutex>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace crema::gateway::resp {

/// Of one command.
struct command_counts {
  counter calls;    ///< Carried out, with success or not.
  counter failed;   ///< ... of these, with an error.
  counter rejected; ///< Not carried out.
  counter micros;   ///< From when it was begun until its reply was there, all together.
  std::array<counter, protocol::duration_class::count> took; ///< Calls by duration; without those in a transaction.
};

/// The same, added up or compared with before.
struct command_totals {
  uint64_t calls = 0, failed = 0, rejected = 0, micros = 0;
  std::array<uint64_t, protocol::duration_class::count> took{};

  uint64_t timed() const; ///< All of `took`.
  /// So many of a hundred took no longer, in microseconds. Exact to a fifth. @pre timed() > 0
  uint64_t percentile(double percent) const;
};

/// Error replies by their first word. Thread-safe; no command takes its lock unless it fails.
class error_counts {
public:
  /// Scripts may invent codes. More than these are counted as one.
  static constexpr size_t codes_max = 128;
  /// So many pairs of code and command.
  static constexpr size_t pairs_max = 1024;
  using by_command = std::map<std::pair<std::string, std::string_view>, uint64_t>;

  /// @param command its name in the table; empty: none.
  void add(std::string_view line, std::string_view command, uint64_t times = 1) {
    auto code = line.substr(0, line.find_first_of(" \r\n"));
    std::lock_guard lock{mutex_};
    auto found = by_code_.find(code);
    if (found == by_code_.end())
      found = by_code_.emplace(by_code_.size() < codes_max ? code : "OTHER", 0).first;
    found->second += times;
    std::pair<std::string, std::string_view> pair{found->first, command};
    auto has_room = since_start_.size() < pairs_max || since_start_.contains(pair);
    since_start_[has_room ? std::move(pair) : std::pair{"OTHER", ""}] += times;
  }
  void add_to(std::map<std::string, uint64_t, std::less<>>& sum) const {
    std::lock_guard lock{mutex_};
    for (const auto& [code, count] : by_code_)
      sum[code] += count;
  }
  /// These are never cleared.
  void add_to(by_command& sum) const {
    std::lock_guard lock{mutex_};
    for (const auto& [pair, count] : since_start_)
      sum[pair] += count;
  }
  void clear() {
    std::lock_guard lock{mutex_};
    by_code_.clear();
  }

private:
  mutable std::mutex mutex_;
  std::map<std::string, uint64_t, std::less<>> by_code_;
  by_command since_start_;
};

/// Of one gateway thread.
struct alignas(64) statistics {
  explicit statistics(size_t commands) : by_command(commands), by_bucket(commands) {}

  /// Each time the thread wakes up: commands are timed by that, and not by two clock readings each.
  void look_at_clock(uint64_t steady_us) {
    now_us = steady_us;
    commands_pace.look(now_us, commands.get());
    bytes_in_pace.look(now_us, bytes_in.get());
    bytes_out_pace.look(now_us, bytes_out.get());
  }

  uint64_t now_us = 0; ///< environment::steady_us(), then.
  counter commands;
  counter requests;         ///< Sent to the backend: one per key.
  counter batches;          ///< ... in so many batches.
  counter errors;           ///< Error replies.
  counter found;            ///< Reads that returned something,
  counter missing;          ///< and those that did not. MGET counts each key.
  counter session_requests; ///< In buckets with sessions,
  counter session_bytes;    ///< and what these had to tell of what was seen.
  counter bytes_in;
  counter bytes_out;
  counter slow_clients; ///< Disconnected for too many unread messages.
  pace commands_pace, bytes_in_pace, bytes_out_pace;
  std::vector<command_counts> by_command; ///< By command_spec::number.
  bucket_times by_bucket;
  error_counts by_error;
  request_sampler sampler;
};

} // namespace crema::gateway::resp
