#include "apps/backup/thinning.hpp"

#include "apps/backup/rebasing.hpp"
#include "apps/transfer/interrupt.hpp"

#include <algorithm>
#include <cassert>

namespace crema::cli {

namespace {

/// To remove one takes as long as to remove some, because all data are written anew.
bool has_many_more(const archive& backups, uint32_t count) {
  const auto& points = backups.points();
  auto ended = count_if(points, [](const auto& x) { return x.complete; });
  return static_cast<uint64_t>(ended) + backups.damaged().size() > uint64_t{count} + count / 4;
}

/// True for the finding of a file that may be sound.
bool may_be_sound(const std::string& finding) { return finding.contains("cannot be read"); }

/// The newest backup that can be restored and for which `is_wanted` holds; null if there is none. Fails if a file
/// cannot be checked, because it may be the only sound one.
template <class Predicate>
result<const backup_point*> newest_intact(const archive& backups, damage_check& check, Predicate is_wanted) {
  for (auto x = backups.points().rbegin(); x != backups.points().rend(); ++x) {
    if (!x->complete || !is_wanted(*x))
      continue;
    auto damages = check.of(*x);
    if (damages.empty())
      return &*x;
    if (interrupted())
      return fail("interrupted");
    if (all_of(damages, may_be_sound))
      return fail(damages.front());
  }
  return nullptr;
}

/// The backups that may hold the only copy of a node's last writes to a bucket: the newest one that has read the node,
/// and the partial ones since, which do not record whom they have read.
result<void> add_copies_of(const archive& backups, damage_check& check, const std::string& bucket,
                           const std::string& node, std::vector<const backup_point*>& found) {
  CREMA_TRY(const auto* last_read, newest_intact(backups, check, [&](const backup_point& x) {
              const auto* saved = x.find_bucket(bucket);
              return saved != nullptr && !saved->is_partial() && !saved->covered.unread.contains(node);
            }));
  found.push_back(last_read);
  for (const auto& x : backups.points())
    if (const auto* saved = x.find_bucket(bucket);
        x.complete && saved != nullptr && saved->is_partial() && (last_read == nullptr || x.number > last_read->number))
      found.push_back(&x);
  return {};
}

result<std::vector<const backup_point*>> last_whole_ones(const archive& backups, damage_check& check) {
  std::vector<const backup_point*> found;
  CREMA_TRY(found.emplace_back(), newest_intact(backups, check, [](const backup_point& x) {
              return !x.is_partial() && x.left_out.empty() && exceptions_of(x).empty();
            }));
  auto names = backups.newest_complete()->left_out;
  for (const auto& b : backups.newest_complete()->buckets)
    names.push_back(b.name());
  for (const auto& name : names) {
    CREMA_TRY(found.emplace_back(), newest_intact(backups, check, [&name](const backup_point& x) {
                const auto* bucket = x.find_bucket(name);
                return bucket != nullptr && !bucket->may_lack_keys();
              }));
    const auto& all = backups.points();
    auto newest = std::find_if(all.rbegin(), all.rend(),
                               [&name](const auto& x) { return x.complete && x.find_bucket(name) != nullptr; });
    for (const auto& node : newest != all.rend() ? newest->find_bucket(name)->covered.lacking : std::set<std::string>{})
      CREMA_CHECK(add_copies_of(backups, check, name, node, found));
  }
  return found;
}

} // namespace

result<pruning> keep_newest(archive& backups, damage_check& check, uint32_t count) {
  assert(count > 0);
  pruning done;
  const auto& points = backups.points();
  if (backups.newest_complete() == nullptr || backups.newest_complete()->is_partial() || !has_many_more(backups, count))
    return done;
  const backup_point* oldest = nullptr;
  for (uint32_t i = 0; i < count; ++i) {
    auto below = oldest != nullptr ? oldest->number : UINT64_MAX;
    CREMA_TRY(oldest, newest_intact(backups, check, [below](const auto& x) { return x.number < below; }));
    if (oldest == nullptr)
      return done;
  }
  CREMA_TRY(auto whole_ones, last_whole_ones(backups, check));
  std::vector<const backup_point*> staying{oldest};
  std::vector<uint64_t> going; // The newest first, so that what is left can be restored at any moment.
  for (auto x = points.rbegin(); x != points.rend(); ++x)
    if (x->complete && x->number > oldest->number &&
        x->base() < oldest->number) { // A point of `crema backup --follow`.
      staying.insert(staying.begin(), &*x);
    } else if (x->number < oldest->number && contains(whole_ones, &*x)) {
      staying.push_back(&*x);
      done.spared.insert(done.spared.begin(), x->number);
    } else if (x->number < oldest->number) {
      going.push_back(x->number);
    }
  for (const auto& [number, finding] : backups.damaged())
    if (number < oldest->number && !may_be_sound(finding))
      going.push_back(number);
  std::sort(going.rbegin(), going.rend());
  std::vector<backup_point> detached;
  for (size_t i = 0; i < staying.size() && !going.empty() && staying[i]->number > going.back(); ++i) {
    CREMA_TRY(detached.emplace_back(), rebase(backups, *staying[i], 0));
  }
  // From here on nothing that stays needs what goes. A reader may still go by the manifests that it has read before.
  CREMA_TRY(auto is_alone, going.empty() ? result<bool>{true} : backups.target().exclude_readers());
  if (!is_alone)
    return pruning{{}, true};
  if (!all_of(going, [&](uint64_t number) { return backups.drop(number); }) ||
      !all_of(detached, [&](const auto& x) { return backups.remove_unused(x); }))
    return fail(backups.error());
  done.has_removed = !going.empty();
  return done;
}

} // namespace crema::cli
