// One call of the change feed, without its messages (docs/internals/changes.md):
//
//   take_survey() for each partition ──▶ next_round() ──▶ take_page() for each order ──▶ ... ──▶ finish()
//
// The survey fixes a *goal* for each partition, which covers every write that was acknowledged before the call.
// Invariant: the time of a partition advances only when the cursor has reached that goal.
// Invariant: no key is given before all partitions have a place, so the log after any stored cursor names the keys that
// are deleted later.
#pragma once

#include "protocol/changes/feed_page.hpp"

#include <set>

namespace crema::protocol {

struct feed_query {
  static constexpr uint64_t usual_count = 1000, count_max = 100'000;

  feed_cursor cursor;
  bool begins_now = false;      ///< The cursor is new, and has no listing.
  uint64_t count = usual_count; ///< About so many keys are examined.
  uint64_t now_ms = 0;          ///< The cluster's time before the call.
  bool names_members = false;   ///< See change::members.
};

struct feed_result {
  enum class state : uint8_t {
    end,     ///< Every write that was acknowledged before the call has been given.
    more,    ///< The next call can go on at once.
    waiting, ///< Some writes cannot be read or ruled out yet, for the reason in `cause`.
  };

  std::optional<failure> failed{}; ///< errc::behind: the cursor is too old.
  feed_cursor cursor{};
  std::vector<change> changes{};
  state reached = state::end;
  uint64_t complete_ms = 0, now_ms = 0;
  std::string cause{};
  std::set<std::string> unread{}; ///< The members that may hold writes, and could not be asked.
};
const char* word_of(feed_result::state x);
failure too_old(feed_loss why);

/// What the members have said of one partition.
struct partition_survey {
  struct answer {
    node_id node{};
    std::string name;
    feed_mark mark;
  };
  std::vector<answer> answers;     ///< Sources and hints, the first to arrive first.
  std::vector<std::string> unread; ///< The members that may hold writes, and have not answered or are unreadable.
  size_t write_quorum = 1;         ///< An acknowledged write is on so many of those two kinds.
  bool is_cut_off = false;         ///< This node reaches no majority of the members.
};

class feed_call {
public:
  static constexpr tunable<uint64_t> bytes_max{uint64_t{4} << 20, 100, 10'000};

  feed_call(feed_query query, bool is_strong);

  const feed_cursor& cursor() const { return result_.cursor; }
  /// @param index of the partition in the cursor.
  void take_survey(size_t index, partition_survey survey);

  struct page_order {
    size_t index = 0;
    node_id node{};
    std::string query; ///< An encoded page_query.
  };
  /// Empty: the call is done. @pre Each order of the last round has been answered.
  std::vector<page_order> next_round();
  void take_page(size_t index, result<change_page> page);
  feed_result finish();

private:
  struct part {
    std::vector<partition_survey::answer> sources; // The next one to ask is the first.
    dot_clock goal;
    feed_mark primary;
    bool has_place = false;
    uint64_t backlog = 0; // The estimated keys in the log. 0: it need not be read.
    std::string cause;    // Not empty: the goal may lack acknowledged writes, or cannot be reached.
  };

  void survey_primary(size_t index);
  void survey_owners(size_t index, const partition_survey& survey);
  bool has_reached_goal(size_t index) const;
  void begin_after_flush();
  /// A partition that keeps a new cursor from getting its places, if there is one.
  const part* unplaced_part() const;

  bool is_strong_, begins_now_, names_members_, is_flushed_ = false;
  uint64_t keys_left_, bytes_left_ = bytes_max();
  size_t rounds_ = 0;
  std::vector<part> parts_;
  feed_result result_;
};

} // namespace crema::protocol
