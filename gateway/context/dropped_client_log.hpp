// Logs the clients that are disconnected because they cannot keep up with their messages.
#pragma once

#include "gateway/context/client_list.hpp"

#include <spdlog/logger.h>

#include <mutex>
#include <string_view>

namespace crema::gateway::resp {

/// Thread-safe. One burst of messages can drop thousands of subscribers, so only the first of each minute get a line.
class dropped_client_log {
public:
  /// @param log may be null. @param why continues the sentence "... is disconnected because".
  void note(spdlog::logger* log, const client_info& client, std::string_view why, uint64_t now_us) {
    constexpr uint64_t period_us = 60'000'000, lines_max = 20;
    constexpr size_t name_bytes_max = 128;
    std::lock_guard lock{mutex_};
    if (now_us >= period_end_us_) {
      period_end_us_ = now_us + period_us;
      lines_ = 0;
    }
    if (log == nullptr || lines_ == lines_max)
      return;
    log->warn("the {} at {} (id={} name={} user={}) is disconnected because {}{}",
              client.is_subscriber() ? "subscriber" : "client", client.address, client.id,
              client.name.substr(0, name_bytes_max), client.user, why,
              ++lines_ == lines_max ? ". Further ones are not logged for up to a minute" : "");
  }

private:
  std::mutex mutex_;
  uint64_t period_end_us_ = 0, lines_ = 0;
};

} // namespace crema::gateway::resp
