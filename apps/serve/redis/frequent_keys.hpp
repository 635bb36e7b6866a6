// Under an LFU policy, a key without a counted use ranks below every new key. So the first load touches the keys that
// Redis has used often, which a node counts even before it has a budget.
#pragma once

#include "apps/import/byte_file.hpp"
#include "apps/import/marked_target.hpp"

namespace crema::cli::serving {

result<void> touch_frequent_keys(const importer::byte_file& dump, importer::marked_target& target);

} // namespace crema::cli::serving
