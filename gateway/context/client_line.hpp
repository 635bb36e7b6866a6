// How CLIENT LIST and CLIENT INFO show a client.
#pragma once

#include "gateway/context/environment.hpp"

#include <string>

namespace crema::gateway::resp {

std::string client_line(const client_list::client& x, const environment& env);

} // namespace crema::gateway::resp
