// Tree ids are unique only within a partition. So while an attempt runs, each id begins with a *route* of two bytes:
// the partition that has the tree's pages, or a mark for a tree that the attempt has created. Page names begin with
// their tree's id, so they are routed too. The routes are removed when the changes are divided among the partitions.
//
// Invariant: the pages of a collection are in the partition of its key. A head that has moved gets a copy of them.
#pragma once

#include "protocol/modes/strong/transactions/attempt_payloads.hpp"

namespace crema::protocol::strong {

/// These three take tree ids and page names.
std::string with_route(partition_id at, std::string_view name);
partition_id route_of(std::string_view name);
std::string without_route(std::string_view name);
/// An id that no tree of any partition has had. @param own_id a new id of home.
std::string unplaced_tree_id(partition_id home, std::string_view own_id);

/// The head of a collection that has a tree id. Nothing for any other value, and for a damaged head.
std::optional<commands::collection_head> head_with_tree(const std::optional<entry>& x);

/// Takes the pages and events of `keys`. Reads the pages of moved heads, so it throws what a command can throw.
std::map<partition_id, partition_changes> divide_changes(key_changes changes, keyspace& keys,
                                                         const partition_settings& home);

} // namespace crema::protocol::strong
