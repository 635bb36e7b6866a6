#include "protocol/link/master_choice.hpp"

#include <algorithm>
#include <utility>

namespace crema::protocol {

namespace {

node_id holder_of_ticket(uint64_t ticket) { return node_id{static_cast<uint32_t>(ticket)}; }

} // namespace

void master_choice::set_standing(node_standing standing) {
  standing_ = standing;
  update();
}

void master_choice::hear(node_id peer, const master_note& note) {
  auto [known, is_new] = peers_.try_emplace(peer);
  if (std::exchange(known->second, note) == note && !is_new)
    return;
  own_.floor = std::max(own_.floor, note.floor);
  update();
}

void master_choice::lose(node_id peer) {
  peers_.erase(peer);
  update();
}

bool master_choice::depose() {
  auto follows = [this](const auto& peer) { return peer.second.ticket > master_; };
  if (master_ == 0 || (own_.ticket <= master_ && none_of(peers_, follows)))
    return false;
  own_.floor = master_ + 1;
  update();
  return true;
}

void master_choice::give_way_to(const std::set<node_id>& preferred) {
  uint64_t next = 0;
  auto is_ahead = false;
  for (const auto& [peer, note] : peers_) {
    take_if_lower(note.ticket, next);
    is_ahead = is_ahead || (preferred.contains(peer) && note.ticket > own_.ticket);
  }
  if (!is_ahead || preferred.contains(self_) || (master_ == own_.ticket && !preferred.contains(holder_of_ticket(next))))
    return;
  own_.ticket = 0;
  update();
}

std::optional<node_id> master_choice::master() const {
  return master_ != 0 ? std::optional{holder_of_ticket(master_)} : std::nullopt;
}

bool master_choice::serves(node_id node) const {
  auto found = peers_.find(node);
  return node == self_ ? own_.ticket != 0 : found != peers_.end() && found->second.ticket != 0;
}

void master_choice::take_if_lower(uint64_t ticket, uint64_t& lowest) const {
  if (ticket != 0 && ticket >= own_.floor && (lowest == 0 || ticket < lowest))
    lowest = ticket;
}

void master_choice::update() {
  if (standing_ == node_standing::absent || standing_ == node_standing::cut_off) {
    own_.ticket = 0;
  } else if (own_.ticket == 0 || own_.ticket < own_.floor) {
    auto highest = own_.floor;
    for (const auto& [peer, note] : peers_)
      highest = std::max({highest, note.ticket, note.lowest});
    own_.ticket = ((highest >> 32) + 1) << 32 | to_index(self_);
  }
  own_.lowest = own_.ticket;
  for (const auto& [peer, note] : peers_)
    take_if_lower(note.ticket, own_.lowest);
  master_ = own_.lowest;
  for (const auto& [peer, note] : peers_) // A peer's word counts only for a node that this one does not hear.
    if (auto holder = holder_of_ticket(note.lowest); holder != self_ && !peers_.contains(holder))
      take_if_lower(note.lowest, master_);
  if (standing_ == node_standing::majority && master_ == own_.ticket)
    own_.floor = master_;
}

} // namespace crema::protocol
