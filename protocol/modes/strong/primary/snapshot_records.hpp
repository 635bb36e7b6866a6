// The stored keys and pages of a snapshot, for backups that save only the changed pages of a large collection. Each
// function is a subcommand of KV.SNAPSHOT. The records of transactions and the page filter are left out.
#pragma once

#include "protocol/modes/strong/log/log_copy.hpp"
#include "protocol/modes/strong/request.hpp"

namespace crema::protocol::strong {

/// Empty: there is no such key or page.
std::string record_in(const log_store::snapshot& scan, const std::string& name);

/// NAMES: lists the pages and then the keys. @param cursor empty at first.
/// @param is_short is set, and the last page fails, if the records fall short of `counts`.
/// @returns [the next cursor or nil, [name ...], [version ...]].
reply list_records(const log_store::snapshot& scan, const std::optional<partition_counts>& counts,
                   const std::string& cursor, bool& is_short);
/// CHANGED: names the records that were written after `place`, up to the entry `at` of the snapshot. An empty place
/// stands for that of the snapshot.
/// @returns [the next place, 1 if there are more, [name ...], the snapshot's number of keys], or the error TOOOLD.
reply list_changed(const log_copy& copy, position at, uint64_t keys, const std::string& place);
/// RECORDS: @returns [record or nil ...], for as many of the names as fit into a reply.
reply read_records(const log_store::snapshot& scan, const std::vector<std::string>& names);

} // namespace crema::protocol::strong
