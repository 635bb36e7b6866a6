// Commands that change the settings of the whole cluster, which are a part of the ring.
#pragma once

#include "gateway/context/function_store.hpp"
#include "gateway/dispatch/call.hpp"

#include <functional>
#include <string>

namespace crema::gateway::resp {

/// Runs on another thread, and perhaps several times. @returns the text to reply with; empty: OK.
using settings_edit = std::function<result<std::string>(settings_draft&)>;

/// Replies when this node knows the new settings. Applications make such edits when they start, often at several nodes
/// at once, so an edit that the ring refuses as outdated is repeated after a delay. A part of EXEC cannot wait: it
/// makes one attempt and replies OK. @param on_failure replaces the error reply.
void edit_settings(call& c, settings_edit apply, void (*on_failure)(completion&) = nullptr);

} // namespace crema::gateway::resp
