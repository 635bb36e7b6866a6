// Decides whether the quorums of two operations must have met, through changes of owners and the losses that faults
// excuse.
#include "apps/simulation/checkers/model.hpp"
#include "apps/simulation/sites/zone_quorums.hpp"

#include <algorithm>
#include <set>

namespace crema::simulation {

namespace {

/// A node may be so long behind with an epoch, and write by the one before.
constexpr std::chrono::minutes behind_max{2};

/// The ownerships by which somebody may have acted then.
std::vector<world::ownership> known_between(const key_model& k, sim_time from, sim_time to) {
  std::vector<world::ownership> result;
  for (auto x = k.ownerships.begin(); x != k.ownerships.end() && x->since <= to; ++x) {
    auto next = std::next(x);
    if (next == k.ownerships.end() || next->since > from - behind_max)
      result.push_back(*x);
  }
  return result;
}

} // namespace

bool key_model::changed_owners(sim_time from, sim_time to) const {
  return any_of(ownerships,
                [&](const auto& x) { return x.since > sim_time{} && x.since > from - behind_max && x.since <= to; });
}

std::optional<protocol::quorums> key_model::numbers(const config::bucket_config& b, sim_time from, sim_time to) const {
  if (ownerships.empty())
    return protocol::quorums{static_cast<uint32_t>(owners.size()), b.r, b.w};
  auto known = known_between(*this, from, to);
  auto other = [&](const auto& x) { return x.numbers != known.front().numbers; };
  if (known.empty() || any_of(known, other))
    return std::nullopt;
  return known.front().numbers;
}

bool key_model::was_changing(sim_time from, sim_time to) const {
  auto known = known_between(*this, from, to);
  return any_of(known, [](const auto& x) { return !x.others.empty(); });
}

bool key_model::was_held_by(size_t node, sim_time from, sim_time to) const {
  auto in = [node](const std::vector<size_t>& nodes) { return contains(nodes, node); };
  if (ownerships.empty())
    return in(owners);
  auto known = known_between(*this, from, to);
  return any_of(known, [&](const auto& x) { return in(x.owners) || in(x.others); });
}

bool carried_over(const evidence& e, const key_model& k, const operation& earlier, const operation& later,
                  uint32_t left_by_earlier, uint32_t asked_by_later) {
  if (later.must_succeed || !k.changed_owners(earlier.invoked, later.completed))
    return true;
  auto b = k.numbers(e.bucket(k.bucket), earlier.invoked, later.completed);
  if (!b)
    return false;
  auto known = known_between(k, earlier.invoked, later.completed);
  if (!quorums_overlap(e.bucket(k.bucket), *b) && // Such a bucket moves without its vacated owners (rule V3).
      any_of(known, [](const auto& x) { return x.has_vacated; }))
    return false;
  // Each new owner has the writes that W owners had before the change began. Later, a client may still read fewer
  // than R of the former owners, which get no more writes.
  auto all_have_it = !k.changed_owners(earlier.invoked, earlier.completed);
  // With local quorums, a change can end without half of the owners, which a read by numbers may then be alone with.
  auto is_by_number = later.request.read.level == protocol::quorum_level::kind::number;
  auto asked_min = b->zones.local_r && is_by_number ? b->n / 2 + 1 : later.is_read() ? b->r : b->w;
  return left_by_earlier >= b->w && (all_have_it || asked_by_later >= asked_min) &&
         may_have_lost(e, k, earlier, later.completed).tails == 0;
}

// -- What faults excuse -----------------------------------------------------------------------------------------------

losses may_have_lost(const evidence& e, const key_model& k, const operation& write, sim_time until) {
  using std::chrono::milliseconds;
  const auto& bucket = e.bucket(k.bucket);
  std::set<size_t> disks, tails;
  for (const auto& loss : e.faults.losses) {
    auto owner = k.was_held_by(loss.node, write.invoked, until);
    if (loss.at < write.invoked || loss.at > until || (!owner && !bucket.sloppy))
      continue;
    if (loss.whole_disk) {
      disks.insert(loss.node);
      continue;
    }
    if (bucket.durability == durability::fsync && !write.is_read()) // Reads come before the fsync.
      continue;
    // An acknowledged write is on disk one interval later. A stopped process and a slow disk take longer.
    auto safe = write.completed + e.cluster.durability_interval + milliseconds{500};
    safe += e.faults.paused(loss.node, write.invoked, loss.at);
    for (const auto& slow : e.faults.slow_disks)
      if (slow.node == loss.node && slow.from <= safe && slow.to >= write.invoked)
        safe = std::max(safe, std::min(slow.to, loss.at) + std::chrono::seconds{5});
    if (loss.tail_from <= safe)
      tails.insert(loss.node);
  }
  losses result;
  for (auto node : disks)
    tails.erase(node);
  result.disks = disks.size();
  result.tails = tails.size();
  return result;
}

uint32_t losses::left_of(uint32_t written, uint32_t w) const {
  // Who comes back with an empty disk learns from so many others, before it is read, that it meets one of those who
  // are left.
  if (tails == 0 && written > disks && written >= w && w > 1)
    return written;
  return written - static_cast<uint32_t>(std::min<size_t>(written, all()));
}

bool must_see(const evidence& e, const key_model& k, const operation& write, const operation& read) {
  if (write.completed >= read.invoked)
    return false;
  const auto& bucket = e.bucket(k.bucket);
  auto in_the_end = read.must_succeed;
  auto counts = !bucket.sloppy || in_the_end; // Whoever acknowledged and answered, not owners alone.
  auto numbers = k.numbers(bucket, write.invoked, read.completed);
  if (meet_in_zone(e, k, {write, false}, {read, true})) {
    auto w = numbers && numbers->zones.local_w ? numbers->w : 1;
    if (may_have_lost(e, k, write, read.completed).left_of(w, w) == w)
      return true;
  }
  if (!numbers) { // By the numbers of whatever time: each read meets each write, as long as nothing else is asked for.
    auto by_default = write.request.write.level == protocol::quorum_level::kind::bucket_default &&
                      read.request.read.is_default() && !may_read_with_w(read.request);
    return (in_the_end || (counts && by_default && defaults_meet(e, k, write, read))) &&
           may_have_lost(e, k, write, read.completed).all() == 0;
  }
  auto n = numbers->n;
  auto written = write.request.write_owners.resolve(n, 0).value_or(0);
  auto asked = read.request.read_owners.resolve(n, 0).value_or(0);
  if (counts) {
    written = std::max(written, least_owners(write.request.write, n, numbers->w));
    asked = std::max(asked, least_owners_read(read.request, n, numbers->r));
  }
  return may_have_lost(e, k, write, read.completed).left_of(written, numbers->w) + asked > n &&
         carried_over(e, k, write, read, written, asked);
}

} // namespace crema::simulation
