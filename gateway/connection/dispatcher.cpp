#include "gateway/connection/dispatcher.hpp"

#include "gateway/acl/redis_names.hpp"
#include "gateway/admin/monitor_commands.hpp"
#include "gateway/client/route.hpp"
#include "gateway/dispatch/accounting.hpp"
#include "gateway/dispatch/paused_commands.hpp"
#include "gateway/dispatch/tracked_reads.hpp"
#include "gateway/dispatch/transactions.hpp"
#include "gateway/sentinel/access.hpp"

#include <fmt/format.h>

#include <utility>

namespace crema::gateway::resp {

namespace {

// A command with more arguments than this waits for all earlier ones instead of looking for those it conflicts with.
constexpr size_t arguments_compared_max = 128;
// Errors of shed commands are written in groups of at most this many. The limit on unsent bytes sees them only then.
constexpr size_t shed_together_max = 256;

} // namespace

bool dispatcher::try_run(const argument_views& parsed, std::string_view text, bool overdue) {
  const auto& args = look_up(parsed);
  if (overdue && shed())
    return true;
  report_shed();
  if (current_ != nullptr && !client_.multi.refused && must_wait(*current_, args))
    return false;
  client_.stats.commands.add(1);
  client_.note_command(current_);
  if (is_sent_away(args))
    return true;
  if (client_.replies == reply_mode::skip_next)
    client_.replies = reply_mode::skipping;
  current_ != nullptr ? run(args, text) : run_unknown(args);
  if (client_.replies == reply_mode::skipping)
    client_.replies = reply_mode::on;
  return true;
}

/// Sets current_. @returns its arguments.
const argument_views& dispatcher::look_up(const argument_views& args) {
  explained_args_.clear();
  auto find_enabled = [this](const argument_views& words) {
    const auto* found = find_command(words);
    return found != nullptr && client_.env.opts().disabled.has(found->name) ? nullptr : found;
  };
  current_ = find_enabled(args);
  if (client_.info.on_sentinel_port && current_ != nullptr && !is_known_to(client_.info, *current_))
    current_ = nullptr;
  const auto* inner = current_ != nullptr && current_->has(flag::explains) && args.size() > 2
                          ? find_enabled(argument_views{args.begin() + 1, args.end()})
                          : nullptr;
  if (inner == nullptr || !client_.via().can_explain(*inner, args.size() - 1))
    return args;
  current_ = inner;
  explained_args_.assign(args.begin() + 1, args.end());
  return explained_args_;
}

/// Never sheds a command on which later ones depend, such as SELECT or WATCH, or one whose client would not be told.
bool dispatcher::shed() {
  if (current_ == nullptr || !current_->takes_keys() || current_->has(flag::watches) ||
      client_.replies != reply_mode::on || pipeline_.has_barrier())
    return false;
  client_.stats.by_command[current_->number].rejected.add(1);
  if (++shed_ == shed_together_max)
    report_shed();
  return true;
}

bool dispatcher::must_wait(const command& spec, const argument_views& args) {
  waits_for_node_ = doubts_users();
  // A range read is a barrier, because it locks no keys. It need not wait for other range reads, except in a session.
  auto follows_range = spec.has(flag::reads_prefix) && !pipeline_.empty() && !client_.via().has_sessions() &&
                       pipeline_.at(pipeline_.first() + pipeline_.size() - 1).spec == &spec;
  if (waits_for_node_ || (!follows_range && pipeline_.wait_for_barrier()))
    return true;
  if (!spec.accepts(args.size()))
    return false;
  if (auto pause = client_.env.pause.mode_at(client_.stats.now_us);
      pause != pause_mode::none && is_held_by_pause(pause, client_, spec, args)) {
    if (!pipeline_.wait_for_all())
      client_.set_paused(true);
    return true;
  }
  // A node that has just started does not know yet which of its peers would answer.
  const auto& via = client_.via();
  waits_for_node_ = spec.is_about_data() && via.serves(spec) && !client_.env.ready();
  if (waits_for_node_ || pipeline_.empty() || follows_range)
    return waits_for_node_;
  if (!client_.env.busy.empty() && !busy_text_for(spec).empty()) // The busy script may be the client's own.
    return pipeline_.wait_for_all();
  size_t keys = 0;
  spec.for_each_key(args, [&keys](size_t, unsigned) { ++keys; });
  if (keeps_order_in_line(spec, args, keys))
    return false;
  auto changes_subscriptions = spec.has(flag::pubsub) && spec.has(flag::while_subscribed);
  if (changes_subscriptions && requests_.may_have_script_in_flight()) // The script may publish.
    return pipeline_.wait_for_all();
  if (requests_.is_fenced() || spec.has(flag::barrier) || args.size() > arguments_locked_max ||
      (spec.has(flag::runs_script) && keys == 0))
    return pipeline_.wait_for_all();
  auto order = via.order_of(spec, client_.multi.open, !explained_args_.empty());
  if (order == route::order::by_key && keys == 0)
    return false;
  auto needs_all = order == route::order::chained ? keys != 1 || !requests_.may_chain() : order != route::order::by_key;
  // A command must not overtake those that are lined up for another bucket either.
  if (needs_all || args.size() > arguments_compared_max || (!client_.multi.open && !requests_.line().empty()))
    return pipeline_.wait_for_all();
  auto waits = false;
  spec.for_each_key(args, [&](size_t i, unsigned) {
    waits = waits || pipeline_.wait_for_key(client_.hash_of(args[i]), spec.may_write());
  });
  return waits;
}

/// True if the command may start at once, because it has no effect yet or the line keeps its order. The line sees only
/// the keys of other commands, so a command that has to follow all of them needs them to be in the line.
bool dispatcher::keeps_order_in_line(const command& spec, const argument_views& args, size_t keys) const {
  const auto& via = client_.via();
  if (client_.multi.open && !spec.has(flag::controls_transaction))
    return via.is_atomic();
  if (spec.has(flag::sets_up_next))
    return true;
  if (spec.has(flag::deferrable) || (spec.has(flag::ends_transaction) && via.is_atomic() && client_.multi.lines_up()))
    return requests_.has_only_lined_up();
  return !spec.has(flag::barrier) && args.size() <= arguments_locked_max &&
         via.order_of(spec, client_.multi.open, !explained_args_.empty()) == route::order::lined_up &&
         (keys > 0 || requests_.has_only_lined_up());
}

/// Redis refuses nearly every command while a script is busy. A strong bucket refuses the commands that would
/// wait for the script, and PING, by which clients ask for that state. A sharded bucket leaves single writes, and all
/// that concerns a script with keys, to the primaries.
/// @returns the text after the code BUSY; empty if the command may run.
std::string_view dispatcher::busy_text_for(const command& spec) const {
  if (spec.has(flag::allow_busy))
    return {};
  auto is_probe = spec.name == "ping" && !asked_as_sentinel_ && client_.subscriptions() == 0;
  auto is_sharded = client_.bucket().is_sharded();
  if (!client_.multi.open && !is_probe && (is_sharded || !spec.has(flag::write | flag::runs_script)))
    return {};
  return client_.env.busy.busy_text(client_.bucket().id, client_.stats.now_us, is_sharded);
}

/// A client that connected while the node was drained is not served. One that connected earlier is, and is disconnected
/// after its reply (client_socket.cpp). A client beyond max_clients is served only if another one has left since.
bool dispatcher::is_sent_away(const argument_views& args) {
  auto& info = client_.info;
  auto& env = client_.env;
  auto by_operator = current_ != nullptr && current_->has(flag::for_operators | flag::served_when_drained);
  if (info.on_sentinel_port) // Subscribers still leave a node that is cut off, because it would miss events.
    by_operator = current_ == nullptr || !current_->has(flag::pubsub);
  (by_operator ? asked_by_operator_ : asked_for_data_) = true;
  asked_as_sentinel_ = asked_as_sentinel_ || info.on_sentinel_port || (by_operator && current_->group == "sentinel");
  if (by_operator)
    return false;
  if (env.drained()) {
    auto verdict = current_ != nullptr ? redirects_.judge(*current_, args) : redirection::verdict{};
    if (verdict.what == redirection::action::move) {
      reject(verdict.error);
      return true;
    }
    if (verdict.what == redirection::action::hang_up) {
      client_.closing = true;
      return true;
    }
    if (verdict.what == redirection::action::none && info.late) {
      break_off(env.drained_text());
      return true;
    }
  }
  info.beyond = info.beyond && !env.take_place();
  if (info.beyond) {
    env.counters.rejected.fetch_add(1, std::memory_order_relaxed);
    break_off(environment::full_text);
  }
  return info.beyond;
}

void dispatcher::run(const argument_views& args, std::string_view text) {
  auto& env = client_.env;
  const auto& spec = *current_;
  auto& buffer = pipeline_.begin_reply();
  auto begins_at = buffer.size();
  // A command without keys may take long here (INFO, CLIENT LIST). For all others the time of the thread is enough.
  auto is_timed = !spec.takes_keys() && !spec.has(flag::fast);
  call c{client_,
         requests_,
         env,
         spec,
         args,
         writer(buffer, client_.info.resp3),
         text,
         is_timed ? env.steady_us() : client_.stats.now_us,
         !explained_args_.empty()};
  if (env.counters.monitors.load(std::memory_order_relaxed) > 0)
    show_to_monitors(c);
  auto admitted = admit(c);
  if (!admitted && !answer_http(args, c.reply))
    c.reply.error(admitted.error().text);
  else if (admitted)
    start(c);
  auto failed = !c.asked && std::string_view(buffer).substr(begins_at).starts_with('-');
  if (auto weight = admitted && !failed && spec.takes_keys() ? client_.stats.sampler.weight_of_next(c.began_us) : 0;
      weight > 0)
    count_key_use(c, weight);
  if (client_.tracking.on)
    track_command(c);
  if (c.asked)
    return;
  auto reply = std::string_view(buffer).substr(begins_at);
  if (failed)
    note_rejected(client_, &spec, admitted.has_value());
  count_answered(c, reply, is_timed ? env.steady_us() - c.began_us : 0,
                 admitted && (!failed || client_.via().serves(spec)));
  if (client_.replies != reply_mode::on && !c.pushes)
    buffer.resize(begins_at);
  pipeline_.end_reply();
}

void dispatcher::start(call& c) {
  if (client_.multi.open && !c.spec.has(flag::controls_transaction))
    queue_for_exec(c);
  else if (c.spec.has(flag::deferrable) && !pipeline_.empty() && requests_.has_only_lined_up())
    requests_.defer(c);
  else
    execute(c);
}

result<void> dispatcher::admit(call& c) {
  const auto& spec = c.spec;
  auto is_served = client_.via().serves(spec); // If it is not, the client is told that, whatever else is wrong.
  auto aborts = [&] { return spec.has(flag::ends_transaction) && std::exchange(client_.multi, {}).open; };
  auto refusal = [&](std::string why) {
    return fail(aborts() ? "EXECABORT Transaction discarded because of: " + why : std::move(why));
  };
  if (is_served && !spec.accepts(c.args.size())) {
    if (aborts())
      return fail("EXECABORT Transaction discarded because of: wrong number of arguments for 'exec' command");
    return wrong_arity(spec.name);
  }
  auto is_open = spec.has(flag::no_auth) || is_open_to_sentinel_clients(c);
  if (client_.user() == nullptr && !is_open)
    return fail("NOAUTH Authentication required.");
  if (auto allowed = is_served && !is_open ? client_.check_right(spec, c.args) : result<void>{}; !allowed)
    return refusal(allowed.error().text);
  if (client_.info.on_sentinel_port)
    CREMA_CHECK(check_on_sentinel_port(c));
  if (client_.subscriptions() > 0 && !client_.info.resp3 && !spec.has(flag::while_subscribed))
    return fail("ERR Can't execute '" + std::string(spec.name) +
                "': only (P|S)SUBSCRIBE / (P|S)UNSUBSCRIBE / PING / QUIT / RESET are allowed in this context");
  if (!is_served)
    client_.env.logs.unsupported.note(spec.name, "is not supported in the mode of the selected bucket",
                                      client_.info.address);
  else if (spec.has(flag::container) && c.args.size() > 1) // A known subcommand has a row of its own.
    client_.env.logs.unsupported.note(fmt::format("{}|{}", spec.name, c.args[1].substr(0, 64)), client_.info.address);
  if (auto busy = client_.env.busy.empty() ? std::string_view{} : busy_text_for(spec); !busy.empty())
    return refusal("BUSY " + std::string{busy});
  if (spec.has(flag::controls_transaction))
    return {};
  if (client_.multi.refused)
    return fail("ERR '" + std::string(spec.name) +
                "' was not carried out: MULTI was refused, so no command runs until EXEC or DISCARD");
  if (!is_served)
    return client_.via().refusal(spec);
  return {};
}

void dispatcher::run_unknown(const argument_views& args) {
  client_.tracking.caching = false;
  auto& buffer = pipeline_.begin_reply();
  writer out(buffer);
  if (!answer_http(args, out)) {
    constexpr size_t shown_max = 128;
    auto text = "ERR unknown command '" + std::string(args[0].substr(0, shown_max)) + "', with args beginning with: ";
    auto limit = text.size() + shown_max;
    for (size_t i = 1; i < args.size() && text.size() < limit; ++i)
      text.append("'").append(args[i].substr(0, limit - text.size())).append("' ");
    if (client_.user() != nullptr && !client_.info.on_sentinel_port && find_command(args) == nullptr) {
      auto name = to_lower(args[0].substr(0, shown_max)); // A name that Redis lacks too may be a password.
      auto is_shown = acl::is_name_in_redis(name);
      client_.env.logs.unsupported.note(is_shown ? name : "unknown",
                                        is_shown ? "is not supported" : "command, whose name is hidden",
                                        client_.info.address);
    }
    note_rejected(client_, nullptr, false);
    count_error(client_.stats, {}, "-ERR");
    if (client_.replies == reply_mode::on)
      out.error(text);
  }
  pipeline_.end_reply();
}

/// Tells a browser that it has the wrong port. A web page that makes a browser post to this port must not get its body
/// executed. @returns true if the client speaks HTTP.
bool dispatcher::answer_http(const argument_views& args, writer& out) {
  auto is_request_line =
      args.size() == 3 && args[2].starts_with("HTTP/") && (current_ == nullptr || !current_->accepts(3));
  if (!is_request_line && !iequals(args[0], "post") && !iequals(args[0], "host:"))
    return false;
  client_.closing = true;
  if (!is_request_line)
    return true;
  auto text = fmt::format("This port is for Redis clients. HTTP is at port {}.\n", client_.env.opts().http.port);
  out.raw(fmt::format("HTTP/1.1 400 Bad Request\r\nConnection: close\r\nContent-Type: text/plain\r\n"
                      "Content-Length: {}\r\n\r\n{}",
                      text.size(), text));
  return true;
}

void dispatcher::write_errors(std::string_view error, size_t times) {
  client_.multi.failed = client_.multi.open;
  client_.tracking.caching = false;
  client_.stats.errors.add(times);
  client_.stats.by_error.add(error, {}, times);
  pipeline_.add_errors(error, times);
}

void dispatcher::report_shed() {
  if (shed_ > 0)
    write_errors("BUSY overloaded; nothing was done", std::exchange(shed_, 0));
}

void dispatcher::reject(std::string_view error) {
  report_shed();
  write_errors(error, 1);
}

void dispatcher::break_off(std::string_view error) {
  reject(error);
  client_.closing = true;
}

bool dispatcher::has_done_its_work() const {
  if (current_ == nullptr || client_.token_due || client_.multi.open || !client_.multi.watched.empty() ||
      (client_.env.drained() && redirects_.applies()))
    return false;
  return current_->has(flag::ends_work) || (current_->is_about_data() && !current_->has(flag::at_exec));
}

} // namespace crema::gateway::resp
