// How long a partition keeps the entries of its log, and the replies in them.
//
//   trimmed ──▶ entries without replies, for an absent owner ──▶ entries with replies that may be asked for ──▶ last
//
// Invariant: a reply that is still awaited is in a committed entry that has neither been trimmed nor lost its replies.
#include "protocol/modes/strong/awaited_notes.hpp"
#include "protocol/modes/strong/partition.hpp"

namespace crema::protocol::strong {

void partition::load_replies(monotonic now) {
  leader_->omit_replies_if([this](uint64_t client, uint64_t number) {
    return is_awaited(number) && is_settled(client, number, monotonic::max());
  });
  if (!planted(bug::replies_forgotten))
    copy_.load_log([&](position at, std::string_view record) {
      if (auto x = decode_log_record(record))
        for (auto& r : x->replies)
          kept_replies_.add(std::move(r), at, now);
      kept_replies_.leave_to_log(at);
    });
}

std::string partition::kept_reply(uint64_t client, const kept_replies::kept& x) {
  auto result = x.reply;
  if (result.empty())
    store_.scan_log({{x.at.term, x.at.index, x.at.index}}, [&](position, std::string_view record) {
      for (auto& r : decode_log_record(record).value_or(log_record{}).replies)
        if (r.client == client && r.number == x.number)
          result = std::move(r.reply);
      return false;
    });
  return result;
}

bool partition::is_settled(uint64_t client, uint64_t number, monotonic known_since) const {
  return kept_replies_.is_settled(client, number) || (is_settled_ && is_settled_(client, number, known_since));
}

/// Replies that were written again stay where they are until a trim would free more than it costs to write them once
/// more.
void partition::renew_replies(monotonic now) {
  auto renewed = kept_replies_.renewed_bytes();
  if (renewed > 0 && copy_.bytes() - copy_.bare_bytes() < 2 * renewed + limits_.trim_bytes_min)
    return;
  for (const auto& [client, x] : kept_replies_.forget(now - replies_kept_)) {
    if (is_settled(client, x.number, x.since + replies_kept_ / 2) || planted(bug::awaited_reply_forgotten))
      continue;
    given_reply again{client, x.number, kept_reply(client, x)};
    if (again.reply.empty()) // An earlier primary knew that it was settled.
      continue;
    renewed_ = next();
    kept_replies_.renew(again, renewed_, now, limits_.renewed_bytes_max);
    replies_.push_back(std::move(again));
  }
}

void partition::trim(monotonic now, const send_fn& send) {
  auto committed = leader_->committed();
  kept_replies_.leave_to_log(committed);
  if (!serves() || committed < renewed_)
    return;
  auto is_worth_it = [this](position after, position upto) {
    return copy_.entries_upto(upto) >= copy_.entries_upto(after) + limits_.trim_entries_min ||
           copy_.bytes_between(after, upto) >= limits_.trim_bytes_min;
  };
  auto unasked = std::min(committed, kept_replies_.needed_after().value_or(committed));
  auto bytes_before = copy_.bytes();
  if (auto upto = std::min(unasked, leader_->needed_after(now)); is_worth_it(copy_.trimmed(), upto))
    copy_.trim(upto);
  if (is_worth_it(copy_.bare(), unasked))
    drops_replies_upto_ = unasked;
  drop_replies();
  if (copy_.bytes() + limits_.trim_bytes_min / 2 < bytes_before)
    leader_->send_trim(send);
  renew_replies(now);
}

void partition::drop_replies() {
  constexpr size_t pages_at_once = 32;
  if (copy_.whole())
    copy_.drop_replies(drops_replies_upto_, pages_at_once * limits_.page_bytes);
}

} // namespace crema::protocol::strong
