#include "protocol/modes/strong/blocking/awaited_notes.hpp"

#include "protocol/modes/strong/leases.hpp"

#include <cassert>

namespace crema::protocol::strong {

uint64_t awaited_notes::open(vnode_id where) {
  open_.insert(next_);
  by_partition_[where].insert(next_);
  return next_++;
}

void awaited_notes::close(vnode_id where, uint64_t number, lease_instant now) {
  open_.erase(number);
  auto numbers = by_partition_.find(where);
  assert(numbers != by_partition_.end() && numbers->second.contains(number));
  numbers->second.erase(number);
  if (numbers->second.empty())
    by_partition_.erase(numbers);
  last_closed_ = now;
}

bool awaited_notes::is_busy(lease_instant now) const {
  return !open_.empty() || hold_.use_count() > 1 || (last_closed_ && now < *last_closed_ + quiet_after);
}

awaited_note awaited_notes::note(bool is_drained, lease_instant now) const {
  return {client_, settled_below(), stops_since_.has_value(),
          (is_drained && is_busy(now)) || settled_below() < opened_before_stop_};
}

bool awaited_notes::prepare_removal(bool leaves, lease_instant now) {
  leaves_since_ = leaves ? std::optional{leaves_since_.value_or(now)} : std::nullopt;
  auto has_popped = next_ != first_awaited_number;
  takes_pops_ = !leaves || (has_popped && now < *leaves_since_ + clients_gone_after);
  return !takes_pops_ && !is_busy(now);
}

bool awaited_notes::hear(node_id peer, const awaited_note& note, lease_instant now) {
  auto begins_to_stop = note.stops && !stops(peer);
  if (begins_to_stop)
    opened_before_stop_ = next_;
  peers_[peer] = {note, now};
  return begins_to_stop;
}

std::vector<node_id> awaited_notes::still_stopping(lease_instant now) const {
  std::vector<node_id> all;
  for (const auto& [peer, heard] : peers_)
    if (heard.note.stops && now < heard.at + lease_times::by_any_clock(lease_times::lease_max))
      all.push_back(peer);
  return all;
}

void awaited_notes::lose(node_id peer) {
  answer_holds_.erase(peer);
  if (auto found = peers_.find(peer); found != peers_.end())
    found->second.note.needs_peers = false;
}

bool awaited_notes::is_settled(uint64_t client, uint64_t number, lease_instant known_since) const {
  if (awaiting_node(client) == awaiting_node(client_))
    return client != client_ || !open_.contains(number);
  auto found = peers_.find(awaiting_node(client));
  if (found == peers_.end())
    return false;
  const auto& [note, heard] = found->second;
  return note.client == client ? number < note.settled_below : heard > known_since;
}

bool awaited_notes::has_older_peer() const {
  return any_of(peers_, [](const auto& x) { return x.second.note.client == 0; });
}

bool awaited_notes::is_needed_by_peer() const {
  return any_of(peers_, [](const auto& x) { return x.second.note.needs_peers; }) ||
         any_of(answer_holds_, [](const auto& x) { return x.second.use_count() > 1; });
}

} // namespace crema::protocol::strong
