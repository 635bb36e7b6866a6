// The page that one replica of a leaderless bucket returns for a range read, and the join of several such pages.
//
// Invariant: a page has everything that its replica stored, at one moment, from the start of the span to the page's
// end. That includes tombstones and expired values, because they can win over another replica's value.
//
//   page    entry ... | 0x00 | bytes ended_at | bytes clock | varint now_ms | u8 flags
//   entry   bytes key | u8 is_fresh | bytes object
#pragma once

#include "base/bytes.hpp"
#include "protocol/data/vnode.hpp"
#include "protocol/range/range_query.hpp"

namespace crema::protocol {

struct replica_page {
  struct entry {
    std::string_view key;
    std::string_view object; ///< As it is stored. In a crdt bucket it may be an excerpt.
    bool is_fresh = false;   ///< As replica_answer::fresh.
  };

  std::vector<entry> entries;
  std::string_view ended_at; ///< As page_limiter::ended_at().
  dot_clock clock;           ///< The page has the effects of these writes.
  uint64_t now_ms = 0;       ///< The replica's time, for which its excerpts are made.
  bool has_met_limit = false;
  bool uses_periods = false; ///< As in vnode::expanded().

  /// The page refers to the bytes. @returns nothing if they are malformed.
  static std::optional<replica_page> decode(std::string_view bytes);
};

/// Builds a replica's page from a scan of its store.
class replica_page_writer {
public:
  replica_page_writer(const range_query& query, conflict_rule rule) : query_(query), rule_(rule) {}

  /// @param stored empty for a gap. @returns false if the page ends before this key.
  bool admit(std::string_view key, std::string_view stored);
  /// Adds a key that was admitted. @param digest of the object.
  void add(const replica_page::entry& x, uint64_t digest);
  /// Pages with equal digests end at the same key, and have the same live values. Not for crdt buckets.
  uint64_t digest() const;
  std::string finish(const dot_clock& clock, uint64_t now_ms, bool uses_periods);

private:
  const range_query& query_;
  conflict_rule rule_;
  page_limiter limiter_{query_.limit};
  std::string bytes_;
  uint64_t digest_ = 0;
  bool is_live_ = false; // The last key that was admitted.
};

/// Goes through the keys of several pages in the order of the span. It stops where the shortest page ends, because that
/// page's replica may hold a newer version of any later key.
class page_join {
public:
  /// @pre There is at least one page. The pages outlive this object.
  page_join(std::vector<const replica_page*> pages, const key_span& keys, conflict_rule rule);

  /// Moves to the next key. @returns false if there is none.
  bool next();
  std::string_view key() const { return key_; }
  /// What each page has of the key, expanded like the answer to a get. Empty: a malformed object was met.
  const std::vector<std::string_view>& copies() const { return copies_; }
  /// The join of the copies.
  std::string_view object() const { return object_; }
  bool is_fresh() const { return is_fresh_; }
  /// The pages from whose replicas a read repair would change the key at the replica of this page. All are indexes.
  std::vector<size_t> repair_sources(size_t stale) const;

  /// The page that ends first.
  const replica_page& shortest() const { return *shortest_; }

private:
  void join_registers();
  bool join_objects();

  std::vector<const replica_page*> pages_;
  const key_span& keys_;
  conflict_rule rule_;
  const replica_page* shortest_;
  std::vector<vnode> replicas_; // With the clocks of the pages.
  std::vector<size_t> places_;  // The next entry of each page.
  std::string_view key_, object_;
  std::vector<std::string_view> copies_;
  std::vector<std::string> expanded_;
  std::string joined_;
  bool is_fresh_ = false;
};

} // namespace crema::protocol
