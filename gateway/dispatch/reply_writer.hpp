// Writes the replies of data commands in the client's protocol.
#pragma once

#include "commands/reply.hpp"
#include "gateway/client/reply_steps.hpp"
#include "gateway/wire/writer.hpp"

#include <memory>

namespace crema::gateway::resp {

constexpr std::string_view undecodable_reply = "ERR the primary's reply cannot be decoded: see its log";

/// Translates a reply as it came from a primary. No object is made for its items, which may be millions.
void write_encoded_reply(writer& out, std::string_view encoded);
/// The same in steps, for replies that follow each other in `encoded`, a part of `owner`. A step throws if it meets a
/// malformed reply, because the earlier steps cannot be taken back.
void add_encoded_replies(reply_steps& steps, bool resp3, std::shared_ptr<const std::string> owner,
                         std::string_view encoded, size_t count = 1);
void write_reply(writer& out, const commands::reply& x);

} // namespace crema::gateway::resp
