// What follows from the order of operations alone: two quorums meet in a node that saw both.
#include "apps/simulation/checkers/checkers.hpp"
#include "apps/simulation/sites/zone_quorums.hpp"

#include <fmt/format.h>

#include <algorithm>

namespace crema::simulation {

namespace {

using protocol::quorum_level;

/// How many owners a request needed: in a sloppy bucket only PR and PW ask for any.
uint32_t owners_of(const config::bucket_config& b, uint32_t all, const quorum_level& owners, uint32_t n) {
  auto only = owners.resolve(n, 0).value_or(0);
  return b.sloppy ? only : std::max(only, all);
}

uint32_t owners_of(const config::bucket_config& b, const protocol::quorums& numbers, const operation& op, bool reads) {
  return reads ? owners_of(b, least_owners_read(op.request, numbers.n, numbers.r), op.request.read_owners, numbers.n)
               : owners_of(b, least_owners(op.request.write, numbers.n, numbers.w), op.request.write_owners, numbers.n);
}

/// Did the later of the two ask an owner that had what the earlier one left on its owners?
bool quorums_meet(const evidence& e, const key_model& k, const operation& earlier, const operation& later) {
  if (earlier.completed >= later.invoked)
    return false;
  const auto& bucket = e.bucket(k.bucket);
  auto numbers = k.numbers(bucket, earlier.invoked, later.completed);
  if (!numbers)
    return false;
  // EXPIRE changes what it has read, and that keeps its place.
  auto begins_with_read = later.is_read() || later.request.what == client_request::kind::amend;
  auto left = owners_of(bucket, *numbers, earlier, earlier.is_read());
  auto asked = owners_of(bucket, *numbers, later, begins_with_read);
  // An owner that lost its disk acknowledges before it has met those who know the earlier one
  // (docs/internals/eventual.md, "Later writes win").
  auto lost = may_have_lost(e, k, earlier, later.completed).all();
  if (lost == 0 && !k.changed_owners(earlier.invoked, later.completed) &&
      meet_in_zone(e, k, {earlier, earlier.is_read()}, {later, begins_with_read}))
    return true;
  return left > lost && left - lost + asked > numbers->n &&
         ((lost == 0 && carried_over(e, k, earlier, later, left, asked)) ||
          !k.changed_owners(earlier.invoked, later.completed));
}

/// The writes that a read returned.
std::vector<const write_record*> shown_by(const key_model& k, const operation& read) {
  std::vector<const write_record*> result;
  for (const auto& v : read.values)
    for (const auto& w : k.writes)
      if (!w.remove && w.value == v.value && w.time == v.time)
        result.push_back(&w);
  return result;
}

/// May `read` follow one that returned `w`: does it return that, or what came after it?
bool follows(const evidence& e, const key_model& k, const operation& read, const write_record& w) {
  auto shown = shown_by(k, read);
  if (e.bucket(k.bucket).conflict == conflict_rule::lww && !shown.empty())
    return !shown.front()->is_older(w);
  auto before = [&](const write_record* x) { return w.replaces.contains(x->id); };
  if (any_of(shown, before) && w.amendments.empty()) // An amendment brings a sibling without what that has replaced.
    return false;
  auto it = [&](const write_record* x) { return x == &w; };
  if (any_of(shown, it) || w.may_expire())
    return true;
  if (e.bucket(k.bucket).conflict == conflict_rule::siblings)
    return any_of(w.replaced_by, [&](size_t i) { return k.writes[i].at <= read.completed; });
  return may_leave_nothing(k, w, read.completed);
}

} // namespace

void check_lww_order(const evidence& e, const model& m, findings& out) {
  for (const auto& [where, k] : m.keys()) {
    if (e.bucket(k.bucket).conflict != conflict_rule::lww)
      continue;
    for (const auto& a : k.acknowledged)
      for (const auto& b : k.acknowledged) {
        const auto& first = e.operations[a.operation];
        const auto& second = e.operations[b.operation];
        if (!k.writes[a.write].is_older(k.writes[b.newest_write]) && quorums_meet(e, k, first, second))
          out.push_back({"later writes win",
                         fmt::format("{}. Later {}, and yet {} wins over {}", describe(first, e.cluster),
                                     describe(second, e.cluster), name_of(k.writes[a.write], e),
                                     name_of(k.writes[b.newest_write], e)),
                         second.completed});
      }
  }
}

void check_monotonic_reads(const evidence& e, const model& m, findings& out) {
  for (const auto& [where, k] : m.keys())
    for (auto i : k.reads) {
      const auto& first = e.operations[i];
      if (first.request.repair != protocol::read_repair::foreground)
        continue;
      auto shown = shown_by(k, first);
      for (auto j : k.reads) {
        const auto& second = e.operations[j];
        // What it showed is with R owners. Of those who are to be owners nobody knows that.
        auto may_be_left_behind =
            k.was_changing(first.invoked, first.completed) && k.changed_owners(first.invoked, second.completed);
        if (may_be_left_behind || !quorums_meet(e, k, first, second))
          continue;
        for (const auto* w : shown)
          if (!follows(e, k, second, *w))
            out.push_back({"monotonic reads",
                           fmt::format("{}: it returned {}. Later {}, and has neither that nor what came after it",
                                       describe(first, e.cluster), name_of(*w, e), describe(second, e.cluster)),
                           second.completed});
      }
    }
}

} // namespace crema::simulation
