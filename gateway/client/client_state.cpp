#include "gateway/client/client_state.hpp"

#include "gateway/acl/rights.hpp"
#include "gateway/client/route.hpp"
#include "gateway/context/client_line.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

namespace crema::gateway::resp {

client_state::client_state(environment& shared, statistics& of_thread, request_port& port, connection& owner,
                           const pipeline& output, client_info details)
    : env(shared), stats(of_thread), info(std::move(details)), port_(port), owner_(owner), output_(output),
      view_(&env.view()), bucket_(&view_->starting_bucket()), route_(&route_of(*bucket_)),
      timed_as_(stats.by_bucket.place_of(bucket_->name)), users_version_(env.users_version()),
      last_us_(env.steady_us()) {
  info.db = bucket_->db;
  info.fixed_bytes = sizeof(client_state) + sizeof(pipeline);
  log_out();
  client_activity first;
  first.last_us = last_us_;
  board_.show(first);
}

client_state::~client_state() { env.clients.remove(info.id); }

/// If the bucket was dropped, the client means the one that replaces it. Until there is one, the node refuses requests.
result<void> client_state::follow_view() {
  if (view_ == &env.view())
    return follow_user();
  view_ = &env.view();
  const auto* bucket = view_->find_bucket(bucket_->id);
  if (bucket == nullptr)
    bucket = by_db_ ? view_->find_db(bucket_->db) : view_->find_named(bucket_->name);
  if (bucket != nullptr)
    select(*bucket, by_db_);
  if (tracking.on && !route_->is_atomic())
    return fail("ERR CLIENT TRACKING needs a strong bucket, and the selected one was replaced by one of another mode");
  return follow_user();
}

result<void> client_state::follow_user() {
  if (auto version = env.users_version(); std::exchange(users_version_, version) == version)
    return {};
  auto before = user_;
  auto now = before == nullptr ? env.users()->anonymous_user() : env.users()->find(before->name);
  if (now == before)
    return {};
  auto is_deleted = before != nullptr && (now == nullptr || now->generation != before->generation);
  log_in(is_deleted ? nullptr : now);
  if (!is_deleted && before != nullptr && now->selectors == before->selectors)
    return {};
  rights_have_changed = true;
  multi.rights_have_changed = multi.open;
  if (is_deleted)
    return fail("NOAUTH the user '" + before->name + "' was deleted" + (now != nullptr ? " or replaced" : ""));
  if (!may_keep_listening())
    return fail("NOPERM this user may no longer receive what this connection listens to");
  return {};
}

void client_state::select(const protocol::bucket& bucket, bool by_db) {
  if (bucket_->id != bucket.id) {
    auto is_sharded_now = bucket.predecessor == bucket_->id;
    multi.outdated = multi.outdated || (multi.open && !is_sharded_now);
    multi.crosses = multi.crosses || (multi.open && is_sharded_now);
    timed_as_ = stats.by_bucket.place_of(bucket.name);
  }
  bucket_ = &bucket;
  route_ = &route_of(bucket);
  by_db_ = by_db;
  if (std::exchange(info.db, bucket.db) != bucket.db)
    publish();
}

void client_state::log_in(acl::user_ptr who) {
  user_ = std::move(who);
  info.user = user_ != nullptr ? user_->name : "";
  publish();
}

void client_state::log_in_by_certificate(std::string name) {
  info.certificate = std::move(name);
  auto who = env.users()->find(info.certificate);
  log_in(who != nullptr && who->enabled ? std::move(who) : user_);
}

result<void> client_state::check_right(const command& spec, const argument_views& args) {
  if (user_->may_do_everything())
    return {};
  auto found = acl::judge(*user_, spec, args, *bucket_);
  if (found.why == acl::denial::none)
    return {};
  constexpr const char* reasons[] = {"", "command", "bucket", "key", "channel"};
  note_denied(reasons[static_cast<size_t>(found.why)], found.what, user_->name);
  return fail(acl::in_words(found));
}

void client_state::note_denied(std::string reason, std::string object, std::string user) {
  env.logs.denials.add({std::move(reason), std::move(object), std::move(user), client_line({info, activity()}, env),
                        multi.open, env.now_ms()});
}

/// True if the user could still start all of the connection's subscriptions, its MONITOR and its tracking.
bool client_state::may_keep_listening() const {
  auto may = [this](const std::vector<std::string_view>& args) {
    return acl::judge(*user_, *find_command(args), args, *bucket_).why == acl::denial::none;
  };
  auto may_all = [&may](std::string_view verb, const auto& names) {
    return std::all_of(names.begin(), names.end(), [&](const auto& name) { return may({verb, name}); });
  };
  return (!monitors_ || may({"monitor"})) && (!tracking.on || may({"client", "tracking", "on"})) &&
         may_all("subscribe", subscribed_[subscription::channel]) &&
         may_all("psubscribe", subscribed_[subscription::pattern]) &&
         may_all("ssubscribe", subscribed_[subscription::shard]);
}

void client_state::monitor(bool on) {
  if (std::exchange(monitors_, on) == on)
    return;
  on ? ++env.counters.monitors : --env.counters.monitors;
  port_.watch_commands(owner_, on);
}

void client_state::subscribe(subscription kind, const std::string& name, bool on) {
  auto& known = subscribed_[kind];
  if (on ? !known.insert(name).second : known.erase(name) == 0)
    return;
  port_.listen(owner_, kind, name, on);
  if (!info.on_sentinel_port)
    env.peers.count_subscriber(kind, name, on);
  info.channels = subscribed_[subscription::channel].size();
  info.patterns = subscribed_[subscription::pattern].size();
  info.shard_channels = subscribed_[subscription::shard].size();
  publish();
}

void client_state::track(tracking_options wanted) {
  auto was_on = std::exchange(tracking, std::move(wanted)).on;
  if (!was_on && !tracking.on)
    return;
  port_.follow_tracking(owner_);
  if (was_on != tracking.on)
    env.peers.count_tracker(tracking.on);
  publish_tracking();
}

void client_state::note_broken_redirect() {
  tracking.redirect_is_broken = true;
  publish_tracking();
}

void client_state::publish_tracking() {
  info.tracking_flags = fmt::format("{}{}{}", tracking.on ? "t" : "", tracking.redirect_is_broken ? "R" : "",
                                    tracking.broadcast ? "B" : "");
  info.redirect = tracking.on ? static_cast<int64_t>(tracking.redirect) : -1;
  publish();
}

void client_state::stop_listening() {
  monitor(false);
  track({});
  if (subscriptions() == 0)
    return;
  for (auto kind : subscription_kinds)
    for (const auto& name : std::set<std::string>(subscribed(kind)))
      subscribe(kind, name, false);
  env.peers.share_subscribers();
}

bool client_state::set_blocked(bool on) {
  if (std::exchange(blocked_, on) == on)
    return on;
  show_activity(input_waiting_);
  on ? ++env.counters.blocked : --env.counters.blocked;
  return !on;
}

client_activity client_state::activity() const {
  client_activity x;
  x.blocked = blocked_ ? 1 : 0;
  x.paused = paused_ ? 1 : 0;
  x.watched = multi.watched.size();
  x.last = last_command_;
  x.last_us = last_us_;
  x.input_bytes = input_waiting_;
  x.output_bytes = output_.unsent().size();
  x.output_memory = output_.output_memory();
  x.waiting_bytes = output_.waiting_bytes();
  x.queued = multi.open ? multi.commands.size() + multi.own.size() : client_activity::not_queuing;
  return x;
}

void client_state::show_activity(size_t waiting) {
  input_waiting_ = waiting;
  board_.show(activity());
}

} // namespace crema::gateway::resp
