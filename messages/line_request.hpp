// The request that carries the commands of a command_line to their primary.
#pragma once

#include "messages/client.hpp"
#include "protocol/pipelines/command_line.hpp"

namespace crema {

inline client_request request_for(protocol::line_request&& x) {
  client_request request;
  request.what = client_request::kind::run;
  request.bucket = x.bucket;
  request.key = std::move(x.key);
  request.value = std::move(x.value);
  request.pipelined = x.pipelined;
  request.read_only = x.read_only;
  request.needs_outcome = x.needs_outcome;
  request.crosses = x.crosses;
  request.scripts = std::move(x.scripts);
  return request;
}

} // namespace crema
