#include "apps/simulation/workloads/round_clients.hpp"

#include "apps/simulation/checkers/history.hpp"
#include "apps/simulation/checkers/strong_watch.hpp"
#include "apps/simulation/workloads/strong_calls.hpp"

#include <fmt/format.h>

#include <algorithm>

namespace crema::simulation {

round_clients::round_clients(world& w, random_stream random)
    : w_(w), random_(random), stopped_(find_bucket(w.cluster(), sharded_bucket) == nullptr) {}

void round_clients::start() {
  if (stopped_)
    return;
  auto x = std::make_shared<burst>();
  for (size_t i = 0; i < x->keys.size(); ++i)
    x->keys[i] = fmt::format("r{}-{}-{}", bursts_, i, random_.below(1000));
  ++bursts_;
  x->reader = any_running_node(w_, random_);
  write(x);
  w_.after(std::chrono::milliseconds{random_.below(10'000)}, [this] { start(); });
}

/// The burst ends with a write whose outcome is not known.
void round_clients::write(const burst_ptr& x) {
  constexpr size_t writes_max = 6;
  if (stopped_)
    return;
  read(x);
  if (x->states.size() > writes_max)
    return;
  auto next = x->states.back();
  std::vector<commands::arguments> all;
  for (size_t first = random_.below(next.size()), count = random_.one_in(5) ? 2 : 1; all.size() < count;) {
    auto i = (first + all.size()) % next.size();
    next[i] = next[i].empty() || random_.one_in(4) ? std::to_string(x->states.size()) : "";
    all.push_back(next[i].empty() ? commands::arguments{"DEL", x->keys[i]}
                                  : commands::arguments{"SET", x->keys[i], next[i]});
  }
  x->states.push_back(next);
  run_transaction(w_, any_running_node(w_, random_), sharded_bucket, all[0][1], all, [this, x](const auto& told) {
    if (!told)
      return;
    x->reached = x->states.size() - 1;
    write(x);
  });
  w_.after(std::chrono::microseconds{random_.below(5000)}, [this, x] { read(x); });
}

void round_clients::read(const burst_ptr& x) {
  commands::arguments mget{"MGET"};
  mget.insert(mget.end(), x->keys.begin(), x->keys.end());
  auto judge = [this, x, oldest = x->reached](const result<commands::reply>& told) {
    if (!told || first_)
      return;
    state seen;
    for (size_t i = 0; i < seen.size(); ++i)
      seen[i] = told->items.at(i).text;
    for (auto i = oldest; i < x->states.size(); ++i)
      if (x->states[i] == seen) {
        x->reached = std::max(x->reached, i);
        return;
      }
    first_at_ = w_.now();
    first_ = {"reads show one moment",
              fmt::format("MGET {} returns [{}], which the keys have not held since write {}", fmt::join(x->keys, " "),
                          fmt::join(seen, ","), oldest),
              first_at_};
  };
  auto node = random_.one_in(2) ? any_running_node(w_, random_) : x->reader;
  run_request(w_, node, sharded_bucket, mget[1], {{mget}, false, {}}, judge);
}

void round_clients::check(const fault_log& faults, std::vector<violation>& out) const {
  if (first_ && first_at_ < may_forget_from(w_, faults, sharded_bucket).value_or(sim_time::max()))
    out.push_back(*first_);
}

} // namespace crema::simulation
