// Decides whether a quorum read of a crdt key is good enough (docs/internals/convergent.md, "Reads"). If the excerpts
// do not join, it looks for a *leader*, a replica that has all writes of the quorum, and repairs one if necessary.
//
// Invariant of foreground repair: a leader's answer is used only once each owner that has answered has the leader's
// writes of the key. A later quorum meets one of them, so its leader has these writes too.
#pragma once

#include "protocol/modes/eventual/get_quorum.hpp"

#include <set>

namespace crema::protocol {

class convergent_read {
public:
  enum class action : uint8_t {
    use,    ///< Use `leading`, or without it the join.
    reread, ///< Read again, because an answer predates a reset.
    search, ///< Read again to find a leader, or to get whole objects.
    repair, ///< Run repairs(), which make one sender a leader.
    spread, ///< Run repairs(), which give the leader's writes to the other senders. Then use `leading`.
  };
  struct verdict {
    action what;
    bool is_large = false; ///< search, repair, spread: the key is large.
    std::optional<std::string> leading{};
  };

  /// @param joined the result of `read`. @param in_foreground the reply may show only what the whole quorum holds.
  verdict judge(std::string_view joined, const get_quorum& read, bool in_foreground, uint64_t now_ms);
  /// Call before a foreground repair is reported to `read`, which then joins the answers.
  void before_repair(const get_quorum& read);
  /// @returns nothing while repairs are running. Then `use` for a `leading` that has been spread, or else `search`.
  std::optional<action> on_repaired(node_id stale, node_id source, bool done);
  /// The caller does not run repairs(), and reads again.
  void drop_repairs() { repairs_.clear(); }
  void end_search() {
    search_.reset();
    repairs_.clear();
  }
  void read_whole_objects() { reads_whole_ = true; }

  bool reads_whole() const { return reads_whole_; }
  bool awaits_repairs() const { return !repairs_.empty(); }
  /// The repairs that have not ended, as pairs of the stale owner and the source.
  const std::set<std::pair<node_id, node_id>>& repairs() const { return repairs_; }

private:
  struct search {
    dot_clock needed; // The union of the clocks in the first round's answers.
    uint32_t rounds = 0;
    std::optional<node_id> repaired{};
    bool spreads = false; // The repairs are those of action::spread.
  };
  verdict look_for_leader(search& x, const get_quorum& read);
  /// @param leader its position among the answers. @returns false if all other owners have its writes.
  bool plan_spread(search& x, const get_quorum& read, size_t leader);

  std::optional<search> search_;
  std::set<std::pair<node_id, node_id>> repairs_;
  bool reads_whole_ = false;
  uint32_t rereads_ = 0;
  bool has_revived_run_ = false; // A read repair has joined answers from before a reset and after its collection.
};

} // namespace crema::protocol
