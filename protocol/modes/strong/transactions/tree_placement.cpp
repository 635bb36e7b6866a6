#include "protocol/modes/strong/transactions/tree_placement.hpp"

namespace crema::protocol::strong {

namespace {

constexpr partition_id unplaced_route = UINT16_MAX;
constexpr size_t route_bytes = 2;

/// The partitions of new trees. A new tree that no head refers to has none, and is not stored.
class new_trees {
public:
  void place(commands::collection_head& head, partition_id at, commands::page_overlay& pages) {
    auto& id = head.numbers.tree_id;
    if (route_of(id) != at && route_of(id) != unplaced_route && !planted(bug::page_misrouted)) {
      for (auto& old : head.as_garbage())
        pages.discard(std::move(old));
      head.copy_pages(pages);
    }
    if (route_of(id) == unplaced_route)
      places_.emplace(id, at);
    id = without_route(id);
  }

  /// @param name a tree id or a page name. No id is the beginning of another.
  std::optional<partition_id> place_of(const std::string& name) const {
    if (route_of(name) != unplaced_route)
      return route_of(name);
    auto next = places_.upper_bound(name);
    if (next == places_.begin() || !name.starts_with(std::prev(next)->first))
      return std::nullopt;
    return std::prev(next)->second;
  }

private:
  std::map<std::string, partition_id> places_;
};

} // namespace

std::string with_route(partition_id at, std::string_view name) {
  std::string routed;
  byte_writer{routed}.be16(at);
  return routed.append(name);
}

partition_id route_of(std::string_view name) { return byte_reader{name}.be16(); }

std::string without_route(std::string_view name) {
  return std::string{name.substr(std::min(route_bytes, name.size()))};
}

/// A partition's own ids begin with a term, which is not 0. Two zero bytes are reserved for transaction records.
std::string unplaced_tree_id(partition_id home, std::string_view own_id) {
  auto id = with_route(unplaced_route, {});
  byte_writer out{id};
  out.u8(0);
  out.varint(uint64_t{home} + 1);
  out.raw(own_id);
  return id;
}

std::optional<commands::collection_head> head_with_tree(const std::optional<entry>& x) {
  using commands::collection_head;
  return x && x->is_head() && collection_head::may_have_pages(x->value) ? collection_head::decode(x->value)
                                                                        : std::nullopt;
}

std::map<partition_id, partition_changes> divide_changes(key_changes changes, keyspace& keys,
                                                         const partition_settings& home) {
  std::map<partition_id, partition_changes> parts;
  auto part = [&](partition_id at) -> partition_changes& {
    keys.meter().charge_items();
    return parts[at];
  };
  new_trees trees;
  while (!changes.empty()) {
    auto change = changes.extract(changes.begin());
    auto at = home.partition_of(change.key());
    if (auto head = head_with_tree(change.mapped())) {
      trees.place(*head, at, keys.pages());
      change.mapped().value().value = head->encode();
    }
    part(at).keys.insert(std::move(change));
  }
  for (auto& [name, change] : keys.pages().take_changes())
    if (auto at = trees.place_of(name))
      part(*at).pages.emplace_back(without_route(name), std::move(change));
  for (auto& x : keys.pages().take_garbage())
    if (auto at = trees.place_of(x.tree_id))
      part(*at).garbage.push_back({without_route(x.tree_id), x.height, std::move(x.node)});
  for (auto& event : keys.take_events()) {
    auto& events = part(home.partition_of(event.key)).events;
    events.push_back(std::move(event));
  }
  return parts;
}

} // namespace crema::protocol::strong
