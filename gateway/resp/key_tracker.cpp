#include "gateway/resp/key_tracker.hpp"

#include "gateway/acl/rights.hpp"
#include "gateway/resp/client_socket.hpp"
#include "gateway/resp/worker.hpp"

#include <algorithm>

namespace crema::gateway::resp {

namespace {

// Beyond these, the invalidation of everything takes the place of single keys.
constexpr size_t unread_change_bytes_max = size_t{64} << 20;     // Per thread.
constexpr size_t held_invalidation_bytes_max = size_t{16} << 20; // Per client.

constexpr std::chrono::milliseconds tracking_tick{100};
// A blocked client gets its invalidations after so many ticks. Until then its own command may be their cause.
constexpr uint64_t ticks_behind_blocked = 2;

/// The prefix of the client that the key begins with, if any.
const std::string* prefix_of(const tracking_options& options, const std::string& key) {
  auto after = options.prefixes.upper_bound(key);
  if (after == options.prefixes.begin())
    return nullptr;
  const auto& prefix = *std::prev(after);
  return key.starts_with(prefix) ? &prefix : nullptr;
}

void write_invalidation(writer& out, const invalidation& x) {
  out.push(out.resp3() ? 2 : 3);
  if (x.what == invalidation::kind::redirect_broken) {
    out.bulk("tracking-redir-broken");
    return out.integer(static_cast<int64_t>(x.redirect));
  }
  if (!out.resp3())
    out.bulk("message");
  out.bulk(out.resp3() ? "invalidate" : "__redis__:invalidate");
  if (x.what == invalidation::kind::everything)
    return out.null();
  out.array(x.keys.size());
  for (const auto& key : x.keys)
    out.bulk(key);
}

} // namespace

key_tracker::key_tracker(worker& home) : home_(home), timer_(home.clock(), home.loop()) {}

// -- Clients and their reads ------------------------------------------------------------------------------------------

void key_tracker::add(client_socket& s) { sockets_.emplace(s.info().id, &s); }

void key_tracker::remove(client_socket& s) {
  sockets_.erase(s.info().id);
  held_.erase(s.info().id);
}

void key_tracker::follow_options(client_socket& s) {
  auto id = s.info().id;
  const auto& options = s.client().tracking;
  auto& x = trackers_[id];
  x.socket = &s;
  prefixes_ += options.prefixes.size() - std::exchange(x.prefixes, options.prefixes.size());
  if (options.broadcast)
    broadcast_.insert(id);
  if (!options.on) {
    trackers_.erase(id);
    broadcast_.erase(id);
    table_.remove(id);
  }
  has_trackers_ = !trackers_.empty();
  show_totals();
  want_tick();
}

void key_tracker::forget_reads(client_socket& s) {
  auto id = s.info().id;
  if (s.closing() || !trackers_.contains(id))
    return;
  table_.remove(id);
  show_totals();
  send(s, {invalidation::kind::everything, id, s.client().tracking.redirect});
}

void key_tracker::track_key(uint64_t client, std::string_view key) {
  auto found = trackers_.find(client);
  if (found == trackers_.end())
    return;
  found->second.is_empty = false;
  if (table_.add(client, key))
    want_turn(); // The table may be above its limit now.
  show_totals();
}

void key_tracker::track_finished(uint64_t client, const finished_reads& reads) {
  auto found = trackers_.find(client);
  if (found == trackers_.end())
    return;
  auto& s = *found->second.socket;
  const auto& options = s.client().tracking;
  if (!reads.is_complete)
    send(s, {invalidation::kind::everything, client, options.redirect});
  for (auto key : reads.keys)
    if (recent_.may_have_changed(key, reads.sent_at, options.no_loop ? client : 0))
      send(s, {invalidation::kind::keys, client, options.redirect, {std::string{key}}});
    else
      track_key(client, key);
}

void key_tracker::show_totals() {
  auto& totals = home_.env().tracking;
  totals.keys += table_.keys() - std::exchange(shown_[0], table_.keys());
  totals.items += table_.items() - std::exchange(shown_[1], table_.items());
  totals.prefixes += prefixes_ - std::exchange(shown_[2], prefixes_);
}

// -- Changes ----------------------------------------------------------------------------------------------------------

void key_tracker::deliver(const std::shared_ptr<const tracking_news>& news) {
  if (!has_trackers_ && !news->redirected)
    return;
  auto bytes = news->lost ? 0 : memory_of(news->changes);
  std::lock_guard lock{mutex_};
  inbox_bytes_ += bytes;
  if (bytes == 0 || inbox_bytes_ <= unread_change_bytes_max)
    inbox_.push_back(news);
  if (!has_news_.exchange(true))
    home_.post([this] { catch_up(); });
}

void key_tracker::take_news() {
  std::unique_lock lock{mutex_};
  auto all = std::exchange(inbox_, {});
  auto has_dropped = std::exchange(inbox_bytes_, 0) > unread_change_bytes_max;
  has_news_ = false;
  lock.unlock();
  for (const auto& news : all) {
    if (news->lost)
      for (const auto& [id, x] : trackers_)
        if (auto to = x.socket->client().tracking.redirect; to != 0 && node_of_client(to) == *news->lost)
          break_redirect(*x.socket);
    if (auto to = sockets_.find(news->redirected ? news->redirected->recipient() : 0); to != sockets_.end())
      send(*to->second, *news->redirected);
    on_changes(news->changes);
  }
  if (has_dropped)
    invalidate_everything();
  show_totals();
}

void key_tracker::on_changes(const std::vector<protocol::key_change>& changes) {
  if (std::any_of(changes.begin(), changes.end(), [](const auto& x) { return x.everything; }))
    return invalidate_everything();
  for (const auto& x : changes) {
    // With NOLOOP the writer stays in the table: it may have read the key again since it wrote it.
    auto writer = trackers_.find(x.writer);
    auto spared = writer != trackers_.end() && writer->second.socket->client().tracking.no_loop ? x.writer : 0;
    for (const auto& key : x.keys) {
      recent_.add(key, x.writer);
      invalidate_key(key, spared);
    }
  }
  for (auto id = broadcast_.begin(); !changes.empty() && id != broadcast_.end(); ++id)
    broadcast(*trackers_.at(*id).socket, changes);
}

/// Sends one message for each prefix, with the keys that the client's user may read.
void key_tracker::broadcast(client_socket& s, const std::vector<protocol::key_change>& changes) {
  s.follow_view();
  const auto& client = s.client();
  if (s.closing())
    touched_.try_emplace(s.info().id, false);
  if (s.closing() || client.user() == nullptr)
    return want_turn();
  std::map<std::string_view, std::set<std::string_view>> by_prefix;
  for (const auto& x : changes) {
    const auto* bucket = client.view().find_bucket(x.bucket);
    if (bucket == nullptr || (client.tracking.no_loop && x.writer == client.info.id))
      continue;
    for (const auto& key : x.keys)
      if (const auto* prefix = prefix_of(client.tracking, key);
          prefix != nullptr && acl::may_read_key(*client.user(), *bucket, key))
        by_prefix[*prefix].insert(key);
  }
  for (const auto& [prefix, keys] : by_prefix)
    send(s, {invalidation::kind::keys, client.info.id, client.tracking.redirect, {keys.begin(), keys.end()}});
}

void key_tracker::invalidate_key(const std::string& key, uint64_t spared) {
  for (auto id : table_.take(key, spared)) {
    auto& s = *trackers_.at(id).socket;
    send(s, {invalidation::kind::keys, id, s.client().tracking.redirect, {key}});
  }
}

void key_tracker::invalidate_everything() {
  table_ = {};
  recent_.add_everything();
  for (auto& [id, x] : trackers_)
    if (const auto& options = x.socket->client().tracking; !std::exchange(x.is_empty, true) || options.broadcast)
      send(*x.socket, {invalidation::kind::everything, id, options.redirect});
}

// -- Messages to clients ----------------------------------------------------------------------------------------------

void key_tracker::send(client_socket& s, invalidation x) {
  auto id = s.info().id;
  if (s.nothing_in_flight() && !held_.contains(id))
    return emit(s, std::move(x));
  auto& held = held_[id];
  held.bytes += sizeof(held_invalidation) + protocol::memory_of(x.keys);
  held.messages.push_back({s.next_sequence(), tick_, std::move(x)});
  if (held.bytes > held_invalidation_bytes_max) {
    std::map<uint64_t, uint64_t> trackers; // By redirect, since the client may also be the target of others.
    for (const auto& each : held.messages)
      trackers[each.what.redirect] = each.what.tracker;
    auto since = held.messages.front().tick;
    held = {};
    for (auto [redirect, from] : trackers)
      held.messages.push_back({s.next_sequence(), since, {invalidation::kind::everything, from, redirect}});
  }
  want_tick();
}

void key_tracker::release(client_socket& s) {
  auto found = held_.find(s.info().id);
  if (found == held_.end())
    return;
  auto& [messages, bytes] = found->second;
  auto is_due = [&](const held_invalidation& x) {
    return s.has_answered_before(x.until) || (tick_ >= x.tick + ticks_behind_blocked && s.is_parked());
  };
  for (; !messages.empty() && is_due(messages.front()); messages.pop_front()) {
    bytes -= std::min(bytes, sizeof(held_invalidation) + protocol::memory_of(messages.front().what.keys));
    emit(s, std::move(messages.front().what));
  }
  if (messages.empty())
    held_.erase(found);
}

void key_tracker::emit(client_socket& s, invalidation x) {
  auto& client = s.client();
  if (x.recipient() != client.info.id) {
    if (!home_.env().peers.redirect(std::move(x)))
      break_redirect(s);
    return;
  }
  auto is_broken = x.what == invalidation::kind::redirect_broken;
  if (s.closing() || (is_broken && client.tracking.redirect != x.redirect))
    return;
  if (is_broken)
    client.note_broken_redirect();
  // In RESP2 only a subscriber can tell a message from a reply.
  if (!client.info.resp3 && (is_broken || x.redirect == 0 || client.subscriptions() == 0))
    return;
  s.tell_at_once([&x](writer& out) { write_invalidation(out, x); });
  touched_[client.info.id] |= s.closing();
  want_turn();
}

/// The client would go on caching without invalidations, so it loses its connection.
void key_tracker::break_redirect(client_socket& s) {
  if (!s.closing())
    s.break_off("ERR the node of the client that gets this connection's invalidations cannot be reached: drop the "
                "cache and connect again");
  touched_[s.info().id] = true;
  want_turn();
}

// -- Later turns, in which connections may be written to and closed ---------------------------------------------------

void key_tracker::want_turn() {
  if (!std::exchange(turn_is_posted_, true))
    home_.post([this] { turn(); });
}

void key_tracker::turn() {
  auto& env = home_.env();
  auto keys_max = env.tracking.keys_max.load();
  auto own_keys_max = keys_max == 0 ? SIZE_MAX : std::max<size_t>(keys_max / env.stats.threads(), 1);
  while (auto key = table_.next_to_evict(own_keys_max, tracking_totals::bytes_max / env.stats.threads()))
    invalidate_key(*key, 0);
  show_totals();
  turn_is_posted_ = false;
  home_.look_at_clock();
  for (auto [id, closes] : std::exchange(touched_, {})) {
    auto found = sockets_.find(id);
    if (found == sockets_.end())
      continue;
    auto& s = *found->second;
    s.pump();
    if (closes)
      s.close();
    if (s.finished())
      home_.destroy(s);
  }
}

/// Ticks let invalidations pass blocked commands, and apply a limit that CONFIG SET has lowered.
void key_tracker::want_tick() {
  if ((trackers_.empty() && held_.empty()) || std::exchange(ticks_, true))
    return;
  timer_.start(tracking_tick, [this] {
    ticks_ = false;
    ++tick_;
    for (auto next = held_.begin(); next != held_.end();)
      release(*sockets_.at(next++->first));
    want_turn();
    want_tick();
  });
}

} // namespace crema::gateway::resp
