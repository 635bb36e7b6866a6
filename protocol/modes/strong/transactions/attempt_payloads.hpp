// The data that the calls of an attempt carry. Tree ids in them are those of the participant (tree_placement.hpp).
#pragma once

#include "protocol/modes/strong/blocking/wait_orders.hpp"
#include "protocol/modes/strong/primary/change_reports.hpp"

namespace crema::protocol::strong {

/// The client of a blocking command.
struct remote_waiter {
  wait_ticket ticket{};
  node_id node{};
  arguments command{};
  /// Set: the participant registers the client for its own keys. Otherwise it looks for offers to older clients.
  std::optional<commands::blocked_on> wait{};
};

struct record_query {
  static constexpr size_t whole_keys_max = 254;

  uint64_t now_ms = 0; ///< The time of the attempt. 0: it is not confirmed.
  /// If set, only so many of the first `keys` need the values of their strings, and the others only the lengths.
  /// Releases before first_with_mixed_queries take any number for 0.
  std::optional<uint8_t> whole_keys{};
  std::vector<std::string> keys{}, pages{};
  std::vector<arguments> commands{};    ///< These change no key. They run only when all `keys` are answered.
  std::vector<remote_waiter> waiters{}; ///< Oldest first. Releases before first_with_lock_modes take at most one.
};

/// Each list answers the beginning of the query's list, as far as the size of an answer allows.
struct record_answer {
  std::vector<std::optional<entry>> keys{};
  std::vector<std::string> pages{}; ///< A missing or damaged page is empty.
  std::vector<reply> replies{};
  uint64_t next_order = 0; ///< A new waiter with this order is behind all others.
  /// An item for each waiter, up to the first one that has to make way for an older client. See wait_registration.
  std::vector<std::string> generations{};
  bool has_older_offer = false; ///< The first waiter has to make way.
};

/// What an attempt changes in one partition. Prepare records store it.
struct partition_changes {
  uint64_t now_ms = 0;
  bool flushes = false;                                     ///< All other keys are removed.
  bool needs_budget = false;                                ///< A partition above its budget refuses the changes.
  commands::free_space usable = commands::free_space::none; ///< A fuller disk refuses them.
  key_changes keys{};
  std::vector<std::pair<std::string, commands::page_change>> pages{};
  std::vector<commands::garbage> garbage{};
  std::vector<commands::key_event> events{};
};

std::string encode(const record_query& x);
std::string encode(const record_answer& x);
/// Frees the keys between pause points.
std::string encode(partition_changes x);
std::optional<record_query> decode_record_query(std::string_view bytes);
std::optional<record_answer> decode_record_answer(std::string_view bytes);
/// @param only_limits the lists are checked, but not copied.
std::optional<partition_changes> decode_partition_changes(std::string_view bytes, bool only_limits = false);
/// The sorted keys of encoded changes, as far as they decode.
std::vector<std::string_view> changed_keys_in(std::string_view bytes);

} // namespace crema::protocol::strong
