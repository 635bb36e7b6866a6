// How passwords are stored: as a yescrypt hash (crypt(5)) of their SHA-256 in hexadecimal. To compute one takes some
// hundredths of a second and 16 MiB, so nobody tries many. Redis stores that SHA-256 itself: what its ACL LIST shows
// can be taken over.
#pragma once

#include <optional>
#include <string>
#include <string_view>

namespace crema::gateway::acl {

std::string digest_of(std::string_view password);
bool is_digest(std::string_view text);

/// Slow.
std::string stored_password(const std::string& digest);
bool is_stored_password(const std::string& text);
/// Slow.
bool fits(const std::string& stored, const std::string& digest);
/// As fits(), but nothing if the hash cannot be computed, as for lack of memory.
std::optional<bool> try_password(const std::string& stored, const std::string& digest);

} // namespace crema::gateway::acl
