#include "protocol/modes/strong/log/log_retention.hpp"

#include "protocol/modes/strong/blocking/awaited_notes.hpp"

namespace crema::protocol::strong {

log_retention::log_retention(replica_parts& replica, log_leader& leader, open_entry& open, lease_instant now)
    : replica_(replica), leader_(leader), open_(open) {
  leader_.omit_replies_if([this](uint64_t client, uint64_t number) {
    return is_awaited(number) && is_settled(client, number, lease_instant::max());
  });
  auto& copy = replica_.copy;
  auto unasked =
      std::max(copy.bare(), copy.runs().contains(replica_.unasked_upto) ? replica_.unasked_upto : position{});
  if (!planted(bug::replies_forgotten))
    copy.load_log(replica_.settings.changes.is_on() ? unasked : copy.trimmed(),
                  [&](position at, std::string_view record) {
                    if (auto x = decode_log_record(record))
                      for (auto& r : x->replies)
                        if (!is_counts_note(r))
                          replies_.add(std::move(r), at, now);
                    replies_.leave_to_log(at);
                  });
}

void log_retention::keep(given_reply x, lease_instant now) {
  replies_.add(x, open_.at(), now);
  open_.add_reply(std::move(x));
}

std::string log_retention::text_of(uint64_t client, const kept_replies::kept& x) const {
  auto text = x.reply;
  if (text.empty())
    replica_.store.scan_log({{x.at.term, x.at.index, x.at.index}}, [&](position, std::string_view record) {
      for (auto& r : decode_log_record(record).value_or(log_record{}).replies)
        if (r.client == client && r.number == x.number)
          text = std::move(r.reply);
      return false;
    });
  return text;
}

bool log_retention::is_settled(uint64_t client, uint64_t number, lease_instant known_since) const {
  const auto& by_its_node = replica_.settings.is_settled;
  return replies_.is_settled(client, number) || (by_its_node && by_its_node(client, number, known_since));
}

bool log_retention::has_awaited_reply() const {
  return !all_of(replies_.awaited(), [this](const auto& x) {
    return is_settled(x.first.client, x.first.number, x.second.since + replica_.settings.replies_kept / 2);
  });
}

/// Replies that were written again stay where they are until a trim would free more than it costs to write them once
/// more.
void log_retention::renew_replies(lease_instant now) {
  const auto& settings = replica_.settings;
  auto renewed = replies_.renewed_bytes();
  if (renewed > 0 && replica_.copy.bytes() - replica_.copy.bare_bytes() < 2 * renewed + settings.limits.trim_bytes_min)
    return;
  for (const auto& [client, x] : replies_.forget(now - settings.replies_kept, settings.limits.renewed_bytes_max)) {
    if (is_settled(client, x.number, x.since + settings.replies_kept / 2) || planted(bug::awaited_reply_forgotten))
      continue;
    given_reply again{client, x.number, text_of(client, x)};
    if (again.reply.empty()) // An earlier primary knew that it was settled.
      continue;
    renewed_ = open_.at();
    replies_.renew(again, renewed_, now);
    open_.add_reply(std::move(again));
  }
}

/// A low disk needs the space more than the feed.
position log_retention::unfollowed() const {
  const auto& settings = replica_.settings;
  auto is_low = [&settings](node_id node) { return settings.disks->level_of(node) >= disk_level::low; };
  if (!settings.changes.is_on() || (settings.disks != nullptr && any_of(replica_.place.roles.in_sync, is_low)))
    return replica_.copy.last();
  return std::max(replica_.ends.expired(), replica_.copy.excess_over(settings.changes.bytes));
}

void log_retention::on_time(bool serves, lease_instant now, const log_leader::send_fn& send) {
  auto committed = leader_.committed();
  replies_.leave_to_log(committed);
  if (!serves || committed < renewed_)
    return;
  auto& copy = replica_.copy;
  const auto& limits = replica_.settings.limits;
  auto is_worth_it = [&](position after, position upto) {
    return copy.entries_upto(upto) >= copy.entries_upto(after) + limits.trim_entries_min ||
           copy.bytes_between(after, upto) >= limits.trim_bytes_min;
  };
  auto unasked = std::min(committed, replies_.needed_after().value_or(committed));
  auto bytes_before = copy.bytes();
  auto upto = std::min({unasked, leader_.needed_after(now, replica_.settings.changes.bytes), unfollowed()});
  if (counted_ < upto && is_worth_it(copy.trimmed(), upto))
    copy.trim(upto);
  // The term that has trimmed the last entry may have ended before it could write the counts again.
  if (copy.entries() == 0 && copy.last() != position{} && open_.counts().is_known()) {
    counted_ = open_.empty() ? open_.at() : counted_;
    open_.log_counts();
  }
  if (is_worth_it(copy.bare(), unasked))
    replica_.unasked_upto = unasked;
  replica_.drop_replies();
  if (copy.bytes() + limits.trim_bytes_min / 2 < bytes_before)
    leader_.send_trim(send);
  renew_replies(now);
}

} // namespace crema::protocol::strong
