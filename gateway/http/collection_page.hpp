// Reads a hash, list, set, sorted set or stream as a page of JSON. The first request is an ordinary read, which finds
// the type. The second one reads the elements, the count, the expiry and the version in one step.
#pragma once

#include "gateway/acl/user.hpp"
#include "gateway/http/key_operation.hpp"

#include <optional>
#include <string_view>
#include <variant>

namespace crema::gateway::http {

/// Sets `page.cursor` or `page.limit` from its text. @returns what is wrong with the text.
std::optional<problem> read_cursor(std::string_view text, page_query& page);
std::optional<problem> read_limit(std::string_view text, page_query& page);
/// True for the names that TYPE reports for existing keys.
bool is_type_name(std::string_view text);

/// Checks an operation before its first request. The type of the key is not known yet, so a read passes if the user
/// may read any type.
std::optional<problem> may_begin(const acl::user& who, const protocol::bucket& bucket, const key_operation& what);

/// Takes the reply to the last request of any operation. @returns the result, or the next request.
std::variant<key_result, client_request> next_step(const acl::user& who, const protocol::bucket& bucket,
                                                   const resp::environment& env, key_operation& what,
                                                   client_reply&& reply);

} // namespace crema::gateway::http
