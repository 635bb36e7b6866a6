#include "gateway/connection/client_state.hpp"

#include "gateway/acl/rights.hpp"
#include "gateway/dispatch/route.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

namespace crema::gateway::resp {

namespace {

/// As Redis: b if it is blocked, P if it listens to channels, x within MULTI, N if there is nothing to tell.
std::string_view flags_of(const client_list::client& x) {
  if (x.activity.blocked != 0)
    return "b";
  return x.info.channels + x.info.patterns > 0 ? "P" : x.activity.queued != client_activity::not_queuing ? "x" : "N";
}

} // namespace

client_state::client_state(environment& shared, statistics& of_thread, request_port& port, connection& owner,
                           const pipeline& output, client_info details)
    : env(shared), stats(of_thread), info(std::move(details)), port_(port), owner_(owner), output_(output),
      view_(&env.view()), bucket_(&view_->default_bucket()), route_(&route_of(*bucket_)),
      timed_as_(stats.by_bucket.place_of(bucket_->name)), last_us_(env.steady_us()) {
  info.db = bucket_->db;
  log_out();
}

client_state::~client_state() { env.clients.remove(info.id); }

/// If the bucket was dropped, the client means the one that replaces it. Until there is one, the node refuses requests.
result<void> client_state::follow_view() {
  if (view_ == &env.view())
    return {};
  view_ = &env.view();
  const auto* bucket = view_->find_bucket(bucket_->id);
  if (bucket == nullptr)
    bucket = by_db_ ? view_->find_db(bucket_->db) : view_->find_named(bucket_->name);
  if (bucket != nullptr)
    select(*bucket, by_db_);
  auto before = user_;
  auto now = before == nullptr ? view_->users->stranger() : view_->users->find(before->name);
  if (now == before)
    return {};
  log_in(std::move(now));
  if (user_ == nullptr)
    return fail("NOAUTH the user '" + before->name + "' was deleted");
  if (!may_keep_listening())
    return fail("NOPERM this user may no longer receive what this connection listens to");
  return {};
}

void client_state::select(const protocol::bucket& bucket, bool by_db) {
  if (bucket_->id != bucket.id) {
    multi.outdated = multi.outdated || multi.open || !multi.watched.empty();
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
  auto who = view_->users->find(info.certificate);
  log_in(who != nullptr && who->enabled ? std::move(who) : user_);
}

void client_state::note_denied(std::string reason, std::string object, std::string user) {
  env.denials.add({std::move(reason), std::move(object), std::move(user), client_line({info, activity()}, env),
                   multi.open, env.now_ms()});
}

/// True if the user could still start all of the connection's subscriptions, and its MONITOR.
bool client_state::may_keep_listening() const {
  auto may = [this](const std::vector<std::string_view>& args) {
    return acl::judge(*user_, *find_command(args), args, bucket_->name).why == acl::denial::none;
  };
  auto may_all = [&may](std::string_view verb, const auto& names) {
    return std::all_of(names.begin(), names.end(), [&](const auto& name) { return may({verb, name}); });
  };
  return (!monitors_ || may({"monitor"})) && may_all("subscribe", channels_) && may_all("psubscribe", patterns_);
}

void client_state::monitor(bool on) {
  if (std::exchange(monitors_, on) == on)
    return;
  on ? ++env.monitors : --env.monitors;
  port_.watch_commands(owner_, on);
}

void client_state::subscribe(const std::string& name, bool is_pattern, bool on) {
  auto& known = is_pattern ? patterns_ : channels_;
  if (on ? !known.insert(name).second : known.erase(name) == 0)
    return;
  on ? env.channels.add(name, is_pattern) : env.channels.remove(name, is_pattern);
  port_.listen(owner_, name, is_pattern, on);
  info.channels = channels_.size();
  info.patterns = patterns_.size();
  publish();
}

void client_state::stop_listening() {
  monitor(false);
  for (auto is_pattern : {false, true})
    for (const auto& name : std::set<std::string>(subscribed(is_pattern)))
      subscribe(name, is_pattern, false);
}

bool client_state::set_blocked(bool on) {
  if (std::exchange(blocked_, on) == on)
    return on;
  show_activity(input_waiting_);
  on ? ++env.blocked : --env.blocked;
  return !on;
}

client_activity client_state::activity() const {
  client_activity x;
  x.blocked = blocked_ ? 1 : 0;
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

/// The fields of Redis 7.0 in its order, and those of the library. What there is not here is 0: subscriptions, and
/// buffers that a connection holds while it is idle.
std::string client_line(const client_list::client& x, const environment& env) {
  const auto& info = x.info;
  const auto& now = x.activity;
  auto since = [](uint64_t then, uint64_t today, uint64_t unit) { return today > then ? (today - then) / unit : 0; };
  auto queued = now.queued == client_activity::not_queuing ? -1 : static_cast<int64_t>(now.queued);
  auto line = fmt::format("id={} addr={} laddr={} fd={} name={}", info.id, info.address, info.local_address,
                          info.descriptor, info.name);
  line += fmt::format(" age={} idle={} flags={} db={}", since(info.connected_at_ms, env.now_ms(), 1000),
                      since(now.last_us, env.steady_us(), 1'000'000), flags_of(x), info.db);
  line += fmt::format(" sub={} psub={} ssub=0 multi={} qbuf={} qbuf-free=0 argv-mem=0 multi-mem=0", info.channels,
                      info.patterns, queued, now.input_bytes);
  line += fmt::format(" rbs={0} rbp={0} obl={1} oll=0 omem={2} tot-mem={3} events={4}", now.output_memory,
                      now.output_bytes, now.waiting_bytes, sizeof(client_state) + sizeof(pipeline) + now.memory(),
                      now.output_bytes > 0 ? "rw" : "r");
  line += fmt::format(" cmd={} user={} redir=-1 resp={}", now.last != nullptr ? now.last->name : "NULL", info.user,
                      info.resp3 ? 3 : 2);
  return line + " lib-name=" + info.library + " lib-ver=" + info.library_version + "\n";
}

} // namespace crema::gateway::resp
