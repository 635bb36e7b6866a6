// Operations on one key as HTTP asks for them, in a path with headers or as items of a batch. The route of the bucket
// carries them out; here its outcomes become problems.
#pragma once

#include "gateway/dispatch/route.hpp"
#include "gateway/http/problem.hpp"

#include <optional>
#include <variant>

namespace crema::gateway::http {

using resp::key_operation;

struct key_result : resp::key_result {
  std::optional<problem> failed;
};

/// What the backend is to be asked, or why not.
std::variant<client_request, problem> request_for(const protocol::bucket& bucket, uint32_t partitions,
                                                  const key_operation& what);
key_result result_of(const protocol::bucket& bucket, uint32_t partitions, const key_operation& what,
                     client_reply&& reply);

/// Do both name the same value? What follows in it is for If-Match alone.
bool same_value(std::string_view etag, std::string_view other);

} // namespace crema::gateway::http
