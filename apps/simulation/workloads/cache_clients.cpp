#include "apps/simulation/workloads/cache_clients.hpp"

#include "apps/simulation/checkers/strong_watch.hpp"
#include "apps/simulation/workloads/strong_calls.hpp"
#include "protocol/sizes/bucket_budget.hpp"

#include <fmt/format.h>

namespace crema::simulation {

namespace {

bool is_cached_list(size_t key) { return key % 5 == 4; }

} // namespace

cache_clients::cache_clients(world& w, random_stream random)
    : w_(w), random_(random), stopped_(find_bucket(w.cluster(), cached_bucket) == nullptr) {}

protocol::eviction_policy cache_clients::policy() const {
  return find_bucket(w_.cluster(), cached_bucket)->maxmemory_policy;
}

void cache_clients::start() {
  if (stopped_)
    return;
  for (auto count = random_.between(1, 20); count > 0; --count)
    w_.after(std::chrono::microseconds{random_.below(50'000)}, [this] { send(); });
  w_.after(std::chrono::milliseconds{random_.below(2000)}, [this] { start(); });
  if (random_.one_in(12))
    change_budget();
}

/// As CONFIG SET does. The new policy spares the same keys as the first one.
void cache_clients::change_budget() {
  using protocol::eviction_policy;
  topology_order order;
  order.what = topology_order::kind::users;
  auto set = [&](const char* name, const std::string& value) {
    order.users.push_back({protocol::bucket_setting(cached_bucket, name), "", value, true});
    w_.trace(fmt::format("{} of the cache is to be {}", name, value));
  };
  set(protocol::setting::maxmemory, std::to_string(random_.one_in(6) ? 0 : random_.between(2000, 6000)));
  auto next = static_cast<eviction_policy>(random_.between(1, static_cast<uint64_t>(eviction_policy::volatile_ttl)));
  if (policy() != eviction_policy::noeviction && is_volatile(next) == is_volatile(policy()))
    set(protocol::setting::maxmemory_policy, word_of(next));
  w_.order(any_running_node(w_, random_), std::move(order), [](const std::string& /*outcome*/) {});
}

std::vector<commands::arguments> cache_clients::write_of(size_t key, size_t value) {
  auto name = std::to_string(key), text = std::to_string(value);
  if (key < persistent_keys)
    return {{"SET", name, text}};
  auto seconds = random_.one_in(8) ? "1" : std::to_string(random_.between(1000, 2000));
  if (!is_cached_list(key))
    return {{"SET", name, text + std::string(random_.below(200), 'v'), "EX", seconds}};
  commands::arguments push{"RPUSH", name};
  push.resize(3 + random_.below(20), text + " in a list");
  return {{"DEL", name}, push, {"EXPIRE", name, seconds}};
}

void cache_clients::send() {
  auto key = random_.below(random_.one_in(2) ? keys : keys / 4), index = steps_[key].size();
  auto name = std::to_string(key);
  auto writes = random_.one_in(2);
  steps_[key].push_back({writes, w_.now()});
  auto read = is_cached_list(key) ? commands::arguments{"LINDEX", name, "-1"} : commands::arguments{"GET", name};
  auto all = writes ? write_of(key, index) : std::vector<commands::arguments>{};
  if (random_.one_in(4)) { // In a sharded bucket, the key is then locked and changed from another partition.
    name = std::to_string(random_.below(keys));
    all.insert(all.begin(), {"EXISTS", name});
  }
  all.push_back(std::move(read));
  auto node = any_running_node(w_, random_);
  auto done = [this, key, index](const auto& replies) {
    if (!replies) {
      if (replies.error().text == commands::over_budget_error && policy() != protocol::eviction_policy::noeviction)
        w_.report({"a cache takes writes", fmt::format("a write of the cached key {} gets OOM", key), w_.now()});
      return;
    }
    auto& x = steps_[key][index];
    x.answered = w_.now();
    if (replies->back().what == commands::reply::kind::bulk)
      x.holds = std::stoull(replies->back().text);
    w_.trace(fmt::format("step {} of the cached key {} sees '{:.8}'", index, key, replies->back().text));
  };
  run_transaction(w_, node, cached_bucket, name, std::move(all), done, random_.one_in(3));
}

void cache_clients::check(const fault_log& faults, std::vector<violation>& out) const {
  if (find_bucket(w_.cluster(), cached_bucket) == nullptr)
    return;
  auto from = may_forget_from(w_, faults, cached_bucket);
  auto spares_persistent = is_volatile(policy()) || policy() == protocol::eviction_policy::noeviction;
  for (size_t key = 0; key < keys; ++key) {
    auto steps = steps_[key];
    for (auto& x : steps)
      if (from && x.answered >= from)
        x.answered.reset();
    check_cached_key(std::to_string(key), key >= persistent_keys || !spares_persistent, steps, out);
  }
}

} // namespace crema::simulation
