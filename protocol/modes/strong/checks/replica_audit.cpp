#include "protocol/modes/strong/checks/replica_audit.hpp"

#include <cassert>

namespace crema::protocol::strong {

namespace {
constexpr tunable<size_t> audited_records_max{500, 1, 8};
constexpr tunable_time audit_silence_max{std::chrono::seconds{5}, 1000, 2000};
} // namespace

replica_audit::replica_audit(replica_parts& replica, const std::set<node_id>& others, uint64_t round, lease_instant now)
    : self_(replica.self), round_(round), at_(replica.copy.last()), logged_(replica.copy.stored_counts()),
      own_(replica.store), asks_at_(now) {
  for (auto node : others)
    awaited_[node] = now;
}

void replica_audit::step() { own_.step(audited_records_max()); }

void replica_audit::ask(lease_instant now, const log_leader::send_fn& send) {
  if (now < asks_at_)
    return;
  asks_at_ = now + log_leader::ask_again();
  log_message m;
  m.what = log_message::kind::compare;
  m.round = round_;
  m.until = at_;
  for (const auto& backup : awaited_)
    send(backup.first, m);
}

void replica_audit::on_answer(node_id from, const log_message& m, lease_instant now) {
  if (m.round != round_ || !awaited_.contains(from))
    return;
  awaited_[from] = now;
  if (auto counts = attached_counts(m); counts && m.at == at_)
    answers_[from] = {counts, m.digest};
  else if (!m.keys.empty())
    is_refused_ = true;
  else if (!m.at)
    answers_[from] = {};
  if (answers_.contains(from))
    awaited_.erase(from);
}

bool replica_audit::has_failed(lease_instant now) const {
  return is_refused_ || any_of(awaited_, [now](const auto& x) { return now > x.second + audit_silence_max(); });
}

std::map<node_id, replica_content> replica_audit::contents() const {
  assert(is_complete());
  auto all = answers_;
  all[self_] = {own_.counts(), own_.digest()};
  return all;
}

log_message replica_audit::endorsement() {
  log_message m;
  m.what = log_message::kind::compare;
  m.keys.emplace_back();
  return m;
}

log_message backup_audit::answer(replica_parts& replica, const log_message& question) {
  log_message m;
  m.what = log_message::kind::compared;
  m.round = question.round;
  auto is_known = own_ && round_ == question.round && at_ == question.until;
  if (!replica.copy.whole() || (!is_known && replica.copy.last() != question.until)) {
    m.keys.emplace_back();
    return m;
  }
  if (!is_known) {
    round_ = question.round;
    at_ = question.until;
    own_ = std::make_unique<recount>(replica.store);
  }
  step();
  m.at = at_;
  if (own_->is_done()) {
    attach_counts(m, own_->counts());
    m.digest = own_->digest();
  }
  return m;
}

void backup_audit::step() {
  if (own_)
    own_->step(audited_records_max());
}

} // namespace crema::protocol::strong
