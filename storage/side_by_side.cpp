#include "storage/side_by_side.hpp"

#include <sys/resource.h>

#include <algorithm>
#include <future>
#include <memory>
#include <vector>

namespace crema::storage {

namespace {

/// How often this thread has waited for something. To lose the core to another thread does not count.
size_t waits_of_thread() {
  rusage used{};
  ::getrusage(RUSAGE_THREAD, &used);
  return static_cast<size_t>(used.ru_nvcsw);
}

} // namespace

void side_by_side::run(size_t count, const read_fn& read) {
  if (count < 2)
    return read(0, count);
  auto parts = waited_.load(std::memory_order_relaxed) ? std::min(count, helpers_.size() + 1) : 1;
  auto waits_in = [&](size_t part) {
    auto before = waits_of_thread();
    read(count * part / parts, count * (part + 1) / parts);
    return waits_of_thread() - before;
  };
  std::vector<std::future<size_t>> others;
  for (size_t part = 1; part < parts; ++part) {
    auto task = std::make_shared<std::packaged_task<size_t(size_t)>>(waits_in);
    others.push_back(task->get_future());
    helpers_[part - 1].add([task, part] { (*task)(part); });
  }
  auto waits = waits_in(0);
  for (auto& x : others)
    waits += x.get();
  waited_.store(waits * reads_per_wait_max >= count, std::memory_order_relaxed);
}

} // namespace crema::storage
