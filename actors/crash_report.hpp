// A node that crashes while it runs a request of a strong bucket logs that request: the next primary will be sent the
// same one, and the operator has to find the client.
#pragma once

#include "base/types.hpp"
#include "protocol/modes/strong/request.hpp"

#include <spdlog/logger.h>

#include <memory>
#include <string>
#include <string_view>

namespace crema {

/// While it exists, this thread runs the request.
struct running_request {
  running_request(bucket_id in, const protocol::strong::request& x) : bucket(in), what(x) { current = this; }
  ~running_request() { current = nullptr; }
  running_request(const running_request&) = delete;
  running_request& operator=(const running_request&) = delete;

  static inline thread_local const running_request* current = nullptr;
  bucket_id bucket;
  const protocol::strong::request& what;
};

/// Installs the handlers of the fatal signals, for the whole process. The process still dies of the signal.
void report_crashes(std::shared_ptr<spdlog::logger> log);

} // namespace crema
