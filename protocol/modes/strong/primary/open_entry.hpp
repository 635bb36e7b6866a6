// The next entry of the log: what the primary's requests have changed since the last group commit, and their replies.
#pragma once

#include "protocol/modes/strong/eviction/victim_pool.hpp"
#include "protocol/modes/strong/page_round.hpp"
#include "protocol/modes/strong/primary/running_counts.hpp"
#include "protocol/modes/strong/replica_parts.hpp"

#include <map>

namespace crema::protocol::strong {

victim_pool::candidate candidate_of(const std::string& key, const entry& holds, timestamp written);

class open_entry {
public:
  struct change {
    std::optional<entry> holds; ///< Nothing: the key is removed.
    timestamp time = 0;
  };

  explicit open_entry(replica_parts& replica);

  /// The position that this entry will have.
  position at() const;
  /// The entry that has to be committed before anything that is known now may be told.
  position newest() const { return keys_.empty() && records_.empty() && !flushes_ ? replica_.copy.last() : at(); }
  bool empty() const {
    return keys_.empty() && records_.empty() && !pages_.has_work() && replies_.empty() && !flushes_ && purge_.empty() &&
           !logs_counts_;
  }

  const std::map<std::string, change>& keys() const { return keys_; }
  /// What the key holds after this entry, even if it has expired.
  std::optional<entry> read(const std::string& key) const;
  page_round& pages() { return pages_; }
  const page_round& pages() const { return pages_; }

  running_counts& counts() { return counts_; }
  const running_counts& counts() const { return counts_; }
  /// Makes sure that the entry is written, with the counts, even if it changes nothing.
  void log_counts() { logs_counts_ = true; }

  /// The first entry of a flush (flush_entries.hpp). Later changes in this entry survive it.
  void flush();
  /// True until the purge is sealed. Nobody may read the keys meanwhile.
  bool is_flushing() const { return flushes_ || replica_.copy.has_flush_mark(); }
  bool lacks_purge() const { return replica_.copy.has_flush_mark() && purge_.empty(); }
  /// @pre lacks_purge(), and the mark is committed.
  void purge();
  /// True if the sealing of a purge or of many removals should run in slices.
  bool is_large() const;

  /// The caller subtracts from counts() what the key held before.
  void set(std::string key, change x);
  /// Drops the entry of a removed key from this replica's expiry queue, in the same write as the removal.
  void drop_due(log_store::due_key x) { dropped_due_.push_back(std::move(x)); }
  void add_reply(given_reply x) { replies_.push_back(std::move(x)); }
  /// Stores a prepare or commit record, which a flush does not void. @returns its name.
  std::string add_record(std::string body);
  void remove_record(std::string name) { records_[std::move(name)].clear(); }
  bool has_record(const std::string& name) const { return records_.contains(name); }
  /// Ends this entry and opens the next. Nothing: it would be empty.
  std::optional<log_entry> take();

  /// Follows every change of a key. Null unless the partition evicts.
  std::unique_ptr<victim_pool> victims;

private:
  replica_parts& replica_;
  std::map<std::string, change> keys_;
  std::map<std::string, std::string> records_; // An empty body removes the record.
  std::vector<given_reply> replies_;
  running_counts counts_;
  page_round pages_;
  std::vector<key_state> purge_;
  std::vector<log_store::due_key> dropped_due_;
  bool flushes_ = false, logs_counts_ = false;
};

} // namespace crema::protocol::strong
