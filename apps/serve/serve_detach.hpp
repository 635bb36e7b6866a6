// crema detach --dir
#pragma once

#include "base/result.hpp"

#include <string>
#include <vector>

namespace crema::cli::serving {

/// Makes a copied directory of `crema serve` a part of a new cluster. The cluster keeps its name, and gets an id that
/// follows from the old id and the new addresses, so all copies come to the same one.
/// @param moves NAME=HOST[:PORT] for each member; a cluster of one needs none. @returns the node's name.
result<std::string> detach_directory(const std::string& dir, const std::vector<std::string>& moves);

} // namespace crema::cli::serving
