#include "protocol/modes/strong/reads/committed_versions.hpp"

#include "base/tunable.hpp"
#include "protocol/data/object.hpp"
#include "protocol/planted.hpp"

#include <algorithm>
#include <utility>

namespace crema::protocol::strong {

namespace {

size_t bytes_of_version(const std::string& key, const committed_versions::version& x) {
  return sizeof(x) + key.size() + x.object.size();
}

} // namespace

const committed_versions::version* committed_versions::find(const std::string& key, position committed) {
  is_needed_ = true;
  if (auto found = by_key_.find(key); found != by_key_.end())
    for (const auto& x : found->second)
      if (x.at <= committed && (committed < x.replaced_at || planted(bug::oldest_version_read)))
        return &x;
  return nullptr;
}

/// The request that has changed a key has just read it, so the store has it at hand. An eviction has not. The change of
/// a prepared key is already committed at its home, so all earlier values are outdated at once.
void committed_versions::on_entry(const log_entry& x, replica_parts& replica, position committed) {
  constexpr size_t states_max = 1000; // This work has no pause points.
  constexpr tunable<size_t> bytes_max{size_t{256} << 10, 100, 3000};
  if ((!is_needed_ && !keeps_until_) || x.states.size() > states_max)
    return by_key_.clear();
  forget_replaced(committed);
  for (const auto& [key, object] : x.states) {
    auto may_be_evicted = object.empty() && replica.settings.budget.policy != eviction_policy::noeviction;
    if (replica.copy.transactions().is_prepared(key) && !planted(bug::version_outlives_decision)) {
      by_key_.erase(key);
    } else if (!is_page_name(key) && !may_be_evicted && bytes_ < bytes_max()) {
      version old{{}, x.at, replica.store.read(key)};
      auto stored = decode_lww(old.object);
      old.at = stored ? position{stored->id.replica, stored->id.counter} : replica.copy.removals().last_of(key);
      bytes_ += bytes_of_version(key, old);
      if (bytes_ <= bytes_max())
        by_key_[key].push_back(std::move(old));
    }
  }
}

void committed_versions::forget_replaced(position committed) {
  bytes_ = 0;
  for (auto next = by_key_.begin(); next != by_key_.end();) {
    auto& [key, all] = *next;
    all.erase(all.begin(),
              std::find_if(all.begin(), all.end(), [committed](const auto& x) { return committed < x.replaced_at; }));
    for (const auto& x : all)
      bytes_ += bytes_of_version(key, x);
    next = all.empty() ? by_key_.erase(next) : std::next(next);
  }
}

void committed_versions::on_time(lease_instant now) {
  // A write pays one lookup while values are kept, and the first read after a pause waits for one commit.
  constexpr tunable_time unneeded_time_max{std::chrono::seconds{30}, 1, 2000};
  if (std::exchange(is_needed_, false))
    keeps_until_ = now + unneeded_time_max();
  else if (keeps_until_ && now >= *keeps_until_)
    *this = {};
}

} // namespace crema::protocol::strong
