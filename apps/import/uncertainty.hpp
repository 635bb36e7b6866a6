// Redis logs some commands as they were sent although their result depends on how it stores a value: all its replicas
// store values alike. crema does not, so it may repeat such a command only where the result is defined.
#pragma once

#include "apps/client/resp_client.hpp"
#include "apps/transfer/collection_part.hpp"

#include <functional>

namespace crema::cli::importer {

struct uncertainty {
  std::string reason; ///< A noun phrase. Empty: the result is certain.
  /// Reads that show whether the keys leave room for two results. None: the command always does.
  std::vector<command_words> questions{};
  std::function<bool(const std::vector<resp_reply>&)> is_certain{};
};

/// Fails if a command that stores a query's result has an option that crema lacks.
/// @param name in lower case. @pre crema has the command, and accepts its number of arguments.
result<uncertainty> uncertainty_of(std::string_view name, const command_words& command);

} // namespace crema::cli::importer
