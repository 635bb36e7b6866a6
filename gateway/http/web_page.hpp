// GET /: what the cluster does, for people. CMake puts the files of page/ into the binary.
#pragma once

#include "gateway/http/message.hpp"

#include <string_view>

namespace crema::gateway::http {

extern const std::string_view web_page_text;

/// With a policy that lets the browser run and load nothing but what is in the page, and ask this node only.
response web_page_for(const request& asked);

} // namespace crema::gateway::http
