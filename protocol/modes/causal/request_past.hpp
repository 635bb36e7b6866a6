// The causal dependencies of one request: those that its session brings, and those that its read and write add
// (docs/internals/causal.md, "Dependencies").
#pragma once

#include "protocol/data/object.hpp"
#include "protocol/data/past.hpp"
#include "protocol/planted.hpp"

namespace crema::protocol::causal {

class request_past {
public:
  /// @param latest the session's newest timestamp. @param of_session the dependencies that a write stores.
  /// @param of_key the dependencies that a read must include. Both are encoded.
  request_past(bool is_get, timestamp latest, std::string_view of_session, std::string_view of_key)
      : latest_(is_get ? 0 : latest) {
    stored_.absorb(of_session);
    wanted_.absorb(of_key);
    marks_ = is_get ? wanted_.marks() : stored_.marks();
    wanted_.marks() = stored_.marks() = {};
    if (latest == 0)
      marks_.sole_source = session_marks::any_source;
  }

  const past& wanted() const { return wanted_; }
  const session_marks& marks() const { return marks_; }
  timestamp latest() const { return latest_; }

  /// The session keeps its sole source only while every answer names it. @param source 0: the answer names none.
  void on_source(replica_id source) {
    marks_.sole_source = marks_.sole_source == source || marks_.sole_source == session_marks::any_source ? source : 0;
  }

  /// Makes the session depend on a version that was read, and on the dependencies stored with it.
  /// @param is_fresh some owner may lack the version. @returns its newest timestamp, and whether it has summaries.
  std::pair<timestamp, bool> on_read(vnode_id where, std::string_view key, std::string_view object, bool is_fresh,
                                     bool is_convergent) {
    auto written = newest_time(object);
    if (is_fresh)
      for (const auto& [id, time] : writes_in(object))
        shown_.add(where, key, id, time);
    auto more = planted(bug::past_not_taken) ? std::string{} : past_of(object);
    if (!more.empty() && !is_convergent) // Each owner of a convergent key makes its own summaries.
      written = std::max(written, newest_of_past(more));
    if (!more.empty())
      read_ = join_pasts(read_, more);
    latest_ = std::max(latest_, written);
    return {written, !more.empty() && past::has_summaries(more)};
  }

  /// The same for all keys of a page (range_past.hpp).
  void on_page(timestamp latest, const std::string& of_page) {
    latest_ = std::max(latest_, latest);
    read_ = join_pasts(read_, of_page);
  }

  /// Lets a write replace what its session has seen of the key without reading it. @returns those writes, or nothing
  /// if the session no longer knows which of its writes are of this key: they might include other writers' siblings.
  std::optional<dot_clock> waive_wanted(vnode_id where, std::string_view key, conflict_rule rule) {
    auto seen = wanted_.exactly_of_key(where, key);
    if (rule == conflict_rule::siblings && !(seen.covers(wanted_.of_partition(where)) && wanted_.summaries().empty()))
      return std::nullopt;
    wanted_ = {};
    return seen;
  }

  /// The encoded dependencies that the write stores. @param condense may replace some of them by summaries.
  template <class Condense>
  std::string to_store(bool is_convergent, Condense condense) {
    if (!is_convergent) { // A convergent object keeps the dependencies of what was read.
      stored_.absorb(read_);
      stored_.join(shown_);
    }
    condense(stored_);
    if (!read_.empty())
      stored_.shrink(past::joined_bytes_max());
    return stored_.encode();
  }
  /// Adds the dependencies that the dot source has put into the delta of a pipelined write, for a second round.
  void on_pipelined_delta(std::string_view delta) { stored_.absorb(past_of(delta)); }

  /// Makes the session depend on its own write, which some owner may lack.
  /// @param wins_by_time the write replaces all writes of its key with lower timestamps. An amendment does not.
  void on_unsettled_write(vnode_id where, std::string_view key, const dot& id, timestamp time, bool wins_by_time) {
    wins_by_time ? shown_.add_with_check(where, key, id, time) : shown_.add(where, key, id, time);
  }

  /// @returns client_reply::past and client_reply::shown, with these marks. To be called once.
  std::pair<std::string, std::string> take_for_reply(const session_marks& marks) {
    shown_.marks() = marks;
    return {marks.sole_source != 0 ? join_pasts(read_, past{marks}.encode()) : std::move(read_), shown_.encode()};
  }

private:
  past wanted_;      // What the session has seen of the key.
  past stored_;      // The session's dependencies.
  std::string read_; // The dependencies stored with the values that were read.
  past shown_;       // The versions read or written that some owner may lack.
  timestamp latest_;
  session_marks marks_;
};

} // namespace crema::protocol::causal
