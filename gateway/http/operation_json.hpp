// Operations on one key as JSON objects: the items of a batch, and the body of a POST to a key.
//
//   {"op": "put", "key": "a", "value": "1"}    {"op": "add", "key": "tags", "members": ["red"]}
#pragma once

#include "gateway/http/key_operation.hpp"

#include <string>
#include <variant>
#include <vector>

namespace crema::gateway::http {

/// Parses a batch. A key that one operation writes may appear in no other.
std::variant<std::vector<key_operation>, problem> operations_in(const request& asked);
/// Parses a get or an update of this key, which the object does not name. A get that renews the key is a POST too,
/// because any web page can make a browser send a GET.
std::variant<key_operation, problem> operation_in(const request& asked, std::string key);

} // namespace crema::gateway::http
