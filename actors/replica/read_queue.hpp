// The reads that a shard has collected. They are answered after the writes that arrived with them.
#pragma once

#include "actors/replica/convergent_keys.hpp"

namespace crema {

class read_queue {
public:
  /// The number of values that are in memory together.
  static constexpr protocol::tunable<size_t> reads_at_once{64, 1, 3};

  struct read {
    size_t source;
    uint64_t request;
    held_vnode* at;
    std::string key;
    replica_op::kind what;                   // get, digest, outline or range.
    std::optional<protocol::dot_clock> seen; // By the session that asks.
    std::string excerpt;                     // replica_op::past
    bool by_clock;
    std::string selection;      // The wanted part of a convergent object (empty: all of it), or a range_query.
    replica_id sole_source = 0; // As in replica_op,
    timestamp latest = 0;       // and its time.
  };

  read_queue(env_ptr env, group_commit& commit, vnode_table& vnodes, convergent_keys& convergent)
      : env_(std::move(env)), commit_(commit), vnodes_(vnodes), convergent_(convergent) {}

  void add(read x) { (x.what == replica_op::kind::range ? ranges_ : reads_).push_back(std::move(x)); }
  bool empty() const { return reads_.empty() && ranges_.empty(); }
  void answer_reads(const answer_fn& answer) { answer_all(nullptr, answer); }
  /// Keeps the reads that would have to wait for the disk. @returns true if there are none.
  bool answer_warm_reads(const answer_fn& answer);
  /// Answers a read of a temporary vnode that does not exist. @param empty a vnode without data in its place.
  void answer_nothing(size_t source, const replica_op& op, const protocol::vnode& empty, const answer_fn& answer);
  /// True if, since the last call, a session has read a write that some owner may lack.
  bool take_fresh_read() { return std::exchange(fresh_read_, false); }
  void count(std::map<std::string, uint64_t>& counters) const {
    counters.insert({{"reads", reads_done_}, {"reads_vouched", vouched_}});
  }

private:
  /// @param kept receives the cold reads; null: they wait for the disk.
  void answer_all(std::vector<read>* kept, const answer_fn& answer);
  void answer_some(size_t from, size_t to, bool late, std::vector<read>* kept, const answer_fn& answer);
  bool tells_clock(const read& r) const;
  std::optional<replica_answer> answer_without_disk(const read& r, bool late);
  replica_answer answer_to(const read& r, std::string_view stored, const storage::status& what,
                           bool is_selected = false);
  void answer_large(std::vector<read> all, std::vector<read>* kept, const answer_fn& answer);
  void queue_large(read r, const answer_fn& answer);
  /// @param may_write it runs as a job. @returns false if it has to.
  bool read_large(const read& r, bool may_write, const answer_fn& answer);
  /// The excerpt of a large key. @returns nothing if it would have to write.
  std::optional<result<std::string>> select_large(const read& r, std::string_view key, std::string_view selection,
                                                  bool may_write, const answer_fn& answer);
  result<void> write_batch_first(const answer_fn& answer);
  replica_answer refuse_as_unreadable(const read& r, const std::string& why) const;
  replica_answer refuse_as_recovering(const read& r) const;
  std::optional<replica_answer> refuse_as_behind(const read& r, std::string_view stored) const;
  bool lacks_summarized(const read& r, std::string_view stored) const;
  bool may_have_lost(const read& r, std::string_view stored) const;

  // read_queue_ranges.cpp
  enum class row_access : uint8_t { none, read, write }; ///< A range read's access to the rows of large keys.
  enum class range_outcome : uint8_t { answered, needs_disk, needs_rows };
  replica_answer empty_page(const replica_op& op, conflict_rule rule) const;
  void answer_ranges(std::vector<read>* kept, const answer_fn& answer);
  range_outcome read_range(const read& r, bool may_wait, row_access rows, const answer_fn& answer);

  env_ptr env_;
  group_commit& commit_;
  vnode_table& vnodes_;
  convergent_keys& convergent_;
  std::vector<read> reads_, ranges_;
  bool fresh_read_ = false;
  uint64_t reads_done_ = 0, vouched_ = 0;
};

} // namespace crema
