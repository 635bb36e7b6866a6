// The records that one partition of a sharding job's target still lacks. Only names are kept. The values are read when
// a batch is built, so a record that changes many times is sent once.
//
// Invariant: no page is sent while the drop of a tree is waiting. A renamed collection keeps its tree id, so the drop
// of its old copy would otherwise erase pages of the new one.
#pragma once

#include "base/tunable.hpp"
#include "protocol/modes/strong/log/log_store.hpp"
#include "protocol/modes/strong/sharding/copy_batch.hpp"

#include <deque>
#include <map>
#include <set>

namespace crema::protocol::strong {

class copy_backlog {
public:
  /// The work for a record besides its bytes. Sizes that include it are called *weights*.
  static constexpr size_t record_overhead = 512;
  static size_t weight_of(std::string_view name, size_t record_bytes) {
    return record_overhead + name.size() + record_bytes;
  }
  /// A batch ends at this weight of written records, and again at this weight of the others.
  static constexpr tunable<size_t> batch_weight_max{size_t{512} << 10, 1, 4000};

  /// Notes a record that a client has written or removed. @returns its weight.
  size_t add_written(const std::string& name, size_t record_bytes);
  /// Notes a key that the scan has found.
  void add_scanned(std::string key, size_t record_bytes);
  /// Notes all pages of a tree below this page number. Later ones are noted as they are written.
  void add_tree(const std::string& tree, uint64_t pages_end);
  /// The same for a renamed collection, whose pages count as written.
  void add_moved_tree(const std::string& tree, uint64_t pages_end);
  /// The tree belongs to no key of this partition any more. @returns true if it was moved here and is not copied yet.
  bool drop_tree(const std::string& tree);

  struct taken {
    copy_batch batch;
    size_t weight = 0, written_weight = 0;
  };
  /// Reads the next batch. @param credit the bytes that scanned trees may take. It is reduced by what they do take.
  taken take(log_store& store, int64_t& credit);

  bool has_trees() const { return !trees_.empty(); }
  bool has_moved_trees() const { return !moved_.empty(); }
  /// True if there is something to send besides scanned trees.
  bool has_records() const { return !dropped_.empty() || !written_.empty() || !moved_.empty() || !scanned_.empty(); }
  size_t written_weight() const { return written_weight_; }
  size_t scanned_weight() const { return scanned_weight_ + trees_.size() * record_overhead; }
  size_t memory_bytes() const {
    return name_bytes_ + (written_.size() + dropped_.size() + trees_.size() + moved_.size()) * node_bytes;
  }

private:
  static constexpr size_t node_bytes = 96;

  struct page_range {
    std::string after, end;
    size_t written_weight = 0;
  };

  using written_map = std::map<std::string, size_t>;
  written_map::iterator forget(written_map::iterator written);
  /// @returns true if the range has more.
  static bool take_pages(log_store& store, page_range& range, int64_t& credit, taken& to, size_t weight_max);
  void take_moved_pages(log_store& store, taken& to, size_t weight_max);

  std::set<std::string> dropped_;
  written_map written_; // With their weights.
  std::deque<std::pair<std::string, size_t>> scanned_;
  std::map<std::string, page_range> trees_, moved_; // The pages that have not been read yet, by tree id.
  size_t written_weight_ = 0, scanned_weight_ = 0, name_bytes_ = 0;
};

} // namespace crema::protocol::strong
