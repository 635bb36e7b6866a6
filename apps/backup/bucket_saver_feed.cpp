// How a leaderless bucket with a change feed is saved.
#include "apps/backup/bucket_saver.hpp"
#include "apps/transfer/cluster_reach.hpp"
#include "apps/transfer/feed_client.hpp"
#include "apps/transfer/import_marker.hpp"
#include "apps/transfer/staged_collection.hpp"
#include "protocol/changes/feed_page.hpp"
#include "protocol/modes/strong/records.hpp"

#include <algorithm>
#include <map>
#include <ranges>
#include <thread>
#include <utility>

namespace crema::cli {

namespace {

using protocol::change;
using protocol::strong::is_page_name;

constexpr const char* unknown_version = "changed"; // No key has it, so a later comparison reads the key again.

/// Reads the present state of the named members, and of one more if none of them exists. The key may have another type
/// by now, or be gone.
result<member_patch> read_members(bucket_scan& scan, const std::string& key, const std::set<std::string>& names) {
  constexpr size_t names_per_request = 200;
  CREMA_TRY(auto head, scan.read(key, {command_words{"TYPE", key}, command_words{"PEXPIRETIME", key}}));
  CREMA_CHECK(check_transaction(head));
  if (head[1].integer == -2)
    return fail("the key is gone");
  member_patch patch{head[0].text, static_cast<uint64_t>(std::max<int64_t>(head[1].integer, 0))};
  for (auto some : names | std::views::chunk(names_per_request)) {
    command_words words{patch.type == "hash" ? "HMGET" : patch.type == "zset" ? "ZMSCORE" : "SMISMEMBER", key};
    words.append_range(some);
    CREMA_TRY(auto replies, scan.read(key, {words}));
    auto& states = replies.front().elements;
    if (states.size() + 2 != words.size())
      return fail(replies.front().text);
    for (size_t i = 0; i < states.size(); ++i) {
      auto exists = patch.type == "set" ? states[i].integer != 0 : states[i].what != resp_reply::kind::nil;
      patch.members[words[i + 2]] =
          !exists ? std::nullopt : std::optional{patch.type == "set" ? "" : std::move(states[i].text)};
    }
  }
  if (none_of(patch.members, [](const auto& x) { return x.second.has_value(); })) {
    CREMA_TRY(auto page, scan.read(key, {command_words{patch.type.substr(0, 1) + "scan", key, "0", "COUNT", "1"}}));
    const auto& fields = page.front().elements;
    if (fields.size() != 2 || fields[1].elements.size() < (patch.type == "set" ? 1U : 2U))
      return fail("no member was found");
    patch.members[fields[1].elements[0].text] = patch.type == "set" ? "" : fields[1].elements[1].text;
  }
  return patch;
}

} // namespace

bool bucket_saver::tells_of_repair(const failure& x) {
  return x.text.contains(protocol::in_words(protocol::feed_loss::repaired));
}

void bucket_saver::write_change(change&& x, std::string version) {
  auto is_gone = x.what == change::kind::gone;
  if (x.key == importer::marker_key)
    has_found_import_ = !is_gone;
  if (!(order_.has_pages && is_page_name(x.key)) && !(is_gone && is_staged_key(x.key)))
    ++(is_gone ? gone_ : changed_);
  saved_key line{x.key, is_gone ? "" : std::move(version), {}};
  for (auto& value : x.values)
    line.values.push_back({std::move(value.bytes), value.expires_at});
  if (x.what == change::kind::collection)
    line.part = part_of(x);
  out_.write(line); // An error is seen by goes_on().
}

bool bucket_saver::save_patch(bucket_scan& scan, const change& x) {
  if (!x.members || !out_.bases())
    return false;
  scan.read_from(x.key, x.owner);
  auto patch = read_members(scan, x.key, *x.members); // The read of the whole key reports a failure that lasts.
  if (!patch || !out_.bases()->has(x.key, patch->type))
    return false;
  do // An error is seen by goes_on().
    out_.write({.key = x.key, .version = unknown_version, .values = {}, .patch = patch->take_some()});
  while (!patch->members.empty());
  ++changed_;
  return true;
}

/// The changes are sorted in memory. If they are too many for that, a comparison of all keys costs little more.
bool bucket_saver::save_changes(bucket_scan& scan, std::string& cursor, std::set<std::string>& unread) {
  constexpr size_t held_bytes_max = size_t{256} << 20, bytes_per_change = 256;
  using clock = std::chrono::steady_clock;
  bucket_ = scan.bucket().name;
  gaps_ = &scan.gaps();
  std::map<std::pair<partition_id, std::string>, change> changes;
  size_t held_bytes = 0;
  auto progress_at = clock::now();
  for (uint64_t complete_ms = 0; feed_ms_ == 0 || complete_ms < feed_ms_;) {
    auto batch = read_feed(nodes_, cursor, {"COUNT", feed_batch_keys, "REACHABLE", "MEMBERS"});
    if (held_bytes > held_bytes_max)
      batch = crema::fail(errc::behind, "most of its keys may have changed");
    if (!batch) {
      setback_ = is_cluster_lost(batch.error())   ? setback::none
                 : tells_of_repair(batch.error()) ? setback::data_repaired
                                                  : setback::cursor_too_old;
      return fail(batch.error().text);
    }
    cursor = std::move(batch->cursor);
    feed_ms_ = feed_ms_ != 0 ? feed_ms_ : batch->now_ms;
    complete_ms = batch->complete_ms;
    unread.merge(batch->unread);
    for (auto& x : batch->changes) {
      auto [place, is_new] = changes.try_emplace({order_.partition_of(x.key), x.key});
      auto& earlier = place->second;
      held_bytes += x.bytes() + (is_new ? bytes_per_change : 0) - (x.members && earlier.members ? 0 : earlier.bytes());
      if (x.members && earlier.members)
        earlier.members->merge(*x.members);
      if (x.members && !is_new)
        x.members = std::move(earlier.members);
      earlier = std::move(x);
    }
    if (!nodes_.pace(batch->changes.size()))
      return lost_nodes();
    if (batch->state != "waiting" || complete_ms >= feed_ms_) {
      progress_at = clock::now();
    } else if (clock::now() - progress_at > nodes_.patience()) {
      setback_ = setback::cursor_too_old; // A comparison of all keys saves the partitions that can be read.
      nodes_.shorten_patience(patience_after_gap);
      return fail(batch->cause);
    } else {
      std::this_thread::sleep_for(std::chrono::milliseconds{20});
    }
  }
  for (auto& [place, x] : changes) {
    if (x.what != change::kind::large) {
      write_change(std::move(x), unknown_version);
    } else if (!save_patch(scan, x)) {
      page_ = {{x.key, unknown_version, true, true}};
      written_ = 0;
      scan.read_from(x.key, x.owner);
      auto is_read = read_changed(scan);
      setback_ = scan.has_lost_owner() ? setback::cursor_too_old : setback_;
      if (!is_read || scan.has_lost_owner())
        return fail("the owner of a large key cannot be read");
    }
    if (!goes_on() || !after_page_(1))
      return fail(out_.error());
  }
  return true;
}

} // namespace crema::cli
