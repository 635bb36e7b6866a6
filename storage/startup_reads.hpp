// The clocks and vnode records that a node reads once, when it starts (store::load_clocks, store::load_records).
#pragma once

#include "storage/database_reader.hpp"

namespace crema::storage {

store::clocks_result stored_clocks(const database_reader& reader);
store::records_result stored_records(const database_reader& reader);

} // namespace crema::storage
