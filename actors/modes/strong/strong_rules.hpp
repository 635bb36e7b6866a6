// The partitions of strong buckets in one shard (protocol/modes/strong/partition.hpp): what comes in is told to them,
// what they have to say goes out with the next flush.
#pragma once

#include "actors/modes/strong/script_lines.hpp"
#include "actors/modes/strong/strong_store.hpp"
#include "commands/scripting/script_runner.hpp"
#include "protocol/modes/strong/partition.hpp"
#include "protocol/modes/strong/request_origins.hpp"
#include "protocol/modes/strong/resent_requests.hpp"
#include "protocol/modes/strong/round_pace.hpp"

#include <boost/unordered/unordered_flat_map.hpp>

#include <map>
#include <memory>
#include <vector>

namespace crema {

class strong_rules final : public partition_rules, public own_partitions {
public:
  explicit strong_rules(shard_room room);

  void handle(size_t source, replica_op& op, held_vnode* at, const answer_fn& answer) override;
  bool reads_first(const replica_op&) const override { return false; } // What was collected is known.
  bool answer_at_once(size_t source, const replica_op& op, const answer_fn& answer) override;
  void expect(const replica_op& op) const override;
  bool may_take_long(const replica_op& op) const override {
    return protocol::strong::may_take_long(op.data, [this](auto script) { return scripts_.is_slow(script); });
  }
  void on_written() override;
  void count(std::map<std::string, uint64_t>& counters) const override;
  own_partitions* partitions() override { return this; }

  void load(vnode_id id, const protocol::vnode_record& record, const protocol::dot_clock& logged) override;
  void on_ring() override;
  void collect() override;
  std::optional<protocol::monotonic> flush_due() const override;
  bool wants_disk() const override;
  void on_sync() override;
  void on_disk() override;
  void on_message(node_id from, const protocol::strong::log_message& m, const answer_fn& answer) override;
  void on_link(node_id node, bool linked) override;
  protocol::roles_by_vnode on_time(bool leaves) override;
  void answer(const answer_fn& answer) override;
  bool owes_answers() const override;
  bool has_paused() const override { return !lines_.empty() || cold_.has_ready(); }
  void go_on(const answer_fn& answer) override;
  void compare(vnode_id id, const std::string& after, const std::function<void(partition_compared)>& done) override;

private:
  static constexpr std::chrono::milliseconds round_max{10}; // One that lasts longer is waited for no more.
  struct held {
    held(shard_room room, vnode_id i, cold_reads& cold) : id(i), store(room, i, cold) {}
    vnode_id id;
    strong_store store;
    std::optional<protocol::strong::partition> partition;
    bool busy = false;        // It is in busy_.
    bool in_round = false;    // The last one.
    bool has_waiters = false; // It counts in with_waiters_.
    bool on_disk = false;     // Its record has been synced at least once.
  };
  bool round_is_under_way() const;
  using read_hook = protocol::strong::partition::read_hook;
  /// @param hurried others wait meanwhile.
  void serve(cold_reads::put_aside request, bool hurried, const answer_fn& answer);
  /// @pre nothing of the partition is paused.
  void run(cold_reads::put_aside request, protocol::strong::request what, held& x, bool hurried,
           const answer_fn& answer);
  /// @returns false if the request takes too long, and has done nothing.
  bool run_in_passing(cold_reads::put_aside& request, const protocol::strong::request& what, held& x);
  void carry_out(protocol::strong::partition::asker from, uint64_t client, uint64_t number,
                 const protocol::strong::request& what, held& x, protocol::monotonic now, const read_hook& before_read);
  /// Lets a request that others wait for read a few pages, and none from a slow disk if it `may_wait`.
  read_hook short_reads(held& x, bool may_wait);
  void follow_settings();
  void publish_events(held& x);
  /// Their coordinators send them again.
  void cancel_line(vnode_id id);
  /// Answers as an owner that is not the primary, if it can.
  void look(size_t source, const replica_op& op, held& x, const answer_fn& answer);
  /// @returns whether the primary has answered, with what is committed already.
  bool look_as_primary(size_t source, const replica_op& op, const protocol::strong::request& what, held& x,
                       const answer_fn& answer);
  held& add(vnode_id id, std::string_view saved, bool has_all, const protocol::dot_clock& logged);
  protocol::strong::reply run_script(const protocol::strong::arguments& args, protocol::strong::keyspace& keys);
  void place_new_disks();
  void wake(held& x);
  protocol::strong::log_leader::send_fn sender(const held& x) const;
  bool needs_fsync(const held& x) const;

  shard_room room_;
  cold_reads cold_;
  protocol::strong::resent_requests resent_;
  commands::keyspace_options options_; // Settings that all partitions of the shard share.
  size_t with_waiters_ = 0;            // Partitions that have blocked clients.
  size_t pages_left_ = 0;              // For the request that others wait for.
  std::map<vnode_id, std::unique_ptr<held>> held_;
  boost::unordered_flat_map<vnode_id, held*, std::hash<vnode_id>> by_id_; // The same, for each request.
  std::vector<held*> busy_;                                               // Something was collected, or is awaited.
  protocol::strong::lease_view::monotonic round_{};                       // When something was collected last.
  bool named_ = false;                // The ring means this node with the disk that it has.
  std::map<node_id, uint64_t> disks_; // By the ring: their directory ids.
  std::map<bucket_id, protocol::strong::request_origins> origins_;
  protocol::strong::round_pace pace_;
  script_runner scripts_;
  std::optional<protocol::monotonic> in_passing_; // Since when a request is carried out for which others wait.
  uint64_t ran_ = 0, looks_ = 0, changes_ = 0, rounds_ = 0, taken_over_ = 0, lease_waits_ = 0;
  std::vector<script_lines::waiting> cancelled_; // To be refused with the next answers.
  script_lines lines_;                           // Last, because paused requests refer to all the rest.
};

} // namespace crema
