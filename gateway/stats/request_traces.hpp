// KV.TRACE and the page: requests that were slow or failed, in the whole node, each with what KV.EXPLAIN would have
// told of it. Those that went well cost nothing here.
#pragma once

#include "messages/client.hpp"

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <string_view>
#include <vector>

namespace crema::gateway::resp {

struct request_trace {
  uint64_t id = 0;
  uint64_t ended_ms = 0; ///< Since 1970.
  uint64_t micros = 0;
  std::string error; ///< As the client was told; empty: the request was only slow.
  bool outcome_unknown = false;
  std::string bucket, user;
  std::vector<std::string> arguments; ///< As far as they are kept (command_head.hpp).
  std::string client, client_name;
  std::shared_ptr<const explanation> explained; ///< Null: nobody had the time, or it never came to a coordinator.
};

/// Thread-safe.
class request_traces {
public:
  using trace_ptr = std::shared_ptr<const request_trace>;
  /// The limit for each kind, so that a flood of one kind leaves the others alone. At the limit, a new trace replaces
  /// the oldest trace of the same request, or else the oldest of its kind.
  static constexpr size_t kept_max = 64;
  /// What is not explained is kept if nothing of its kind has come for so long: else it would wash away what is.
  static constexpr uint64_t unexplained_every_ms = 1000;

  /// @returns SLOW, the first word of the error, or UNKNOWN: the client does not know whether its write has happened.
  static std::string_view kind_of(const request_trace& x);
  /// Counts a request, and keeps it unless there are too many. @param x needs its end, its outcome and `explained`.
  /// @param describe fills in the rest, if it is kept.
  void take(request_trace x, const std::function<void(request_trace&)>& describe);

  /// Newest first, and the newest of each kind among them: ten times the same would hide all else.
  /// @param kind in capital letters; empty: all. @param shown which ones.
  std::vector<trace_ptr> last(size_t count, std::string_view kind,
                              const std::function<bool(const request_trace&)>& shown) const;
  struct summary {
    std::string kind;
    uint64_t count = 0, first_ms = 0, last_ms = 0;
  };
  /// Since the start, or since they were forgotten. The kind of the newest request first.
  std::vector<summary> kinds() const;
  void clear();

private:
  struct one_kind {
    uint64_t count = 0, first_ms = 0, last_ms = 0;
    uint64_t kept_ms = 0;         // When one was kept last.
    std::deque<trace_ptr> traces; // Newest first.
  };

  bool count(const request_trace& x);

  mutable std::mutex mutex_;
  uint64_t last_id_ = 0;
  std::map<std::string, one_kind, std::less<>> kinds_;
};

/// Where a request came to in words: names and values in one line.
std::string in_one_line(const explanation::fields& fields);

} // namespace crema::gateway::resp
