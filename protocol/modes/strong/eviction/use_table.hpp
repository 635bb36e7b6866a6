// When and how often the keys of a partition were used. The table knows keys only by a hash, and also remembers evicted
// keys, so a key that returns keeps most of its count. A full row forgets its least valuable entry.
//
// Counts decay in epochs, each of which needs both repeated uses and evictions. So the table adapts at the pace of the
// load, and neither a pause nor a scan of new keys makes it forget the hot ones.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>
#include <vector>

namespace crema::protocol::strong {

using use_tag = uint32_t; ///< The low bits of a key's hash.

struct key_usage {
  /// Times have this unit, so that the uses within a millisecond keep their order.
  static constexpr uint64_t ticks_per_ms = 64;

  use_tag tag = 0;
  float count = 1;
  uint64_t time = 0;
};

class use_table {
public:
  static constexpr size_t ways = 8;

  /// Sets the size that the table grows to, by one row per use.
  void configure(uint64_t keys, size_t bytes_max, bool by_frequency);
  void note(use_tag tag, uint64_t now_ms);
  void set(const key_usage& x);
  void forget(use_tag tag);
  /// The key loses a part of its count, so among equally used keys the stored ones stay.
  void on_evicted(use_tag tag);
  /// Ends an epoch that has lasted a minute. Otherwise an idle db would outrank the others of its budget for ever.
  void age(uint64_t now_ms);
  /// True while many repeated uses are of keys that had been evicted, as in a loop over more keys than fit.
  bool thrashes() const { return returns_share_ > 0.33F; }
  std::optional<key_usage> find(use_tag tag) const;
  /// The usage of a stored key. Its last write counts as its last use if the table may have missed that write.
  key_usage with_write(use_tag tag, uint64_t written_ms) const;
  void prefetch(use_tag tag) const;

  size_t rows() const { return rows_.size(); }
  /// Appends the entries of a row.
  void read_row(size_t index, std::vector<key_usage>& out) const;

  /// Every use since this time was noted. Older entries may be from a sample of the reads, or from before a crash.
  uint64_t complete_since_ms = UINT64_MAX;

private:
  struct slot {
    use_tag tag;
    float count;        // As of `epoch`.
    uint64_t time : 48; // 0: the slot is free.
    uint64_t epoch : 15;
    uint64_t is_evicted : 1;
  };
  using row = std::array<slot, ways>;

  size_t row_of(use_tag tag) const;
  key_usage usage_of(const slot& x) const;
  slot& slot_for(use_tag tag);
  void split_row();
  void end_epoch();

  std::deque<row> rows_{1}; // Linear hashing (Litwin 1980), so no step moves the whole table.
  size_t mask_ = 0;         // The smallest 2^n - 1 that is at least the index of the last row.
  size_t rows_max_ = 1;
  uint64_t repeats_ = 0, evictions_ = 0, keys_ = 1, last_time_ = 0;
  uint64_t epoch_seen_ms_ = 0; // The first age() of this epoch. 0: there was none.
  float returns_share_ = 0;    // A moving average.
  uint16_t epoch_ = 0;
  bool by_frequency_ = false;
};

} // namespace crema::protocol::strong
