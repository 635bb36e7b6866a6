#include "protocol/modes/strong/primary/change_reports.hpp"

#include "base/pause_point.hpp"
#include "protocol/modes/strong/log/flush_entries.hpp"
#include "protocol/modes/strong/primary/internal_commands.hpp"

#include <algorithm>
#include <utility>

namespace crema::protocol::strong {

namespace {

bool is_flush(const arguments& args) {
  const auto* row = internal::find(args.front());
  return row != nullptr ? row->has(internal::flushes)
                        : iequals(args.front(), "flushdb") || iequals(args.front(), "flushall");
}

} // namespace

/// As in Redis, clients hear of the keys in the order in which the request names them.
key_change change_of(const request& x, const key_changes& changes, work_meter& meter) {
  std::set<std::string_view> left;
  for (const auto& change : changes) {
    meter.charge_items();
    left.insert(left.end(), change.first);
  }
  std::vector<std::string> keys;
  for (const auto& args : x.commands)
    for (size_t i = 1; i < args.size() && left.size() > 1; ++i) {
      meter.charge_items();
      if (left.erase(args[i]) > 0)
        keys.push_back(args[i]);
    }
  keys.insert(keys.end(), left.begin(), left.end());
  return {0, x.tracking_client, false, std::move(keys)};
}

/// A client that has just begun to track may still read the values from before the uncommitted changes.
bool change_reports::is_wanted() {
  auto wanted = replica_.settings.wants_changes && replica_.settings.wants_changes();
  if (std::exchange(was_wanted_, wanted) == wanted)
    return wanted;
  changes_.clear();
  if (auto open = wanted ? unreported() : std::nullopt)
    changes_.add(open_.newest(), std::move(*open));
  return wanted;
}

bool change_reports::note_change(bool is_logged) {
  auto wanted = is_wanted();
  if (is_logged)
    last_change_ = open_.at();
  return wanted;
}

void change_reports::on_request(const request& x, const key_changes& changes) {
  if (!note_change(!changes.empty()))
    return;
  auto flushes = any_of(x.commands, is_flush);
  work_meter unpaused;
  auto& meter = pause_scope::current != nullptr ? *pause_scope::current : unpaused;
  if (!changes.empty())
    changes_.add(open_.at(), flushes ? key_change::of_everything() : change_of(x, changes, meter));
  else if (flushes && (replica_.settings.is_whole_bucket() || replica_.settings.partition == 0)) // Once per bucket.
    changes_.add(open_.newest(), key_change::of_everything());
}

void change_reports::on_expired(const std::string& key) {
  if (note_change())
    changes_.add(open_.at(), key_change{0, 0, false, {key}});
}

void change_reports::on_flush() {
  if (note_change())
    changes_.add(open_.at(), key_change::of_everything());
}

void change_reports::on_attempt(key_change change, bool is_logged) {
  if (!note_change(is_logged))
    return;
  last_attempt_ = std::max(last_attempt_, is_logged ? open_.at() : open_.newest());
  changes_.add(last_attempt_, std::move(change));
}

std::optional<key_change> change_reports::unreported() const {
  if (std::max(last_change_, last_attempt_) <= reported_)
    return std::nullopt;
  if (open_.is_flushing() || reported_ < last_attempt_)
    return key_change::of_everything();
  const auto& copy = replica_.copy;
  key_change open;
  auto reached = reported_;
  if (copy.trimmed() <= reported_ && reported_ < copy.last())
    copy.scan_log(reported_, [&](position at, std::string_view bytes) {
      auto record = decode_log_record(bytes);
      if (!record || is_purge(bytes))
        return false;
      for (auto& key : record->keys)
        if (!is_page_name(key))
          open.keys.push_back(std::move(key));
      reached = at;
      return true;
    });
  if (reached < copy.last()) // An entry is a purge, or the store has not written the last one yet.
    return key_change::of_everything();
  for (const auto& change : open_.keys())
    open.keys.push_back(change.first);
  return open.keys.empty() ? std::nullopt : std::optional{std::move(open)};
}

std::vector<key_change> change_reports::take(position committed) {
  is_wanted();
  reported_ = std::max(reported_, committed);
  std::vector<key_change> all;
  changes_.take(committed, all);
  return all;
}

} // namespace crema::protocol::strong
