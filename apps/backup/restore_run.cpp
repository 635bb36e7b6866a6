#include "apps/backup/restore_run.hpp"

#include "apps/backup/damage_check.hpp"
#include "apps/backup/moment.hpp"
#include "apps/backup/point_choice.hpp"
#include "apps/backup/users.hpp"
#include "apps/client/redis_url.hpp"
#include "apps/ctl/shard_command.hpp"
#include "apps/ctl/status_table.hpp"
#include "apps/ctl/topology_command.hpp"
#include "apps/transfer/cluster_settings.hpp"
#include "apps/transfer/interrupt.hpp"
#include "base/text.hpp"
#include "base/whole_number.hpp"
#include "config/json_text.hpp"
#include "protocol/ring/ring.hpp"
#include "protocol/topology/topology_costs.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <iostream>
#include <ranges>

#include <unistd.h>

namespace crema::cli {

namespace {

room_check::existing_keys fate_of_existing_keys(const restore_options& o) {
  using fate = room_check::existing_keys;
  return o.missing ? fate::kept : o.exact ? fate::removed : fate::replaced;
}

const char* mode_option(const restore_options& o) {
  return o.missing ? " --missing" : o.exact ? " --exact" : o.overwrite ? " --overwrite" : "";
}

/// @param bucket empty: all of the cluster.
bool may_lack_keys(const backup_point& x, const std::string& bucket) {
  if (bucket.empty())
    return !x.left_out.empty() || any_of(x.buckets, [](const auto& b) { return b.may_lack_keys(); });
  const auto* saved = x.find_bucket(bucket);
  return saved == nullptr || saved->may_lack_keys();
}

} // namespace

restore_run::restore_run(const restore_options& o, archive& backups)
    : o_(o), archive_(backups), nodes_(o.nodes, std::chrono::seconds{o.patience_s}, o.rate),
      room_(nodes_, fate_of_existing_keys(o)) {
  at_nodes_.where = o.nodes;
}

int restore_run::run() {
  if (!prepare())
    return failures_.tell();
  if (!db_of_url_or("").empty() && o_.into.empty())
    std::cerr << "warning: the db in the URL has no effect on a restore; --bucket and --into choose buckets\n";
  tell_plan();
  tell_marks();
  if (o_.dry_run) {
    std::cout << "this was a dry run, so nothing was changed. A real run would begin, and could still leave out keys "
                 "that do not fit a cache\n";
    return exit_ok;
  }
  has_begun_ = is_confirmed_by_operator() && announce("begins");
  if (has_begun_ && shard_buckets() && create_buckets() && remove_later_keys() && write_keys()) {
    if (!announce(fmt::format("has written {} keys", keys_.restored())))
      failures_.add("the end of the restore was not recorded");
    if (o_.bucket.empty() && !o_.missing)
      write_settings_and_users();
  }
  auto code = failures_.tell();
  if (!continuation_.empty())
    std::cerr << fmt::format("{} keys are restored; to go on: {}\n", keys_.restored(), continuation_);
  return code;
}

nlohmann::json restore_run::report() const {
  auto is_good = failures_.shown().empty();
  nlohmann::json x{{"result", has_begun_ ? (is_good ? "done" : "failed") : (is_good ? "planned" : "refused")},
                   {"restored", keys_.restored()},
                   {"bytes", keys_.bytes()},
                   {"expired", keys_.expired()},
                   {"kept", keys_.kept()},
                   {"removed", removed_},
                   {"left_out", room_.left_out()},
                   {"buckets", nlohmann::json::array()},
                   {"errors", failures_.shown()}};
  if (point_ != nullptr)
    x.update({{"backup", point_->number},
              {"begun_ms", point_->begun_ms},
              {"cluster", point_->cluster},
              {"marks", marks_of(*point_, o_.bucket)}});
  if (o_.at_ms)
    x["at_ms"] = *o_.at_ms;
  for (const auto& step : plan_.steps) {
    x["buckets"].push_back({{"name", step.saved->name()},
                            {"keys", step.saved->keys},
                            {"into", step.into},
                            {"db", step.db},
                            {"new", !step.create.is_null()},
                            {"note", step.note}});
    if (o_.exact)
      x["buckets"].back()["to_remove"] = step.extra_keys;
  }
  if (!continuation_.empty())
    x["continue_with"] = continuation_;
  return x;
}

bool restore_run::refuse(std::string why) {
  failures_.add(std::move(why));
  return false;
}

bool restore_run::stop(std::string why) {
  if (o_.missing && keys_.has_broken_off())
    return refuse(why + "; delete the incomplete keys before you run it again, because --missing would keep them");
  continuation_ = "crema restore " + shell_word(o_.directory) + fmt::format(" --at {}", point_->number);
  if (!o_.into.empty())
    continuation_ += " --into " + shell_word(o_.into);
  continuation_ += fmt::format("{}{}{}{} --skip {}", same_options(o_), mode_option(o_), o_.yes ? " --yes" : "",
                               o_.writers_stopped ? " --writers-stopped" : "", keys_.done());
  return refuse(std::move(why));
}

merged_keys restore_run::keys_of(const restore_step& step, bool with_values) {
  return {archive_.target(), archive_.chain_of(*point_, step.saved->name()),
          with_values ? merged_keys::content::values : merged_keys::content::keys, order_of(*step.saved, *point_)};
}

saved_key_list restore_run::list_of(const restore_step& step) {
  return {[this, &step] { return keys_of(step, false); }, step.saved->keys};
}

bool restore_run::prepare() {
  auto chosen = choose_point(archive_, o_);
  if (!chosen)
    return refuse(chosen.error().text);
  point_ = *chosen;
  if (!is_whole() || !count_keys())
    return false;
  if (!nodes_.open())
    return refuse(nodes_.why());
  std::string why;
  auto topology = ask_at(o_.nodes, {"KV.TOPOLOGY", "SHOW"}, why, commit_timeout);
  auto status = topology ? nodes_.ask_status() : std::nullopt;
  if (!status)
    return refuse(topology ? nodes_.why() : why);
  plan_ = plan_restore(*point_, topology->tree, *status, {o_.bucket, o_.into, dbs_in_rules(nodes_, *point_)});
  for (const auto& refusal : plan_.refusals)
    refuse(refusal);
  if (!o_.bucket.empty() && point_->find_bucket(o_.bucket) == nullptr)
    for (const auto& x : archive_.points() | std::views::reverse)
      if (x.complete && x.find_bucket(o_.bucket) != nullptr)
        return refuse(fmt::format("the newest backup with that bucket is {0} (allowed: --at {0})", x.number));
  if (!plan_.refusals.empty())
    return false;
  auto may_write = o_.missing ? can_fill_in()
                   : o_.exact ? can_make_exact(*status)
                              : o_.overwrite || o_.is_resumed || are_empty();
  return may_write && has_room();
}

bool restore_run::count_keys() {
  if (!point_->has_estimates())
    return true;
  counted_ = *point_;
  point_ = &counted_;
  for (auto& b : counted_.buckets) {
    if (!b.is_estimated || !(o_.bucket.empty() || b.is_called(o_.bucket)))
      continue;
    auto keys = count_saved_keys(archive_.target(), archive_.chain_of(counted_, b.name()), order_of(b, counted_));
    if (!keys)
      return refuse(keys.error().text + "; nothing was changed");
    b.keys = *keys;
  }
  return true;
}

bool restore_run::is_whole() {
  damage_check check{archive_, o_.quiet};
  auto damages = check.of(*point_, o_.bucket);
  if (damages.empty())
    return true;
  if (interrupted())
    return refuse("interrupted");
  const auto* other = check.whole_before(*point_, o_.bucket);
  constexpr size_t named_max = 50; // Leaves room for the last line among the failures that are shown.
  damages.resize(std::min(damages.size(), named_max));
  for (auto& what : damages)
    refuse(std::move(what));
  auto advice = other == nullptr ? ""
                                 : fmt::format(" (allowed: --at {}, the backup of {}, which {})", other->number,
                                               moment_in_words(other->begun_ms), harmless(soundness_of(*other)));
  return refuse(fmt::format("backup {} cannot be restored, and nothing was changed{}", point_->number, advice));
}

bool restore_run::are_empty() {
  auto all = true;
  for (const auto& step : plan_.steps) {
    if (!step.create.is_null())
      continue;
    auto found = nodes_.select(step.into) ? nodes_.ask({"RANDOMKEY"}) : std::nullopt;
    if (!found || found->is_error())
      all = refuse("bucket " + step.into + ": " + (found ? without_code(found->text) : nodes_.why()));
    else if (found->what != resp_reply::kind::nil)
      all = refuse(fmt::format(
          "bucket {0} has keys already, and nothing was changed (allowed: --overwrite, which replaces those that the "
          "backup has, and leaves the others; --exact, which also removes the others; --missing, which writes only the "
          "keys that it lacks; --bucket {1} --into NAME; or a FLUSHDB in that bucket first)",
          step.into, step.saved->name()));
  }
  return all;
}

bool restore_run::can_fill_in() {
  auto all = true;
  for (const auto& step : plan_.steps)
    if (!step.is_strong() && step.saved->keys > 0 && !o_.writers_stopped)
      all = refuse(fmt::format(
          "bucket {} is not strong and has no conditional write, so --missing could overwrite a concurrent write; "
          "nothing was changed (allowed: stop the writers and add --writers-stopped, or choose another --bucket)",
          step.into));
  return all;
}

bool restore_run::can_make_exact(const nlohmann::json& status) {
  std::vector<std::string> absent;
  for (const auto& m : list_in(status, "members"))
    if (text_in(m, "state") != "up" || m.contains("vacated")) // A vacated member keeps its data, and may return.
      absent.push_back(text_in(m, "name"));
  for (auto& step : plan_.steps) {
    if (!step.create.is_null())
      continue;
    if (step.saved->is_partial())
      return refuse(fmt::format("backup {} may lack keys of bucket {}, which --exact would remove; nothing was changed "
                                "(allowed: --overwrite, or --at a whole backup)",
                                point_->number, step.saved->name()));
    if (!step.is_strong() && !absent.empty())
      return refuse(fmt::format("bucket {} is not strong, so later keys could return from {}; nothing was changed "
                                "(allowed: when all members are up and none is vacated, so start or remove those; or "
                                "--overwrite)",
                                step.into, joined(absent)));
    auto count = count_extra_keys(nodes_, step.into, list_of(step));
    if (!count)
      return refuse("bucket " + step.into + ": " + count.error().text + "; nothing was changed");
    step.extra_keys = *count;
  }
  return true;
}

/// The values are read an extra time only if a budget applies, or the disks are nearly too small.
bool restore_run::has_room() {
  uint64_t packed = 0, read = 0;
  for (const auto& step : plan_.steps)
    for (const auto* saved : archive_.chain_of(*point_, step.saved->name()))
      for (const auto& part : saved->parts)
        packed += part.values.bytes;
  auto fits = room_.open();
  for (const auto& step : plan_.steps) {
    if (!step.create.is_null())
      room_.add_bucket(step.create);
    if (step.shards != 0)
      room_.set_sharded(step.into, true);
    if (o_.exact)
      room_.expect(step.into, data_volume{});
    if (fits && room_.may_lack_room(step.into, 2 * packed))
      fits = expect_keys(step, read);
    else
      read += step.saved->keys;
  }
  if (fits)
    fits = room_.verdict();
  return fits || refuse(fits.error().text + "; nothing was changed");
}

result<void> restore_run::expect_keys(const restore_step& step, uint64_t& read) {
  progress shown{o_.quiet, step.saved->keys, "keys measured"};
  auto saved = keys_of(step, true);
  uint64_t first = read, bytes = 0;
  while (auto x = saved.next()) {
    if (interrupted())
      return fail("interrupted");
    read += x->begins_key() && counts_for_skip(*x, *step.saved) ? 1 : 0;
    auto key = as_incoming(*x);
    if (read > o_.skip)
      CREMA_CHECK(room_.expect(step.into, key));
    bytes += footprint_of(key).least;
    shown.show(read - first, bytes, read - first);
  }
  return saved.error().empty() ? result<void>{} : fail(saved.error());
}

void restore_run::tell_plan() const {
  auto asks = o_.exact && !o_.yes;
  if (o_.quiet && !o_.dry_run && !asks)
    return;
  std::cout << fmt::format("backup {} of {}, cluster {}\n", point_->number, moment_in_words(point_->begun_ms),
                           point_->cluster);
  for (const auto& step : plan_.steps)
    std::cout << fmt::format(
        "bucket {}: {} keys, into {} bucket{}{}{}{}\n", step.saved->name(), step.saved->keys,
        step.create.is_null() ? "the" : "a new", step.into == step.saved->name() ? "" : " " + step.into,
        step.extra_keys > 0 ? fmt::format(", from which {} keys are removed", step.extra_keys) : "",
        step.note.empty() ? "" : "; ", step.note);
  std::cout << std::flush;
}

void restore_run::tell_marks() const {
  for (const auto& mark : marks_of(*point_, o_.bucket))
    std::cerr << fmt::format("warning: backup {} ({}): {}\n", point_->number, state_of(*point_), harmless(mark));
  for (const auto& step : plan_.steps)
    if (const auto& lacking = step.saved->covered.lacking; o_.exact && step.create.is_null() && !lacking.empty())
      std::cerr << fmt::format("warning: in bucket {}, --exact also discards the earlier writes that only {} had\n",
                               step.into, harmless(joined({lacking.begin(), lacking.end()})));
  if (!may_lack_keys(*point_, o_.bucket))
    return;
  auto has_all_keys = [this](const backup_point& x) {
    return x.complete && x.number < point_->number && !may_lack_keys(x, o_.bucket);
  };
  const auto& all = archive_.points();
  if (auto other = std::find_if(all.rbegin(), all.rend(), has_all_keys); other != all.rend())
    std::cerr << fmt::format("the last backup before it without such a mark is --at {}, of {}\n", other->number,
                             moment_in_words(other->begun_ms));
}

bool restore_run::is_confirmed_by_operator() {
  if (!o_.exact || o_.yes)
    return true;
  if (o_.json || ::isatty(STDIN_FILENO) == 0)
    return refuse("--exact discards all writes since the backup; nothing was changed: pass --yes, or confirm on a "
                  "terminal");
  return is_confirmed("Discard all writes to these buckets since the backup?") || refuse("nothing was changed");
}

bool restore_run::announce(const std::string& state) {
  auto where = o_.bucket.empty() ? "all its buckets" : "bucket " + plan_.steps.front().into;
  return nodes_.announce(fmt::format("crema restore{} of backup {} ({}) into {} {}", mode_option(o_), point_->number,
                                     moment_in_words(point_->begun_ms), where, state)) ||
         refuse(nodes_.why());
}

/// A cluster that cannot shard now, as during an upgrade, still gets the keys if they fit one partition.
bool restore_run::shard_buckets() {
  for (auto& step : plan_.steps) {
    if (step.shards == 0)
      continue;
    auto order = at_nodes_;
    order.changes = {step.into, fmt::format("partitions={}", step.shards)};
    order.yes = order.wait = true;
    auto code = shard_bucket(order);
    if (code == exit_usage) { // A node of an older release chooses the number itself.
      order.changes.pop_back();
      code = shard_bucket(order);
    }
    if (code == exit_ok)
      continue;
    room_.set_sharded(step.into, false);
    if (auto fits = room_.verdict(); !fits || interrupted())
      return refuse((fits ? "interrupted" : fits.error().text) + "; no key was written");
    std::cerr << fmt::format("bucket {0} stays in one partition until 'crema ctl bucket shard {0}'\n", step.into);
    step.note = "it could not be sharded, and stays in one partition";
  }
  return true;
}

bool restore_run::create_buckets() {
  auto changes = nlohmann::json::array();
  for (const auto& step : plan_.steps)
    if (!step.create.is_null()) {
      changes.push_back({{"create-bucket", step.create}});
      changes.back()["create-bucket"].erase("maxmemory");
    }
  if (!change_buckets(changes))
    return refuse("the new buckets were not created, and no key was written");
  return changes.empty() || (nodes_.select(plan_.steps.back().into) && nodes_.learn_buckets()) || stop(nodes_.why());
}

/// This comes before the writes, which may need the room.
bool restore_run::remove_later_keys() {
  for (const auto& step : plan_.steps) {
    if (!o_.exact || !step.create.is_null())
      continue;
    if (auto done = remove_extra_keys(nodes_, step.into, list_of(step), removed_); !done)
      return stop("bucket " + step.into + ": " + done.error().text);
  }
  if (o_.exact && !o_.quiet)
    std::cerr << fmt::format("removed {} keys that the backup does not have\n", removed_);
  return true;
}

bool restore_run::write_keys() {
  uint64_t all = 0;
  for (const auto& step : plan_.steps)
    all += step.saved->keys;
  progress shown{o_.quiet, all};
  result<void> written;
  std::vector<std::string> untouched;
  for (const auto& step : plan_.steps)
    if (written)
      written = keys_.write_bucket(step, keys_of(step, true), shown);
    else if (step.saved->keys > 0)
      untouched.push_back(step.saved->name());
  shown.clear();
  for (auto& line : room_.left_out_in_words())
    failures_.add(std::move(line));
  for (const auto& step : plan_.steps)
    if (room_.may_have_evicted(step.into))
      std::cerr << fmt::format(
          "bucket {} is full, so its restored keys without expiry may have evicted keys with one\n", step.into);
  if (!untouched.empty())
    failures_.add("no key is restored yet in these buckets: " + joined(untouched, ", "));
  if (!written)
    return stop(written.error().text);
  set_budgets();
  shown.end("restored", keys_.restored(), keys_.bytes());
  if (keys_.expired() > 0 && !o_.quiet)
    std::cerr << fmt::format("{} keys have expired since the backup, and were left out{}\n", keys_.expired(),
                             o_.exact ? "; their later values were removed too" : "");
  if (o_.missing && !o_.quiet)
    std::cerr << fmt::format(
        "{} keys exist already, and were kept{}\n", keys_.kept(),
        keys_.kept() > 0 && nodes_.has_repeated() ? "; this run may have written some of them before a failure" : "");
  return true;
}

/// A new bucket gets its budget after its keys. A full one is a little above its budget, and would refuse the last
/// ones.
void restore_run::set_budgets() {
  auto has_created = o_.is_resumed && !o_.replaces() && !o_.missing; // The first run found no keys in the buckets.
  auto changes = nlohmann::json::array();
  for (const auto& step : plan_.steps)
    if (auto bytes = std::max(number_in(step.create, "maxmemory"), has_created ? step.absent_budget : 0); bytes > 0)
      changes.push_back({{"set-bucket", {{"name", step.into}, {"maxmemory", bytes}}}});
  if (!change_buckets(changes))
    failures_.add("maxmemory was not restored: set it with `crema ctl bucket set`");
  // A killed restore leaves such a bucket, but so may an operator, whose keys a budget would evict.
  for (const auto& step : plan_.steps)
    if (step.absent_budget > 0 && has_created)
      std::cerr << fmt::format("note: bucket {0} gets the budget of the backup; to remove it: crema ctl bucket set {0} "
                               "maxmemory=0\n",
                               step.into);
    else if (step.absent_budget > 0)
      std::cerr << fmt::format("warning: bucket {0} has no budget here; to give it that of the backup: crema ctl "
                               "bucket set {0} maxmemory={1} maxmemory_policy={2}\n",
                               step.into, step.absent_budget, text_in(step.saved->settings, "maxmemory_policy"));
}

bool restore_run::change_buckets(const nlohmann::json& changes) const {
  return changes.empty() || change_at_once(at_nodes_, exact_json_text(changes)).has_value();
}

/// Users come last, because a restored password may end this client's access.
void restore_run::write_settings_and_users() {
  auto settings = point_->settings;
  drop_exceeded_budget(settings);
  for (const auto& note : restore_cluster_settings(nodes_, settings, o_.replaces(), failures_))
    std::cerr << harmless(note) << "\n";
  std::map<uint64_t, uint64_t> dbs;
  for (const auto& step : plan_.steps)
    dbs[number_in(step.saved->settings, "db")] = step.db;
  for (const auto& note : restore_users(nodes_, *point_, dbs, failures_))
    std::cerr << harmless(note) << "\n";
}

/// The saved budget of `crema serve` would evict keys if the dbs now hold more than the backup.
void restore_run::drop_exceeded_budget(cluster_settings& settings) {
  auto saved = settings.others.find(protocol::setting::maxmemory);
  if (saved == settings.others.end())
    return;
  auto budget = protocol::parse_whole<uint64_t>(saved->second).value_or(0);
  auto status = nodes_.ask_status();
  uint64_t used = 0, keys = 0;
  for (const auto& b : list_in(status.value_or(nlohmann::json::object()), "buckets"))
    if (plan_.sharing_budget.contains(text_in(b, "name"))) {
      used += number_in(b, "bytes");
      keys += number_in(b, "keys");
    }
  uint64_t saved_keys = 0;
  for (const auto& step : plan_.steps)
    saved_keys += plan_.sharing_budget.count(step.into) > 0 ? step.saved->keys : 0;
  // A full cache is a little above its budget, and one without a policy may be far above it.
  auto is_as_saved = keys <= saved_keys &&
                     (used <= budget + budget / 20 || !settings.others.contains(protocol::setting::maxmemory_policy));
  if (status && (used <= budget || is_as_saved))
    return;
  settings.others.erase(saved);
  settings.others.erase(protocol::setting::maxmemory_policy);
  failures_.add(
      fmt::format("maxmemory {} and its policy were not restored: {}", budget,
                  status ? "the dbs hold " + protocol::bytes_in_words(used) + ", and could lose keys" : nodes_.why()));
}

} // namespace crema::cli
