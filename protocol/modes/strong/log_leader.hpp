// What the primary of a partition knows of the other logs, and when an entry is committed: when all owners that are in
// sync have it on their disks. Then the client hears.
//
// Owners that are not in sync get the same entries as soon as they have the rest, and are taken in then (roles.hpp).
// While the ring is being asked to take one in, or this node out, the primary keeps to both answers: entries wait for
// the new owner too, and nothing is served.
#pragma once

#include "base/tunable.hpp"
#include "protocol/log_limits.hpp"
#include "protocol/modes/strong/catch_up_window.hpp"
#include "protocol/modes/strong/copy_gauge.hpp"
#include "protocol/modes/strong/full_owners.hpp"
#include "protocol/modes/strong/leases.hpp"
#include "protocol/modes/strong/log_copy.hpp"
#include "protocol/modes/strong/roles.hpp"

#include <boost/container/flat_map.hpp>

#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

namespace crema::protocol::strong {

class log_leader {
public:
  using monotonic = lease_view::monotonic;
  using send_fn = std::function<void(node_id to, const log_message& message)>;
  static constexpr tunable_time ask_again{std::chrono::milliseconds{300}, 100,
                                          250}; ///< An owner that has not said where it is.
  static constexpr tunable_time unlinked_max{std::chrono::milliseconds{300}, 1,
                                             200}; ///< Then it is not in sync any more.
  static constexpr tunable_time stuck_after{std::chrono::seconds{2}, 500,
                                            1500}; ///< Who owes an answer for so long is asked anew.
  static constexpr tunable_time forgiven_after{std::chrono::seconds{3}, 500,
                                               2000}; ///< Calm for so long, an owner's fencing vote is void.
  static constexpr tunable_time balanced_after{std::chrono::seconds{10}, 1000,
                                               8000}; ///< Calm for so long, it goes to who should be the primary.
  /// The longest permit_time() of any primary, and that time by any clock.
  static constexpr std::chrono::milliseconds reads_for = lease_times::lease_max * 2 / 5,
                                             reads_at_most = lease_times::by_any_clock(reads_for);

  /// @param others_read until when others may read whom a primary on this node has let before.
  log_leader(node_id self, const lease_view& leases, log_copy& copy, log_store& store, monotonic now,
             monotonic others_read = {}, const log_limits& limits = {}, catch_up_window window = {});

  /// Of a newer ring. What was asked of the one before is settled by it.
  void on_ring(const partition_roles& roles, std::set<node_id> owners, monotonic now);
  void set_disk_rule(const disk_rule& rule) { disk_rule_ = rule; }
  full_owners full_disks(monotonic now) const { return {disk_rule_, leases_, roles_.in_sync, now}; }
  /// The primary's own entry has been written: the others get it.
  void send_entry(log_entry x, monotonic now, const send_fn& send);
  /// All that is written now is on this node's disk at the next on_disk().
  void on_sync() { syncing_ = copy_.last(); }
  void on_disk() { own_ = syncing_; }
  void on_message(node_id from, const log_message& m, monotonic now, const send_fn& send);
  /// A new link, or none any more: what was on its way is lost.
  void on_link(node_id node, bool linked, monotonic now);
  /// May start a catch-up, which reads the store. All entries must have been written.
  void on_time(monotonic now, const send_fn& send);
  /// Which owners have been sent all that is written here; nothing: not even that is so.
  std::optional<std::set<node_id>> up_to_date() const;
  size_t owners() const { return owners_.size(); }
  bool is_for(node_id owner) const { return owners_.count(owner) > 0; }
  /// What it says next leads to more of the copy that it is sent.
  bool is_copying_to(node_id node) const;

  /// To be called after what may have committed something.
  void update(monotonic now);
  position committed() const { return committed_; }
  uint64_t term() const { return roles_.term; }
  /// True once everything that the primary found in its own log is committed, and every in-sync backup has dropped the
  /// entries that the primary lacks. Before that the primary neither reads nor writes.
  bool ready() const { return begun_ && !resigning_; }
  /// May what is committed be shown? Another primary may have been named, unless all owners in sync are held by leases.
  bool may_read(monotonic now) const;
  /// May this owner read what is committed by itself from now on, for permit_time()? Until then nothing is committed
  /// without it, whatever the ring will say, and no other primary is named that would do so.
  bool let_read(node_id node, monotonic now);
  /// Short enough to end within a lease that is about to be renewed.
  std::chrono::milliseconds permit_time() const { return leases_.lease() * 2 / 5; }

  /// The roles that the ring is to be asked for. @param preferred who should be the primary when all is well.
  /// @param leaves this node is about to stop. @param keep see slow_owners.
  std::optional<partition_roles> proposed_roles(node_id preferred, bool leaves, monotonic now, size_t keep = SIZE_MAX);
  /// The last entry that no owner needs from the log, as far as log_limits allows the log to be kept for it.
  /// May read the store.
  position needed_after(monotonic now);
  /// Tells the backups how much of the log and of its replies is not needed. Otherwise they learn it with the next
  /// entry.
  void send_trim(const send_fn& send) const;
  /// A catch-up omits the text of each reply for which `is_settled(client, number)` is true.
  void omit_replies_if(std::function<bool(uint64_t, uint64_t)> is_settled) { is_settled_ = std::move(is_settled); }

private:
  static constexpr int unanswered_max = 4;
  struct follower {
    enum class stage : uint8_t { unknown, copying, streaming };
    stage what = stage::unknown;
    bool counts = false;               // Entries wait for it: it is in sync, or the ring was asked to take it in.
    position has;                      // On its disk.
    std::optional<monotonic> asked;    // Since when it owes an answer.
    std::optional<monotonic> unlinked; // Since when.
    std::optional<monotonic> heard;    // When it last told how far it is.
    size_t written_bytes = 0;          // By clients, since it was sent its last page.
    uint64_t round = 0;
    int unanswered = 0; // Each question makes the answer to the last one void, so each gets twice the time.
    std::unique_ptr<log_message> place; // The owner's answer, which is kept until the window has room.
    catch_up_window::claim page;        // The last page's share of the window, until the owner confirms the page.
    std::string filled_to;              // The last key that a full copy has sent to this owner.
    position sifted;                    // It has been sent the removals up to here while its disk was full,
    size_t withheld_bytes = 0;          // and lacks this much other data.
    bool filling = false;
    bool left_behind = false; // The log is not kept for it, until it says where it is.
    bool broken = false;  // In sync by the ring, and not by its log.
    bool follows = false; // It has confirmed in this round that its log has no entry that this one lacks.
  };
  void lead(node_id to, follower& x, monotonic now, const send_fn& send);
  void start_if_room(node_id to, follower& x, monotonic now, const send_fn& send);
  void on_place(node_id from, follower& x, const log_message& m, monotonic now, const send_fn& send);
  void send_page(node_id to, follower& x, const std::vector<std::string>& keys, monotonic now, const send_fn& send);
  void send_states(node_id to, follower& x, const std::vector<std::string>& keys, monotonic now, const send_fn& send);
  void send_range(node_id to, follower& x, bool first, monotonic now, const send_fn& send);
  log_message entries_message() const;
  std::string record_to_send(std::string_view record, std::optional<log_record> decoded) const;
  size_t next_page_bytes(follower& x) const;
  bool lacks_room(node_id node, const follower& x, monotonic now) const;
  void send_removals(node_id to, follower& x, const std::vector<std::string>& keys, monotonic now, const send_fn& send);
  bool has_all(node_id node) const;
  bool may_read_until(monotonic then) const;
  bool needs_an_epoch(monotonic now) const;
  bool counts(node_id node) const {
    auto x = followers_.find(node);
    return x != followers_.end() && x->second.counts;
  }

  node_id self_;
  const lease_view& leases_;
  log_copy& copy_;
  log_store& store_;
  log_limits limits_;
  catch_up_window window_;
  copy_gauge gauge_;
  std::function<bool(uint64_t, uint64_t)> is_settled_;
  disk_rule disk_rule_;
  monotonic began_;
  position found_; // The end of the log that it began with.
  partition_roles roles_;
  monotonic changed_{};
  std::set<node_id> owners_; // That are to be in sync.
  boost::container::flat_map<node_id, follower> followers_;
  position last_sent_;                                     // An own entry, or what was found.
  position syncing_;                                       // On its way to the disk.
  position own_;                                           // On this node's disk.
  position had_;                                           // By all owners in sync;
  position committed_;                                     // and nobody reads without knowing of it.
  boost::container::flat_map<node_id, monotonic> reading_; // Owners that may read, until then.
  monotonic others_read_;
  bool begun_ = false;
  std::set<node_id> asked_for_; // The ring may have taken them in.
  bool resigning_ = false;      // The ring may have named another primary.
};

} // namespace crema::protocol::strong
