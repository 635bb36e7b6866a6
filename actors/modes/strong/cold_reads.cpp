#include "actors/modes/strong/cold_reads.hpp"

#include <algorithm>

namespace crema {

namespace {

constexpr std::chrono::milliseconds slow_read{2};
constexpr unsigned fast_loads_needed = 16;
constexpr size_t loaded_records_max = 1024;

} // namespace

void cold_reads::note_read(duration took) {
  if (took >= slow_read)
    slow_credit_ = fast_loads_needed;
  else if (slow_credit_ > 0)
    --slow_credit_;
}

const storage::store::read_result* cold_reads::find(vnode_id place, std::string_view name) const {
  auto found = loads_.empty() ? loads_.end() : loads_.find({place, std::string{name}});
  return found != loads_.end() && found->second->done ? &found->second->found : nullptr;
}

void cold_reads::on_written(vnode_id place, std::string_view name) {
  if (!loads_.empty())
    loads_.erase({place, std::string{name}});
}

void cold_reads::load(const not_loaded& record, put_aside request, storage::store& from) {
  auto& known = loads_[{record.place, record.name}];
  if (!known) {
    known = std::make_shared<record_load>();
    from.get_later(record.place, record.name, [own = known](storage::store::read_result found, duration took) {
      own->found = std::move(found);
      own->took = took;
      own->done = true;
    });
  }
  ++request.loads;
  waiting_.emplace_back(known, std::move(request));
}

void cold_reads::forget(const replica_op& op) {
  auto is_copy = [&op](const auto& x) {
    return x.second.op.dot_replica == op.dot_replica && x.second.op.dot_counter == op.dot_counter;
  };
  waiting_.erase(std::remove_if(waiting_.begin(), waiting_.end(), is_copy), waiting_.end());
}

bool cold_reads::has_ready() const {
  return std::any_of(waiting_.begin(), waiting_.end(), [](const auto& x) { return x.first->done.load(); });
}

std::vector<cold_reads::put_aside> cold_reads::take_ready() {
  std::vector<put_aside> ready;
  for (auto& [load, request] : std::exchange(waiting_, {})) {
    if (load->done) {
      note_read(load->took);
      ready.push_back(std::move(request));
    } else {
      waiting_.emplace_back(std::move(load), std::move(request));
    }
  }
  return ready;
}

/// A record that a request has used is in the object cache by now, unless it is too large for that.
void cold_reads::end_turn() {
  if (!waiting_.empty() && loads_.size() <= loaded_records_max)
    return;
  for (auto x = loads_.begin(); x != loads_.end();)
    x = x->second.use_count() == 1 ? loads_.erase(x) : std::next(x);
}

} // namespace crema
