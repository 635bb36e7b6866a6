// The keys that a primary may evict, in memory, and the choice among them. The pool has all eligible keys if they fit,
// and otherwise the colder ones that a walk through the store has met.
//
// Invariant: a candidate describes the current value of its key, so a value without pages is evicted without being
// read.
#pragma once

#include "protocol/modes/strong/eviction/use_table.hpp"
#include "protocol/sizes/victim_offer.hpp"

#include <string>
#include <string_view>
#include <utility>

namespace crema::protocol::strong {

uint64_t hash_of_key(std::string_view key);

class victim_pool {
public:
  struct candidate {
    std::string key;
    uint64_t written_ms = 0; ///< Counts as the last use if the table has none.
    uint64_t expires_at = 0;
    uint32_t bytes = 0; ///< As in partition_counts. 0: the value has pages, so its head has to be read.
    use_tag tag = 0;    ///< Set by the pool.

    bool has_pages() const { return bytes == 0; }
  };

  /// @param uses outlives the pool.
  victim_pool(const use_table& uses, eviction_policy policy) : uses_(uses), policy_(policy) {}

  eviction_policy policy() const { return policy_; }
  size_t size() const { return all_.size(); }
  /// The stored size of the candidates without pages.
  uint64_t known_value_bytes() const { return value_bytes_; }
  void set_bytes_max(size_t bytes) { bytes_max_ = bytes; }
  bool is_full() const { return bytes_ > bytes_max_; }

  /// Adds or updates a key, or removes it if the policy spares it. In a full pool it can only replace a warmer key.
  void offer(candidate x);
  void erase(std::string_view key);
  /// Removes and returns the next victim. @param spared about this many of the table's hottest keys are no victims.
  /// @returns nothing if the pool is empty, or its sample has only spared keys and keys above the cutoff.
  std::optional<candidate> take(uint64_t spared = 0, victim_rank cutoff = highest_victim_rank);
  /// Estimates the ranks of this many eligible keys from a small sample.
  /// @param paged_bytes the assumed size of a value with pages. @pre size() > 0
  victim_offer preview(uint64_t keys, uint64_t paged_bytes);
  size_t changes_since_preview() const { return changes_; }

private:
  using rank = victim_rank;
  static constexpr uint32_t none = UINT32_MAX;
  struct chained : candidate {
    uint32_t next = none;
  };

  key_usage usage_of(const candidate& x) const;
  rank common_rank_of(const key_usage& use, uint64_t expires_at) const;
  bool is_within(rank cutoff, const key_usage& use, uint64_t expires_at) const;
  rank rank_of(const key_usage& use, uint64_t expires_at) const;
  rank rank_of(const candidate& x) const { return rank_of(usage_of(x), x.expires_at); }
  std::optional<rank> rank_of_hottest(uint64_t count);
  void choose(uint64_t spared, rank cutoff);
  /// The link to the first candidate with this tag that `matches`, or else the `none` at the end of its chain.
  template <class Predicate>
  uint32_t& link_to(use_tag tag, const Predicate& matches);
  void append(candidate x);
  candidate remove_at(size_t index);

  const use_table& uses_;
  eviction_policy policy_;
  std::deque<chained> all_;                      // Dense, so that it can be sampled.
  std::vector<uint32_t> chains_{none};           // A hash table of indexes into `all_`. Its size is a power of two.
  std::vector<std::pair<rank, use_tag>> chosen_; // The next victims, the lowest rank last.
  size_t bytes_ = 0, bytes_max_ = SIZE_MAX, changes_ = 0;
  uint64_t value_bytes_ = 0, random_ = 0, salt_ = 0;
  bool thrashes_ = false; // As of the last choice.
};

} // namespace crema::protocol::strong
