#include "actors/modes/strong/strong_requests.hpp"

#include "actors/modes/strong/round_operation.hpp"
#include "protocol/topology/topology_roles.hpp"

namespace crema {

strong_requests::strong_requests(operation_context& context) : context_(context) {
  client_ = context.env->incarnation + 0x9E3779B97F4A7C15 * context.port.coordinator_id();
}

std::unique_ptr<operation> strong_requests::begin(request_state t) {
  if (t.request.read_only && t.request.crosses && !t.bucket->in_one_partition)
    return std::make_unique<round_operation>(context_, std::move(t), client_, permits_, hot_keys_, rounds_);
  return std::make_unique<strong_operation>(context_, std::move(t), client_, permits_, hot_keys_);
}

void strong_requests::count(std::map<std::string, uint64_t>& counters) const {
  counters["strong_unlocked_reads"] += rounds_.unlocked;
  counters["strong_read_repeats"] += rounds_.repeated;
  counters["strong_read_fallbacks"] += rounds_.locked;
}

std::vector<explanation::fields> strong_requests::explain_nodes(const protocol::bucket& bucket,
                                                                partition_id partition) {
  const auto& ring = context_.peers.ring();
  std::vector<explanation::fields> rows;
  auto found = ring.roles.find({bucket.id, partition});
  if (found == ring.roles.end())
    return rows;
  const auto& roles = found->second;
  auto now = context_.env->own_time();
  auto add = [&](node_id node, const char* role) {
    const auto& x = context_.peers[node];
    rows.push_back({{"node", context_.env->name_of(node)},
                    {"role", role},
                    {"state", x.usable ? "up" : "down"},
                    {"lease", context_.env->shared->leases.may_count_on(node, now) ? "held by this node" : "none"},
                    {"why", node == context_.env->self ? "this node" : x.why}});
  };
  add(roles.primary, "primary");
  for (auto node : roles.in_sync)
    if (node != roles.primary)
      add(node, "in sync");
  for (auto node : protocol::owners_to_be(ring, found->first))
    if (!roles.in_sync.contains(node))
      add(node, "not in sync");
  return rows;
}

} // namespace crema
