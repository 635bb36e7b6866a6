// What one attempt has locked and fetched, and what it still wants. Each partition has one query under way at a time.
//
// Invariants:
//   * A key is fetched with its lock, so all runs of the attempt see the same value until refetch_expired().
//   * A page is kept only if the key of its tree was locked when it was read.
//   * A request whose upgrades have failed twice locks every key exclusively, so readers cannot starve it.
#pragma once

#include "protocol/modes/strong/expiry/expiry_bounds.hpp"
#include "protocol/modes/strong/transactions/attempt_payloads.hpp"
#include "protocol/modes/strong/transactions/commit_driver.hpp"
#include "protocol/modes/strong/transactions/fetched_pages.hpp"
#include "protocol/modes/strong/transactions/recent_records.hpp"
#include "protocol/modes/strong/transactions/request_plan.hpp"

#include <list>

namespace crema::protocol::strong {

class fetched_records {
public:
  /// @param is_shared the attempt changes nothing.
  /// @param blank each query begins as a copy of it. `driver` and `home` outlive the records.
  fetched_records(commit_driver& driver, const replica_parts& home, attempt_id id, bool is_shared, record_query blank);

  attempt_id id() const { return id_; }
  bool has_ended() const { return !driver_.has(id_); }
  bool is_shared() const { return is_shared_; }
  const partition_settings& home() const { return home_; }

  // These three return null for what has not arrived, and the next send() asks for it.
  /// @param needs_value otherwise the value of a string may be omitted.
  const std::optional<entry>* key(const std::string& name, bool needs_value = false);
  const std::string* page(const std::string& name);
  /// The reply of a partition to a command. @param locks_all the command needs a lock on the whole partition.
  const reply* reply_to(partition_id at, const arguments& command, bool locks_all = false);
  /// Asks for a key that no run has read yet.
  void prefetch(const std::string& name, key_need need);
  /// Asks for a page that the tree of a prefetched key may have. @pre nothing has been sent.
  void prefetch_page(const std::string& name);
  /// Asks for the pages at the ends of collections, if missing keys cost a round trip anyway.
  void prefetch_edges();
  void enter(partition_id at, remote_waiter waiter) { wanted_[at].waiters.push_back(std::move(waiter)); }

  void send();
  /// Sends the partition's next query. @returns false if the attempt has to begin again: the answer is malformed, or an
  /// older blocked client has an offer for one of the keys.
  bool on_granted(const transaction_message& grant);
  /// True if everything that was asked for has arrived.
  bool is_complete() const { return wanted_.empty(); }

  /// Notes the changed keys, and upgrades their locks at home. The prepares upgrade the others.
  /// @pre the attempt has not ended. @returns false if it has to begin again.
  bool upgrade(const std::map<partition_id, partition_changes>& changes);

  /// If all records have arrived and their expiry_bounds overlap, the attempt's time advances, and the next send() lets
  /// the remaining keys expire too. @returns true in that case.
  bool refetch_expired();
  /// The time of the runs, which the first call decides. It is before the next deadline of every fetched key.
  wall_time fix_time(wall_time wall);
  /// The partitions that have answered, each with the generations of the waiters that it has registered.
  const std::map<partition_id, std::map<wait_ticket, std::string>>& participants() const { return participants_; }
  /// True if no run has used anything of this partition, so that its locks protect nothing.
  bool is_unused(partition_id at) const { return !used_partitions_.contains(at) && blank_.waiters.empty(); }
  /// The index of the first blocked member that has to make way for an older client outside the group, or SIZE_MAX.
  size_t first_hindered() const { return first_hindered_; }
  uint64_t next_order() const { return next_order_; }
  bool has_run() const { return time_.has_value(); }
  /// Visits the keys that a run has read, or has tried to.
  void for_each_used_key(const std::function<void(const std::string& name, key_need need)>& visit) const;
  /// The used keys as the changes leave them. Empty if they are many, or if the declared keys were all that was needed.
  recent_records::records to_remember(const std::map<partition_id, partition_changes>& changes) const;
  /// Frees the keys between pause points. @pre the attempt ends.
  void free_keys();
  /// True if the keys and replies take too much memory. Nothing more is fetched then.
  bool is_full() const { return bytes_ > 2 * commands::request_bytes_max; }
  fetched_pages& pages() { return pages_; }

private:
  struct key_slot {
    std::optional<entry> holds{};
    key_need need{};
    bool has_arrived = false, is_used = false, takes_lock = true;
    bool awaits_value = false; // The key has arrived without its value, and is wanted again.
  };
  using key_slots = std::map<std::string, key_slot>;
  using reply_slots = std::map<std::pair<partition_id, arguments>, std::optional<reply>>;
  struct wishes {
    std::list<key_slots::iterator> keys{};
    std::list<std::string> pages{};
    std::list<reply_slots::iterator> commands{};
    std::vector<remote_waiter> waiters{};
    bool locks_all = false, is_asked = false;
    bool has_prefetched_pages = false;
  };

  key_slot& slot_of(const std::string& name, bool takes_lock);
  void ask(partition_id at, wishes& x);
  void make_way(partition_id at, const wishes& x);
  void on_key(partition_id at, key_slot& slot, std::optional<entry> holds, uint64_t expired_until_ms);

  commit_driver& driver_;
  const partition_settings& home_;
  attempt_id id_;
  bool is_shared_, is_exclusive_, may_mix_;
  record_query blank_;
  key_slots keys_;
  fetched_pages pages_;
  reply_slots replies_;
  std::map<partition_id, wishes> wanted_;
  std::map<partition_id, std::map<wait_ticket, std::string>> participants_;
  std::set<partition_id> used_partitions_;
  std::optional<wall_time> time_;
  expiry_bounds deadlines_;
  uint64_t next_order_ = 0;
  size_t bytes_ = 0, first_hindered_ = SIZE_MAX;
  unsigned refetches_ = 0;
};

} // namespace crema::protocol::strong
