// How a message of a channel reaches one subscription.
#pragma once

#include "base/glob.hpp"
#include "base/work_limit.hpp"
#include "gateway/context/server_hooks.hpp"
#include "gateway/wire/writer.hpp"

#include <optional>

namespace crema::gateway::resp {

/// Nothing: the pattern takes too long to match.
inline std::optional<bool> matches_pattern(const published& x, const std::string& pattern) {
  auto matches = false;
  auto match = [&](work_meter& meter) { matches = protocol::glob_matches(pattern, x.channel, meter); };
  return x.sharded || within_work_limit(match) ? std::optional{matches} : std::nullopt;
}

/// @param pattern null for a subscription by name.
inline void write_message(writer& out, const published& x, const std::string* pattern) {
  out.push(pattern != nullptr ? 4 : 3);
  out.bulk(pattern != nullptr ? "pmessage" : x.sharded ? "smessage" : "message");
  if (pattern != nullptr)
    out.bulk(*pattern);
  out.bulk(x.channel);
  out.bulk(x.text);
}

} // namespace crema::gateway::resp
