// A ring as bytes: persisted by every node, and hashed to see that peers agree.
#pragma once

#include "protocol/ring/ring.hpp"

#include <optional>
#include <string>
#include <string_view>

namespace crema::protocol {

/// Canonical: equal rings have equal bytes.
std::string encode_ring(const ring& x);
/// @returns nothing if the bytes are malformed (or owners are not members).
std::optional<ring> decode_ring(std::string_view bytes);

/// Proposed roles, on the wire between ring managers.
std::string encode_roles(const std::map<vnode_id, strong::partition_roles>& roles);
/// @returns nothing if the bytes are malformed, or name a strong partition that `known` lacks.
std::optional<std::map<vnode_id, strong::partition_roles>> decode_roles(std::string_view bytes, const ring& known);

} // namespace crema::protocol
