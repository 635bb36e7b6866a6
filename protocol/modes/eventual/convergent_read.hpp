// Decides whether a quorum read of a crdt key is good enough (docs/internals/convergent.md, "Reads"). If the excerpts
// do not join, it looks for a *leader*, a replica that has all writes of the quorum, and repairs one if necessary.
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
    repair, ///< Repair leader() from all other senders.
  };
  struct verdict {
    action what;
    bool is_large = false; ///< search, repair: the key is large.
    std::optional<std::string> leading{};
  };

  /// @param joined the result of `read`. @param in_foreground the reply may show only what the whole quorum holds.
  verdict judge(std::string_view joined, const get_quorum& read, bool in_foreground, uint64_t now_ms);
  /// Call before a foreground repair is reported to `read`, which then joins the answers.
  void before_repair(const get_quorum& read);
  /// @returns true if the repairs of the leader are over, and the key is to be read again.
  bool on_leader_repaired(node_id stale, node_id source, bool done);
  void end_search() { search_.reset(); }
  void read_whole_objects() { reads_whole_ = true; }

  bool reads_whole() const { return reads_whole_; }
  bool waits_for_leader() const { return search_ && !search_->sources.empty(); }
  std::optional<node_id> leader() const { return search_ ? search_->repaired : std::nullopt; }

private:
  struct search {
    dot_clock needed; // The union of the clocks in the first round's answers.
    uint32_t rounds = 0;
    std::optional<node_id> repaired{};
    std::set<node_id> sources{}; // The source nodes of the repairs that are still running.
  };
  verdict look_for_leader(search& x, const get_quorum& read, bool in_foreground);

  std::optional<search> search_;
  bool reads_whole_ = false;
  uint32_t rereads_ = 0;
  bool has_revived_run_ = false; // A read repair has joined answers from before a reset and after its collection.
};

} // namespace crema::protocol
