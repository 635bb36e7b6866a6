#include "gateway/context/node_status.hpp"

#include "config/json_text.hpp"
#include "gateway/context/event_log.hpp"
#include "gateway/context/verdict.hpp"

#include <utility>

namespace crema::gateway {

std::string completed_status(std::string status, const event_log& events, uint64_t recent_failures) {
  status = events.with_backup(std::move(status));
  auto tree = parse_json(status);
  if (!tree.is_object() || !tree.contains("members"))
    return status;
  tree["recent_failures"] = recent_failures;
  tree["verdict"] = verdict_of(tree);
  return json_text(tree);
}

} // namespace crema::gateway
