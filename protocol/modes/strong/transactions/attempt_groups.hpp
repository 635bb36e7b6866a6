// Decides which requests of one home share an attempt.
//
// Requests that may write the same key stand in one *line*. Its first request, the *leader*, runs an attempt for a
// *group*: itself and the *followers* that were waiting when the attempt began.
//
//   forming ── gather() ──▶ running ── finish() ──▶ pausing ── its clients return, or the time is up ──▶ forming
//      ▲                       │
//      └── limit(), remove() ──┘
//
// Without the pause, the clients would form two groups that take turns, as round_pace.hpp describes.
//
// Invariants:
//   * A request stands in one line, and only woken clients with older tickets overtake it.
//   * The leader of a forming line has just been added, or is reported by take_released().
#pragma once

#include "base/lease_clock.hpp"
#include "base/tunable.hpp"
#include "protocol/modes/strong/blocking/wait_orders.hpp"
#include "protocol/modes/strong/log/log_message.hpp"

#include <list>
#include <map>
#include <unordered_map>
#include <utility>

namespace crema::protocol::strong {

class attempt_groups {
public:
  using key_hashes = std::vector<uint64_t>;
  static constexpr tunable<size_t> members_max{256, 2, 4};
  static constexpr size_t bytes_max = size_t{2} << 20;
  /// Stands for all entangled keys (hot_keys.hpp), so that their requests form one line. It always counts as changed.
  static constexpr uint64_t common_key = 0;

  struct candidate {
    request_id id;
    key_hashes keys; ///< The keys that it may write.
    size_t bytes = 0;
    std::optional<wait_ticket> ticket{}; ///< Set for a blocking command.
  };

  /// @pre the request is in no line.
  void add(candidate x);
  /// If the request is in a running group, its line forms a new one. Does nothing for an unknown request.
  void remove(request_id id);
  /// The request whose attempt this one waits for, which is itself unless it is in a line. Nothing: the line pauses.
  std::optional<request_id> leader_of(request_id id) const;
  bool is_in_running_group(request_id id) const;

  // The argument `leader` may also be a request that is in no line.
  /// Begins a group. @returns its followers. Nothing: an older ticket has arrived, and has become the leader.
  std::optional<std::vector<request_id>> gather(request_id leader, bool is_alone, lease_instant now);
  /// Ends the group without an effect, and bounds the size of the next one.
  void limit(request_id leader, size_t members);
  /// Moves the requests that need none of the changed keys to a new line, so that they need not await the commit.
  /// @param changed sorted. @param yielded the keys for which the attempt has had to yield.
  /// @returns the changed key that is most contended, or 0.
  uint64_t narrow(request_id leader, const key_hashes& changed, const key_hashes& yielded);
  /// Removes the group, whose requests have their outcomes. @param entry has its changes, if there are any.
  void finish(request_id leader, std::optional<position> entry);
  /// Moves the requests that need no stalled partition to a new line, which also takes new requests. The line is
  /// disbanded if no member is known to need that partition. @returns false if that has ended a group of several.
  bool isolate(request_id leader, const std::function<bool(request_id)>& is_stalled);
  /// Removes the line, and releases all its requests.
  void disband(request_id leader);

  void on_committed(position committed, lease_instant now);
  bool has_pauses() const { return !pauses_.empty(); }
  /// The time at which on_committed() ends the next pause.
  std::optional<lease_instant> next_due() const;
  bool has_released() const { return !released_.empty(); }
  /// The requests that may begin an attempt now.
  std::vector<request_id> take_released() { return std::exchange(released_, {}); }

private:
  struct line {
    uint64_t number = 0, kind = 0;
    size_t size_max = 0;
    std::list<candidate> group{}, waiting{}; // The group is empty unless the line is running.
    key_hashes claimed{};
    lease_instant began{};

    /// Returns the members of the group to their places among the waiting requests.
    void ungroup();
  };
  struct pause {
    position entry;
    size_t expected = 0;
    std::optional<lease_instant> until{}; // Set when the entry is committed.
  };

  line* line_of(request_id id);
  line& open_line(uint64_t kind, size_t size_max);
  void split_off(line& x, const std::function<bool(const candidate&)>& stays);
  void claim(line& x, uint64_t key);
  void drop_claims(line& x);
  /// Releases the leader, or removes an empty line.
  void form(line& x);

  std::map<uint64_t, line> lines_;
  std::map<uint64_t, pause> pauses_;
  std::map<request_id, uint64_t> places_;
  std::unordered_map<uint64_t, uint64_t> claims_; // The line for each sum of a key's hash and a kind.
  std::vector<request_id> released_;
  uint64_t line_numbers_ = 0;
};

} // namespace crema::protocol::strong
