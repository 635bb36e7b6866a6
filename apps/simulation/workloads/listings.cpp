#include "apps/simulation/workloads/listings.hpp"

#include <utility>

namespace crema::simulation {

void listings::start() {
  w_.after(std::chrono::milliseconds{random_.between(500, 8000)}, [this] {
    if (stopped_)
      return;
    const auto& buckets = w_.newest_ring().buckets;
    const auto& bucket = buckets[random_.below(buckets.size())];
    auto node = random_.below(w_.nodes());
    if (!bucket.has_primaries() && w_.running(node)) {
      key_query query;
      query.bucket = bucket.id;
      query.partition = static_cast<partition_id>(random_.below(w_.cluster().partitions));
      query.keys_max = random_.one_in(2) ? 0 : 3;
      query.bytes_max = random_.one_in(2) ? 0 : 50;
      query.read = level();
      query.read_owners = level();
      query.names_hidden = random_.one_in(8);
      if (random_.one_in(3) && !pages_.empty())
        query.until = pages_[random_.below(pages_.size())].told.until;
      ask(node, std::move(query), false);
    }
    if (w_.running(node) && random_.one_in(2))
      sample(node, bucket);
    start();
  });
}

protocol::quorum_level listings::level() {
  using kind = protocol::quorum_level::kind;
  constexpr kind all[] = {
      kind::bucket_default, kind::bucket_default, kind::bucket_default, kind::one, kind::quorum, kind::all};
  return {all[random_.below(std::size(all))], 0};
}

void listings::sample(size_t node, const protocol::bucket& bucket) {
  key_query query;
  query.what = key_query::kind::sample;
  query.bucket = bucket.id;
  query.partition = bucket.partition_of(std::to_string(random_.below(1000)), w_.cluster().partitions);
  query.keys_max = 1;
  query.seed = random_.between(1, 1'000'000);
  if (!bucket.has_primaries())
    return ask(node, std::move(query), false);
  w_.list(node, query, [this](const key_page& told) {
    for (const auto& key : told.keys)
      if (key.find('\xff') == 0 || !(told.end || key <= told.until)) // Only the names of pages begin with that byte.
        w_.report({"nothing invented", "a random key is not among the keys of its page", w_.now()});
  });
}

void listings::ask(size_t node, key_query query, bool must_succeed) {
  listed_page page;
  page.node = node;
  page.asked = query;
  page.must_succeed = must_succeed;
  page.invoked = w_.now();
  page.wall_invoked = w_.time_ms(node);
  w_.list(node, std::move(query), [this, page](key_page told) mutable {
    page.told = std::move(told);
    page.completed = w_.now();
    page.wall_completed = w_.time_ms(page.node);
    auto next = page.asked;
    next.after = page.told.until;
    auto goes_on = page.told.status == errc::ok && !page.told.end && next.what == key_query::kind::list;
    pages_.push_back(std::move(page));
    if (goes_on)
      ask(pages_.back().node, std::move(next), pages_.back().must_succeed);
  });
}

void listings::list_everything(const std::vector<size_t>& nodes) {
  for (const auto& bucket : w_.newest_ring().buckets) {
    if (bucket.has_primaries())
      continue;
    auto node = nodes[random_.below(nodes.size())];
    for (uint32_t p = 0; p < w_.cluster().partitions; ++p) {
      key_query query;
      query.bucket = bucket.id;
      query.partition = static_cast<partition_id>(p);
      ask(node, std::move(query), true);
    }
  }
}

} // namespace crema::simulation
