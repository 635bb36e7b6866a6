// Counts commands for INFO, SLOWLOG, KV.TRACE and the metrics. Every command passes through here, so nothing takes a
// lock or reads a clock unless the command was slow or failed.
#pragma once

#include "gateway/dispatch/call.hpp"

#include <string_view>

namespace crema::gateway::resp {

/// Counts a command that was answered without a request. @param was_run false: it was rejected before its handler.
void count_answered(const call& c, std::string_view reply, uint64_t micros, bool was_run);
void count_completed(completion& done, std::string_view reply, const command_head& head);
/// Counts a command that runs as a part of EXEC. @returns the command if its reply is for count_lookup(), or else null.
const command* count_queued(statistics& stats, std::string_view name);
/// Counts the hits and misses of a read in a transaction. @param encoded the primary's reply.
void count_lookup(statistics& stats, const command& spec, std::string_view encoded);
/// @param command empty if it is unknown.
void count_error(statistics& stats, std::string_view command, std::string_view reply);
/// Counts the keys of a command that stands for `weight` commands.
void count_key_use(const call& c, uint64_t weight);

} // namespace crema::gateway::resp
