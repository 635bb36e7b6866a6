#include "apps/backup/point_choice.hpp"

#include "apps/backup/moment.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <iostream>
#include <utility>

namespace crema::cli {

namespace {

/// Passes over the backups of other buckets that `crema backup --bucket` has made.
const backup_point* newest_for(const archive& backups, const std::string& bucket) {
  const auto& all = backups.points();
  auto found = std::find_if(all.rbegin(), all.rend(), [&bucket](const backup_point& x) {
    return x.complete && (bucket.empty() || x.left_out.empty() || x.find_bucket(bucket) != nullptr);
  });
  return found != all.rend() ? &*found : backups.newest_complete();
}

result<const backup_point*> choose_by_number(const archive& backups, const restore_options& o) {
  const auto* point = o.at == 0 ? newest_for(backups, o.bucket) : backups.find(o.at);
  auto known = backups.complete_ones();
  const auto& damaged = backups.damaged();
  if (auto meant = o.at != 0 ? damaged.find(o.at) : damaged.upper_bound(point != nullptr ? point->number : 0);
      meant != damaged.end())
    return fail(meant->second + ", and nothing was changed" +
                (known.empty() ? "" : " (allowed: --at one of " + known + ")"));
  if (point != nullptr && point->complete)
    return point;
  auto wanted = o.at == 0 ? "no complete backup" : fmt::format("no complete backup {}", o.at);
  return fail(fmt::format("{} has {}{}", o.directory, wanted, known.empty() ? "" : " (there are: " + known + ")"));
}

/// A backup may show any write from before its end. One that could not read a bucket has an older state of it.
result<const backup_point*> choose_by_time(const archive& backups, const restore_options& o, uint64_t at_ms) {
  const backup_point *point = nullptr, *first = nullptr, *partial = nullptr;
  for (const auto& x : backups.points()) {
    const auto* saved = o.bucket.empty() ? nullptr : x.find_bucket(o.bucket);
    if (!x.complete || (saved == nullptr && !o.bucket.empty() && !x.left_out.empty()))
      continue;
    first = first != nullptr ? first : &x;
    if (x.ended_ms <= at_ms)
      ((saved != nullptr ? saved->is_partial() : x.is_partial()) ? partial : point) = &x;
  }
  if (point == nullptr)
    point = std::exchange(partial, nullptr);
  auto wanted = moment_with_zone(at_ms);
  if (point == nullptr)
    return fail(fmt::format("{} has no backup that had ended by {}{} (`crema backup {} --list` shows them)",
                            o.directory, wanted,
                            first != nullptr ? "; the first ended at " + moment_with_zone(first->ended_ms + 999) : "",
                            shell_word(o.directory)));
  if (!o.quiet || o.dry_run)
    std::cout << fmt::format("--at is {}: backup {} began at {}, which is {} s earlier, and had ended by then\n",
                             wanted, point->number, moment_with_zone(point->begun_ms),
                             (at_ms - std::min(at_ms, point->begun_ms)) / 1000);
  if (partial != nullptr && partial->number > point->number)
    std::cerr << fmt::format("warning: the later backups up to {} are partial, and are passed over\n", partial->number);
  if (auto next = backups.damaged().upper_bound(point->number); next != backups.damaged().end())
    std::cerr << "warning: " << next->second << ", and may have been closer to that time\n";
  return point;
}

} // namespace

result<const backup_point*> choose_point(const archive& backups, const restore_options& o) {
  return o.at_ms ? choose_by_time(backups, o, *o.at_ms) : choose_by_number(backups, o);
}

} // namespace crema::cli
