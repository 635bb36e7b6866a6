#include "protocol/modes/strong/log/log_search.hpp"

#include <tuple>

namespace crema::protocol::strong {

namespace {

/// Whole copies before others, and then by what the log has: primaries later and later, and of each a part from its
/// first entry.
auto length(const log_message& told) {
  return std::tuple{told.at.has_value(), !told.range, told.at.value_or(position{})};
}

} // namespace

void log_search::on_time(lease_instant now, const send_fn& send) {
  if (asked_ && now < *asked_ + log_leader::ask_again())
    return;
  asked_ = now;
  log_message ask;
  ask.what = log_message::kind::ask;
  ask.round = roles_.since;
  for (auto node : holders_)
    if (node != roles_.primary && !told_.contains(node))
      send(node, ask);
}

void log_search::on_told(node_id from, const log_message& m) {
  if (m.round == roles_.since)
    told_[from] = m;
}

std::optional<partition_roles> log_search::proposed_roles(const log_message& own) const {
  auto next = roles_;
  auto longest = length(own);
  for (auto node : holders_) {
    if (node == roles_.primary)
      continue;
    auto told = told_.find(node);
    if (told == told_.end())
      return std::nullopt;
    if (length(told->second) > longest) {
      longest = length(told->second);
      next.primary = node;
    }
  }
  next.term = 0;
  next.in_sync = {next.primary};
  next.deposed.erase(next.primary);
  return next;
}

} // namespace crema::protocol::strong
