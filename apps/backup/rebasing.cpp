#include "apps/backup/rebasing.hpp"

#include "apps/backup/merged_keys.hpp"
#include "apps/backup/part_writer.hpp"
#include "apps/transfer/interrupt.hpp"

namespace crema::cli {

namespace {

result<void> join_chain(archive& backups, const backup_point& point, uint64_t base, saved_bucket& bucket) {
  auto chain = backups.chain_of(point, bucket.name(), base);
  if (chain.empty())
    return fail(backups.error());
  auto is_whole = chain.front()->whole;
  merged_keys all{backups.target(), chain, is_whole ? merged_keys::content::records : merged_keys::content::changes,
                  order_of(bucket, point)};
  // No bucket has a + in its name.
  part_writer out{backups.target(), folder_of(point.number) + "/" + bucket.name() + (is_whole ? "+all" : "+since"),
                  is_whole};
  auto drops_expired = is_whole && bucket.feed_ms != 0; // The feed of a leaderless bucket does not tell of expiries.
  while (auto x = all.next()) {
    if (interrupted())
      return fail("interrupted");
    auto is_base = x->part && bucket.bases.has(x->key, x->part->type); // A later backup may have its renewal.
    if (drops_expired && !is_base && x->has_expired_by(bucket.feed_ms))
      continue;
    if (!out.write(*x) || (out.is_long() && !out.finish()))
      return fail(out.error());
  }
  if (!all.error().empty() || !out.finish())
    return fail(!all.error().empty() ? all.error() : out.error());
  bucket.parts = out.parts();
  bucket.needs = out.needs();
  bucket.whole = is_whole;
  bucket.is_estimated = bucket.is_estimated || drops_expired;
  return {};
}

} // namespace

result<backup_point> rebase(archive& backups, const backup_point& point, uint64_t base) {
  if (point.builds_on == base && all_of(point.buckets, [](const saved_bucket& b) { return b.whole; }))
    return point; // A full disk would have no room for its manifest.
  auto joined = point;
  joined.builds_on = base;
  for (auto& bucket : joined.buckets)
    if (auto done = bucket.whole ? result<void>{} : join_chain(backups, point, base, bucket); !done)
      return fail(done.error().text + (backups.remove_unused(point) ? "" : "; " + backups.error()));
  if (!backups.save(joined))
    return fail(backups.error());
  return joined;
}

} // namespace crema::cli
