// Catch-up: pages of what a peer lacks, and pages of what this shard lacked.
#include "actors/replica/shard.hpp"

#include "protocol/planted.hpp"

#include <fmt/format.h>

#include <algorithm>

namespace crema {

using protocol::bug;
using protocol::dot_clock;
using protocol::planted;

std::optional<shard::failure> shard::clock_of(vnode_id id, std::string& clock) {
  std::string why;
  auto* at = find(id, why);
  if (at == nullptr)
    return failure{errc::not_owner, why};
  if (!at->whole())
    return failure{errc::incomplete, fmt::format("{} is being filled", env_->name)};
  clock = at->node.clock().encode();
  return {};
}

/// A page gives each key with *all* of its dots: one that shows the effect of a dot but leaves it out would let a
/// delete be seen by some owners only, should the source be lost before the next page.
std::optional<shard::failure> shard::look_up(const held& at, const dot_clock& theirs, const std::string& only_key,
                                             protocol::missing_keys& keys) const {
  auto scanned =
      store_->scan_log(at.node.id(), keys.unread(at.node.clock(), theirs), [&](const dot& d, std::string_view key) {
        if (only_key.empty() || key == only_key)
          keys.note(d, key);
        return true;
      });
  return scanned.ok() ? std::nullopt : std::optional{failure{errc::storage_failure, scanned.error}};
}

/// What an earlier page of the same catch-up has left, or a new one.
protocol::missing_keys shard::take_ahead(vnode_id vnode, uintptr_t asker, const dot_clock& theirs) {
  protocol::missing_keys keys{env_->pages.ahead_bytes};
  auto found =
      std::find_if(ahead_.begin(), ahead_.end(), [&](const auto& a) { return a.vnode == vnode && a.asker == asker; });
  if (found == ahead_.end())
    return keys;
  if (found->keys.serves(theirs))
    keys = std::move(found->keys);
  ahead_.erase(found);
  return keys;
}

void shard::forget_ahead(vnode_id vnode) {
  ahead_.remove_if([&](const auto& a) { return a.vnode == vnode; });
}

std::optional<shard::failure> shard::expanded_state(const held& at, const std::string& key, std::string& object) const {
  if (key.empty())
    return {};
  auto stored = store_->get(at.node.id(), key);
  if (!stored.what.ok())
    return failure{errc::storage_failure, stored.what.error};
  auto expanded = at.node.expanded(stored.object ? std::string_view{*stored.object} : std::string_view{});
  if (!expanded)
    return failure{errc::storage_failure, "a stored object does not decode"};
  object = std::move(*expanded);
  return {};
}

std::optional<shard::failure> shard::make_page(const page_request& request, page_message& page, const answer_fn& answer,
                                               uintptr_t asker) {
  std::string why;
  auto* at = find(request.vnode(), why);
  if (at == nullptr)
    return failure{errc::not_owner, why};
  if (!at->whole())
    return failure{errc::incomplete, fmt::format("{} is being filled", env_->name)};
  auto theirs = dot_clock::decode(request.clock);
  if (!theirs)
    return failure{errc::invalid_context, "the clock does not decode"};
  if (!theirs->covers(at->trimmed))
    return failure{errc::behind, "the log does not reach back far enough"};
  if (!request.key.empty() && protocol::count(at->node.clock().missing_from(*theirs)) > repair_dots_max())
    return failure{errc::busy, "too far behind for the repair of one key"};
  write_now(answer);
  page.about(epoch(), request.vnode());
  auto keys = request.key.empty() ? take_ahead(at->id, asker, *theirs) : protocol::missing_keys{SIZE_MAX};
  const protocol::missing_keys::by_key::value_type* next = nullptr;
  do {
    if (auto failed = look_up(*at, *theirs, request.key, keys))
      return failed;
    size_t bytes = 0;
    for (next = keys.next(nullptr); next != nullptr && (bytes < request.bytes_max || bytes == 0);
         next = keys.next(&next->first)) {
      const auto& [key, dots] = *next;
      key_state state{key, {}, {}};
      if (auto failed = expanded_state(*at, key, state.object))
        return failed;
      // Its clock would say that the asker has no older register of it (docs/protocol.md, "Catch-up").
      if (state.object.empty() && !key.empty())
        return failure{errc::behind, "a page cannot tell of what was removed for good"};
      for (const auto& d : dots)
        if (!planted(bug::page_partial) || state.dots.empty())
          state.dots.insert(state.dots.end(), {d.replica, d.counter});
      bytes += key.size() + state.object.size() + 16 * dots.size();
      page.keys.push_back(std::move(state));
    }
  } while (page.keys.empty() && keys.is_through());
  if (page.keys.empty() && request.key.empty() && !theirs->covers(at->node.clock())) {
    env_->log->error("bucket {} partition {}: the log lacks dots that are in the clock; peers are refilled instead",
                     request.bucket, request.partition);
    return failure{errc::behind, "the log has holes"};
  }
  if (request.key.empty() && (next != nullptr || keys.left_some_out())) {
    ahead_.push_back({at->id, asker, std::move(keys), reports_});
    if (ahead_.size() > ahead_max())
      ahead_.pop_front();
  }
  ++pages_;
  return {};
}

std::optional<shard::failure> shard::apply_page(const page_message& page, page_applied& applied,
                                                const answer_fn& answer) {
  std::string why;
  auto* at = find(page.vnode(), why);
  if (at == nullptr)
    return failure{errc::not_owner, why};
  if (!at->whole())
    return failure{errc::incomplete, fmt::format("{} is being filled", env_->name)};
  bool skewed = false;
  for (const auto& k : page.keys) {
    if (k.key.size() > key_bytes_max || (k.key.empty() && !k.object.empty()) || k.dots.size() % 2 != 0)
      return failure{errc::too_big, "a malformed page"};
    auto newest = protocol::newest_time(k.object);
    if (!clock_.observe(newest, env_->time_limit())) {
      skewed = true; // It has to wait until the clocks are right again; the others need not.
      continue;
    }
    reserve_time(clock_.latest());
    times_.note(page.vnode(), k.key, newest);
    protocol::key_page decoded{k.key, k.object, {}};
    for (size_t i = 0; i < k.dots.size(); i += 2)
      decoded.dots.push_back({k.dots[i], k.dots[i + 1]});
    noting_sink sink{batch_, *at};
    auto added = at->node.apply_page(decoded, sink);
    applied.dots_new += added;
    note_dots(*at, added);
    if (batch_.bytes() > batch_bytes_max())
      write_now(answer);
  }
  if (auto failed = write_through(page.bucket, answer))
    return failed;
  if (skewed && applied.dots_new == 0)
    return failure{errc::clock_skew, "the page holds a time too far in the future"};
  applied.clock = at->node.clock().encode();
  dots_caught_up_ += applied.dots_new;
  return {};
}

} // namespace crema
