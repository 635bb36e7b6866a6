// The partitions of strong buckets in one shard (protocol/modes/strong/partition.hpp): what comes in is told to them,
// what they have to say goes out with the next flush.
#pragma once

#include "actors/modes/strong/catch_up_sender.hpp"
#include "actors/modes/strong/change_announcer.hpp"
#include "actors/modes/strong/eviction_polls.hpp"
#include "actors/modes/strong/request_scheduler.hpp"
#include "actors/modes/strong/round_reader.hpp"
#include "actors/modes/strong/sharding_service.hpp"
#include "actors/modes/strong/write_rounds.hpp"

namespace crema {

class strong_rules final : public partition_rules, public own_partitions {
public:
  explicit strong_rules(shard_context context);

  void handle(size_t source, replica_op& op, held_vnode* /*at*/, const answer_fn& answer) override {
    if (op.what == replica_op::kind::round_read)
      return round_reads_.handle(source, op, answer);
    rounds_.on_request(op.data.size());
    requests_.handle(source, op, answer);
  }
  bool is_full() const override { return rounds_.is_full(); }
  bool reads_first(const replica_op&) const override { return false; } // What was collected is known.
  bool answer_at_once(size_t source, const replica_op& op, const answer_fn& answer) override {
    return requests_.answer_at_once(source, op, answer);
  }
  void expect(const replica_op& op) const override;
  bool may_take_long(const replica_op& op) const override { return requests_.may_take_long(op); }
  void on_written() override { rounds_.on_written(); }
  void count(std::map<std::string, uint64_t>& counters) const override;
  own_partitions* partitions() override { return this; }

  void load(vnode_id id, const protocol::vnode_record& record, const protocol::dot_clock& logged,
            bool is_salvaged) override;
  void close() override;
  bool has_sliced() const override { return requests_.has_sliced(); }
  void cancel_for(const protocol::ring& next) override;
  void on_ring() override;
  void collect() override { rounds_.collect(); }
  bool has_long_work() const override;
  std::optional<lease_instant> flush_due() const override;
  bool wants_disk() const override { return rounds_.wants_disk(); }
  void on_sync() override { rounds_.on_sync(); }
  void on_disk() override { rounds_.on_disk(); }
  void on_message(node_id from, const protocol::strong::log_message& m, const answer_fn& answer) override;
  void on_link(node_id node, bool linked) override;
  protocol::roles_by_vnode on_time(bool leaves) override;
  std::optional<protocol::sharding_step> take_sharding_step() override { return sharding_.take_step(); }
  void answer(const answer_fn& answer) override;
  bool owes_answers() const override;
  protocol::feed_mark mark_of(vnode_id id) override;
  result<inspect_reply> inspect_keys(const inspect_request& request) override; // strong_inspection.cpp
  void add_sizes(protocol::size_report& report) const override;
  bool has_paused() const override {
    return catch_ups_.is_due() || sharding_.has_work() || !chores_.empty() || requests_.has_ready();
  }
  void go_on() override;
  bool has_loaded() const override { return requests_.has_loaded(); }
  void resume_loaded() override { requests_.resume_loaded(); }
  void compare(vnode_id id, const std::string& after, const std::function<void(partition_compared)>& done) override;

private:
  void follow_settings();
  void on_message_of_primary(const protocol::strong::log_message& m);
  void note_chores(held_partition& x);
  void publish_events(vnode_id id, protocol::strong::primary& primary);
  held_partition& add(vnode_id id, std::string_view saved, bool has_all, const protocol::dot_clock& logged);
  void place_new_disks();
  void limit_changes(lease_instant now);
  void find_partners();
  bool are_partners_well(lease_instant now) const;
  protocol::strong::log_leader::send_fn sender(const held_partition& x) const { return x.sender(context_); }

  shard_context context_;
  commands::keyspace_options options_; // Settings that all partitions of the shard share.
  protocol::by_format<protocol::format_state> formats_;
  size_t with_waiters_ = 0; // Partitions that have blocked clients.
  held_partitions held_;
  catch_up_sender catch_ups_{context_, held_};
  sharding_service sharding_{context_, held_};
  std::deque<vnode_id> chores_; // The partitions that wait for a step of their chores, each once.
  write_rounds rounds_{context_, held_};
  eviction_polls eviction_polls_;
  round_reader round_reads_{context_, held_};
  change_announcer announcer_{context_};
  bool named_ = false;                     // The ring means this node with the disk that it has.
  std::map<node_id, uint64_t> disks_;      // By the ring: their directory ids.
  std::set<node_id> partners_;             // The primaries of its partitions, and the backups of those that it leads.
  std::chrono::nanoseconds wall_offset_{}; // The cluster's time less the own time, at the last tick.
  lease_instant changes_limited_{};
  uint64_t changes_ = 0, taken_over_ = 0, lease_waits_ = 0, damage_findings_ = 0;
  request_scheduler requests_{context_, held_}; // Last, because paused requests refer to all the rest.
};

} // namespace crema
