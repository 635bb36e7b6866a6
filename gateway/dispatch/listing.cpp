#include "gateway/dispatch/listing.hpp"

#include "gateway/acl/rights.hpp"
#include "gateway/dispatch/requester.hpp"
#include "gateway/dispatch/route.hpp"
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

/// FLUSHALL in one of the 16 dbs of `crema serve` empties all of them. Elsewhere it empties only the selected bucket.
result<std::vector<key_scan>> other_dbs_to_flush(call& c) {
  auto is_db = [](const protocol::bucket& b) { return b.db < protocol::served_dbs && b.has_primaries(); };
  std::vector<key_scan> scans;
  if (c.spec.name != "flushall" || !is_db(c.client.bucket()) || c.env.setting(protocol::setting::served).empty())
    return scans;
  for (const auto& b : c.client.view().buckets) {
    if (!is_db(b) || b.id == c.client.bucket().id)
      continue;
    if (auto verdict = acl::judge(*c.client.user(), c.spec, c.args, b.name); verdict.why != acl::denial::none) {
      c.client.note_denied("bucket", b.name, c.client.user()->name);
      return fail(acl::in_words(verdict));
    }
    scans.push_back(walk_of(b, c.env.opts().partitions, key_scan::kind::flush));
  }
  return scans;
}

} // namespace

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
  CREMA_TRY(auto further, other_dbs_to_flush(c));
  run_scan(c, std::move(scan), std::move(further));
  return {};
}

void run_scan(call& c, key_scan scan, std::vector<key_scan> further) {
  auto state = std::make_shared<key_scan>(std::move(scan));
  auto sequence = c.requests.begin(c, [state, further = std::move(further)](completion& done) mutable {
    if (done.reply.status != errc::ok) {
      done.write_failure();
      return true;
    }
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
