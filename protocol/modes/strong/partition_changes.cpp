// The keys that the primary reports as changed, for clients that cache them (docs/internals/clients.md). A change is
// reported when it is committed, because only then does every read see it.
#include "protocol/modes/strong/partition.hpp"

#include <algorithm>
#include <utility>

namespace crema::protocol::strong {

namespace {

bool is_flush(const arguments& args) {
  return args.front() == "kv.clear" || iequals(args.front(), "flushdb") || iequals(args.front(), "flushall");
}

/// As in Redis, clients hear of the keys in the order in which the request names them.
std::vector<std::string> in_order_of(const request& x, const std::map<std::string, std::optional<entry>>& changes) {
  std::set<std::string_view> left;
  for (const auto& change : changes)
    left.insert(change.first);
  std::vector<std::string> keys;
  for (const auto& args : x.commands)
    for (size_t i = 1; i < args.size() && left.size() > 1; ++i)
      if (left.erase(args[i]) > 0)
        keys.push_back(args[i]);
  keys.insert(keys.end(), left.begin(), left.end());
  return keys;
}

} // namespace

/// A client that has just begun to track may still read the values from before the uncommitted changes.
bool partition::reports_changes() {
  auto wanted = changes_wanted_ && changes_wanted_();
  if (std::exchange(reports_changes_, wanted) == wanted)
    return wanted;
  changes_.clear();
  if (auto open = wanted ? unreported_change() : std::nullopt)
    changes_.emplace_back(collected_position(), std::move(*open));
  return wanted;
}

void partition::note_changes(const request& x, const std::map<std::string, std::optional<entry>>& changes) {
  if (!reports_changes())
    return;
  auto flushes = std::any_of(x.commands.begin(), x.commands.end(), is_flush);
  if (!changes.empty())
    changes_.emplace_back(next(), flushes ? key_change::of_everything()
                                          : key_change{0, x.tracking_client, false, in_order_of(x, changes)});
  else if (flushes && !has_) // The flush of an empty bucket is reported too, but not by each of many partitions.
    changes_.emplace_back(collected_position(), key_change::of_everything());
}

std::optional<key_change> partition::unreported_change() const {
  if (!leader_)
    return std::nullopt;
  key_change open;
  auto reached = reported_;
  if (copy_.trimmed() <= reported_ && reported_ < copy_.last())
    copy_.scan_log(reported_, [&](position at, std::string_view bytes) {
      auto record = decode_log_record(bytes);
      if (!record)
        return false;
      for (auto& key : record->keys)
        if (!is_page_name(key))
          open.keys.push_back(std::move(key));
      reached = at;
      return true;
    });
  if (reached < copy_.last()) // The store has not written the last entry yet.
    return key_change::of_everything();
  for (const auto& change : collected_)
    open.keys.push_back(change.first);
  return open.keys.empty() ? std::nullopt : std::optional{std::move(open)};
}

bool partition::take_unknown_changes() {
  return has_unknown_changes_ && leader_ && leader_->ready() && std::exchange(has_unknown_changes_, false);
}

std::vector<key_change> partition::take_changes() {
  std::vector<key_change> committed;
  if (!leader_)
    return committed;
  reports_changes();
  reported_ = std::max(reported_, leader_->committed());
  auto x = changes_.begin();
  for (; x != changes_.end() && x->first <= leader_->committed(); ++x)
    committed.push_back(std::move(x->second));
  changes_.erase(changes_.begin(), x);
  return committed;
}

} // namespace crema::protocol::strong
