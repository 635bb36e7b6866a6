#include "apps/simulation/checkers/needless_waits.hpp"

#include "apps/simulation/checkers/stored_vnodes.hpp"

#include <fmt/format.h>

namespace crema::simulation {

namespace {

bool has_replaced(const std::string& object, const dot& id, const named_write& write) {
  if (auto siblings = protocol::view_siblings(object))
    return siblings->seen.contains(id);
  // A session does not know which write an amendment amends, so only a value written after the amendment replaces it.
  auto seen = protocol::decode_lww(write.delta);
  return protocol::supersedes(object, write.delta) &&
         !(protocol::decode_lww(object)->place() < protocol::write_place{seen->time, seen->id});
}

} // namespace

able_owners able_to_serve(const world& w, vnode_id vnode, const client_request& read) {
  auto excerpt = protocol::past::decode(read.seen.of_key).value_or(protocol::past{});
  auto seen = excerpt.exactly_of_key(vnode, read.key);
  if (seen.empty() || !excerpt.summaries().empty() || find_bucket(w.cluster(), read.bucket)->is_convergent() ||
      !excerpt.of_key(vnode, "").empty())
    return {};
  able_owners able{{}, w.starts_and_deaths()};
  for (auto node : w.owners(read.bucket, read.key)) {
    if (!w.running(node))
      continue;
    auto store = w.store(node);
    auto object = store->get(records_of(*store)[vnode].place_of(vnode), read.key).object.value_or("");
    auto serves = true;
    for (const auto& range : seen.ranges())
      for (dot id{range.replica, range.first}; id.counter <= range.last; ++id.counter)
        serves = serves && has_replaced(object, id, w.writes().at({vnode, id}));
    if (serves)
      able.nodes.push_back(node);
  }
  return able;
}

void check_refusal(world& w, const able_owners& able, const operation& read, const client_reply& reply) {
  if (reply.status != errc::unseen || able.starts_and_deaths != w.starts_and_deaths())
    return;
  for (auto node : able.nodes)
    if (reply.error.contains(w.cluster().nodes[node].name + " lacks it"))
      w.report({"no causal read is refused without need",
                fmt::format("{}: {}; {} had a version that replaces all that was seen", describe(read, w.cluster()),
                            reply.error, w.cluster().nodes[node].name),
                w.now()});
}

} // namespace crema::simulation
