#include "apps/backup/restore_run.hpp"

#include "apps/backup/damage_check.hpp"
#include "apps/backup/merged_keys.hpp"
#include "apps/backup/presence_check.hpp"
#include "apps/backup/users.hpp"
#include "apps/ctl/status_table.hpp"
#include "apps/ctl/topology_command.hpp"
#include "apps/transfer/cluster_settings.hpp"
#include "apps/transfer/interrupt.hpp"
#include "apps/transfer/wall_clock.hpp"
#include "base/text.hpp"
#include "config/json_reader.hpp"
#include "config/json_text.hpp"
#include "config/loose_json.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <iostream>

namespace crema::cli {

namespace {

bool is_into_strong_bucket(const restore_step& step) {
  return config::text_in(step.saved->settings, "mode") == "strong";
}

/// The first replaces what there is, and the others add to it, oldest first: so it does no harm to do it twice.
std::vector<std::vector<std::string>> commands_for(saved_key&& x, bool if_missing) {
  std::vector<std::vector<std::string>> commands;
  for (auto value = x.values.rbegin(); value != x.values.rend(); ++value) {
    commands.push_back({commands.empty() ? "SET" : "KV.PUT", x.key, std::move(value->value)});
    if (value->expires_at > 0)
      commands.back().insert(commands.back().end(), {"PXAT", std::to_string(value->expires_at)});
  }
  if (if_missing)
    commands.front().emplace_back("NX");
  return commands;
}

} // namespace

int restore_run::run() {
  if (!prepare())
    return exit_failure;
  tell_plan();
  if (o_.dry_run)
    return exit_ok;
  if (!announce("begins") || !create_buckets())
    return exit_failure;
  uint64_t all = 0;
  for (const auto& step : plan_.steps)
    all += step.saved->keys;
  progress_ = std::make_unique<progress>(o_.quiet, all);
  auto unfinished =
      std::find_if_not(plan_.steps.begin(), plan_.steps.end(), [this](const auto& x) { return write_bucket(x); });
  set_budgets();
  if (unfinished != plan_.steps.end()) {
    std::vector<std::string> untouched;
    for (auto step = std::next(unfinished); step != plan_.steps.end(); ++step)
      if (step->saved->keys > 0)
        untouched.push_back(step->saved->name());
    if (!untouched.empty())
      failures_.add("no key is restored yet in these buckets: " + joined(untouched, ", "));
    return stop();
  }
  progress_->end("restored", keys_, bytes_);
  expired_ += collections_.expired();
  if (expired_ > 0 && !o_.quiet)
    std::cerr << fmt::format("{} keys have expired since the backup, and were left out\n", expired_);
  if (o_.missing && !o_.quiet)
    std::cerr << fmt::format("{} keys exist already, and were kept\n", kept_ + collections_.kept());
  if (!announce(fmt::format("has written {} keys", keys_)))
    failures_.add("the end of the restore was not recorded");
  if (o_.bucket.empty() && !o_.missing)
    write_settings_and_users();
  return failures_.tell();
}

bool restore_run::prepare() {
  if (!choose_point() || !is_whole())
    return false;
  if (!nodes_.open()) {
    failed(nodes_.why());
    return false;
  }
  ctl_options at_nodes;
  at_nodes.where = o_.nodes;
  auto topology = topology_order_at(at_nodes, {"SHOW"});
  if (!topology)
    return false;
  plan_ = plan_restore(*point_, topology->tree, o_.bucket, o_.into);
  for (const auto& why : plan_.refusals)
    failed(why);
  return plan_.refusals.empty() && (o_.missing ? can_fill_in() : o_.overwrite || are_empty());
}

bool restore_run::choose_point() {
  point_ = o_.at == 0 ? archive_.newest_complete() : archive_.find(o_.at);
  auto known = archive_.complete_ones();
  const auto& damaged = archive_.damaged();
  if (auto meant = o_.at != 0 ? damaged.find(o_.at) : damaged.upper_bound(point_ != nullptr ? point_->number : 0);
      meant != damaged.end()) {
    failed(meant->second + ", and nothing was changed" +
           (known.empty() ? "" : " (allowed: --at one of " + known + ")"));
    return false;
  }
  if (point_ != nullptr && point_->complete)
    return true;
  auto wanted = o_.at == 0 ? "no complete backup" : fmt::format("no complete backup {}", o_.at);
  failed(fmt::format("{} has {}{}", o_.directory, wanted, known.empty() ? "" : " (there are: " + known + ")"));
  return false;
}

bool restore_run::is_whole() {
  damage_check check{archive_, o_.quiet};
  auto damages = check.of(*point_, o_.bucket);
  if (damages.empty())
    return true;
  for (const auto& what : damages)
    failed(what);
  if (interrupted())
    return false;
  const auto* other = check.whole_before(*point_, o_.bucket);
  failed(fmt::format("backup {} cannot be restored, and nothing was changed{}", point_->number,
                     other == nullptr ? ""
                                      : fmt::format(" (allowed: --at {}, the backup of {}, which is whole)",
                                                    other->number, moment_in_words(other->begun_ms))));
  return false;
}

bool restore_run::are_empty() {
  auto all = true;
  for (const auto& step : plan_.steps) {
    if (!step.create.is_null())
      continue;
    auto found = nodes_.select(step.into) ? nodes_.ask({"RANDOMKEY"}) : std::nullopt;
    if (found && found->what == resp_reply::kind::nil)
      continue;
    all = false;
    if (!found || found->is_error())
      failed("bucket " + step.into + ": " + (found ? without_code(found->text) : nodes_.why()));
    else
      failed(fmt::format("bucket {0} has keys already, and nothing was changed (allowed: --overwrite, which replaces "
                         "those that the backup has, and leaves the others; --missing, which writes only the keys that "
                         "it lacks; --bucket {1} --into NAME; or an empty "
                         "bucket: 'crema ctl bucket drop {0}')",
                         step.into, step.saved->name()));
  }
  return all;
}

bool restore_run::can_fill_in() const {
  auto all = true;
  for (const auto& step : plan_.steps)
    if (!is_into_strong_bucket(step) && step.saved->keys > 0 && !o_.writers_stopped) {
      all = false;
      failed(fmt::format(
          "bucket {} is not strong and has no conditional write, so --missing could overwrite a concurrent write; "
          "nothing was changed (allowed: stop the writers and add --writers-stopped, or choose another --bucket)",
          step.into));
    }
  return all;
}

bool restore_run::announce(const std::string& state) {
  auto is_sent =
      nodes_.announce(fmt::format("crema restore{} of backup {} ({}) into {} {}",
                                  o_.missing     ? " --missing"
                                  : o_.overwrite ? " --overwrite"
                                                 : "",
                                  point_->number, moment_in_words(point_->begun_ms),
                                  o_.bucket.empty() ? "all its buckets" : "bucket " + plan_.steps.front().into, state));
  if (!is_sent)
    failed(nodes_.why());
  return is_sent;
}

void restore_run::tell_plan() const {
  if (o_.quiet && !o_.dry_run)
    return;
  std::cout << fmt::format("backup {} of {}, cluster {}\n", point_->number, moment_in_words(point_->begun_ms),
                           point_->cluster);
  for (const auto& step : plan_.steps)
    std::cout << fmt::format("bucket {}: {} keys, into {} bucket{}{}{}\n", step.saved->name(), step.saved->keys,
                             step.create.is_null() ? "the" : "a new",
                             step.into == step.saved->name() ? "" : " " + step.into, step.note.empty() ? "" : "; ",
                             step.note);
  std::cout << std::flush;
}

bool restore_run::create_buckets() {
  auto changes = nlohmann::json::array();
  for (const auto& step : plan_.steps)
    if (!step.create.is_null()) {
      changes.push_back({{"create-bucket", step.create}});
      changes.back()["create-bucket"].erase("maxmemory");
    }
  return change_buckets(changes);
}

/// A new bucket gets its budget after its keys. A full one is a little above its budget, and would refuse the last
/// ones.
void restore_run::set_budgets() {
  auto changes = nlohmann::json::array();
  for (const auto& step : plan_.steps)
    if (auto bytes = config::number_in(step.create, "maxmemory"); bytes > 0)
      changes.push_back({{"set-bucket", {{"name", step.into}, {"maxmemory", bytes}}}});
  if (!change_buckets(changes))
    failures_.add("maxmemory was not restored: set it with `crema ctl bucket set`");
}

bool restore_run::change_buckets(const nlohmann::json& changes) const {
  if (changes.empty())
    return true;
  ctl_options at_nodes;
  at_nodes.where = o_.nodes;
  return change_at_once(at_nodes, exact_json_text(changes)).has_value();
}

bool restore_run::write_bucket(const restore_step& step) {
  const auto& name = step.saved->name();
  merged_keys saved{archive_.target(), archive_.chain_of(*point_, name), true, order_of(*step.saved, *point_)};
  auto is_known = nodes_.find_bucket(step.into) != nullptr; // False if this restore has created it.
  if (!nodes_.select(step.into) || (!is_known && !nodes_.learn_buckets())) {
    why_ = nodes_.why();
    return false;
  }
  auto served = true;
  presence_check checked{saved, nodes_, is_into_strong_bucket(step)};
  room_check room{nodes_};
  result<bool> fits = true;
  while (auto x = o_.missing ? checked.next() : saved.next()) {
    read_ += x->begins_key() ? 1 : 0;
    if (read_ <= o_.skip)
      continue;
    progress_->resume_at(o_.skip);
    if (o_.missing && is_into_strong_bucket(step) && !checked.is_present())
      fits = room.admits(*x);
    if (!fits)
      break;
    if (checked.is_present())
      kept_ += x->begins_key() ? 1 : 0;
    else if (!*fits)
      served = leave_out();
    else
      served = x->part ? write_part(step, std::move(*x)) : write_values(step, std::move(*x));
    if (!served || interrupted())
      break;
    progress_->show(keys_, bytes_, read_);
  }
  tell_lack_of_room(step, room);
  why_ = !fits ? fits.error().text : checked.error().empty() ? saved.error() : checked.error();
  served = served && checked.error().empty();
  served = served && (interrupted() || !fits ? collections_.discard() : collections_.break_off()) && nodes_.finish();
  if (!served && why_.empty())
    why_ = nodes_.why();
  if (interrupted())
    why_ = "interrupted";
  return served && why_.empty();
}

bool restore_run::leave_out() {
  skip_max_ = std::min(skip_max_, read_ - 1);
  return collections_.discard();
}

void restore_run::tell_lack_of_room(const restore_step& step, const room_check& room) {
  if (room.left_out() > 0)
    failures_.add(fmt::format("bucket {}: {} keys were left out, because they would evict existing ones. Raise "
                              "maxmemory and run the command again to restore them",
                              step.into, room.left_out()));
  if (room.may_have_evicted()) {
    progress_->clear();
    std::cerr << fmt::format("bucket {} is full, so its restored keys without expiry may have evicted keys with one\n",
                             step.into);
  }
}

bool restore_run::write_values(const restore_step& step, saved_key&& x) {
  auto now = ms_since_1970();
  auto is_over = [now](const saved_value& v) { return v.expires_at > 0 && v.expires_at <= now; };
  x.values.erase(std::remove_if(x.values.begin(), x.values.end(), is_over), x.values.end());
  if (x.values.empty()) {
    ++expired_;
    return true;
  }
  for (const auto& value : x.values)
    bytes_ += x.key.size() + value.value.size();
  auto answered = [this, key = x.key, &step, number = read_](const std::vector<resp_reply>& replies) {
    done_ = number;
    for (const auto& reply : replies)
      if (reply.is_error())
        return failures_.add(fmt::format("key {} of {}: {}", config::quoted(key), step.into, without_code(reply.text)));
    ++(replies.front().what == resp_reply::kind::nil ? kept_ : keys_);
  };
  return collections_.break_off() &&
         nodes_.send({commands_for(std::move(x), o_.missing && is_into_strong_bucket(step)), answered});
}

bool restore_run::write_part(const restore_step& step, saved_key&& x) {
  bytes_ += x.part->bytes();
  auto report = [this, key = x.key, &step, number = read_](const result<void>& outcome) {
    if (!outcome)
      return failures_.add(fmt::format("key {} of {}: {}", config::quoted(key), step.into, outcome.error().text));
    done_ = number;
    ++keys_;
  };
  return collections_.write(step.into, x.key, std::move(*x.part), report);
}

/// Users come last, because a restored password may end this client's access.
void restore_run::write_settings_and_users() {
  for (const auto& note : restore_cluster_settings(nodes_, point_->settings, o_.overwrite, failures_))
    std::cerr << harmless(note) << "\n";
  for (const auto& note : restore_users(nodes_, *point_, failures_))
    std::cerr << note << "\n";
}

/// Says why, and how to go on.
int restore_run::stop() {
  progress_->clear();
  failures_.tell();
  failed(why_);
  auto command = "crema restore " + shell_word(o_.directory) + fmt::format(" --at {}", point_->number);
  if (!o_.into.empty())
    command += " --into " + shell_word(o_.into);
  const auto* how = o_.writers_stopped ? "--missing --writers-stopped" : o_.missing ? "--missing" : "--overwrite";
  std::cerr << fmt::format("{} keys are restored; to go on: {}{} {} --skip {}\n", keys_, command, same_options(o_), how,
                           std::max(std::min(done_, skip_max_), o_.skip));
  return exit_failure;
}

} // namespace crema::cli
