#include "apps/simulation/checkers/stored_pages.hpp"

#include "commands/collections/head.hpp"
#include "protocol/modes/strong/page_audit.hpp"
#include "protocol/modes/strong/page_round.hpp"
#include "protocol/modes/strong/records.hpp"
#include "protocol/modes/strong/transactions/transaction_records.hpp"
#include "storage/keys.hpp"

#include <fmt/format.h>

namespace crema::simulation {

namespace {

using replica_records = std::map<std::string, std::string>;

std::string chunks_below(const storage::store& store, vnode_id place, const std::string& tree_id, std::string_view node,
                         int height) {
  std::string bytes;
  for (const auto& cell : commands::cells_of(node)) {
    if (height == 0) {
      bytes += cell.value;
      continue;
    }
    auto record = store.get(place, commands::page_name(tree_id, cell.child().page)).object.value_or("");
    if (auto page = protocol::decode_page(record))
      bytes += chunks_below(store, place, tree_id, page->body, height - 1);
  }
  return bytes;
}

replica_records pages_in(const storage::store& store, vnode_id vnode) {
  replica_records found;
  auto add = [&found](std::string_view name, std::string_view record) {
    return found.emplace(protocol::strong::full_page_name(name), record).second;
  };
  store.scan(storage::place_of_pages(vnode), {}, add).ok();
  return found;
}

replica_records keys_and_pages_in(const storage::store& store, vnode_id vnode) {
  auto found = pages_in(store, vnode);
  auto add = [&found](std::string_view key, std::string_view record) { return found.emplace(key, record).second; };
  store.scan(vnode, {}, add).ok();
  return found;
}

/// The counts in the last entry of the log. A partition that has never been written has neither.
std::optional<protocol::strong::partition_counts> logged_counts(const storage::store& store, vnode_id vnode) {
  std::optional counts{protocol::strong::partition_counts{}};
  auto read = [&counts](const dot& /*at*/, std::string_view record) {
    counts = protocol::strong::counts_in_record(record);
    return true;
  };
  for (const auto& [id, log] : store.load_clocks().clocks)
    if (id == vnode && !store.scan_log(vnode, log.ranges(), read).ok())
      return std::nullopt;
  return counts;
}

std::string in_words(const protocol::strong::partition_counts& x) {
  return fmt::format("{} keys ({} expiring, mean deadline {}) in {} bytes", x.keys, x.expiring, x.mean_deadline_ms(),
                     x.bytes);
}

std::optional<violation> find_fault_of_replica(const world& w, size_t node, vnode_id vnode) {
  const auto& ring = w.newest_ring();
  const auto& name = w.cluster().nodes[node].name;
  auto broken = [&](const char* rule, const std::string& what) {
    const auto& bucket = find_bucket(w.cluster(), vnode.bucket)->name;
    return violation{rule, fmt::format("{}, {} partition {}: {}", name, bucket, vnode.partition, what), w.now()};
  };
  auto roles = ring.roles.find(vnode);
  if (roles == ring.roles.end() || !roles->second.in_sync.contains(ring.find(name)->id)) {
    if (auto left = pages_in(*w.store(node), vnode).size(); left > 0)
      return broken("nothing left over", fmt::format("{} pages, although the node is not in sync", left));
    return std::nullopt;
  }
  auto records = keys_and_pages_in(*w.store(node), vnode);
  for (const auto& stored : records)
    if (protocol::strong::is_transaction_record(stored.first))
      return broken("nothing left over", "a prepare or commit record");
  auto audit = protocol::strong::audit_pages(records);
  if (!audit.fault.empty())
    return broken("no page is leaked or shared", audit.fault);
  if (audit.garbage_pages > 0)
    return broken("nothing left over", fmt::format("{} pages of garbage", audit.garbage_pages));
  for (const auto& [key, record] : records)
    if (auto x = protocol::decode_lww(record);
        x && x->expires_at == 0 && expired(protocol::strong::deadlines_of(*x).due_at, w.wall_ms(node)))
      return broken("nothing left over", key + " has expired fields");
  if (records != keys_and_pages_in(*w.store(w.index_of(roles->second.primary)), vnode))
    return broken("convergence", "the keys or pages differ from those of the primary");
  if (auto logged = logged_counts(*w.store(node), vnode); !(logged == audit.counts))
    return broken("counts are exact", fmt::format("the replica holds {}, and its log says {}", in_words(audit.counts),
                                                  logged ? in_words(*logged) : "nothing"));
  return std::nullopt;
}

std::optional<violation> find_exceeded_budget(const world& w) {
  const auto& ring = w.newest_ring();
  std::map<bucket_id, uint64_t> sizes;
  for (const auto& [vnode, roles] : ring.roles) {
    const auto& b = *ring.find_bucket(vnode.bucket);
    if (b.maxmemory == 0 || b.maxmemory_policy == protocol::eviction_policy::noeviction)
      continue;
    auto counts = logged_counts(*w.store(w.index_of(roles.primary)), vnode);
    sizes[b.id] += counts ? counts->bytes : 0;
    if (sizes[b.id] > b.maxmemory + b.maxmemory / 10)
      return violation{"the budget holds", fmt::format("{} has {} of {} bytes", b.name, sizes[b.id], b.maxmemory),
                       w.now()};
  }
  return std::nullopt;
}

} // namespace

std::string stored_string(const storage::store& store, vnode_id vnode, const std::string& key) {
  auto record = store.get(vnode, key).object.value_or("");
  auto x = protocol::decode_lww(record);
  auto head = x && x->head_type ? commands::collection_head::decode(x->value) : std::nullopt;
  if (!head)
    return x ? std::string{x->value} : "";
  const auto& root = head->roots[0];
  return chunks_below(store, storage::place_of_pages(vnode), head->numbers.tree_id, root.node, root.height);
}

expiry_ms stored_next_deadline(const storage::store& store, vnode_id vnode, const std::string& key) {
  auto record = store.get(vnode, key).object.value_or("");
  auto x = protocol::decode_lww(record);
  return x ? protocol::strong::deadlines_of(*x).changes_at : 0;
}

placed_records records_of_replica(const storage::store& store, vnode_id vnode) {
  placed_records found;
  for (const auto& [name, record] : keys_and_pages_in(store, vnode))
    if (protocol::strong::is_page_name(name))
      found[{storage::place_of_pages(vnode), name.substr(protocol::strong::page_prefix.size())}] = record;
    else
      found[{vnode, name}] = record;
  return found;
}

bool has_garbage_pages(const placed_records& records, vnode_id vnode) {
  return records.contains({storage::place_of_pages(vnode), protocol::strong::garbage_list_name});
}

std::optional<violation> find_page_fault(const world& w) {
  for (auto node : w.nodes_where([&w](size_t n) { return w.member(n); }))
    for (const auto& b : w.cluster().buckets)
      for (uint32_t p = 0; p < w.cluster().partitions && b.has_primaries(); ++p)
        if (auto found = find_fault_of_replica(w, node, {b.id, static_cast<partition_id>(p)}))
          return found;
  return find_exceeded_budget(w);
}

} // namespace crema::simulation
