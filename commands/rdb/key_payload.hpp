// Converts between a key of a keyspace and the payload of DUMP and RESTORE.
//
// `RESTORE` reads its payload twice. A command that fails must have changed nothing, and trees write their pages at
// once. So the first pass only checks, and the second one builds.
#pragma once

#include "commands/keyspace.hpp"
#include "commands/rdb/format.hpp"

namespace crema::commands::rdb {

/// Aborts the request if the payload is too large for a reply. @pre The key exists.
std::string payload_of(keyspace& keys, const std::string& key, dialect format = dialect::redis_7_0);

/// Reads the whole payload and changes nothing. Fails with the error reply of RESTORE.
result<void> check_payload(std::string_view payload, keyspace& keys);
/// Replaces whatever the key holds. Expired fields are left out, and a hash without other fields deletes the key.
/// @pre check_payload() has accepted the payload.
result<void> store_payload(std::string_view payload, keyspace& keys, const std::string& key, expiry_ms expires_at);

} // namespace crema::commands::rdb
