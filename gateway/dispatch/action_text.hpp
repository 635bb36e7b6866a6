// Decides which commands are destructive or administrative actions, and describes them without their secrets.
#pragma once

#include "gateway/wire/command_table.hpp"
#include "protocol/health/event.hpp"

#include <optional>

namespace crema::gateway::resp {

/// @returns the kind and the text, or nothing if the command is no such action. @pre The arity is right.
std::optional<protocol::event> describe_action(const command& spec, const argument_views& args);

} // namespace crema::gateway::resp
