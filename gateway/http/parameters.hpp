// The query parameters of a request on keys: quorums, expiries and pages.
#pragma once

#include "gateway/http/key_operation.hpp"
#include "gateway/http/target.hpp"

#include <optional>
#include <string>

namespace crema::gateway::http {

// Each function returns what is wrong with its input.

/// Reads all parameters of a request on one key.
std::optional<problem> read_key_parameters(const target& where, const protocol::bucket& bucket, key_operation& what);
/// Reads the parameters of a batch, which are the quorums of all its operations.
std::optional<problem> read_batch_parameters(const target& where, const protocol::bucket& bucket,
                                             resp::quorum_choice& quorums);
/// Reads one of r, w, pr and pw.
std::optional<problem> read_quorum(const resp::quorum_choice::option& which, const std::string& text,
                                   const protocol::bucket& bucket, resp::quorum_choice& quorums);
/// @param name "ttl" for seconds, or "ttl_ms".
std::optional<problem> read_ttl(const std::string& name, const std::string& text, uint64_t& ttl_ms);

} // namespace crema::gateway::http
