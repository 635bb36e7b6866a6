// Where the store keeps the records of a strong partition: its keys in its place, and its pages in the place of pages.
#pragma once

#include "protocol/modes/strong/records.hpp"
#include "storage/keys.hpp"
#include "storage/store.hpp"

namespace crema::storage {

/// The result points into `name`.
inline store::key_ref locate_record(vnode_id place, std::string_view name) {
  if (protocol::strong::is_page_name(name))
    return {place_of_pages(place), name.substr(protocol::strong::page_prefix.size())};
  return {place, name};
}

} // namespace crema::storage
