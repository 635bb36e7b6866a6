#include "protocol/modes/strong/eviction/victim_walk.hpp"

#include "base/pause_point.hpp"
#include "protocol/modes/strong/expiry/due_pruning.hpp"

namespace crema::protocol::strong {

bool victim_walk::wants_step(const victim_pool& pool, size_t step_records) const {
  return !is_exhausted() && (is_loading() || owed_records_ >= step_records || pool.size() == 0);
}

bool victim_walk::lags(const victim_pool& pool, size_t step_records) const {
  constexpr tunable<size_t> first_steps{64, 1, 5};
  return (is_loading() && steps_ < first_steps()) || owed_records_ > pool.size() + step_records;
}

void victim_walk::on_evicted() {
  constexpr size_t records_per_victim = 6;
  owed_records_ += records_per_victim;
  empty_passes_ = 0;
}

void victim_walk::on_complete() {
  has_met_all_ = true;
  owed_records_ = empty_passes_ = 0;
}

void victim_walk::step(replica_parts& replica, const open_entry& open, victim_pool& pool) {
  constexpr size_t bytes_per_work = 4096, work_of_gap = 16; // A scan reports a gap after many removed keys.
  auto work_max = replica.step_records();
  size_t work = 0;
  auto visit = [&](std::string_view key, std::string_view object) {
    pause_point(object.size());
    last_.second = key;
    read_bytes_ += object.size();
    if (auto stored = decode_lww(object)) {
      owed_records_ -= std::min<size_t>(owed_records_, 1);
      if (!open.keys().contains(last_.second))
        pool.offer(candidate_of(last_.second, entry_of(*stored), stored->time));
    }
    work += 1 + (key.size() + object.size()) / bytes_per_work;
    return work < work_max;
  };
  if (is_volatile(pool.policy())) {
    log_store::due_key next{last_.first, last_.second + '\0'};
    for (const auto& x : due_entries_from(replica.store, std::max(next, replica.copy.deadlines().first), work_max)) {
      last_.first = x.first;
      if (!visit(x.second, replica.store.read(x.second)))
        break;
    }
  } else {
    replica.store.scan(std::string{last_.second}, [&](std::string_view key, std::string_view object) {
      work += object.empty() ? work_of_gap : 0;
      return visit(key, object);
    });
  }
  ++steps_;
  // The store reads values with their keys, and a failover must not read a whole cache of large values.
  constexpr tunable<size_t> loaded_bytes_per_work{32 * bytes_per_work, 1, 1000};
  has_loaded_enough_ = has_loaded_enough_ || pool.is_full() || read_bytes_ > work_max * loaded_bytes_per_work();
  if (work >= work_max)
    return;
  last_ = {};
  has_met_all_ = true;
  owed_records_ = 0;
  empty_passes_ = pool.size() == 0 && open.keys().empty() ? empty_passes_ + 1 : 0;
}

} // namespace crema::protocol::strong
