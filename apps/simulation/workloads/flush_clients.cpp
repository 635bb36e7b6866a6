#include "apps/simulation/workloads/flush_clients.hpp"

#include "apps/simulation/checkers/strong_watch.hpp"
#include "apps/simulation/workloads/strong_calls.hpp"

#include <fmt/format.h>

namespace crema::simulation {

flush_clients::flush_clients(world& w, random_stream random)
    : w_(w), random_(random), stopped_(find_bucket(w.cluster(), flushed_bucket) == nullptr) {}

void flush_clients::start() {
  if (stopped_)
    return;
  for (auto count = random_.between(1, 8); count > 0; --count)
    w_.after(std::chrono::microseconds{random_.below(50'000)}, [this] { send(); });
  w_.after(std::chrono::milliseconds{random_.below(3000)}, [this] { start(); });
}

void flush_clients::send() {
  auto index = steps_.size();
  flush_step step{random_.one_in(6), !random_.one_in(3), w_.now()};
  auto name = std::to_string(index);
  std::vector<commands::arguments> all;
  if (step.flushes)
    all.push_back({"FLUSHDB"});
  if (step.writes)
    all.insert(all.end(), {{"SET", name, std::string(random_.below(100), 'v')}, {"RPUSH", "names", name}});
  auto counts = random_.one_in(2); // Without DBSIZE, a backup may answer a read.
  if (counts)
    all.push_back({"DBSIZE"});
  all.push_back({"LRANGE", "names", "0", "-1"});
  steps_.push_back(step);
  auto node = any_running_node(w_, random_);
  run_transaction(w_, node, flushed_bucket, "names", std::move(all), [this, index, counts](const auto& replies) {
    if (!replies)
      return;
    auto& x = steps_[index];
    x.answered = w_.now();
    for (const auto& item : replies->back().items)
      x.seen.insert(std::stoull(item.text));
    if (counts)
      x.keys = (*replies)[replies->size() - 2].number;
    w_.trace(fmt::format("step {} of the flushed bucket{} sees {}", index, x.flushes ? ", a flush," : "",
                         fmt::join(x.seen, " ")));
  });
}

void flush_clients::check(const fault_log& faults, std::vector<violation>& out) const {
  auto steps = steps_;
  auto from = steps.empty() ? std::nullopt : may_forget_from(w_, faults, flushed_bucket);
  for (auto& x : steps)
    if (from && x.answered >= from)
      x.answered.reset();
  check_flushes(steps, out);
}

} // namespace crema::simulation
