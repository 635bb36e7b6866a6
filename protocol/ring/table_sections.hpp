// A bucket that was sharded while it ran uses only the first rows of the ring's table (bucket::shards). So the table is
// dealt in sections that end where such buckets end, and each section is balanced by itself.
#pragma once

#include "protocol/ring/ring.hpp"

#include <functional>

namespace crema::protocol {

/// The end of the section that has this row.
uint32_t end_of_section(const ring& x, size_t row);

/// Replaces each section of `table` by the result of `deal` for it.
ring_table deal_sections(const ring& x, const ring_table& table,
                         const std::function<ring_table(const ring_table& section)>& deal);

/// The first rows of `table`, as far as any bucket that has several partitions uses them.
ring_table rows_of_shards(const ring& x, ring_table table);

} // namespace crema::protocol
