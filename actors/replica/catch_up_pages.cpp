#include "actors/replica/catch_up_pages.hpp"

#include "protocol/convergent/large/stored_key.hpp"
#include "protocol/data/adds_value.hpp"
#include "protocol/planted.hpp"

#include <algorithm>

namespace crema {

using protocol::bug;
using protocol::dot_clock;
using protocol::planted;

/// A page gives each key with *all* of its dots: one that shows the effect of a dot but leaves it out would let a
/// delete be seen by some owners only, should the source be lost before the next page.
result<void> catch_up_pages::look_up(const held_vnode& at, const dot_clock& theirs, const std::string& only_key,
                                     protocol::missing_keys& keys) const {
  auto scanned = commit_.store().scan_log(at.node.id(), keys.unread(at.node.clock(), theirs),
                                          [&](const dot& d, std::string_view key) {
                                            if (only_key.empty() || key == only_key)
                                              keys.note(d, key);
                                            return true;
                                          });
  return to_result(scanned);
}

/// What an earlier page of the same catch-up has left, or a new one.
protocol::missing_keys catch_up_pages::take_ahead(vnode_id vnode, uintptr_t asker, const dot_clock& theirs) {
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

void catch_up_pages::forget_ahead(vnode_id vnode) {
  ahead_.remove_if([&](const auto& a) { return a.vnode == vnode; });
}

result<std::string> catch_up_pages::expanded_state(held_vnode& at, const std::string& key, const std::vector<dot>& dots,
                                                   const dot_clock& theirs, const answer_fn& answer) const {
  if (key.empty())
    return std::string{};
  auto stored = commit_.store().get(at.node.id(), key);
  CREMA_CHECK(to_result(stored.what));
  auto object = std::move(stored.object).value_or("");
  if (protocol::convergent::is_head(object)) {
    dot_clock lacking, base = theirs;
    for (const auto& d : dots)
      lacking.add(d);
    base.meet(at.node.clock());
    CREMA_CHECK(convergent_.open_record(at, object, answer, [&](auto& x) { object = x.changes_by(lacking, base); }));
  }
  auto expanded =
      at.node.expanded(object, nullptr, at.node.rule() == conflict_rule::crdt && convergent_.uses_periods());
  if (!expanded)
    return fail(errc::storage_failure, "a stored object does not decode");
  return std::move(*expanded);
}

result<page_message> catch_up_pages::make_page(const page_request& request, const answer_fn& answer, uintptr_t asker) {
  CREMA_TRY(auto* at, vnodes_.find_whole(request.vnode()));
  auto theirs = dot_clock::decode(request.clock);
  if (!theirs)
    return fail(errc::invalid_context, "the clock does not decode");
  if (!theirs->covers(at->trimmed))
    return fail(errc::behind, "the log does not reach back far enough");
  if (!request.key.empty() && protocol::count(at->node.clock().missing_from(*theirs)) > repair_dots_max())
    return fail(errc::busy, "too far behind for the repair of one key");
  commit_.write_now(answer);
  page_message page;
  page.about(vnodes_.ring().epoch, request.vnode());
  auto keys = request.key.empty() ? take_ahead(at->id, asker, *theirs) : protocol::missing_keys{SIZE_MAX};
  const protocol::missing_keys::by_key::value_type* next = nullptr;
  do {
    CREMA_CHECK(look_up(*at, *theirs, request.key, keys));
    size_t bytes = 0;
    for (next = keys.next(nullptr); next != nullptr && (bytes < request.bytes_max || bytes == 0);
         next = keys.next(&next->first)) {
      const auto& [key, dots] = *next;
      key_state state{key, {}, {}};
      CREMA_TRY(state.object, expanded_state(*at, key, dots, *theirs, answer));
      // Its clock would say that the asker has no older register of it (docs/internals/eventual.md, "Catch-up").
      if (state.object.empty() && !key.empty())
        return fail(errc::behind, "a page cannot tell of what was removed for good");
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
    return fail(errc::behind, "the log has holes");
  }
  if (request.key.empty() && (next != nullptr || keys.left_some_out())) {
    ahead_.push_back({at->id, asker, std::move(keys), vnodes_.reports()});
    if (ahead_.size() > ahead_max())
      ahead_.pop_front();
  }
  ++pages_;
  return page;
}

result<size_t> catch_up_pages::apply_key(held_vnode& at, const protocol::key_page& page, const answer_fn& answer) {
  noting_sink sink{commit_.batch(), at};
  if (at.node.rule() != conflict_rule::crdt || page.key.empty())
    return at.node.apply_page(page, sink);
  size_t added = 0;
  CREMA_CHECK(convergent_.open(at, page.key, answer, [&](auto& x) { added = at.node.apply_page(page, sink, &x); }));
  return added;
}

result<page_applied> catch_up_pages::apply_page(const page_message& page, const answer_fn& answer) {
  CREMA_TRY(auto* at, vnodes_.find_whole(page.vnode()));
  page_applied applied;
  bool skewed = false, lacks_room = false;
  for (const auto& k : page.keys) {
    if (k.key.size() > key_bytes_max || (k.key.empty() && !k.object.empty()) || k.dots.size() % 2 != 0)
      return fail(errc::too_big, "a malformed page");
    if (!env_->shared->disks.takes_copy(k.object.size()) && protocol::adds_value(k.object)) {
      lacks_room = true;
      continue;
    }
    if (at->node.rule() == conflict_rule::crdt && protocol::convergent::uses_periods(k.object) &&
        !convergent_.uses_periods())
      return fail(errc::busy, "the ring with expiry periods has not arrived yet");
    auto newest = protocol::newest_time(k.object);
    if (!clock_.observe(newest)) {
      skewed = true; // It has to wait until the clocks are right again; the others need not.
      continue;
    }
    clock_.reserve_latest();
    clock_.applied().note(page.vnode(), k.key, newest);
    protocol::key_page decoded{k.key, k.object, {}};
    for (size_t i = 0; i < k.dots.size(); i += 2)
      decoded.dots.push_back({k.dots[i], k.dots[i + 1]});
    CREMA_TRY(auto added, apply_key(*at, decoded, answer));
    applied.dots_new += added;
    vnodes_.note_dots(*at, added);
    if (k.key.empty() && added > 0)
      vnodes_.save_record(*at);
    commit_.write_if_large(answer);
  }
  CREMA_CHECK(commit_.write_through(*vnodes_.ring().find_bucket(page.bucket), answer));
  if (skewed && applied.dots_new == 0)
    return fail(errc::clock_skew, "the page holds a time too far in the future");
  if (lacks_room && applied.dots_new == 0)
    return fail(errc::busy, "the disk is full"); // Older nodes, which repair reads too, do not know errc::no_space.
  applied.clock = at->node.clock().encode();
  dots_caught_up_ += applied.dots_new;
  return applied;
}

void catch_up_pages::forget_abandoned() {
  ahead_.remove_if([this](const auto& a) { return vnodes_.reports() > a.used + vnode_table::copied_reports; });
}

} // namespace crema
