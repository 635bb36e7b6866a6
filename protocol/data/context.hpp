// The opaque token that tells which siblings a client has seen: exactly the dots whose effect the state it read
// reflects, never per-id maxima. Bound to its bucket and key, with a checksum, printable (base64url).
#pragma once

#include "base/types.hpp"
#include "protocol/data/dot_clock.hpp"

#include <optional>
#include <string>
#include <string_view>

namespace crema::protocol {

/// A short hash of the key, which is never 0.
uint32_t context_mark(std::string_view key);

/// "cx1" + base64url(bucket, partition, clock, mark, checksum), without padding.
/// @param mark the key's context_mark(). 0 omits it, and all keys of the partition then accept the context.
std::string encode_context(vnode_id where, const dot_clock& seen, uint32_t mark = 0);

/// @returns nothing, and in `why` the reason in words ("checksum does not match", "belongs to another bucket", ...), if
/// the token is damaged, too long (context_bytes_max), or made for another vnode. With another mark it is empty.
std::optional<dot_clock> decode_context(vnode_id where, std::string_view token, std::string& why, uint32_t mark = 0);

} // namespace crema::protocol
