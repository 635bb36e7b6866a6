// Keeps web pages away from the data. A page that somebody visits makes his browser ask whom it likes: also the node on
// his own machine, under the page's name or, if its DNS says so, under a name that leads here (DNS rebinding).
#pragma once

#include "gateway/context/options.hpp"
#include "gateway/http/problem.hpp"

#include <optional>
#include <string>
#include <string_view>

namespace crema::gateway::http {

/// @param host as the client names the node: the header Host, or what the request says itself.
/// @param origin the header; empty: there is none, as from anything that is no browser.
/// @returns why the request is refused.
std::optional<problem> guard(std::string_view host, std::string_view origin, const options& opts,
                             const cluster_view& view);

} // namespace crema::gateway::http
