// The inside of a world, shared by the files that implement it.
#pragma once

#include "actors/interfaces.hpp"
#include "actors/loop/loop_actor.hpp"
#include "actors/shared/node_clock.hpp"
#include "apps/simulation/world/event_loop.hpp"
#include "apps/simulation/world/network.hpp"
#include "apps/simulation/world/trace_log.hpp"
#include "apps/simulation/world/world.hpp"
#include "storage/memory_store.hpp"

namespace crema::simulation {

struct world::impl final : network_host {
  struct node {
    std::shared_ptr<storage::memory_disk> disk = storage::make_memory_disk();
    bad_scans scans;
    replica_id id = 0;
    bool new_id_due = true;
    bool running = false, paused = false, stopping = false;
    bool stopped_cleanly = false;
    bool drained = false, told_to_stop = false;
    std::set<uint64_t> lives_ended_cleanly;
    bool restored = false; // Its disk was, from a backup, since it ran last.
    uint64_t copy_id = 0;  // The directory id after move_disk(); 0: the disk was never moved.
    bool clean_copy = false;
    std::shared_ptr<storage::memory_disk> backup;
    uint64_t life = 0; // Counts starts and deaths: odd while running.
    caf::actor root;
    node_children children;
    std::shared_ptr<storage::store> store;
    spoken_versions speaks;            // Since its last start.
    node_id self{};                    // In the ring it was started with.
    bool member_by_order = false;      // Its next disk begins with the ring of another node, not with that of the file.
    uint64_t directory = 0;            // Of the next start with an empty disk; 0: its own affair.
    protocol::ring_ptr ring;           // The newest on its disk.
    std::vector<known_ring> rings;     // That were.
    uint64_t epoch_synced = 0;         // That its disk cannot lose any more.
    std::map<size_t, node_id> linked;  // Under which id peers were told to it.
    std::shared_ptr<node_clock> clock; // Since its last start.
    std::shared_ptr<settled_table> settled;
    std::shared_ptr<awaited_replies> awaited;
    std::shared_ptr<const std::atomic<uint64_t>> founding;
    std::shared_ptr<disk_levels> disks = std::make_shared<disk_levels>();
    int64_t wall_offset_micros = 0;
    int64_t drift_ppm = 0;
    sim_time drift_since{};
    std::chrono::milliseconds sync_time{0};
    sim_time disk_hangs_until{};
    size_t open_listings = 0;
    uint64_t messages = 0;
    sim_time room_at{}; // Writes wait until then.
  };
  struct request {
    size_t node;
    reply_fn done;
    lost_fn lost;
    bool is_poll;
  };
  class sink;
  class watcher;

  explicit impl(options o);
  ~impl() override;

  // -- network_host --------------------------------------------------------------------------------------------------
  sim_time now() const override { return loop.now(); }
  void after(sim_time delay, std::function<void()> what) override { loop.after(delay, std::move(what)); }
  bool responsive(size_t n) const override { return nodes[n].running && !nodes[n].paused; }
  bool running(size_t n) const override { return nodes[n].running; }
  bool acquainted(size_t a, size_t b) const override;
  void on_link(size_t viewer, size_t peer) override;
  void on_unlink(size_t viewer, size_t peer, const std::string& why, link_loss loss) override;
  void on_malformed(size_t from, size_t to, const caf::message& what, const std::string& why) override;
  void on_delivery(size_t from, size_t to, const caf::strong_actor_ptr& receiver, const caf::message& what) override;

  // -- Rings (ring_tracking.cpp) --------------------------------------------------------------------------------------
  bool has_left(size_t n) const;
  void note_ring(protocol::ring ring);
  void note_roles(const protocol::ring& ring);
  /// The node's disk has this ring now; null: none.
  void has_ring(size_t n, protocol::ring_ptr ring);
  void on_record(size_t n, const std::string& record);
  void on_sync(size_t n);

  // -- Nodes (nodes.cpp) ---------------------------------------------------------------------------------------------
  const std::string& name(size_t n) const { return cluster.nodes[n].name; }
  std::string bucket_name(bucket_id id) const;
  void start(size_t n);
  bool knows_nobody(size_t n) const;
  /// An empty disk begins with the ring of another node. @returns false if none that runs knows one that names it.
  bool adopt(size_t n, storage::store& store);
  void die(size_t n);
  /// Takes the replies of this life of the node.
  std::shared_ptr<reply_sink> make_sink(size_t n);
  void stop(size_t n, std::optional<sim_time> drains_for = {});
  /// Repeats itself for as long as that life of the node is drained. @param since when the node was told to stop.
  void dismiss_clients(size_t n, uint64_t life, std::optional<sim_time> since);
  void stop_actors(size_t n);
  uint64_t wall_micros(size_t n) const;
  void set_drift(size_t n, int64_t ppm);
  int64_t own_rate(size_t n) const;

  bool run_until(sim_time until);
  /// Runs until the node has answered, or for some seconds. @returns the answer; empty: there was none.
  std::string ask(size_t n, const std::function<void(const caf::actor&, std::function<void(std::string)>)>& send);
  /// Runs `write` when the node's store has room, if that life of the node still lasts.
  void write_later(size_t n, uint64_t life, std::function<void()> write);
  /// @param shown at the default level of the log.
  void on_log(const std::string& line, bool shown);
  void note_closed(size_t closer, const dot& id, vnode_id vnode);
  void report(violation v);
  void note(const std::string& text) { traced.note(now(), text); }

  options opts;
  std::map<std::string, sim_time> removed_ahead_at;
  config::cluster_config cluster; // With the spares, and all buckets.
  trace_log traced;
  random_stream random;
  event_loop loop;
  simulated_lane lane{&loop.system()};
  network net;
  std::vector<node> nodes;
  std::vector<known_ring> rings;          // By epoch.
  std::map<uint64_t, std::string> values; // By epoch, as agreed on.
  std::map<node_id, size_t> indexes;
  std::map<uint64_t, request> requests;
  uint64_t next_request = 1, commands = 0;
  std::map<std::pair<vnode_id, dot>, named_write> writes;
  std::set<std::pair<vnode_id, dot>> closed;
  bool has_had_low_disk = false;
  std::optional<sim_time> all_exhausted_since;
  int64_t log_second = 0;
  std::map<std::string, size_t> logged; // How often each line has been in that second.
  std::vector<violation> violations;
  std::function<void(size_t)> ring_written;
  std::function<void(size_t, const page_message&)> page_delivered;
  std::function<bool(size_t)> dismiss = [](size_t) { return true; };
  std::function<void(size_t)> at_next_pop;
};

} // namespace crema::simulation
