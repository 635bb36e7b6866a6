// The prepare and commit records of one replica. They are stored like pages, so catch-ups, copies and scrubs carry
// them. Their names are reused, so that they leave few tombstones.
//
//   name     page prefix | 0x00 0x00 "txn" | varint slot
//   prepare  u8 0 | attempt | locks | changes
//   commit   u8 1 | attempt | varint participant ...
#pragma once

#include "protocol/modes/strong/log/log_store.hpp"
#include "protocol/modes/strong/transactions/transaction_message.hpp"

#include <map>
#include <set>

namespace crema::protocol::strong {

/// No tree id begins with two zero bytes.
constexpr std::string_view transaction_prefix{"\xff\xfe\xc0page\xf5\0\0txn", page_prefix.size() + 5};
inline bool is_transaction_record(std::string_view name) { return name.starts_with(transaction_prefix); }
std::string transaction_record_name(uint64_t slot);

struct transaction_record {
  attempt_id attempt;
  bool is_commit = false;
  lock_set locks{};                      ///< The locks of a prepare record. Unchanged keys are `upgradable`.
  std::set<partition_id> participants{}; ///< Of a commit record.
};
/// The body of the record's page.
std::string encode_transaction_record(const transaction_record& x, std::string_view changes = {});
/// @param stored as the store has it. @param changes gets a view of those of a prepare record.
std::optional<transaction_record> decode_transaction_record(std::string_view stored,
                                                            std::string_view* changes = nullptr);

/// Mirrors the stored records, without their changes.
class transaction_records {
public:
  void load(log_store& store);
  /// @pre is_transaction_record(x.key)
  void on_put(const key_state& x);
  void clear();
  /// The store shows all that was put. Until then, the keys of a removed prepare record still have their old values.
  void on_written() { removed_.empty() ? void() : forget_removed(); }

  const std::map<std::string, transaction_record>& by_name() const { return all_; }
  /// True if the stored value may have been replaced by a commit at another partition.
  bool is_prepared(const std::string& key) const {
    return !prepared_.empty() && (prepared_.begin()->first.empty() || prepared_.contains(key));
  }
  /// The same for any key of the span.
  bool is_prepared(const key_span& keys) const {
    auto first = prepared_.lower_bound(keys.low);
    return prepared_.contains({}) || (first != prepared_.end() && first->first < keys.high);
  }

  /// True until the changes of records are on disk. Other partitions rely on them, whatever the bucket's durability.
  bool needs_sync() const { return is_unsynced_ || is_syncing_; }
  void on_sync() { is_syncing_ = std::exchange(is_unsynced_, false) || is_syncing_; }
  void on_disk() { is_syncing_ = false; }

private:
  void forget_removed();
  void count_locks(const lock_set& locks, int change);

  std::map<std::string, transaction_record> all_;
  std::vector<lock_set> removed_;
  std::map<std::string, int> prepared_; // The exclusive locks in both. The empty key is the whole partition.
  bool is_unsynced_ = false, is_syncing_ = false;
};

} // namespace crema::protocol::strong
