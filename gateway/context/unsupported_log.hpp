// Logs the first use of each command that a node cannot serve, because many packages swallow the error reply.
#pragma once

#include <memory>
#include <mutex>
#include <set>
#include <string>
#include <string_view>
#include <utility>

namespace spdlog {
class logger;
}

namespace crema::gateway::resp {

/// Thread-safe.
class unsupported_log {
public:
  /// Beyond this many lines, only commands of Redis itself are logged.
  static constexpr size_t lines_max = 256;

  /// @param log null: nothing is logged.
  explicit unsupported_log(std::shared_ptr<spdlog::logger> log) : log_(std::move(log)) {}

  /// @param command "debug" or "client|pause". Text that does not look like a name may be a secret, and is ignored.
  /// @param why follows the name in the line. A command is logged once for each reason.
  /// @param by the client's address, or words for another source.
  void note(std::string_view command, std::string_view why, std::string_view by);
  void note(std::string_view command, std::string_view by) { note(command, "is not supported", by); }

private:
  std::shared_ptr<spdlog::logger> log_;
  std::mutex mutex_;
  std::set<std::string> logged_;
};

} // namespace crema::gateway::resp
