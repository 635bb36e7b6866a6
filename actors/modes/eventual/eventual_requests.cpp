#include "actors/modes/eventual/eventual_requests.hpp"

#include "actors/modes/eventual/leaderless_operation.hpp"

namespace crema {

namespace {

constexpr const char* role_owner = "owner";

} // namespace

std::unique_ptr<operation> eventual_requests::begin(request_state t) {
  return std::make_unique<leaderless_operation>(context_, std::move(t), counts_);
}

std::vector<explanation::fields> eventual_requests::explain_nodes(const protocol::bucket& bucket,
                                                                  partition_id partition) {
  const auto& env = *context_.env;
  auto& peers = context_.peers;
  const auto& ring = peers.ring();
  std::vector<explanation::fields> rows;
  auto add = [&](node_id node, const char* role, const char* part) {
    const auto& x = peers[node];
    auto& row = rows.emplace_back(explanation::fields{{"node", env.name_of(node)},
                                                      {"role", role},
                                                      {"state", !x.usable        ? "down"
                                                                : x.overloaded() ? "overloaded"
                                                                : x.drained      ? "drained"
                                                                                 : "up"},
                                                      {"why", node == env.self ? "this node" : x.why}});
    if (part != nullptr)
      row.emplace_back("part", part);
    if (role == role_owner)
      row.emplace_back("complete", peers.incomplete({bucket.id, partition}, node) ? "no" : "as far as known");
  };
  auto owners = ring.owners_of(partition, bucket), others = ring.also_written(partition, bucket);
  auto is_joint = ring.joint(partition, bucket);
  for (auto node : owners)
    add(node, role_owner,
        others.empty()                        ? nullptr
        : is_joint && !contains(others, node) ? "read and written, until those to be are complete"
                                              : "read and written");
  for (auto node : others)
    if (!contains(owners, node) && is_joint)
      add(node, "owner to be", "written, not read yet");
    else if (!contains(owners, node))
      add(node, "former owner",
          peers.may_be_read_from_former(partition, bucket) ? "written, as somebody may still read from it"
                                                           : "hands over what it has");
  for (auto node : peers.preference_list(partition, bucket))
    if (!contains(owners, node) && !contains(others, node))
      add(node, "fallback", nullptr);
  return rows;
}

void eventual_requests::count(std::map<std::string, uint64_t>& counters) const {
  counters["repairs"] += counts_.repairs;
  counters["hedged_reads"] += counts_.hedged;
  counters["reads_vouched_in_vain"] += counts_.read_after_all;
  counters["fallback_requests"] += counts_.fallback_requests;
  counters["fallback_acks"] += counts_.fallback_acks;
  counters["second_rounds"] += counts_.second_rounds;
  counters["crdt_whole_reads"] += counts_.whole_reads;
  counters["crdt_early_deltas"] += counts_.early_deltas;
  counters["rebased"] += counts_.rebased;
}

} // namespace crema
