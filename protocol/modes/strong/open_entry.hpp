// The next entry of the log: what the primary's requests have changed since the last group commit, and their replies.
#pragma once

#include "protocol/modes/strong/page_round.hpp"
#include "protocol/modes/strong/replica_parts.hpp"

#include <map>

namespace crema::protocol::strong {

class open_entry {
public:
  struct change {
    std::optional<entry> holds; ///< Nothing: the key is removed.
    timestamp time = 0;
  };

  explicit open_entry(replica_parts& replica)
      : replica_(replica), pages_(replica.store, replica.place.roles.term, replica.tree_ids) {}

  /// The position that this entry will have.
  position at() const;
  /// The entry that has to be committed before anything that is known now may be told.
  position newest() const { return keys_.empty() ? replica_.copy.last() : at(); }
  bool empty() const { return keys_.empty() && !pages_.has_work() && replies_.empty(); }

  const std::map<std::string, change>& keys() const { return keys_; }
  /// What the key holds after this entry, even if it has expired.
  std::optional<entry> read(const std::string& key) const;
  page_round& pages() { return pages_; }

  void set(std::string key, change x) { keys_.insert_or_assign(std::move(key), std::move(x)); }
  void add_reply(given_reply x) { replies_.push_back(std::move(x)); }
  /// Ends this entry and opens the next. Nothing: it would be empty.
  std::optional<log_entry> take();

private:
  replica_parts& replica_;
  std::map<std::string, change> keys_;
  std::vector<given_reply> replies_;
  page_round pages_;
};

} // namespace crema::protocol::strong
