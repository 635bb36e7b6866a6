// Keeps a slow disk from stalling a shard. Normally a record that is not cached is read at once, because the system's
// cache answers sooner than another thread could. After a read has been slow, a request that needs such a record is put
// aside, a thread of the store loads the record, and the request runs again. That ends when loads are fast again.
#pragma once

#include "messages/replica.hpp"
#include "storage/store.hpp"

#include <atomic>
#include <chrono>
#include <map>
#include <memory>
#include <vector>

namespace crema {

class cold_reads {
public:
  using duration = std::chrono::nanoseconds;
  /// A request that is put aside this often runs with ordinary reads.
  static constexpr unsigned loads_per_request_max = 12;
  /// Thrown from within a request.
  struct not_loaded {
    vnode_id place;
    std::string name;
  };
  struct put_aside {
    size_t source = 0;
    replica_op op;
    duration came{};
    unsigned loads = 0;
  };

  void note_read(duration took);
  bool is_disk_slow() const { return slow_credit_ > 0; }

  /// The result of a background read of this record; null if there is none, or if the record was written since.
  const storage::store::read_result* find(vnode_id place, std::string_view name) const;
  void on_written(vnode_id place, std::string_view name);
  void on_dropped() { loads_.clear(); }

  void load(const not_loaded& record, put_aside request, storage::store& from);
  /// Drops an earlier copy of this request, so that it cannot run after the later one.
  void forget(const replica_op& op);
  bool empty() const { return waiting_.empty(); }
  bool has_ready() const;
  /// The requests whose records have arrived. Call end_turn() after they have run.
  std::vector<put_aside> take_ready();
  void end_turn();

private:
  struct record_load {
    std::atomic<bool> done{false}; // The store's thread sets it last.
    storage::store::read_result found;
    duration took{};
  };

  unsigned slow_credit_ = 0; // The number of fast loads after which the disk counts as fast.
  std::map<std::pair<vnode_id, std::string>, std::shared_ptr<record_load>> loads_;
  std::vector<std::pair<std::shared_ptr<record_load>, put_aside>> waiting_;
};

} // namespace crema
