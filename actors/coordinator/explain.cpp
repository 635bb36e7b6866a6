#include "actors/coordinator/explain.hpp"

#include "protocol/ring/slot.hpp"

namespace crema {

namespace {

std::shared_ptr<explanation> begin(const protocol::bucket& bucket, const std::string& key, partition_id partition) {
  auto e = std::make_shared<explanation>();
  e->vnode = {bucket.id, partition};
  e->summary = {{"bucket", bucket.name},
                {"slot", std::to_string(protocol::slot_of(key))},
                {"partition", std::to_string(partition)},
                {"copies", protocol::copies_in_words(bucket.n)},
                {"quorum", bucket.has_primaries() ? "all in sync"
                           : bucket.sloppy        ? "sloppy"
                                                  : "strict"}};
  return e;
}

} // namespace

std::shared_ptr<const explanation> explain_place(const protocol::bucket& bucket, const std::string& key,
                                                 partition_id partition, request_mode& mode, bool for_trace) {
  auto e = begin(bucket, key, partition);
  e->for_trace = for_trace;
  e->nodes = mode.explain_nodes(bucket, partition);
  return e;
}

std::shared_ptr<const explanation> explain_request(const operation& x, const node_env& env, protocol::monotonic now,
                                                   request_mode& mode) {
  auto e = begin(*x.bucket, x.request.key, x.partition);
  auto took = std::chrono::duration_cast<std::chrono::microseconds>(now - x.began);
  e->summary.emplace_back("replied_after_us", std::to_string(took.count()));
  e->for_trace = x.log == nullptr;
  x.explain(e->summary);
  e->nodes = mode.explain_nodes(*x.bucket, x.partition);
  e->exchanges = x.log ? x.log->rows()
                       : x.exchanges().rows([&env](node_id node) -> const std::string& { return env.name_of(node); });
  return e;
}

void explain_standings(const node_env& env, const vnode_standings& x, explanation& out) {
  for (auto& row : out.nodes) {
    auto is_this = [&](const protocol::standing& s) { return env.name_of(s.node) == row.front().second; };
    auto found = std::find_if(x.nodes.begin(), x.nodes.end(), is_this);
    if (found == x.nodes.end())
      continue;
    if (found->role == protocol::vnode_role::temporary)
      row.emplace_back("stands_in_with_writes", std::to_string(found->writes));
    else
      row.emplace_back("lacks_writes", std::to_string(found->lacks));
    if (auto told = x.told.find(found->node); told != x.told.end())
      row.emplace_back("told_ms_ago", std::to_string(told->second.count()));
  }
}

} // namespace crema
