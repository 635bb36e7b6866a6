#include "protocol/link/slow_peers.hpp"

#include "protocol/planted.hpp"

#include <algorithm>
#include <utility>
#include <vector>

namespace crema::protocol {

namespace {

constexpr std::chrono::seconds down_min{15};        // A lossy link misses a deadline only now and then.
constexpr std::chrono::seconds lag_report_min{5};   // A delay near the threshold must not make the report flicker.
constexpr std::chrono::seconds pause_remembered{5}; // So long, a pause of the peer explains its late heartbeats.

std::string delay_in_words(std::chrono::nanoseconds x) {
  return std::to_string(x / std::chrono::milliseconds{1}) + " ms";
}

std::string pause_in_words(const char* whose, std::chrono::nanoseconds x) {
  return std::string{whose} + " process stalls for " + delay_in_words(x) + " (lack of CPU, or pauses)";
}

} // namespace

void slow_peers::on_linked(node_id node, uint64_t incarnation) {
  auto& p = peers_[node];
  if (p.incarnation != incarnation)
    p = {};
  p.incarnation = incarnation;
}

void slow_peers::on_unlinked(node_id node) { peers_[node].heard.reset(); }

slow_peers::monotonic slow_peers::interval_of(const peer& p) const {
  return p.last.note.interval_ms != 0 ? std::chrono::milliseconds{p.last.note.interval_ms} : limits_.interval;
}

/// The end with the shorter leases sets the limit of a link.
slow_peers::monotonic slow_peers::limit_of(const peer& p) const {
  monotonic told = std::chrono::milliseconds{p.last.note.limit_ms};
  return told.count() != 0 ? std::min(told, limits_.slow) : limits_.slow;
}

bool slow_peers::is_late(const peer& p, monotonic now) const {
  constexpr std::chrono::milliseconds remembered{1750}; // A lossy link is on time now and then.
  return !p.heard || now > *p.heard + interval_of(p) + limit_of(p) ||
         (p.late_at && now < *p.late_at + interval_of(p) + remembered);
}

void slow_peers::on_awake(monotonic now, monotonic again_within) {
  auto gap = now - std::exchange(awake_at_, now).value_or(now);
  if (gap.count() > 0 && now > awake_due_ + limits_.slow / 3) {
    own_pauses_recur_ = now - gap < own_pause_ended_ + 4 * limits_.interval;
    own_pause_ = gap;
    own_pause_ended_ = now;
  }
  awake_due_ = awake_due_ > now ? std::min(awake_due_, now + again_within) : now + again_within;
}

bool slow_peers::has_just_paused(const peer& p, monotonic now) {
  return p.paused_at && now < *p.paused_at + pause_remembered;
}

void slow_peers::name_cause(peer& p, monotonic gap, monotonic sending_gap) const {
  const auto& x = p.last;
  auto has_paused = 2 * (sending_gap - interval_of(p)) > p.delay;
  p.paused_at = has_paused ? p.heard : p.paused_at;
  // A pause also holds up the heartbeats that the process had queued, which looks like a slow link.
  if (!has_paused && !x.narrow_rate && has_just_paused(p, *p.heard))
    return;
  p.is_own_pause =
      !x.narrow_rate && !has_paused && p.heard < own_pause_ended_ + pause_remembered && 2 * own_pause_ > p.delay;
  if (x.narrow_rate)
    p.cause = "the link carries only " + std::to_string(*x.narrow_rate / 1000) + " KB/s";
  else if (has_paused || p.is_own_pause)
    p.cause = has_paused ? pause_in_words("its", sending_gap) : pause_in_words("this node's", own_pause_);
  else if (2 * x.round_trip < p.delay)
    p.cause = "the link stalls for " + delay_in_words(p.delay) + " (packet loss or congestion)";
  else if (4 * gap > interval_of(p) || p.cause.empty()) // The burst after a stall says nothing new.
    p.cause = "a round trip takes " + delay_in_words(x.round_trip);
}

bool slow_peers::on_heartbeat(node_id node, const sample& x, monotonic now) {
  on_awake(now, limits_.interval);
  auto& p = peers_[node];
  // Heavy packet loss ends connections, and then few heartbeats arrive. So the time without one counts as a pause.
  if (auto outage = x.sent - p.last.sent; !p.heard && p.late_at && outage > limits_.down) {
    p.slow.add(true, outage);
    p.down_until = now + down_min;
  }
  auto delay_before = p.delay;
  auto gap = now - p.heard.value_or(now);
  auto sending_gap = p.heard ? x.sent - p.last.sent : monotonic{};
  // The round trip alone misses a link that delivers nothing for a while, in either direction.
  auto age_of = [this](const sample& s) {
    return s.round_trip + std::max(monotonic{s.note.held} - limits_.interval, monotonic{});
  };
  auto overdue = gap - interval_of(p);
  p.delay = std::max(age_of(x), overdue > interval_of(p) / 8 ? age_of(p.last) + overdue : monotonic{});
  p.stalls.add(p.delay - delay_before, now);
  p.heard = now;
  p.last = x;
  auto limit = limit_of(p);
  // A pause of the peer begins before its heartbeat is due, so it is longer than the heartbeat is overdue.
  auto pause = std::min(2 * (sending_gap - interval_of(p)), sending_gap);
  auto late = std::max(p.delay, pause) > (p.slow.persists() ? limit * 7 / 8 : limit);
  // The failover time is less than the eight round trips that the guide asks for.
  auto lags = p.delay > (remote_.contains(node) ? std::clamp(limits_.distance, limit / 3, limit) : limit / 3);
  if (late && p.lagging.persists()) // A link that was nearly full has overflowed, so this is unlikely to be a pause.
    p.slow.add(true, gap);
  p.lagging.add(lags, gap);
  p.lag = lags && !late ? p.delay : p.lag;
  p.slow.add(late || x.narrow_rate, gap);
  if (p.delay > limits_.down)
    p.down_until = now + down_min;
  if (late || x.narrow_rate) {
    p.late_at = now;
    p.stayed_late_at = p.slow.persists() ? now : p.stayed_late_at;
    p.late_delay = late ? p.delay : monotonic{};
    name_cause(p, gap, sending_gap);
  }
  if (x.leaves_verdict && (p.pace == peer_pace::quick || p.cause.empty()) && !p.slow.persists() && !p.is_own_pause &&
      !has_just_paused(p, now))
    p.cause = "the link is congested";
  auto is_new_silence = p.delay > limit * 3 / 2 && delay_before <= limit * 3 / 2;
  if (is_new_silence || (late && p.trial.lasts(now)))
    note_silence(p, p.delay, now);
  return !verdict{p.pace, peer_pace{x.note.verdict}}.is_down() &&
         (x.round_trip <= limits_.down || !majority_delay(now));
}

void slow_peers::note_silence(peer& p, monotonic length, monotonic now) {
  auto is_noted = p.silence_noted_at && now - length < *p.silence_noted_at;
  if ((is_noted && !p.trial.lasts(now)) || !majority_delay(now))
    return;
  p.silence_noted_at = now;
  p.trial.on_silence(now);
}

std::set<node_id> slow_peers::heard_voters(monotonic now) const {
  std::set<node_id> nodes;
  for (const auto& [node, p] : peers_)
    if (voters_.contains(node) && is_heard(p, now))
      nodes.insert(node);
  return nodes;
}

bool slow_peers::was_just_late(node_id node, monotonic now) const {
  const auto& p = peers_.at(node);
  return is_heard(p, now) && (p.last.leaves_verdict || (p.late_at && now < *p.late_at + limits_.silence));
}

std::set<node_id> slow_peers::late_peers(monotonic now) const {
  std::set<node_id> nodes;
  for (const auto& [node, p] : peers_)
    if (was_just_late(node, now))
      nodes.insert(node);
  return nodes;
}

std::optional<slow_peers::monotonic> slow_peers::majority_delay(monotonic now) const {
  std::vector<monotonic> delays{monotonic{}};
  for (const auto& [node, p] : peers_)
    if (voters_.contains(node) && !is_late(p, now) && !p.slow.persists())
      delays.push_back(p.delay);
  if (delays.size() <= peers_needed() || planted(bug::slow_node_kept))
    return std::nullopt;
  std::sort(delays.begin(), delays.end());
  return delays[peers_needed()];
}

/// Trouble on several links points to this node, even if a majority is on time at the moment.
slow_peers::self_doubt slow_peers::doubt(bool may_be_narrow, monotonic now) const {
  auto is_recent = [now](std::optional<monotonic> x) { return x && now < *x + std::chrono::seconds{5}; };
  size_t heard = 0, late = 0, troubled = 0, lasting = 0;
  auto is_blamed = false;
  for (const auto& [node, p] : peers_) {
    if (!p.heard)
      continue;
    auto was_late = (is_heard(p, now) && p.lagging.persists()) || is_recent(p.late_at);
    auto is_lasting = p.pace < peer_pace::slow && (p.stalls.recur(now) || is_recent(p.stayed_late_at));
    ++heard;
    late += was_late ? 1 : 0;
    troubled += was_late || is_lasting ? 1 : 0;
    lasting += is_lasting ? 1 : 0;
    is_blamed = is_blamed || (is_lasting && is_recent(p.late_at) && peer_pace{p.last.note.verdict} != peer_pace::quick);
  }
  // Among many links, a second one often jitters by chance.
  auto has_much_trouble = late > 1 || troubled > std::max<size_t>(heard / 2, 1);
  return {may_be_narrow || has_much_trouble, may_be_narrow && late > 1, is_blamed && lasting > 1};
}

void slow_peers::judge(peer& p, std::optional<monotonic> majority, bool is_steady, bool doubts_self,
                       monotonic now) const {
  constexpr std::chrono::seconds peer_first{3};
  auto persists = p.slow.persists() || p.last.leaves_verdict;
  // Among links that are all near the limit, none stands out.
  auto stands_out =
      persists && majority &&
      (p.last.leaves_verdict || (is_late(p, now) && (p.last.narrow_rate || 3 * p.late_delay >= 4 * *majority)));
  if (!p.slow.persists())
    p.stands_out_since.reset();
  else if (stands_out && !p.stands_out_since)
    p.stands_out_since = now;
  auto waits = doubts_self && (peer_pace{p.last.note.verdict} >= peer_pace::slow ||
                               now < p.stands_out_since.value_or(now) + peer_first);
  if (p.pace >= peer_pace::slow ? persists && is_steady : stands_out && !waits) {
    p.pace = p.slow.persists() && now < p.down_until ? peer_pace::down : peer_pace::slow;
    p.trial.on_slow(now);
  } else {
    p.pace = p.trial.lasts(now) ? peer_pace::probation : peer_pace::quick;
  }
}

std::map<node_id, slow_peers::verdict> slow_peers::on_tick(monotonic now, bool may_be_narrow) {
  on_awake(now, limits_.interval);
  auto majority = majority_delay(now);
  // A verdict that stands needs less, so that one late heartbeat of a third node does not end it.
  auto has_majority_without = [&](lateness peer::* kind) {
    return peers_needed() <= static_cast<size_t>(count_if(peers_, [&](const auto& x) {
             return voters_.contains(x.first) && is_heard(x.second, now) && !(x.second.*kind).persists();
           }));
  };
  auto is_steady = has_majority_without(&peer::slow), others_keep_up = has_majority_without(&peer::lagging);
  auto self = doubt(may_be_narrow, now);
  sees_lag_ = others_keep_up && any_of(peers_, [&](const auto& x) {
                return is_heard(x.second, now) && now < x.second.lag_reported_until;
              });
  std::map<node_id, verdict> verdicts;
  for (auto& [node, p] : peers_) {
    judge(p, majority, is_steady, self.defers, now);
    verdict x{p.pace};
    x.is_excused = p.heard && (!majority || self.excuses) && is_late(p, now);
    if (is_heard(p, now)) {
      x.told = std::min(peer_pace{p.last.note.verdict}, peer_pace::down);
      x.is_left_to_peer = self.defers && (p.stands_out_since || self.concedes) && p.pace < peer_pace::slow;
      x.is_excused = x.is_excused || x.told >= peer_pace::slow;
      if (p.lagging.persists() && p.delay <= limit_of(p))
        p.lag_reported_until = now + lag_report_min;
      x.lag = others_keep_up && now < p.lag_reported_until ? p.lag : monotonic{};
      x.lags_elsewhere = p.last.note.sees_lag && !sees_lag_;
      x.lasting_delay = p.slow.persists() ? p.late_delay : monotonic{};
      x.cause = p.cause;
      x.keeps_pausing = p.slow.persists() && has_just_paused(p, now) && !p.last.narrow_rate;
      auto lags_by_own_pauses =
          x.lag.count() > 0 && x.lag < 2 * own_pause_ && own_pauses_recur_ && now < own_pause_ended_ + lag_report_min;
      x.is_own_pause = (p.is_own_pause && p.slow.persists()) || lags_by_own_pauses;
      if (lags_by_own_pauses && p.pace == peer_pace::quick)
        x.cause = pause_in_words("this node's", own_pause_);
    }
    if (x.pace != peer_pace::quick || x.told != peer_pace::quick || x.is_excused || x.is_left_to_peer ||
        x.lags_elsewhere || (x.lasting_delay + x.lag).count() > 0)
      verdicts.emplace(node, std::move(x));
  }
  return verdicts;
}

} // namespace crema::protocol
