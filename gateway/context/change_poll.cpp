#include "gateway/context/change_poll.hpp"

#include "base/glob.hpp"
#include "base/work_limit.hpp"
#include "gateway/acl/rights.hpp"

#include <xxhash.h>

#include <algorithm>
#include <utility>

namespace crema::gateway::resp {

namespace {

using protocol::feed_cursor;

result<feed_cursor> cursor_of(const environment& env, const protocol::bucket& bucket, std::string_view text) {
  const auto& opts = env.opts();
  auto cluster = XXH3_64bits_withSeed(opts.cluster.data(), opts.cluster.size(), opts.origin);
  auto founding = static_cast<uint32_t>(env.facts().founding());
  if (text == "0" || text == "$") {
    protocol::partition_cursor each{text == "0" ? std::optional<std::string>{""} : std::nullopt};
    return feed_cursor{cluster, founding, bucket.id, 0, false, {bucket.partitions_in_use(opts.partitions), each}};
  }
  auto given = feed_cursor::parse(text);
  if (!given)
    return fail("invalid cursor: " + given.error().text + " (allowed: 0, $, or the cursor of an earlier reply)");
  if (given->cluster != cluster || (given->founding != founding && given->founding != 0 && founding != 0))
    return fail("invalid cursor: it belongs to another cluster");
  if (given->bucket == bucket.predecessor)
    return unexpected{protocol::too_old(protocol::feed_loss::sharded)};
  if (given->bucket != bucket.id)
    return fail("invalid cursor: it belongs to another bucket than '" + bucket.name + "', or to a dropped one");
  given->founding = std::max(given->founding, founding);
  return given;
}

failure feed_is_off(const protocol::bucket& bucket) {
  return {errc::bad_request, "bucket '" + bucket.name + "' has no change feed: turn it on with `crema ctl bucket set " +
                                 bucket.name + " keep_changes_s=3600`"};
}

} // namespace

result<change_poll> change_poll::begin(const environment& env, const protocol::bucket& bucket, options wanted) {
  constexpr uint64_t endless_ms = uint64_t{1} << 40;
  if (!bucket.keeps_changes())
    return unexpected{feed_is_off(bucket)};
  change_poll x;
  CREMA_TRY(x.told.cursor, cursor_of(env, bucket, wanted.cursor));
  if (std::exchange(x.told.cursor.is_reachable, wanted.reachable) && !wanted.reachable)
    for (auto& partition : x.told.cursor.partitions)
      partition.complete_ms = 0;
  x.pattern_ = std::move(wanted.pattern);
  x.count_ = std::min(wanted.count, protocol::feed_query::count_max);
  x.names_members_ = wanted.members;
  x.is_unfiltered_ = wanted.unfiltered;
  x.begins_now_ = wanted.cursor == "$";
  if (wanted.block_ms && wanted.count > 0)
    x.until_us_ =
        env.steady_us() + 1000 * (*wanted.block_ms == 0 ? endless_ms : std::min(*wanted.block_ms, endless_ms));
  return x;
}

protocol::feed_query change_poll::next_query(const environment& env) {
  return {std::move(told.cursor), std::exchange(begins_now_, false), count_, env.cluster_ms(), names_members_};
}

change_poll::next change_poll::take(protocol::feed_result found, const environment& env, const acl::user& who,
                                    const protocol::bucket& bucket) {
  told = std::move(found);
  const auto* by = find_command("kv.changes");
  auto may_read = [&](std::string_view key) { return acl::may_read_key(who, bucket, key, by); };
  auto has_matched = within_work_limit([&](work_meter& meter) {
    std::erase_if(told.changes, [&](const protocol::change& x) {
      return x.what != protocol::change::kind::flush &&
             !((pattern_ == "*" || protocol::glob_matches(pattern_, x.key, meter)) && may_read(x.key));
    });
  });
  if (const auto* now = env.view().find_bucket(bucket.id); now != nullptr && !now->keeps_changes())
    told.failed = feed_is_off(*now);
  if (!has_matched)
    told.failed = failure{errc::too_big, "the pattern takes too long to match: use a shorter one, or a lower count"};
  if (is_unfiltered_ &&
      !acl::may_read_all_keys(who, bucket, std::string_view{pattern_}.substr(0, pattern_.find_first_of("*?[\\")), *by))
    told.failed =
        failure{errc::not_allowed,
                "this user may not read all keys that begin as the pattern does, so the copy could lack keys"};
  if (told.failed || !told.changes.empty() || env.steady_us() >= until_us_ || env.sends_clients_away())
    return next::answer;
  pauses_ += told.reached == protocol::feed_result::state::more ? 0 : 1;
  return told.reached == protocol::feed_result::state::more ? next::call : next::pause;
}

client_reply reply_of(protocol::feed_result&& found) {
  client_reply reply;
  reply.feed = std::make_shared<protocol::feed_result>(std::move(found));
  return reply;
}

} // namespace crema::gateway::resp
