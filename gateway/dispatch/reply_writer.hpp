// Writes the replies of data commands in the client's protocol.
#pragma once

#include "commands/reply.hpp"
#include "gateway/wire/writer.hpp"

namespace crema::gateway::resp {

constexpr std::string_view undecodable_reply = "ERR the primary's reply cannot be decoded: see its log";

/// Translates a reply as it came from a primary. No object is made for its items, which may be millions.
void write_encoded_reply(writer& out, std::string_view encoded);
void write_reply(writer& out, const commands::reply& x);

} // namespace crema::gateway::resp
