#include "protocol/modes/strong/checks/primary_checks.hpp"

#include <algorithm>
#include <utility>

namespace crema::protocol::strong {

namespace {

/// The position of a scrub that waits for an audit. No record has this name.
constexpr std::string_view audit_cursor = "\xff\xfe\xc0page\xf5?";
constexpr tunable_time scrub_wait_max{std::chrono::seconds{2}, 100, 1000};

std::string counts_in_words(const partition_counts& x) {
  return std::to_string(x.keys) + " keys and " + std::to_string(x.bytes) + " bytes";
}

} // namespace

primary_checks::primary_checks(replica_parts& replica, primary& leading, bool is_endorsed)
    : replica_(replica), primary_(leading), is_endorsed_(is_endorsed), wanted_(is_endorsed ? scope::own : scope::none) {
  replica.has_unlogged_repair |= is_endorsed; // The damaged primary may have failed to log it.
}

/// Nothing: the store, the log and the backups are not at one position now.
std::optional<std::set<node_id>> primary_checks::level_backups() const {
  auto may_ask = primary_.serves() && !primary_.has_unsent_entry() && !replica_.copy.has_flush_mark() &&
                 corrected_at_ <= replica_.copy.last();
  return may_ask ? primary_.leader().up_to_date() : std::nullopt;
}

void primary_checks::compare(const std::string& after, lease_instant now, const send_fn& send,
                             const compared_fn& done) {
  auto others = level_backups();
  if (!others || scrub_) {
    comparison found;
    found.busy = true;
    return done(found);
  }
  scrub_ = done;
  if (after.empty())
    fewest_compared_ = SIZE_MAX;
  scrub_until_ = now + scrub_wait_max();
  if (after != audit_cursor)
    comparison_ =
        std::make_unique<replica_comparison>(replica_.self, replica_.copy, std::move(*others),
                                             primary_.leader().owners(), after, replica_.next_check(now), now, send);
  else if (found_.last)
    answer_scrub();
  else if (wanted_ == scope::none) // An earlier term began the audit.
    wanted_ = scope::all;
  advance(now, send);
}

void primary_checks::on_answer(node_id from, const log_message& m, lease_instant now, const send_fn& send) {
  if (comparison_)
    comparison_->on_answer(from, m);
  if (audit_)
    audit_->on_answer(from, m, now);
  advance(now, send);
}

void primary_checks::advance(lease_instant now, const send_fn& send) {
  if (comparison_ && (comparison_->is_complete() || comparison_->is_overdue(now)))
    end_comparison(now);
  if (primary_.take_short_snapshot()) {
    replica_.tally.damage = "a backup has found fewer keys than the log counts";
    wanted_ = std::max(wanted_, scope::own);
  }
  if (!allows_copies_ && primary_.leader().withholds_copies())
    wanted_ = std::max(wanted_, scope::own);
  if (audit_ && audit_->has_failed(now)) {
    interrupt();
    retries_at_ = now + log_leader::ask_again();
  }
  for (auto next : {scope::own, scope::all}) // A small partition passes through both at once.
    if (!audit_ && wanted_ == next && (now >= retries_at_ || (scrub_ && !comparison_)))
      begin_audit(now, send);
  if (audit_)
    audit_->ask(now, send);
  if (audit_ && audit_->is_complete())
    end_full_audit(now, send);
  primary_.log_repair();
  if (std::exchange(allows_copies_, false))
    primary_.leader().allow_copies(now, send);
  for (auto node : successors_)
    send(node, replica_audit::endorsement());
  if (scrub_ && !comparison_ && now >= scrub_until_) {
    found_.to = audit_cursor;
    found_.busy = !audit_;
    answer_scrub();
  }
}

/// An audit covers the whole partition, so the scrub needs no further ranges after it.
void primary_checks::end_comparison(lease_instant now) {
  auto ended = std::move(comparison_);
  found_ = ended->result();
  if (!found_.busy)
    fewest_compared_ = std::min(fewest_compared_, ended->digests().size());
  if (found_.busy || (!found_.last && !ended->differs()))
    return answer_scrub();
  found_.last = false;
  scrub_until_ = now + scrub_wait_max();
  wanted_ = std::max(wanted_, scope::own);
  if (ended->differs() || fewest_compared_ == ended->digests().size())
    range_digests_ = ended->digests();
  if (ended->differs() && std::exchange(wanted_, scope::all) != scope::all)
    audit_.reset();
}

void primary_checks::begin_audit(lease_instant now, const send_fn& send) {
  if (wanted_ == scope::own && !replica_.copy.counts())
    return conclude(true);
  auto others = level_backups();
  // The only sound replica may be the one that is missing.
  if (!others || (wanted_ == scope::all && others->size() + 1 < replica_.place.roles.in_sync.size()))
    return;
  if (wanted_ == scope::own)
    others->clear();
  audit_ = std::make_unique<replica_audit>(replica_, *others, replica_.next_check(now), now);
  audit_began_ = now;
  audit_->ask(now, send);
  do_chores();
}

void primary_checks::do_chores() {
  if (!has_chores())
    return;
  audit_->step();
  if (wanted_ == scope::own && audit_->is_complete())
    end_own_audit();
}

void primary_checks::end_own_audit() {
  if (audit_->logged() == audit_->own().counts())
    return conclude(true);
  audit_.reset();
  wanted_ = scope::all;
}

void primary_checks::end_full_audit(lease_instant now, const send_fn& send) {
  constexpr std::chrono::seconds rest_min{10};
  constexpr int rest_per_work = 10;
  auto contents = audit_->contents();
  auto has_older = any_of(contents, [](const auto& x) { return !x.second.digest; });
  if (has_older && range_digests_.size() == contents.size())
    for (const auto& [node, digest] : range_digests_)
      contents[node].digest = digest;
  auto logged = audit_->logged();
  auto own = audit_->own().counts();
  auto verdict = judge_replicas(contents, logged);
  log_message damaged;
  damaged.what = log_message::kind::damaged;
  for (auto node : verdict.damaged)
    if (node != replica_.self)
      send(node, damaged);
  found_.wrong = verdict.damaged;
  found_.undecided = verdict.sound.size() + verdict.damaged.size() < contents.size();
  auto is_short = logged && own.is_short_of(*logged);
  auto finding =
      "this replica holds " + counts_in_words(own) + (logged ? ", and its log counts " + counts_in_words(*logged) : "");
  if (verdict.damaged.contains(replica_.self)) {
    replica_.is_damaged = replica_.has_unlogged_repair = true;
    successors_ = verdict.sound;
    replica_.tally.damage = finding + "; it differs from a sound replica, hands over, and takes a new copy";
  } else if (logged && !(own == *logged)) {
    auto has_witness = verdict.sound.size() > 1;
    auto is_confirmed =
        is_endorsed_ || ((has_witness || replica_.settings.is_salvaged) && are_all_heard(verdict.sound));
    if (is_confirmed && verdict.sound.contains(replica_.self)) {
      correct_counts(*logged);
      replica_.has_unlogged_repair = true;
      is_short = false;
      replica_.tally.damage =
          finding + (is_endorsed_ || has_witness ? "; the other replicas confirm its data" : "; its data is salvaged") +
          ", so the counts are corrected";
    } else {
      found_.undecided = true;
      replica_.tally.damage = finding + "; too few replicas can be compared to tell which is right" +
                              (is_short ? ", so no copy is made of it unless its data is salvaged" : "");
    }
  }
  if (verdict.damaged.empty() ? is_short : replica_.is_damaged)
    retries_at_ = now + std::max<std::chrono::nanoseconds>(rest_min, rest_per_work * (now - audit_began_));
  conclude(!is_short);
}

/// An owner that is away may have the records that all others lack.
bool primary_checks::are_all_heard(const std::set<node_id>& voters) const {
  const auto& owners = replica_.place.owners;
  return all_of(owners,
                [&](node_id node) { return voters.contains(node) || primary_.leader().withholds_copy_from(node); });
}

void primary_checks::correct_counts(const partition_counts& logged) {
  if (primary_.open().is_flushing() || audit_->at() < replica_.copy.last_purge()) // A flush resets the counts.
    return;
  auto error = audit_->own().counts();
  primary_.correct_counts(error -= logged);
  corrected_at_ = primary_.open().at();
}

void primary_checks::conclude(bool is_sound) {
  audit_.reset();
  range_digests_.clear();
  wanted_ = scope::none;
  is_endorsed_ = false;
  allows_copies_ = is_sound && !replica_.is_damaged;
  found_.last = true;
  if (scrub_ && !comparison_)
    answer_scrub();
}

void primary_checks::answer_scrub() { std::exchange(scrub_, nullptr)(std::exchange(found_, {})); }

void primary_checks::interrupt() {
  audit_.reset();
  comparison_.reset();
  range_digests_.clear();
  retries_at_ = {};
  if (!scrub_)
    return;
  found_.busy = true;
  answer_scrub();
}

std::optional<node_id> primary_checks::successor() const {
  for (auto node : successors_)
    if (replica_.place.roles.in_sync.contains(node))
      return node;
  return std::nullopt;
}

} // namespace crema::protocol::strong
