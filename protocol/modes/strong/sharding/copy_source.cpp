#include "protocol/modes/strong/sharding/copy_source.hpp"

#include "protocol/modes/strong/eviction/victim_pool.hpp"
#include "protocol/modes/strong/log/flush_entries.hpp"
#include "protocol/modes/strong/log/log_leader.hpp"
#include "protocol/planted.hpp"

#include <algorithm>
#include <cassert>

namespace crema::protocol::strong {

namespace {

using std::chrono::milliseconds;

/// Beyond this weight of written records, writers get half of the rate at which the target takes them. A freeze begins
/// only below it, so the weight also bounds the pause.
constexpr tunable<size_t> short_backlog_max{size_t{2} << 20, 1000, 8000};
/// The names in the backlogs. Beyond it, as in a long pause or outage, the job begins again.
constexpr tunable<size_t> backlog_memory_max{size_t{64} << 20, 4000, 40'000, limit_kind::overload};
constexpr tunable<size_t> weight_in_flight_max{size_t{16} << 20, 1, 8000};
/// A batch is sent again after this time, and writers do not wait for a partition that takes longer.
constexpr tunable_time answer_patience{milliseconds{400}, 50, 300};
/// The first freeze is lifted after this time. Each further one gets twice as long, as distant sites may need.
constexpr tunable_time freeze_max{milliseconds{400}, 5, 200};

} // namespace

copy_source::copy_source(replica_parts& replica, const sharding_order& order, lease_instant now)
    : replica_(replica), order_(order), feed_(replica, order.shards), shards_(order.shards), freeze_time_(freeze_max()),
      credited_at_(now) {}

/// The ring may name other primaries for the target, and it voids a proposal of the switch.
void copy_source::on_ring(const sharding_order& order, lease_instant now) {
  if (std::exchange(order_, order).epoch == order.epoch)
    return;
  for (auto& x : shards_)
    x.resend_at = std::min(x.resend_at, now);
  phase_ = std::min(phase_, phase::frozen);
}

void copy_source::on_entry(const log_entry& entry, page_round& pages) {
  assert(phase_ != phase::switching || entry.states.empty());
  if (given_up_)
    return;
  if (any_of(entry.states, [](const key_state& x) { return x.key == flush_mark_name; }))
    return give_up(sharding_step::kind::restart, "the db was flushed");
  write_credit_ -= static_cast<int64_t>(feed_.on_entry(entry, pages));
  if (feed_.memory_bytes() > backlog_memory_max())
    give_up(sharding_step::kind::restart, "too many keys have changed while the copy could not follow");
}

void copy_source::on_answer(const copy_answer& x) {
  if (x.from.bucket != order_.target || x.from.partition >= shards_.size())
    return;
  auto& shard = shards_[x.from.partition];
  if (!shard.in_flight || x.number != shard.batches)
    return;
  if (!x.counts)
    return give_up(sharding_step::kind::fail,
                   "a disk has no room for partition " + std::to_string(x.from.partition) +
                       " of the second copy: add disk space or nodes, and shard the db again");
  shard.counts = *x.counts;
  shard.answered = x.number;
  weight_in_flight_ -= shard.in_flight->weight;
  write_credit_ += static_cast<int64_t>(shard.in_flight->written_weight / 2);
  shard.in_flight.reset();
}

void copy_source::give_up(sharding_step::kind how, std::string why) {
  assert(phase_ != phase::switching);
  if (!given_up_)
    given_up_ = {how, order_.source, std::move(why)};
}

std::optional<sharding_step> copy_source::wanted_step() const {
  return phase_ == phase::switching ? sharding_step{sharding_step::kind::switch_over, order_.source} : given_up_;
}

// -- Batches --

bool copy_source::has_next_batch(size_t shard) const {
  const auto& backlog = feed_.backlog(shard);
  return !shards_[shard].in_flight && weight_in_flight_ < weight_in_flight_max() &&
         (shards_[shard].batches < shards_[shard].awaited || backlog.has_records() ||
          (backlog.has_trees() && copy_credit_ > 0));
}

bool copy_source::has_work(lease_instant now) const {
  if (!is_active())
    return false;
  for (size_t i = 0; i < shards_.size(); ++i)
    if (has_next_batch(i) || (shards_[i].in_flight && now >= shards_[i].resend_at))
      return true;
  return may_scan();
}

void copy_source::step(bool has_garbage, lease_instant now, const send_fn& send) {
  if (may_scan())
    feed_.scan(copy_credit_, has_garbage);
  size_t weight = 0;
  for (auto left = shards_.size(); left > 0 && weight < 4 * copy_backlog::batch_weight_max(); --left)
    weight += send_batch(std::exchange(next_shard_, (next_shard_ + 1) % shards_.size()), now, send);
}

/// @returns the weight that was sent.
size_t copy_source::send_batch(size_t shard, lease_instant now, const send_fn& send) {
  constexpr std::chrono::seconds resend_after_max{5};
  auto& x = shards_[shard];
  if (has_next_batch(shard)) {
    auto& next = x.in_flight.emplace(feed_.backlog(shard).take(replica_.store, copy_credit_));
    next.batch.number = ++x.batches;
    if (replica_.records_uses())
      for (const auto& record : next.batch.records)
        next.batch.uses += replica_.uses.encode_use(static_cast<use_tag>(hash_of_key(record.key)));
    weight_in_flight_ += next.weight;
    x.first_sent = now;
  } else if (!x.in_flight || now < x.resend_at) {
    return 0;
  }
  x.resend_at = now + answer_patience() + std::min<lease_instant::duration>(now - x.first_sent, resend_after_max);
  send(static_cast<partition_id>(shard), x.in_flight->batch);
  return x.in_flight->weight;
}

void copy_source::pace(lease_instant now) {
  auto rate = static_cast<double>(replica_.settings.copy_bytes_per_s);
  auto earned = static_cast<int64_t>(rate * std::chrono::duration<double>{now - credited_at_}.count());
  credited_at_ = earned > 0 ? now : credited_at_;
  copy_credit_ = std::min(copy_credit_ + earned, static_cast<int64_t>(rate / 4) + 1);

  size_t backlog = 0;
  auto is_draining = false, has_silent = false;
  for (size_t i = 0; i < shards_.size(); ++i)
    if (const auto& x = shards_[i]; !x.in_flight || now < x.first_sent + answer_patience()) {
      backlog += feed_.backlog(i).written_weight();
      is_draining = is_draining || x.in_flight || has_next_batch(i);
    } else {
      has_silent = true;
    }
  auto is_long = backlog > short_backlog_max() && is_draining;
  auto credit_max = static_cast<int64_t>(short_backlog_max());
  write_credit_ = is_long ? std::clamp(write_credit_, -credit_max, credit_max) : 0;
  slows_writers_ = is_active() && ((is_long && write_credit_ <= 0) || (feed_.is_outrun() && !has_silent));
  slows_moves_ = is_active() && feed_.has_scanned_all() && feed_.has_lost_move() && !has_silent;
}

bool copy_source::holds_moves() const {
  auto holds = phase_ != phase::copying;
  for (size_t i = 0; i < shards_.size() && slows_moves_; ++i)
    holds = holds || feed_.backlog(i).has_moved_trees();
  return slows_moves_ && holds;
}

// -- The freeze --

bool copy_source::is_nearly_copied(const facts& primary) const {
  size_t weight = 0;
  for (size_t i = 0; i < shards_.size(); ++i) {
    if (feed_.backlog(i).scanned_weight() > 0)
      return false;
    weight += feed_.backlog(i).written_weight();
  }
  return feed_.has_scanned_all() && weight <= short_backlog_max() && primary.serves && primary.counts &&
         !primary.has_garbage;
}

/// Garbage has to be freed first, because the target has its pages but not the list of them.
bool copy_source::is_copied(const facts& primary) const {
  for (size_t i = 0; i < shards_.size(); ++i)
    if (shards_[i].in_flight || feed_.backlog(i).has_records())
      return false;
  return is_nearly_copied(primary) && primary.is_committed;
}

/// True if each partition has answered a batch that was built after the closing began.
bool copy_source::all_have_answered() const {
  return all_of(shards_, [](const shard_state& x) { return x.answered >= x.awaited; });
}

void copy_source::lift_freeze(lease_instant now) {
  constexpr milliseconds longest{3200};
  freeze_time_ = std::min(2 * freeze_time_, longest);
  phase_ = phase::copying;
  phase_ends_ = now + 2 * freeze_time_;
}

void copy_source::advance(const facts& primary, lease_instant now) {
  if (!primary.has_garbage)
    feed_.on_no_garbage();
  pace(now);
  if (phase_ == phase::switching && !planted(bug::timer_lifts_fence))
    return;
  if (!is_active()) {
    phase_ = phase::copying;
  } else if (phase_ >= phase::frozen && now >= phase_ends_) {
    lift_freeze(now);
  } else if (phase_ == phase::copying && now >= phase_ends_ && is_nearly_copied(primary)) {
    // Each partition has to answer first, so that clients are not held for one that is unavailable.
    phase_ = phase::closing;
    phase_ends_ = planted(bug::fence_ignores_permits) ? now : now + log_leader::reads_at_most;
    for (auto& x : shards_)
      x.awaited = x.batches + 1;
  } else if (phase_ == phase::closing && now >= phase_ends_ && is_nearly_copied(primary) && all_have_answered()) {
    phase_ = phase::frozen;
    phase_ends_ = now + freeze_time_;
  }
  if (phase_ != phase::frozen || !is_copied(primary))
    return;
  partition_counts sum;
  for (const auto& x : shards_)
    sum += x.counts;
  if (sum == *primary.counts) {
    phase_ = phase::switching;
    return;
  }
  phase_ = phase::copying;
  give_up(sharding_step::kind::fail, "the copy has " + std::to_string(sum.keys) + " keys in " +
                                         std::to_string(sum.bytes) + " bytes, and the db counts " +
                                         std::to_string(primary.counts->keys) + " in " +
                                         std::to_string(primary.counts->bytes) + ": run `crema ctl repair`");
}

} // namespace crema::protocol::strong
