#include "apps/backup/backup_follower.hpp"

#include "apps/backup/backup_report.hpp"
#include "apps/backup/damage_patrol.hpp"
#include "apps/backup/outcome_report.hpp"
#include "apps/backup/point_tiers.hpp"
#include "apps/backup/rebasing.hpp"
#include "apps/commands.hpp"
#include "apps/ctl/status_table.hpp"
#include "apps/transfer/feed_client.hpp"
#include "apps/transfer/interrupt.hpp"
#include "apps/transfer/wall_clock.hpp"
#include "protocol/topology/topology_costs.hpp"

#include <fmt/format.h>

#include <iostream>
#include <thread>
#include <utility>

namespace crema::cli {

namespace {

class backup_follower {
public:
  backup_follower(const backup_options& o, const tier_ages& ages) : o_(o), of_point_(o), ages_(ages) {
    of_point_.quiet = true;
  }

  int run() {
    if (!open())
      return end_at_start(failed(backups_.error()));
    // A restart must not end the backups of all buckets because one has got keys without a feed.
    auto has_followed = any_of(backups_.points(), [](const backup_point& x) { return x.tier != 0; });
    if (auto ready = has_followed ? result<void>{} : check_feeds(); !ready)
      return end_at_start(failed(ready.error().text));
    std::vector<address> known_nodes;
    for (auto is_first = true; !interrupted(); is_first = false) {
      auto due = clock::now() + std::chrono::seconds{o_.every_s};
      if (auto damage = patrol_.visit(backups_); !damage.empty()) {
        std::cerr << moment_in_words(ms_since_1970()) << ": " << damage << ", so all files are verified again\n";
        if (!open_again())
          break;
      }
      backup_summary summary;
      backup_run{of_point_, backups_, *check_, summary}.run(known_nodes);
      known_nodes = summary.nodes;
      const auto& point = summary.point;
      if (is_first && point.number == 0)
        return end_at_start(summary.errors.tell());
      if (interrupted() && !point.complete)
        break;
      tell(summary);
      // A run that has stopped may have lost its lock, or left files behind.
      if (point.complete && backups_.reload(point.number))
        after_point(point);
      else if (point.number != 0 && !open_again())
        break;
      while (!interrupted() && clock::now() < due)
        std::this_thread::sleep_for(std::chrono::milliseconds{20});
    }
    return exit_ok;
  }

private:
  using clock = std::chrono::steady_clock;

  /// Tells the cluster of the failure, as a single backup does. @returns the exit code.
  int end_at_start(int code) const {
    if (counts_for_status(o_.buckets, {}) && !backups_.is_in_use() && !interrupted())
      report_outcome(o_.nodes, {}, o_.late_after_s);
    return code;
  }

  result<void> check_feeds() const {
    pipeline nodes{o_.nodes, std::chrono::seconds{o_.patience_s}, 0};
    if (!nodes.open())
      return fail(nodes.why());
    auto chosen = nodes.buckets();
    std::erase_if(chosen, [&](const bucket_facts& b) {
      auto is_named = [&](const std::string& given) { return given == b.name || given == std::to_string(b.db); };
      return !o_.buckets.empty() && none_of(o_.buckets, is_named);
    });
    return require_feeds(nodes, chosen, "--follow");
  }

  bool open() {
    check_.emplace(backups_, true);
    return backups_.open(o_.directory, archive::use::write);
  }

  /// Waits for a place that is out of reach. The cluster's status shows the backup as late meanwhile.
  /// @returns false if it is interrupted.
  bool open_again() {
    for (std::string told; !interrupted() && !open(); std::this_thread::sleep_for(std::chrono::seconds{1}))
      if (std::exchange(told, backups_.error()) != backups_.error())
        std::cerr << moment_in_words(ms_since_1970()) << ": " << harmless(told) << "; trying again\n";
    return !interrupted();
  }

  std::vector<tiered_point> tiers() const {
    std::vector<tiered_point> all;
    for (const auto& x : backups_.points()) {
      auto is_whole = [](const saved_bucket& b) { return b.whole; };
      all.push_back({x.number, x.tier, x.begun_ms, all_of(x.buckets, is_whole) ? 0 : x.base(), x.complete,
                     !x.is_partial() && lacking_nodes_of(x).empty(), any_of(x.buckets, is_whole)});
    }
    return all;
  }

  /// Later points wait only briefly for a bucket, so that the others keep their pace.
  void after_point(const backup_point& point) {
    constexpr uint32_t short_patience_s = 5;
    of_point_.full = false;
    if (!point.is_partial())
      of_point_.patience_s = std::min(o_.patience_s, short_patience_s);
    auto choice = choose_tier(tiers());
    if (choice.tier == 1)
      return;
    if (auto done = promote(point, choice).and_then([this] { return thin(); }); !done && !interrupted())
      std::cerr << "warning: old points were not thinned: " << done.error().text << "\n";
    backups_.target().admit_readers();
    if (choice.tier == top_tier && choice.base != 0) // Once a day, the next point verifies all files that it builds on.
      check_.emplace(backups_, true);
  }

  result<void> promote(backup_point point, tier_choice choice) {
    point.tier = choice.tier;
    if (choice.base != 0)
      CREMA_CHECK(rebase(backups_, point, choice.base));
    return (choice.base != 0 || backups_.save(point)) && backups_.reload(point.number) ? result<void>{}
                                                                                       : fail(backups_.error());
  }

  /// A reader postpones it to the next minute.
  result<void> thin() {
    auto plan = plan_thinning(tiers(), ages_, ms_since_1970());
    for (auto number : plan.detached) {
      CREMA_CHECK(rebase(backups_, *backups_.find(number), 0));
      if (!backups_.reload(number))
        return fail(backups_.error());
    }
    CREMA_TRY(auto is_alone, plan.removed.empty() ? result<bool>{false} : backups_.target().exclude_readers());
    auto is_done =
        !is_alone || (all_of(plan.removed, [this](uint64_t x) { return backups_.drop(x) && backups_.reload(x); }) &&
                      all_of(plan.detached, [this](uint64_t x) { return backups_.remove_unused(*backups_.find(x)); }));
    return is_done ? result<void>{} : fail(backups_.error());
  }

  /// Errors and marks are printed when they change, and the cluster hears of the outcome now and then.
  void tell(const backup_summary& summary) {
    constexpr uint64_t report_interval_s = 30, due_min_s = 300;
    const auto& x = summary.point;
    auto problems = summary.errors.shown();
    for (auto& mark : x.complete ? warnings_of(x) : std::vector<std::string>{})
      problems.push_back(std::move(mark));
    for (const auto& b : x.buckets)
      if (b.keys > 0 && b.feed.empty() && !b.is_partial())
        problems.push_back("bucket " + b.name() +
                           " is compared in full at each point, because its feed cannot be used");
    auto has_changed = std::exchange(problems_, problems) != problems;
    if (o_.json)
      report_run(o_, summary);
    else if (x.complete && !o_.quiet)
      std::cout << fmt::format("backup {} of {} is {}: {} keys changed, {} gone; {} written\n", x.number,
                               moment_in_words(x.begun_ms), harmless(state_of(x)), summary.changed, summary.gone,
                               protocol::bytes_in_words(x.bytes()));
    std::cout << std::flush;
    if (has_changed && !o_.json)
      for (const auto& text : problems.empty() ? std::vector<std::string>{"the points are complete again"} : problems)
        std::cerr << moment_in_words(ms_since_1970()) << ": " << harmless(text) << "\n";
    auto state = state_of(x);
    if (counts_for_status(o_.buckets, x) &&
        (std::exchange(reported_state_, state) != state || clock::now() > report_due_)) {
      auto due_s = o_.late_after_s ? 0 : std::max<uint64_t>(due_min_s, uint64_t{3} * o_.every_s);
      report_outcome(summary.nodes, x, o_.late_after_s, due_s);
      report_due_ =
          clock::now() + std::chrono::seconds{std::min(o_.late_after_s.value_or(due_s) / 4, report_interval_s)};
    }
  }

  const backup_options& o_;
  backup_options of_point_;
  tier_ages ages_;
  archive backups_;
  std::optional<damage_check> check_;
  damage_patrol patrol_;
  std::vector<std::string> problems_;
  std::string reported_state_;
  clock::time_point report_due_;
};

} // namespace

int follow_with_backups(const backup_options& options) {
  auto ages = parse_tier_ages(options.keep_for);
  return ages ? backup_follower{options, *ages}.run() : misused(ages.error().text);
}

} // namespace crema::cli
