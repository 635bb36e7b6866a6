// What a node's disk holds of its vnodes, and where (docs/internals/formats.md).
#pragma once

#include "protocol/data/dot_clock.hpp"
#include "protocol/data/vnode_record.hpp"
#include "storage/store.hpp"

#include <map>
#include <vector>

namespace crema::simulation {

struct stored_vnode {
  vnode_id id;
  vnode_id place;
  protocol::dot_clock clock;
};

/// Without those that do not decode.
std::map<vnode_id, protocol::vnode_record> records_of(const storage::store& store);
/// Without parts of copies, which nobody reads.
std::vector<stored_vnode> vnodes_of(const storage::store& store);
/// A large convergent key is put together from its rows.
std::optional<std::string> stored_object(const storage::store& store, vnode_id place, std::string_view key);
/// The number of rows in this place that belong to no large convergent key.
size_t unused_rows(const storage::store& store, vnode_id place);

} // namespace crema::simulation
