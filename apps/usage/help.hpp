// The layout of all help pages. cmake/package/manual.py reads it.
#pragma once

#include "apps/client/parser_fwd.hpp"

#include <string>

namespace crema::cli {

/// Lists commands by task, and says in plain words what each option accepts. Only examples may exceed 100 columns.
std::string help_of(const CLI::App& command);

} // namespace crema::cli
