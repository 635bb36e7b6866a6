#include "gateway/resp/conversation.hpp"

#include "gateway/dispatch/dump_guard.hpp"
#include "gateway/resp/command_keys.hpp"
#include "gateway/resp/commands.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <functional>
#include <utility>

namespace crema::gateway::resp {

namespace {

// A command on more keys than this waits for all earlier ones instead of looking for the one it conflicts with.
constexpr size_t keys_compared_max = 64;
// Refusals in a row are written and counted together, so many at most: the limit on unsent bytes sees them only then.
constexpr size_t refused_together_max = 256;

} // namespace

conversation::conversation(environment& env, statistics& stats, request_port& port, client_info info)
    : env_(env), stats_(stats), port_(port), info_(std::move(info)), view_(&env.view()),
      bucket_(&view_->default_bucket()), last_us_(env.steady_us()) {
  info_.db = bucket_->db;
  timed_as_ = stats_.by_bucket.place_of(bucket_->name);
  log_out();
}

conversation::~conversation() { env_.clients.remove(info_.id); }

bool conversation::wants_input() const {
  return !closing_ && !abandoned_ && !board_.killed && queue_.size() < port_.window() &&
         bytes_in_flight_ < bytes_in_flight_max && out_.size() - sent_ + bytes_ready_ < unsent_bytes_max &&
         reads_in_flight_ < read_window_ && !still_blocked();
}

bool conversation::still_blocked() const {
  switch (blocked_) {
  case blocked::no:
    return false;
  case blocked::by_key:
    return locks_.conflicts(blocked_hash_, blocked_write_);
  case blocked::until_drained:
    return !queue_.empty();
  case blocked::until_ready:
    return !env_.ready();
  }
  return false;
}

/// The bucket may have been changed meanwhile, or dropped; then the client means the one that was created in its place.
/// As long as there is none, whatever is asked of it is refused by the node.
void conversation::follow_view() {
  if (view_ == &env_.view())
    return;
  view_ = &env_.view();
  if (auto now = user_ == nullptr ? view_->users->stranger() : view_->users->find(user_->name); now != user_) {
    if (now == nullptr)
      break_off("NOAUTH the user '" + user_->name + "' was deleted");
    become(std::move(now));
    if (user_ != nullptr && !may_hear_on())
      break_off("NOPERM this user may no longer receive what this connection listens to");
  }
  const auto* bucket = view_->find_bucket(bucket_->id);
  if (bucket == nullptr)
    bucket = by_db_ ? view_->find_db(bucket_->db) : view_->find_named(bucket_->name);
  if (bucket != nullptr)
    select(*bucket, by_db_);
}

size_t conversation::consume(std::string_view input, size_t overdue) {
  follow_view();
  auto used = run_commands(input, overdue);
  tell_refused();
  send_line();
  return used;
}

size_t conversation::run_commands(std::string_view input, size_t overdue) {
  size_t used = 0;
  while (used < input.size() && wants_input()) {
    blocked_ = blocked::no;
    auto next = parser_.next(input.substr(used));
    if (next.what != request_parser::status::command)
      tell_refused();
    switch (next.what) {
    case request_parser::status::incomplete:
      return used + next.consumed;
    case request_parser::status::error:
      reply_out_of_turn("ERR Protocol error: " + parser_.error_text());
      closing_ = true;
      return input.size();
    case request_parser::status::oversized:
      reply_out_of_turn("TOOBIG an argument of " + std::to_string(parser_.oversized_bytes()) + " bytes, at most " +
                        std::to_string(bulk_bytes_kept_max) + " are allowed");
      break;
    case request_parser::status::command:
      current_text_ = input.substr(used, next.consumed);
      const auto& args = find_current();
      if (used + next.consumed <= overdue && refuse_as_overdue())
        break;
      tell_refused();
      if (current_ != nullptr && !multi_refused_ && must_wait(*current_, args))
        return used;
      run(args);
      break;
    }
    used += next.consumed;
  }
  return closing_ ? input.size() : used;
}

// @returns its arguments.
const std::vector<std::string_view>& conversation::find_current() {
  const auto& args = parser_.arguments();
  const auto* explained = explained_command(args, bucket_->has_primaries());
  explaining_ = explained != nullptr;
  current_ = explaining_ ? explained : find_command(args);
  if (!explaining_)
    return args;
  explained_args_.assign(args.begin() + 1, args.end());
  return explained_args_;
}

// Hashes the keys, and looks whether the command has to wait for one in flight.
bool conversation::must_wait(const command& c, const std::vector<std::string_view>& args) {
  hashes_.clear();
  others_wait_ = others_wait_ && !queue_.empty();
  if (others_wait_) {
    blocked_ = blocked::until_drained;
    return true;
  }
  if (!arity_fits(c, args.size()))
    return false;
  // A node that has just been started knows nobody yet who would answer; it soon does, or knows that nobody is there.
  if ((c.flags & (flag_readonly | flag_write)) != 0 && ((c.flags & flag_refused) == 0 || bucket_->has_primaries()) &&
      !env_.ready()) {
    blocked_ = blocked::until_ready;
    return true;
  }
  if (c.first_key > 0) {
    auto last = c.last_key < 0 ? args.size() : static_cast<size_t>(int{c.last_key}) + 1;
    for (auto i = static_cast<size_t>(int{c.first_key}); i < last; i += static_cast<size_t>(int{c.key_step}))
      hashes_.push_back(hash_of(args[i]));
  }
  if (queue_.empty())
    return false;
  if (c.run == run_eval)
    for_each_key(c, args, [this](auto key, bool, bool) { return hashes_.push_back(hash_of(key)), true; });
  // Whoever hears a message may look for what was written before it.
  auto about_any_key = (c.flags & flag_barrier) != 0 || (c.run == run_eval && hashes_.empty()) || c.run == run_publish;
  if (!about_any_key && lines_up(c))
    return false;
  bool write = (c.flags & flag_write) != 0;
  // What a session writes comes after all that it has seen; and an answer about several keys must not need another one.
  auto in_order = bucket_->has_sessions() && (write || c.last_key < 0);
  // Nor does what does not line up overtake what does, such as WATCH.
  in_order = in_order || (!hashes_.empty() && !transaction_.open && (bucket_->has_primaries() || !line_.empty()));
  if (about_any_key || hashes_.size() > keys_compared_max || in_order) {
    blocked_ = blocked::until_drained;
    return true;
  }
  for (auto hash : hashes_) {
    if (locks_.conflicts(hash, write)) {
      blocked_ = blocked::by_key;
      blocked_hash_ = hash;
      blocked_write_ = write;
      return true;
    }
  }
  return false;
}

/// Who came when the node was drained is not served; who came before is, and leaves behind the reply (session.cpp). Nor
/// is who came when there were max_clients, unless one of them has left since.
bool conversation::is_sent_away() {
  auto of_operator = current_ != nullptr && ((current_->flags & flag_admin) != 0 || current_->run == run_info);
  (of_operator ? asked_by_operator_ : asked_for_data_) = true;
  if (of_operator || !(info_.late || info_.beyond))
    return false;
  if (info_.late && env_.drained()) {
    break_off(env_.drained_text());
    return true;
  }
  info_.beyond = info_.beyond && !env_.take_place();
  if (info_.beyond) {
    env_.rejected.fetch_add(1, std::memory_order_relaxed);
    break_off(environment::full_text);
  }
  return info_.beyond;
}

bool conversation::has_done_its_work() const {
  if (current_ == nullptr || token_due_ || transaction_.open || !transaction_.watched.empty())
    return false;
  auto of_data = (current_->flags & (flag_write | flag_readonly)) != 0 && current_->run != run_script;
  return of_data || current_->run == run_publish || current_->run == run_kv_session;
}

void conversation::run(const std::vector<std::string_view>& args) {
  stats_.commands.add(1);
  last_us_ = stats_.now_us;
  if (is_sent_away())
    return;
  if (replies_ == replies::skip_next)
    replies_ = replies::skipping;
  asked_ = false;
  bool first = queue_.empty();
  scratch_.clear();
  auto& target = first ? out_ : scratch_;
  auto start = target.size();
  writer out(target, info_.resp3);
  // What is about no key may take long here (INFO, CLIENT LIST). For all others the time of the thread will do.
  auto takes_time = current_ != nullptr && current_->first_key == 0 && (current_->flags & flag_fast) == 0;
  began_us_ = takes_time ? env_.steady_us() : stats_.now_us;
  auto carried_out = false;
  if (current_ == nullptr) {
    unknown_command(args, out);
  } else {
    if (env_.monitors.load(std::memory_order_relaxed) > 0)
      show_to_monitors(*this, *current_, args);
    call c{*this, *current_, args, out};
    carried_out = carry_out(c);
  }
  if (!asked_) {
    auto nested = transaction_.open && carried_out && (current_->run == run_multi || current_->run == run_watch);
    if (target.size() > start && target[start] == '-' && !nested)
      note_refusal();
    answered_at_once(target, start, takes_time ? env_.steady_us() - began_us_ : 0, carried_out);
    if (!first)
      put_behind_others();
  }
  if (replies_ == replies::skipping)
    replies_ = replies::on;
}

/// @returns false if the command was refused, and was not even tried.
bool conversation::carry_out(call& c) {
  auto refused = (current_->flags & flag_refused) != 0 && !bucket_->has_primaries();
  if (!refused && !arity_fits(*current_, c.args.size())) {
    if (current_->run == run_exec && std::exchange(transaction_, {}).open)
      c.reply.error("EXECABORT Transaction discarded because of: wrong number of arguments for 'exec' command");
    else if (!sent_away_http(c.args, c.reply))
      wrong_arity(c, current_->name);
    return false;
  }
  if (!is_permitted(c, refused) || !may_run_while_listening(c))
    return false;
  if (follow_dump_guard(c))
    return true;
  if (multi_refused_ && (current_->flags & flag_within_multi) == 0) {
    not_carried_out(c);
    return false;
  }
  if (transaction_.open && (current_->flags & flag_within_multi) == 0)
    run_within_multi(c);
  else if (!bucket_->has_primaries() || !run_in_strong(c))
    current_->run(c);
  return !refused;
}

bool conversation::follow_dump_guard(call& c) {
  auto begins = c.spec.run == run_watch && c.args.size() == 2 && c.args[1] == dump_guard_key && !transaction_.open;
  if (!begins && !in_dump_guard_)
    return false;
  in_dump_guard_ = c.spec.run != run_exec;
  if (begins || c.spec.run == run_multi) {
    c.reply.ok();
  } else if (c.spec.run == run_exec) {
    c.reply.array(0);
  } else if (c.spec.run == run_select) {
    run_select(c);
    closing_ = closing_ || view_->find_bucket(c.args[1]) != bucket_;
  } else {
    return false;
  }
  return true;
}

/// Not what later commands depend on, such as SELECT and WATCH; and nothing whose client would not hear of it.
bool conversation::refuse_as_overdue() {
  if (current_ == nullptr || (current_->first_key == 0 && current_->run != run_eval) || current_->run == run_watch ||
      replies_ != replies::on || (others_wait_ && !queue_.empty()))
    return false;
  stats_.by_command[number_of(*current_)].rejected.add(1);
  if (++refused_ == refused_together_max)
    tell_refused();
  return true;
}

void conversation::tell_refused() {
  if (refused_ > 0)
    reply_out_of_turn("BUSY overloaded; nothing was done", std::exchange(refused_, 0));
}

/// A transaction must not happen without one of its commands, or without a WATCH that was sent ahead of it.
void conversation::note_refusal() {
  if (transaction_.open)
    transaction_.failed = true;
  else if (current_ != nullptr && current_->run == run_watch && bucket_->has_primaries())
    transaction_.outdated = true;
}

void conversation::reply_out_of_turn(std::string_view error, size_t times) {
  transaction_.failed = transaction_.open;
  scratch_.clear();
  writer(scratch_).error(error);
  for (auto size = scratch_.size() * times; scratch_.size() < size;)
    scratch_.append(scratch_, 0, size - scratch_.size());
  stats_.errors.add(times);
  stats_.by_error.add(error, {}, times);
  if (queue_.empty()) {
    out_ += scratch_;
    return;
  }
  if (queue_.back().how != shape::ready)
    return put_behind_others();
  queue_.back().text += scratch_; // Many refusals take one place of the window.
  bytes_ready_ += scratch_.size();
}

/// The reply in scratch_ is ready, and waits for earlier ones.
void conversation::put_behind_others() {
  pending_command ready;
  ready.done = true;
  ready.text = std::move(scratch_);
  bytes_ready_ += ready.text.size();
  queue_.push(std::move(ready));
}

/// Somebody has typed the wrong port into a browser, and is told so. A web page that makes a browser post to this port
/// must not get its body executed. @returns whether the client speaks HTTP.
bool conversation::sent_away_http(const std::vector<std::string_view>& args, writer& out) {
  auto asks = args.size() == 3 && args[2].substr(0, 5) == "HTTP/";
  if (!asks && !same_word(args[0], "post") && !same_word(args[0], "host:"))
    return false;
  closing_ = true;
  if (!asks)
    return true;
  auto text = fmt::format("This port is for Redis clients. HTTP is at port {}.\n", env_.opts().http.port);
  out.raw(fmt::format("HTTP/1.1 400 Bad Request\r\nConnection: close\r\nContent-Type: text/plain\r\n"
                      "Content-Length: {}\r\n\r\n{}",
                      text.size(), text));
  return true;
}

void conversation::unknown_command(const std::vector<std::string_view>& args, writer& out) {
  if (sent_away_http(args, out))
    return;
  constexpr size_t shown_max = 128;
  std::string text =
      "ERR unknown command '" + std::string(args[0].substr(0, shown_max)) + "', with args beginning with: ";
  auto limit = text.size() + shown_max;
  for (size_t i = 1; i < args.size() && text.size() < limit; ++i)
    text.append("'").append(args[i].substr(0, limit - text.size())).append("' ");
  out.error(text);
}

uint64_t conversation::hash_of(std::string_view key) const {
  return std::hash<std::string_view>{}(key) + bucket_->id * 0x9E3779B97F4A7C15U;
}

void conversation::select(const protocol::bucket& bucket, bool by_db) {
  if (bucket_->id != bucket.id) {
    transaction_.outdated = transaction_.outdated || transaction_.open || !transaction_.watched.empty();
    timed_as_ = stats_.by_bucket.place_of(bucket.name);
  }
  bucket_ = &bucket;
  by_db_ = by_db;
  if (std::exchange(info_.db, bucket.db) != bucket.db)
    publish();
}

void conversation::set_resp3(bool resp3) {
  if (info_.resp3 == resp3)
    return;
  info_.resp3 = resp3;
  publish();
}

} // namespace crema::gateway::resp
