// A batch as a frame of BASP, byte for byte as CAF writes it. CAF's serializer makes a virtual call and an error object
// for each field, which a lone request feels (docs/reference/performance.md).
#pragma once

#include "messages/peer.hpp"
#include "messages/replica.hpp"
#include "protocol/link/basp_gate.hpp"

#include <string_view>
#include <vector>

namespace crema {

void append_frame(std::vector<char>& out, protocol::basp_gate::actors between, const replica_batch& batch);
void append_frame(std::vector<char>& out, protocol::basp_gate::actors between, const answer_batch& batch);
void append_frame(std::vector<char>& out, protocol::basp_gate::actors between, const log_batch& batch);

/// @param payload what follows the header of a frame.
/// @returns false if it is another message, of a version that is not known here, or malformed.
bool read_payload(std::string_view payload, replica_batch& batch);
bool read_payload(std::string_view payload, answer_batch& batch);
bool read_payload(std::string_view payload, log_batch& batch);

} // namespace crema
