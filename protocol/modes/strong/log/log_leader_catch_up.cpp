// The part of a log_leader that sends the pages of catch-ups and takes their confirmations.
#include "protocol/modes/strong/log/log_leader.hpp"

#include "protocol/planted.hpp"

#include <algorithm>
#include <cassert>
#include <utility>

namespace crema::protocol::strong {

/// Commits wait for an owner that counts, so it needs no turn. It gets the rest of the log in one page, because it may
/// be the next primary.
void log_leader::on_place(node_id from, follower& x, log_message place, lease_instant now, const send_fn& send) {
  x.heard = now;
  x.left_behind = false;
  x.awaits_copy = false;
  auto may_copy = std::exchange(x.may_copy, false) || x.drops_copy || (!place.at && place.range) ||
                  !copy_.stored_counts() || planted(bug::short_copy_accepted);
  if (std::exchange(x.drops_copy, false) || !place.at || !copy_.runs().contains(*place.at) ||
      (!place.lost.empty() && roles_.in_sync.contains(from))) {
    x.broken = roles_.in_sync.contains(from); // It holds what may be the only copy: nothing here may replace it.
    x.awaits_copy = !x.broken && !may_copy;
    x.left_behind = x.awaits_copy;
    if (x.awaits_copy)
      x.heard.reset(); // It has no use for the log yet.
    if (x.broken || x.awaits_copy) {
      x.asked = now;
      return;
    }
    place.at.reset();
  }
  place.takes_numbered_pages = place.takes_numbered_pages && !x.counts;
  x.pages = std::make_unique<catch_up>(catch_up_reader{copy_, store_, limits_, is_settled_, place},
                                       place.takes_numbered_pages);
  x.has = x.pages->reader.sent();
  x.what = follower::stage::copying;
  x.asked.reset();
  if (x.counts && !x.pages->reader.has_ranges_left() && !restart_if_trimmed(from, x, now, send))
    post(from, x, x.pages->reader.read_log(SIZE_MAX), now, send);
}

bool log_leader::withholds_copies() const {
  return any_of(followers_, [](const auto& x) { return x.second.awaits_copy; });
}

bool log_leader::withholds_copy_from(node_id node) const {
  auto x = followers_.find(node);
  return x != followers_.end() && x->second.awaits_copy;
}

void log_leader::allow_copies(lease_instant now, const send_fn& send) {
  for (auto& [node, x] : followers_)
    if (std::exchange(x.awaits_copy, false)) {
      x.may_copy = true;
      lead(node, x, now, send);
    }
}

bool log_leader::restart_if_trimmed(node_id to, follower& x, lease_instant now, const send_fn& send) {
  auto has_gap = x.pages->reader.sent() < copy_.trimmed() && !planted(bug::log_gap_accepted);
  if (has_gap)
    lead(to, x, now, send);
  return has_gap;
}

bool log_leader::follower::wants_page() const {
  return what == stage::copying && !pages->rests && (pages->is_numbered || pages->in_flight.empty());
}

void log_leader::ask_for_turns(catch_up_turns& turns, vnode_id partition) const {
  for (const auto& [node, x] : followers_)
    if (x.wants_page())
      turns.add(node, partition, x.pages->reader.has_ranges_left());
}

/// Beyond the rate, pages carry as much as clients write meanwhile, which an in-sync owner is sent too. So the owner
/// gains on the writers, even if they add keys ahead of a full copy, unless the link is full.
size_t log_leader::send_page(node_id to, copy_window& window, lease_instant now, const send_fn& send) {
  constexpr size_t pages_per_window = 8, header_bytes = 32, slowest_bytes_per_ms = 256;
  auto found = followers_.find(to);
  if (found == followers_.end() || !found->second.wants_page() || restart_if_trimmed(to, found->second, now, send))
    return 0;
  auto& x = found->second;
  auto& pages = *x.pages;
  auto& reader = pages.reader;
  auto share = std::min(limits_.page_bytes, pages.is_numbered ? window.size() / pages_per_window : SIZE_MAX);
  auto is_log = reader.log_is_next();
  // The window to a node nearby may be small only because that node is busy. A page then outgrows the writes by itself.
  if (pages.is_numbered ? window.round_trip() < std::chrono::milliseconds{25} : is_log)
    share = std::min(share + pages.written_bytes, limits_.page_bytes_max);
  auto is_paced = !is_log || !reader.has_only_new_entries_left();
  auto page = lacks_room(to, x, now) ? next_removals(to, x, now, send)
              : is_log               ? reader.read_log(x.counts ? SIZE_MAX : share)
                                     : reader.read_range(share);
  if (!page)
    return 0;
  if (auto counts = copy_.stored_counts())
    attach_counts(page->message, *counts);
  auto bytes = page->bytes;
  auto unpaced = std::min(pages.unpaced_bytes, bytes);
  pages.written_bytes -= std::min(pages.written_bytes, pages.is_numbered ? bytes : SIZE_MAX);
  pages.unpaced_bytes -= unpaced;
  pages.travel_time = std::max<std::chrono::nanoseconds>(pages.travel_time,
                                                         std::chrono::milliseconds{page->bytes / slowest_bytes_per_ms});
  pages.in_flight.emplace_back(window, header_bytes + bytes, now.time_since_epoch());
  post(to, x, std::move(*page), now, send);
  return is_paced ? bytes - unpaced : 0;
}

void log_leader::post(node_id to, follower& x, catch_up_reader::page page, lease_instant now, const send_fn& send) {
  assert(x.what == follower::stage::copying && x.pages);
  page.message.round = x.round;
  page.message.page = x.pages->is_numbered ? ++x.pages->last_number : 0;
  x.asked = x.asked.value_or(now);
  if (page.is_last)
    x.what = follower::stage::streaming;
  send(to, page.message);
}

/// One answer confirms all pages up to its number.
bool log_leader::take_confirmation(follower& x, uint64_t page, position at, lease_instant now) {
  auto& in_flight = x.pages->in_flight;
  auto unconfirmed = x.pages->last_number - std::min(page, x.pages->last_number);
  for (; in_flight.size() > unconfirmed; in_flight.pop_front()) {
    in_flight.front().confirm(now.time_since_epoch());
    x.has = at;
    x.asked = unconfirmed > 0 ? std::optional{now} : std::nullopt;
  }
  if (unconfirmed == 0 && x.what == follower::stage::streaming)
    x.pages.reset();
  return !x.pages;
}

/// An exhausted owner that the partition tolerates still catches up if it has missed little but removals.
bool log_leader::lacks_room(node_id node, const follower& x, lease_instant now) const {
  auto full = full_disks(now);
  return !x.counts &&
         (full.is_left_out(node) || (full.level_of(node) == disk_level::exhausted && !x.pages->reader.needs_little()));
}

/// An owner whose disk is full is sent only the removals that it has missed, because they may be what gives it room.
std::optional<catch_up_reader::page> log_leader::next_removals(node_id to, follower& x, lease_instant now,
                                                               const send_fn& send) {
  auto written = std::exchange(x.pages->written_bytes, 0);
  x.pages->unpaced_bytes = 0;
  auto page = x.pages->reader.read_removals(std::min(limits_.page_bytes + 2 * written, limits_.page_bytes_max));
  if (!page) { // A full copy begins by dropping all that the owner has.
    x.drops_copy = true;
    lead(to, x, now, send);
    return std::nullopt;
  }
  x.heard.reset(); // The log is kept for it no longer than for an absent owner.
  x.pages->rests = page->message.states.empty() && !page->message.at;
  return x.pages->rests ? std::nullopt : std::move(page);
}

} // namespace crema::protocol::strong
