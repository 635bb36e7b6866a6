#include "apps/backup/thinning.hpp"

#include "apps/backup/merged_keys.hpp"
#include "apps/backup/part_writer.hpp"
#include "apps/transfer/interrupt.hpp"

#include <algorithm>

namespace crema::cli {

namespace {

/// Null: there are not many more. To remove one takes as long as to remove some: the whole data are written anew.
const backup_point* oldest_to_keep(const std::vector<backup_point>& points, uint32_t count) {
  auto complete = std::count_if(points.begin(), points.end(), [](const auto& x) { return x.complete; });
  if (complete <= int64_t{count} + count / 4)
    return nullptr;
  for (auto x = points.rbegin(); x != points.rend(); ++x)
    if (x->complete && --count == 0)
      return x->number > points.front().number ? &*x : nullptr;
  return nullptr;
}

/// The whole bucket as one. @returns why not.
std::string join_chain(const archive& backups, const backup_point& point, const bucket_chain& chain,
                       saved_bucket& bucket) {
  merged_keys all{backups.target(), chain, true, order_of(bucket, point)};
  // No bucket has a + in its name.
  part_writer out{backups.target(), folder_of(point.number) + "/" + bucket.name() + "+all"};
  while (auto x = all.next()) {
    if (interrupted())
      return "interrupted";
    if (!out.write(*x) || (out.is_long() && !out.finish()))
      return out.error();
  }
  if (!all.error().empty() || !out.finish())
    return !all.error().empty() ? all.error() : out.error();
  bucket.parts = out.parts();
  bucket.needs = out.needs();
  bucket.whole = true;
  return "";
}

} // namespace

std::string keep_newest(archive& backups, uint32_t count) {
  const auto* oldest = oldest_to_keep(backups.points(), count);
  if (oldest == nullptr)
    return "";
  auto joined = *oldest;
  for (auto& bucket : joined.buckets) {
    if (bucket.whole)
      continue;
    auto chain = backups.chain_of(*oldest, bucket.name());
    auto why = chain.empty() ? backups.error() : join_chain(backups, *oldest, chain, bucket);
    if (!why.empty())
      return why;
  }
  // From here on nothing that stays needs what goes.
  return backups.save(joined) && backups.forget_before(joined) ? "" : backups.error();
}

} // namespace crema::cli
