#include "gateway/context/key_census.hpp"

#include "gateway/context/key_scan.hpp"

#include <algorithm>
#include <utility>

namespace crema::gateway::resp {

void key_census::ask(const std::vector<protocol::bucket>& buckets, uint32_t partitions, moment now, const lister& list,
                     bucket_keys_answer answer, bool stays_nearby) {
  std::vector<vnode_id> all;
  for (const auto& bucket : buckets)
    if (bucket.has_primaries())
      for (auto where : vnodes_of(bucket, partitions))
        all.push_back(where);
  std::unique_lock lock{mutex_};
  std::set<vnode_id> asked;
  for (auto where : all)
    if (used_until_us_ < now.steady_us + burst_us && !known_[where].is_overdue)
      asked.insert(where);
  std::vector<vnode_id> distant;
  for (auto where : asked)
    if (std::exchange(known_[where].is_distant, false) && stays_nearby)
      distant.push_back(where);
  used_until_us_ = std::max(used_until_us_, now.steady_us) + asked.size() * query_interval_us;
  auto id = ++last_id_;
  open_.emplace(id, question{now, std::move(all), asked, std::move(answer)});
  if (asked.empty())
    return finish(id, lock);
  lock.unlock();
  auto count = [&](vnode_id where, uint64_t question_id, bool only_nearby) {
    key_query query;
    query.what = key_query::kind::count;
    query.bucket = where.bucket;
    query.partition = where.partition;
    query.scope.reachable = true;
    query.scope.nearby = only_nearby;
    list(std::move(query), [self = shared_from_this(), question_id, where, now](const key_page& page) {
      self->on_page(question_id, where, now.steady_us, page);
    });
  };
  for (auto where : asked)
    count(where, id, stays_nearby);
  for (auto where : distant)
    count(where, 0, false);
}

void key_census::refresh(const protocol::bucket& bucket, uint32_t partitions, moment now, const lister& list) {
  constexpr uint64_t interval_us = 20 * query_interval_us; // Per partition. Most of the queries are left to INFO.
  std::unique_lock lock{mutex_};
  auto& due = refresh_due_us_[bucket.id];
  if (now.steady_us < due)
    return;
  due = now.steady_us + bucket.partition_count(partitions) * interval_us;
  lock.unlock();
  ask({bucket}, partitions, now, list, [](const auto& /*sums*/) {});
}

std::vector<uint64_t> key_census::keys_by_partition(bucket_id bucket, uint32_t partitions) {
  std::vector<uint64_t> keys(partitions);
  std::lock_guard lock{mutex_};
  for (auto x = known_.lower_bound({bucket, 0}); x != known_.end() && x->first.bucket == bucket; ++x)
    keys.at(x->first.partition) = x->second.counts.value_or(key_page::totals{}).keys;
  return keys;
}

void key_census::on_page(uint64_t id, vnode_id from, uint64_t asked_us, const key_page& page) {
  std::unique_lock lock{mutex_};
  auto& known = known_[from];
  known.is_overdue = false;
  known.is_distant = known.is_distant || page.left_out == listing_scope::distant;
  if (page.status == errc::ok && page.left_out.empty() && asked_us >= known.asked_us)
    known = {page.counts, asked_us, false, known.is_distant};
  if (auto x = open_.find(id); x != open_.end() && x->second.awaited.erase(from) > 0 && x->second.awaited.empty())
    finish(id, lock);
}

void key_census::on_tick(uint64_t steady_us) {
  std::unique_lock lock{mutex_};
  while (!open_.empty() && open_.begin()->second.asked.steady_us + patience_us <= steady_us) {
    for (auto where : open_.begin()->second.awaited)
      known_[where].is_overdue = true;
    finish(open_.begin()->first, lock);
  }
}

void key_census::finish(uint64_t id, std::unique_lock<std::mutex>& lock) {
  struct sum {
    uint64_t keys = 0, expiring = 0, bytes = 0;
    double left_ms = 0; // The time to live of all expiring keys together.
    bool is_complete = true;
  };
  auto x = std::move(open_.extract(id).mapped());
  std::map<bucket_id, sum> sums;
  for (auto where : x.all) {
    const auto& known = known_[where];
    auto counts = known.counts.value_or(key_page::totals{});
    auto left_ms = counts.mean_deadline_ms - std::min(counts.mean_deadline_ms, x.asked.cluster_ms);
    auto& to = sums[where.bucket];
    to.is_complete = to.is_complete && known.counts && x.asked.steady_us < known.asked_us + remembered_us;
    to.bytes += counts.bytes;
    to.keys += counts.keys;
    to.expiring += counts.expiring;
    to.left_ms += static_cast<double>(counts.expiring) * static_cast<double>(left_ms);
  }
  lock.unlock();
  std::vector<bucket_keys> counted;
  for (const auto& [bucket, all] : sums)
    if (all.is_complete)
      counted.push_back({bucket, all.keys, all.expiring,
                         static_cast<uint64_t>(all.left_ms / std::max(1.0, static_cast<double>(all.expiring))),
                         all.bytes});
  x.answer(counted);
  lock.lock();
}

} // namespace crema::gateway::resp
