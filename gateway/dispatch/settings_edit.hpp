// The path of every command that changes users, function libraries or settings, which are a part of the ring.
//
//   confirm ──▶ prepare and store ──▶ spread ──▶ reply
//      ▲               │ outdated
//      └───────────────┘
//
// Invariant: a command decides from a ring that has every change that was acknowledged before it began, even if it
// finds nothing to change. It succeeds when its result holds at every node that this one hears.
#pragma once

#include "gateway/context/function_store.hpp"
#include "gateway/dispatch/call.hpp"

#include <functional>
#include <string>

namespace crema::gateway::resp {

/// The parts that these commands use for their requests. `complete` may use higher ones.
enum edit_part : uint32_t { confirm_part, store_part, spread_part };

/// Runs on another thread, and perhaps several times.
using users_edit = std::function<users_wanted(const acl::user_table&)>;
/// Fails if a node that is up does not apply the change in time, because a revoked right would still hold there.
/// @param is_long as in user_update.
void edit_users(call& c, users_edit apply, completion_fn complete, bool is_long = false);

/// Runs on another thread, and perhaps several times. @returns the text to reply with; empty: OK.
using settings_edit = std::function<result<std::string>(settings_draft&)>;
/// A part of EXEC cannot wait: it makes one attempt and replies OK. @param on_failure replaces the error reply.
void edit_settings(call& c, settings_edit apply, void (*on_failure)(completion&) = nullptr);

} // namespace crema::gateway::resp
