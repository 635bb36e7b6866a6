// The messages of a sharding job between the source's primary and the primary of one partition of the target, and the
// names of the pages that they carry. The messages travel as log_messages.
//
// A batch holds the present state of its records, so the newest batch can be applied any number of times. The source
// sends the next one when the last is committed.
#pragma once

#include "protocol/modes/strong/log/log_message.hpp"
#include "protocol/modes/strong/partition_counts.hpp"

#include <optional>
#include <string>
#include <vector>

namespace crema::protocol::strong {

struct copy_batch {
  uint64_t number = 0; ///< Counts the batches for this partition, from 1.
  uint64_t term = 0;   ///< Only the primary of this term applies it, because a successor does not know the numbers.
  std::vector<std::string> dropped_trees{}; ///< All pages of these trees are erased first.
  std::vector<key_state> records{};         ///< Keys and whole pages, as the source stores them.
  std::string uses{};                       ///< As shared_uses::encode_rows().
};

struct copy_answer {
  vnode_id from;
  uint64_t number = 0;
  /// The counts of the partition after the committed batch. Nothing: a disk has no room for the batch.
  std::optional<partition_counts> counts{};
};

log_message to_log_message(const copy_batch& x);
log_message to_log_message(const copy_answer& x);
copy_batch copy_batch_in(const log_message& m);
copy_answer copy_answer_in(const log_message& m);

/// The tree id in the head that this record holds. Empty for any other record.
std::string tree_in_record(std::string_view record);
/// The tree id in the full name of a page.
std::string tree_of_page(std::string_view name);
/// The full names of all pages of a tree lie strictly between these two.
std::pair<std::string, std::string> bounds_of_tree(const std::string& tree);

} // namespace crema::protocol::strong
