#include "gateway/dispatch/listing.hpp"

#include "base/glob.hpp"
#include "gateway/acl/rights.hpp"
#include "gateway/client/route.hpp"
#include "gateway/dispatch/primary_route.hpp"
#include "gateway/dispatch/requester.hpp"
#include "protocol/topology/topology_growth.hpp"

#include <algorithm>
#include <utility>

namespace crema::gateway::resp {

namespace {

void write_left_out(writer& out, const key_scan& x) {
  out.array(x.left_out.size());
  for (const auto& [partition, why] : x.left_out) {
    out.array(2);
    out.integer(partition);
    out.bulk(why);
  }
}

void write_scan(writer& out, key_scan& x, scan_cursors& cursors) {
  if (x.is_too_costly)
    return out.error(protocol::costly_pattern);
  auto write_keys = [&] {
    out.array(x.found.size());
    for (const auto& key : x.found)
      out.bulk(key);
  };
  switch (x.what) {
  case key_scan::kind::flush:
    return out.ok();
  case key_scan::kind::random:
    return x.found.empty() ? out.null() : out.bulk(x.found[x.random % x.found.size()]);
  case key_scan::kind::count:
    return out.integer(static_cast<int64_t>(x.counted));
  case key_scan::kind::keys:
    x.found.resize(std::min(x.found.size(), x.enough));
    return write_keys();
  case key_scan::kind::scan:
    out.array(x.scope.is_limited() ? 3 : 2);
    out.bulk(std::to_string(x.left == 0 ? 0 : cursors.keep({x.bucket, x.next, x.after, false})));
    write_keys();
    if (x.scope.is_limited())
      write_left_out(out, x);
  }
}

void ask_for_page(requester& requests, client_state& client, uint64_t sequence, const key_scan& scan) {
  auto query = scan.query();
  const auto& via = *requests.in_flight().at(sequence).via;
  if (via.has_sessions())
    tell_seen(query, client.session, client.env);
  if (via.is_atomic() && query.remove)
    client.replicas.note_write({query.bucket, query.partition}, scan.partitions);
  requests.send({sequence, 0}, std::move(query));
}

result<void> apply_scan_options(const call& c, const commands::listing_options& options, key_scan& scan) {
  scan.enough = options.count;
  if (options.type)
    scan.type = options.type->empty() ? "none" : to_lower(options.type->substr(0, 16));
  scan.scope = {std::string{options.group.value_or("")}, options.reachable};
  if (auto why = options.group ? c.client.view().check_group(*options.group) : ""; !why.empty())
    return fail("ERR " + why);
  if (options.cursor != 0 && !go_on_at(scan, c.client.bucket(), c.env.cursors, options.cursor))
    return fail("ERR invalid cursor");
  return {};
}

bool is_db_of_redis(const protocol::bucket& b) { return b.db < protocol::served_dbs && b.has_primaries(); }

result<std::vector<key_scan>> other_dbs_to_flush(call& c) {
  const argument_views flushall{"flushall"};
  std::vector<key_scan> scans;
  for (const auto& b : c.client.view().buckets) {
    if (!is_db_of_redis(b) || b.id == c.client.bucket().id)
      continue;
    if (auto verdict = acl::judge(*c.client.user(), *find_command(flushall), flushall, b);
        verdict.why != acl::denial::none) {
      c.client.note_denied("bucket", b.name, c.client.user()->name);
      return fail(acl::in_words(verdict));
    }
    scans.push_back(walk_of(b, c.env.opts().partitions, key_scan::kind::flush));
  }
  return scans;
}

/// Holds back the primary's reply to EXEC until the other dbs are empty. A failure becomes the reply to FLUSHALL.
struct flush_after_exec {
  std::vector<key_scan> scans;
  size_t position; ///< The place of FLUSHALL among the replies.
  completion_fn complete;
  std::optional<commands::reply> held{};

  bool operator()(completion& done) {
    using kind = commands::reply::kind;
    if (scans.empty())
      return complete(done);
    if (!held) {
      held = primary_reply(done.reply);
      if (done.reply.status != errc::ok || held->what != kind::array || position >= held->items.size() ||
          held->items[position].what == kind::error) {
        scans.clear();
        return complete(done);
      }
    } else if (done.reply.status != errc::ok) {
      held->items[position] = commands::reply::error(done.failure_line(true));
      scans.clear();
    } else {
      scans.back().take(std::exchange(done.reply, {}));
      if (scans.back().done())
        scans.pop_back();
    }
    if (!scans.empty()) {
      ask_for_page(done.requests, done.client, done.sequence, scans.back());
      return false;
    }
    done.reply = {};
    done.reply.values.push_back({protocol::strong::encode(*held), 0, 0});
    return complete(done);
  }
};

} // namespace

bool is_in_served_db(const call& c) {
  return is_db_of_redis(c.client.bucket()) && !c.env.setting(protocol::setting::served).empty();
}

result<completion_fn> with_flushall(call& c, const std::vector<commands::arguments>& queued, completion_fn complete) {
  auto found = std::find_if(queued.begin(), queued.end(), [](const auto& x) { return iequals(x.front(), "flushall"); });
  if (found == queued.end() || !is_in_served_db(c))
    return complete;
  auto scans = other_dbs_to_flush(c);
  if (!scans)
    return fail("EXECABORT Transaction discarded because of: " + scans.error().text);
  return flush_after_exec{std::move(*scans), static_cast<size_t>(found - queued.begin()), std::move(complete)};
}

result<void> list_keys(call& c) {
  CREMA_TRY(auto options, c.spec.run.data->as_listing({c.args, 1}));
  const auto& via = c.client.via();
  if (options.what == key_scan::kind::count && !via.is_atomic()) { // Otherwise only primaries know which keys exist.
    c.requests.ask(c, key_count_request{c.client.bucket().id},
                   on_success([](completion& done) { done.out.integer(static_cast<int64_t>(done.reply.count)); }));
    return {};
  }
  auto scan = walk_of(c.client.bucket(), c.env.opts().partitions, options.what);
  scan.pattern = options.pattern;
  if (options.what == key_scan::kind::scan)
    CREMA_CHECK(apply_scan_options(c, options, scan));
  if (options.what == key_scan::kind::keys && via.has_sessions())
    scan.versions.emplace();
  if (options.what == key_scan::kind::random) {
    scan.random = c.env.total(&statistics::commands) * 0x9E3779B97F4A7C15U + c.client.info.id;
    if (scan.left > 1) // The scan starts at a random partition and wraps around.
      scan.next = static_cast<partition_id>((scan.random >> 32) % scan.partitions);
  }
  std::vector<key_scan> further;
  if (c.spec.name == "flushall" && is_in_served_db(c)) {
    CREMA_TRY(further, other_dbs_to_flush(c));
  }
  run_scan(c, std::move(scan), std::move(further));
  return {};
}

void run_scan(call& c, key_scan scan, std::vector<key_scan> further) {
  auto state = std::make_shared<key_scan>(std::move(scan));
  auto sequence =
      c.requests.begin(c, [state, further = std::move(further), has_removed = false](completion& done) mutable {
        if (done.reply.status != errc::ok) {
          done.out.error(done.failure_line(done.command.write) +
                         (has_removed ? "; earlier steps of the flush may have removed keys" : ""));
          return true;
        }
        has_removed = state->what == key_scan::kind::flush;
        state->take(std::exchange(done.reply, {}));
        if (state->done() && !further.empty()) {
          *state = std::move(further.back());
          further.pop_back();
        }
        if (state->done())
          write_scan(done.out, *state, done.client.env.cursors);
        else
          ask_for_page(done.requests, done.client, done.sequence, *state);
        return state->done();
      });
  ask_for_page(c.requests, c.client, sequence, *state);
}

} // namespace crema::gateway::resp
