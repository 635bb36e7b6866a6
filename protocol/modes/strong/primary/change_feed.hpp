// The primary's part in the change feed (docs/internals/changes.md).
#pragma once

#include "base/lease_clock.hpp"
#include "protocol/changes/feed_page.hpp"
#include "protocol/modes/strong/transactions/transaction_records.hpp"

namespace crema::protocol::strong {

class execution;

/// Reads a page from the store, without locks and without the open entry. Like any read, the reply leaves only when
/// everything that it shows is committed.
change_page read_changes(execution& run, const page_query& query);

/// Bounds the age of the prepare records by the last look that did not find them. Writes do nothing for it.
class prepared_ages {
public:
  /// As feed_mark::prepared_ms.
  uint64_t look(const transaction_records& records, lease_instant now);

private:
  std::optional<lease_instant> last_look_;
  std::map<attempt_id, std::optional<lease_instant>> absent_at_;
};

} // namespace crema::protocol::strong
