#include "gateway/context/peers/peer_exchange.hpp"

#include "gateway/context/environment.hpp"
#include "gateway/context/event_log.hpp"
#include "gateway/wire/command_table.hpp"

#include <spdlog/logger.h>

#include <algorithm>
#include <random>

namespace crema::gateway::resp {

namespace {

constexpr size_t subscriber_note_bytes = size_t{1} << 20;  // More go into the next note.
constexpr size_t change_note_bytes_max = size_t{16} << 20; // Beyond it, peers are told that everything has changed.

uint64_t random_stream_seed() {
  std::random_device device;
  return uint64_t{device()} << 32 | device();
}

findings_item sentinel_port_item(uint16_t port) { return {findings_item::sentinel_port_id, {port, {}}}; }

} // namespace

peer_exchange::peer_exchange(environment& env) : env_(env), streams_(random_stream_seed(), *this) {
  way_back_->exchange = this;
}

peer_exchange::~peer_exchange() {
  std::lock_guard lock{way_back_->mutex};
  way_back_->exchange = nullptr;
}

std::chrono::nanoseconds peer_exchange::now() const { return std::chrono::microseconds{env_.steady_us()}; }

void peer_exchange::send_item(node_id to, const peer_item& x) {
  std::string content;
  append_item(content, x);
  streams_.send(to, content);
}

void peer_exchange::send_to_all(uint64_t id, std::string lines) {
  if (lines.empty())
    return;
  const peer_item x = findings_item{id, {0, std::move(lines)}};
  for (auto node : streams_.receivers())
    send_item(node, x);
}

void peer_exchange::send_unshared_events() {
  send_to_all(findings_item::events_id, env_.opts().events->take_unshared());
}

// -- Subscribers ------------------------------------------------------------------------------------------------------

void peer_exchange::count_subscriber(subscription kind, const std::string& name, bool on) {
  std::lock_guard lock{mutex_};
  append_item(unshared_, subscribers_item{kind, name, env_.channels.count_own(kind, name, on)});
  if (unshared_.size() >= subscriber_note_bytes)
    send_unshared();
}

void peer_exchange::share_subscribers() {
  std::lock_guard lock{mutex_};
  send_unshared();
}

void peer_exchange::send_unshared() {
  if (auto content = std::exchange(unshared_, {}); !content.empty())
    for (auto node : streams_.receivers())
      streams_.send(node, content);
}

std::vector<std::string> peer_exchange::snapshot() {
  std::vector<std::string> contents(1);
  append_item(contents.back(), busy_scripts_item());
  append_item(contents.back(), sentinel_port_item(own_sentinel_port_));
  auto own = env_.channels.own();
  for (auto kind : subscription_kinds)
    for (const auto& [name, count] : own[kind])
      append_item(contents.back().size() < subscriber_note_bytes ? contents.back() : contents.emplace_back(),
                  subscribers_item{kind, name, count});
  append_item(contents.back(), findings_item{findings_item::snapshot_end_id, {}});
  if (auto events = env_.opts().events->own(); !events.empty())
    append_item(contents.back(), findings_item{findings_item::events_id, {0, std::move(events)}});
  if (auto readers = env_.cluster_clients.encoded(); !readers.empty())
    append_item(contents.back(), findings_item{findings_item::slot_readers_id, {0, std::move(readers)}});
  append_item(contents.back(),
              findings_item{findings_item::vitals_id, {0, env_.vitals.board.encoded(env_.opts().self)}});
  return contents;
}

void peer_exchange::forget(node_id from) {
  env_.channels.forget(from);
  env_.busy.forget(from);
  counts_.erase(counts_.lower_bound({from, 0}), counts_.upper_bound({from, UINT64_MAX}));
}

commands::reply peer_exchange::answer_script(const commands::arguments& command) const {
  argument_views args{command.begin(), command.end()};
  const auto& spec = *find_command(args);
  if (spec.name == "info") // An older node would not say that the script's user lacks this command.
    return env_.facts().all_speak(first_with_script_info) ? commands::reply::bulk(env_.hooks.info_for_script(args))
                                                          : commands::to_reply(commands::unfinished_upgrade(spec.name));
  if (spec.has(flag::first_is_channel))
    return env_.channels.receivers(args[1], iequals(args[0], "spublish"));
  if (!spec.has(flag::pubsub))
    return commands::reply::error("ERR This Redis command is not allowed from script");
  if (!spec.accepts(args.size()))
    return commands::reply::error("ERR Wrong number of args calling Redis command from script");
  return env_.channels.describe(args);
}

void peer_exchange::on_published(const std::string& channel, const std::string& text, bool sharded) {
  env_.hooks.tell_listeners(std::make_shared<const published>(published{channel, text, sharded}));
}

void peer_exchange::publish(std::string channel, std::string text) {
  on_published(channel, text, false);
  auto unsubscribed = env_.channels.unsubscribed_peers(channel, false);
  backend_->publish(std::move(channel), std::move(text), false, std::move(unsubscribed));
}

// -- Scripts ----------------------------------------------------------------------------------------------------------

std::vector<script_news> peer_exchange::loaded_scripts() const { return env_.scripts.all(); }

bool peer_exchange::learn_script(const script_news& news) { return env_.scripts.learn(news); }

std::shared_ptr<const std::string> peer_exchange::find_script(const std::string& digest) {
  return env_.scripts.find(digest);
}

void peer_exchange::cache_script(std::string_view script) { env_.scripts.add(script); }

bool peer_exchange::is_client_command(std::string_view name, bool is_called) {
  if (is_called)
    env_.logs.unsupported.note(name, "is not supported in scripts", "a script");
  return find_command(name) != nullptr;
}

void peer_exchange::share_busy_scripts(std::vector<long_scripts::script_ptr> running) {
  running.erase(std::remove_if(running.begin(), running.end(), [](const auto& x) { return !x->is_busy; }),
                running.end());
  std::lock_guard lock{mutex_};
  if (running == told_busy_)
    return;
  told_busy_ = std::move(running);
  env_.busy.set(env_.opts().self, own_busy_scripts());
  for (auto node : streams_.receivers())
    send_item(node, busy_scripts_item());
}

std::vector<busy_script> peer_exchange::own_busy_scripts() const {
  std::vector<busy_script> scripts;
  scripts.reserve(told_busy_.size());
  for (const auto& x : told_busy_)
    scripts.push_back(busy_script_of(*x, env_.steady_us()));
  return scripts;
}

findings_item peer_exchange::busy_scripts_item() const {
  auto scripts = own_busy_scripts();
  return {findings_item::busy_scripts_id, {0, encode_busy(scripts, env_.steady_us())}};
}

// -- Sentinel ports ---------------------------------------------------------------------------------------------------

void peer_exchange::share_sentinel_port(uint16_t port) {
  std::lock_guard lock{mutex_};
  own_sentinel_port_ = port;
  for (auto node : streams_.receivers())
    send_item(node, sentinel_port_item(port));
}

uint16_t peer_exchange::sentinel_port_of(node_id node) const {
  std::lock_guard lock{mutex_};
  auto found = sentinel_ports_.find(node);
  return found != sentinel_ports_.end() ? found->second : 0;
}

// -- Clients for Redis Cluster ----------------------------------------------------------------------------------------

void peer_exchange::share_slot_readers(const std::string& added) {
  std::lock_guard lock{mutex_};
  for (auto node : streams_.receivers())
    send_item(node, findings_item{findings_item::slot_readers_id, {0, added}});
}

// -- Cursors ----------------------------------------------------------------------------------------------------------

/// A script may issue thousands of cursors, so the next tick shares only those that are still unused.
uint64_t peer_exchange::cursor_after(vnode_id where, const scan_place& place, uint64_t previous) {
  return env_.cursors.issue(where, place.after, previous, place.pace);
}

scan_place peer_exchange::place_of_cursor(bucket_id bucket, uint64_t cursor) {
  return env_.cursors.place_of(cursor, bucket);
}

void peer_exchange::share_cursors() {
  for (const auto& x : env_.cursors.take_unshared()) {
    const auto& view = env_.view();
    auto nodes = scan_cursors::holders(x.cursor, view);
    if (auto owners = view.whole_owners.find(x.bucket); owners != view.whole_owners.end())
      nodes.insert(nodes.end(), owners->second.begin(), owners->second.end());
    std::lock_guard lock{mutex_};
    for (auto node : std::set<node_id>{nodes.begin(), nodes.end()})
      send_item(node, findings_item{findings_item::cursors_id, {0, encode_place(x)}});
  }
}

void peer_exchange::on_cursors(node_id from, const client_findings& told) {
  std::string_view places = told.lines;
  for (const auto& x : take_places(places))
    env_.cursors.learn(x);
  if (auto wanted = env_.cursors.find(told.count))
    send_item(from, findings_item{findings_item::cursors_id, {0, encode_place(*wanted)}});
}

// -- Questions --------------------------------------------------------------------------------------------------------

bool peer_exchange::is_asked(node_id node, const peer_request& x) const {
  if (x.query && x.query->changes_pause())
    return env_.facts().all_speak(first_with_client_pauses);
  return !x.query || (x.query->kills_scripts() ? env_.busy.has_heard(node) : x.query->concerns(node));
}

bool peer_exchange::has_peers_for(const peer_request& x) const {
  if (x.query && x.query->changes_pause())
    return true;
  std::lock_guard lock{mutex_};
  auto nodes = streams_.receivers();
  return std::any_of(nodes.begin(), nodes.end(), [&](node_id node) { return is_asked(node, x); });
}

/// A peer sends its findings in the note that acknowledges the query, so they are here when the wait ends.
void peer_exchange::ask(const peer_request& x, std::function<void(client_findings)> answer) {
  std::lock_guard lock{mutex_};
  send_unshared();
  send_unshared_events();
  auto id = ++last_query_;
  protocol::note_streams::ticket wait{&findings_[id], [this, id, answer = std::move(answer)](client_findings* found) {
                                        answer(std::move(*found));
                                        findings_.erase(id);
                                      }};
  auto holders = x.cursor != 0 ? scan_cursors::holders(x.cursor, env_.view()) : std::vector<node_id>{};
  for (auto node : streams_.receivers()) {
    if (x.cursor != 0 ? std::count(holders.begin(), holders.end(), node) == 0 : !is_asked(node, x))
      continue;
    if (x.cursor != 0)
      send_item(node, findings_item{findings_item::cursors_id, {x.cursor, {}}});
    if (x.query)
      send_item(node, query_item{id, *x.query});
    if (!x.query || (x.query->what != client_query::action::count_keys && !x.query->changes_pause()))
      streams_.await(node, wait, now());
    else if (streams_.is_covered(node))
      counts_[{node, id}] = {now() + protocol::note_streams::patience, wait};
  }
}

void peer_exchange::answer_query(node_id from, const query_item& x) {
  if (x.query.changes_pause())
    return change_pause(env_, x.query, [this, from, id = x.id] {
      std::lock_guard lock{mutex_};
      send_item(from, findings_item{id, {}});
    });
  if (x.query.what != client_query::action::count_keys)
    return send_item(from, findings_item{x.id, run_query(env_, x.query)});
  auto answer = [back = way_back_, from, id = x.id](const std::vector<bucket_keys>& counted) {
    std::lock_guard alive{back->mutex};
    if (auto* self = back->exchange) {
      std::lock_guard lock{self->mutex_};
      self->send_item(from, findings_item{id, {0, encode_counts(counted)}});
    }
  };
  if (!env_.facts().count_keys(answer))
    send_item(from, findings_item{x.id, {}});
}

// -- Client-side caching ----------------------------------------------------------------------------------------------

void peer_exchange::count_tracker(bool on) {
  std::lock_guard lock{mutex_};
  streams_.set_tracking((on ? ++env_.tracking.clients : --env_.tracking.clients) > 0);
  update_interest();
}

void peer_exchange::update_interest() { wants_changes_ = env_.tracking.clients > 0 || !streams_.trackers().empty(); }

void peer_exchange::tell_threads(tracking_news news) const {
  env_.hooks.tell_trackers(std::make_shared<const tracking_news>(std::move(news)));
}

std::weak_ptr<void> peer_exchange::announce(std::vector<protocol::key_change> changes) {
  std::string content;
  if (memory_of(changes) > change_note_bytes_max)
    append_item(content, protocol::key_change::of_everything());
  else
    for (const auto& x : changes)
      append_item(content, x);
  tell_threads({std::move(changes)});
  protocol::note_streams::ticket wait = std::make_shared<bool>();
  std::lock_guard lock{mutex_};
  for (auto node : streams_.trackers()) {
    streams_.send(node, content);
    streams_.await(node, wait, now());
  }
  return wait;
}

void peer_exchange::distrust(std::optional<node_id> lost) {
  tell_threads({{protocol::key_change::of_everything()}, std::nullopt, lost});
}

bool peer_exchange::redirect(invalidation x) {
  auto node = node_of_client(x.redirect);
  if (protocol::memory_of(x.keys) > change_note_bytes_max)
    x = {invalidation::kind::everything, x.tracker, x.redirect};
  std::lock_guard lock{mutex_};
  if (node != env_.opts().self && !streams_.is_covered(node))
    return false;
  deliver(std::move(x));
  return true;
}

/// An invalidation for a client that has gone returns to the tracking client.
void peer_exchange::deliver(invalidation x) {
  if (node_of_client(x.recipient()) == env_.opts().self && !env_.clients.has(x.recipient()))
    x = {invalidation::kind::redirect_broken, x.tracker, x.redirect};
  if (auto node = node_of_client(x.recipient()); node != env_.opts().self)
    send_item(node, std::move(x));
  else
    tell_threads({{}, std::move(x)});
}

// -- From the gossiper ------------------------------------------------------------------------------------------------

void peer_exchange::on_peers(const std::map<node_id, bool>& reachable) {
  std::lock_guard lock{mutex_};
  streams_.on_peers(reachable, now());
  update_interest();
}

void peer_exchange::on_note(node_id from, std::string_view note) {
  std::lock_guard lock{mutex_};
  streams_.on_note(from, note, now());
  update_interest();
}

void peer_exchange::on_tick() {
  env_.census->on_tick(env_.steady_us());
  share_cursors();
  auto vitals = env_.vitals.on_tick(env_);
  std::lock_guard lock{mutex_};
  send_unshared_events();
  send_to_all(findings_item::vitals_id, std::move(vitals));
  streams_.on_tick(now());
  for (auto x = counts_.begin(); x != counts_.end();)
    x = now() >= x->second.until ? counts_.erase(x) : std::next(x);
  update_interest();
}

void peer_exchange::apply(node_id from, std::string_view content) {
  update_interest(); // Before the note is acknowledged.
  auto items = read_items(content);
  if (!items) {
    env_.opts().log->error("from the gateway of member {}: {}", to_index(from), items.error().text);
    return distrust(std::nullopt);
  }
  std::vector<protocol::key_change> changes;
  for (auto& item : *items) {
    if (auto* subscribers = std::get_if<subscribers_item>(&item)) {
      env_.channels.set_at_peer(from, subscribers->kind, subscribers->name, subscribers->count);
    } else if (auto* change = std::get_if<protocol::key_change>(&item)) {
      changes.push_back(std::move(*change));
    } else if (auto* redirected = std::get_if<invalidation>(&item)) {
      deliver(std::move(*redirected));
    } else if (auto* asked = std::get_if<query_item>(&item)) {
      answer_query(from, *asked);
    } else if (auto& told = std::get<findings_item>(item); told.id == findings_item::busy_scripts_id) {
      env_.busy.set(from, decode_busy(told.found.lines, env_.steady_us()));
    } else if (told.id == findings_item::sentinel_port_id) {
      sentinel_ports_[from] = static_cast<uint16_t>(told.found.count);
    } else if (told.id == findings_item::snapshot_end_id) {
      env_.channels.set_complete(from);
    } else if (told.id == findings_item::cursors_id) {
      on_cursors(from, told.found);
    } else if (told.id == findings_item::slot_readers_id) {
      env_.cluster_clients.learn(told.found.lines);
    } else if (told.id == findings_item::events_id) {
      if (auto learned = env_.opts().events->learn(told.found.lines); !learned)
        env_.opts().log->error("from the gateway of member {}: {}", to_index(from), learned.error().text);
    } else if (told.id == findings_item::vitals_id) {
      if (!env_.vitals.board.learn(from, told.found.lines))
        env_.opts().log->error("from the gateway of member {}: its samples are malformed", to_index(from));
    } else if (findings_.contains(told.id)) {
      findings_[told.id].count += told.found.count;
      findings_[told.id].lines += told.found.lines;
      counts_.erase({from, told.id});
    }
  }
  if (!changes.empty())
    tell_threads({std::move(changes)});
}

} // namespace crema::gateway::resp
