#include "protocol/modes/strong/eviction/evictor.hpp"

#include "base/pause_point.hpp"
#include "protocol/modes/strong/blocking/put_backs.hpp"
#include "protocol/modes/strong/expiry/expiry_sweep.hpp"

namespace crema::protocol::strong {

namespace {

constexpr uint64_t small_record_bytes = 32;

/// An excess up to this is left to the next write or tick, so that steady writes need no entries besides their own.
uint64_t slack_of(const partition_budget& x) { return x.bytes / 32; }

/// An estimate of the bytes that the request adds. 0: none of its commands can add any.
uint64_t incoming_bytes(const request& x) {
  uint64_t bytes = 0;
  for (const auto& args : x.commands) {
    const auto* command = commands::data_commands().find_for(args);
    auto script = command == nullptr ? script_call_of(args.front()) : std::nullopt;
    if (command != nullptr ? !command->has(commands::flag::denyoom) : !script || script->read_only)
      continue;
    bytes += small_record_bytes;
    for (size_t i = script ? 2 : 1; i < args.size(); ++i)
      bytes += args[i].size();
  }
  return bytes;
}

size_t inline_work_for(uint64_t incoming) {
  constexpr tunable<size_t> work_min{64, 1, 3}, work_max{4000, 1, 6};
  return std::min<uint64_t>(work_min() + incoming / small_record_bytes, work_max());
}

} // namespace

/// The counts get the pages of an entry only when it is sealed.
uint64_t evictor::size() const {
  return keys_.open.counts().total().value_or(partition_counts{}).bytes + keys_.open.pages().changes().created_bytes();
}

uint64_t evictor::eligible_keys() const {
  auto counts = keys_.open.counts().total();
  if (!counts || budget().policy == eviction_policy::noeviction)
    return 0;
  return is_volatile(budget().policy) ? counts->expiring : counts->keys;
}

bool evictor::lacks_candidates() const { return keys_.open.victims && keys_.open.victims->size() < eligible_keys(); }

bool evictor::has_victims() const {
  return eligible_keys() > 0 && (!walk_.is_exhausted() || !keys_.open.victims || keys_.open.victims->size() > 0);
}

/// The walk skips the keys of the open entry. If those may be all that an empty pool lacks, it waits for the seal.
bool evictor::wants_walk() const {
  if (!lacks_candidates())
    return false;
  auto awaits_seal = walk_.has_met_all() && keys_.open.victims->size() == 0 && !keys_.open.keys().empty();
  return !awaits_seal && walk_.wants_step(*keys_.open.victims, keys_.replica.step_records());
}

bool evictor::holds_writes() const {
  if (!is_enforced() || !can_free())
    return false;
  auto allowed = has_victims() ? std::max(budget().bytes, std::min(lowest_size_, size())) + budget().bytes / 20
                               : std::max(budget().bytes, budget().refusal_bytes);
  return size() > allowed;
}

bool evictor::has_chores(position committed) const {
  if (!is_enforced())
    return false;
  auto slack = budget().is_urgent ? 0 : slack_of(budget());
  auto is_urgent = holds_writes() || (size() > budget().bytes + slack && can_free());
  return wants_walk() || (is_urgent && shrunk_in_ <= committed && !keys_.open.pages().will_sweep());
}

void evictor::follow_budget() {
  constexpr tunable<size_t> pool_bytes{size_t{64} << 20, 1, 600};
  auto& pool = keys_.open.victims;
  lowest_size_ = is_enforced() ? std::max(budget().bytes, std::min(lowest_size_, size())) : UINT64_MAX;
  if (!is_enforced() || budget().policy == eviction_policy::noeviction)
    return pool.reset();
  if (!pool || pool->policy() != budget().policy) {
    pool = std::make_unique<victim_pool>(keys_.replica.uses.table(), budget().policy);
    walk_ = {};
    offer_ticks_left_ = 0;
  }
  pool->set_bytes_max(keys_.replica.memory_allowance(pool_bytes()));
  if (!lacks_candidates())
    walk_.on_complete();
}

room_verdict evictor::make_room_for(const request& x, wall_time wall) {
  auto incoming = is_enforced() && !is_put_back(x) ? incoming_bytes(x) : 0;
  return make_room_for(incoming, wall, x.together ? x.commands.size() : 0);
}

room_verdict evictor::make_room_for(uint64_t incoming, wall_time wall, size_t pipelined) {
  if (incoming == 0 || !is_enforced())
    return room_verdict::run;
  shrink_to(budget().bytes, wall, inline_work_for(incoming), false);
  if (holds_writes())
    return room_verdict::wait;
  if (pipelined > 0 && (!has_victims() || eligible_keys() < pipelined) && budget().refuses(size() + incoming))
    return room_verdict::split;
  return !has_victims() && budget().refuses(size()) ? room_verdict::refuse : room_verdict::run;
}

uint64_t evictor::pipeline_bytes_max() const {
  const auto& pool = keys_.open.victims;
  if (!is_enforced() || (pool && !is_volatile(pool->policy())))
    return UINT64_MAX;
  auto limit = budget().refusal_bytes + (pool ? pool->known_value_bytes() : 0);
  return limit - std::min(limit, size()) + budget().bytes / 20;
}

/// As in Redis, the last command of a pipeline may stay above the budget. Any other request frees at most half of it.
void evictor::after_write(const request& x, wall_time wall) {
  auto allowed = budget().bytes + (x.together ? 0 : slack_of(budget()));
  if (!is_enforced() || keys_.open.is_flushing() || size() <= allowed || is_put_back(x))
    return;
  if (auto incoming = incoming_bytes(x); incoming > 0) {
    auto target =
        x.together ? allowed + incoming / x.commands.size() : std::max(allowed, budget().bytes / 2 + incoming);
    shrink_to(target, wall, inline_work_for(incoming), false);
  }
}

void evictor::before_grants(wall_time wall) {
  if (has_locked_victims_ && is_enforced())
    shrink_to(budget().bytes, wall, inline_work_for(0), false);
}

void evictor::do_chores(wall_time wall, position committed) {
  follow_budget();
  if (!is_enforced())
    return;
  if (wants_walk())
    walk_.step(keys_.replica, keys_.open, *keys_.open.victims);
  if (shrunk_in_ <= committed && size() > budget().bytes) {
    shrink_to(budget().bytes, wall, keys_.replica.step_records(), true);
    shrunk_in_ = keys_.open.newest();
  }
}

/// Reads do not renew an offer. They only make it too cold, which the next attempt to evict finds out.
std::optional<victim_offer> evictor::next_offer(bool is_tick) {
  constexpr tunable<size_t> ticks_max{8, 1, 20};
  auto* pool = keys_.open.victims.get();
  victim_offer offer;
  if (!is_enforced() || !has_victims()) {
    offer_ticks_left_ = 0;
  } else if (pool == nullptr || pool->size() == 0 || pool->policy() != budget().policy ||
             (lacks_candidates() && walk_.lags(*pool, keys_.replica.step_records()))) {
    offer_ticks_left_ = 0;
    offer.push_back({{}, size()}); // Keys that the walk has yet to find may be the coldest.
  } else if (offer_ticks_left_ == 0 || pool->changes_since_preview() > pool->size() / (budget().cutoff ? 16 : 2)) {
    offer_ticks_left_ = ticks_max();
    offer = pool->preview(eligible_keys(), size() / std::max<uint64_t>(eligible_keys(), 1));
  } else {
    offer_ticks_left_ -= is_tick ? 1 : 0;
    return std::nullopt;
  }
  lowest_offered_ = offer.empty() ? highest_victim_rank : offer.front().rank;
  return offer;
}

/// @param work_max counts keys and pages. @param may_wait for the disk.
void evictor::shrink_to(uint64_t target, wall_time wall, size_t work_max, bool may_wait) {
  constexpr size_t expired_inline_max = 100;
  follow_budget();
  if (size() <= target)
    return;
  remove_expired(wall, may_wait ? work_max : expired_inline_max);
  auto& pages = keys_.open.pages();
  for (size_t work = 0; work < work_max; ++work) {
    work += pages.free_early(work_max - work, may_wait);
    if (size() <= target || pages.has_garbage() || expiry_lags_ || !evict_one(wall.ms, may_wait))
      break;
  }
  follow_budget();
}

/// A second sweep in one entry would meet the same keys again.
void evictor::remove_expired(wall_time wall, size_t keys_max) {
  auto changed = keys_.open.keys().size();
  if (std::exchange(swept_in_, keys_.open.at()) == keys_.open.at() && changed > 0)
    return;
  expiry_lags_ = sweep_expired(keys_.replica, &keys_, wall, keys_max) && keys_.open.keys().size() > changed;
}

std::optional<victim_pool::candidate> evictor::take_unlocked(uint64_t spared) {
  constexpr size_t passed_max = 16;
  auto& pool = *keys_.open.victims;
  std::vector<victim_pool::candidate> locked;
  auto victim = pool.take(spared, cutoff());
  while (victim && keys_.locks.is_locked(victim->key)) {
    locked.push_back(std::move(*victim));
    victim = locked.size() < passed_max ? pool.take(spared, cutoff()) : std::nullopt;
  }
  has_locked_victims_ = !victim && !locked.empty();
  for (auto& x : locked)
    pool.offer(std::move(x));
  return victim;
}

bool evictor::evict_one(uint64_t now_ms, bool may_wait) {
  auto& replica = keys_.replica;
  auto* pool = keys_.open.victims.get();
  auto is_partial = lacks_candidates();
  if (pool == nullptr || !is_cold() || (is_partial && walk_.lags(*pool, replica.step_records())))
    return false;
  auto victim = take_unlocked(is_partial && !walk_.has_met_all() ? eligible_keys() / 2 : 0);
  if (!victim) {
    offer_ticks_left_ = 0;
    if (!has_locked_victims_) // Otherwise the walk would find the same keys again and again.
      walk_.hurry(replica.step_records());
    return false;
  }
  if (victim->has_pages() && !may_wait && !replica.store.read_if_loaded(victim->key)) {
    pool->offer(std::move(*victim));
    return false;
  }
  keys_.evict(*victim);
  replica.uses.record(use_event::evicted, victim->tag, now_ms);
  walk_.on_evicted();
  pause_point();
  return true;
}

} // namespace crema::protocol::strong
