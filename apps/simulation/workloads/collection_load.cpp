#include "apps/simulation/workloads/collection_load.hpp"

#include "apps/simulation/checkers/stored_pages.hpp"

namespace crema::simulation {

namespace {

sim_time burst_pause_max(size_t clients) { return sim_time{std::chrono::seconds{24}} / std::max<size_t>(clients, 1); }

} // namespace

collection_load::collection_load(world& w, random_stream random, size_t clients)
    : w_(w), random_(random), collections_(w, random_.split(), burst_pause_max(clients)),
      queues_(w, random_.split(), burst_pause_max(clients)), flushes_(w, random_.split()), caches_(w, random_.split()) {
}

void collection_load::start(sim_time duration) {
  auto delay = random_.one_in(2) ? 0 : random_.below(static_cast<uint64_t>(duration.count()) / 2);
  w_.after(sim_time{delay}, [this] {
    collections_.start();
    queues_.start();
    flushes_.start();
    caches_.start();
  });
}

void collection_load::stop() {
  collections_.stop();
  queues_.stop();
  flushes_.stop();
  caches_.stop();
}

void collection_load::read_everything(const std::vector<size_t>& nodes) {
  collections_.read_everything(nodes);
  queues_.read_everything(nodes);
}

void collection_load::check(const fault_log& faults, std::vector<violation>& out) const {
  collections_.check(faults, out);
  queues_.check(faults, out);
  flushes_.check(faults, out);
  caches_.check(faults, out);
}

bool collection_load::pages_settle() {
  auto until = w_.now() + std::chrono::seconds{60};
  while (auto fault = find_page_fault(w_)) {
    if (w_.now() > until)
      w_.report(std::move(*fault));
    if (!w_.run_until(w_.now() + std::chrono::seconds{2}))
      return false;
  }
  return true;
}

} // namespace crema::simulation
