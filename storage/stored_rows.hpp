// The rows of a vnode's large convergent keys (protocol/convergent/large/rows.hpp), in the place of its pages.
#pragma once

#include "protocol/convergent/large/rows.hpp"
#include "storage/store.hpp"

namespace crema::storage {

/// Thrown by a row_store if the store fails.
struct rows_failed {
  std::string error;
};

/// row_store::scan() for what has been written.
void scan_rows(const store& from, vnode_id place, std::string_view after,
               const protocol::convergent::row_store::visitor& visit);

/// The object for which a stored record stands: the record itself, unless it is the head of a large key.
/// Damaged rows give bytes that are no object.
store::read_result whole_object(const store& from, vnode_id place, std::string_view record);

} // namespace crema::storage
