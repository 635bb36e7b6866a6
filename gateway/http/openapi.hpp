// GET /openapi.json: the description of the HTTP API. CMake puts openapi.json into the binary; a test compares it with
// the server.
#pragma once

#include <string_view>

namespace crema::gateway::http {

extern const std::string_view openapi_text;

} // namespace crema::gateway::http
