#include "gateway/dispatch/listing.hpp"

#include "gateway/dispatch/requester.hpp"
#include "gateway/dispatch/route.hpp"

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
  run_scan(c, std::move(scan));
  return {};
}

void run_scan(call& c, key_scan scan) {
  auto state = std::make_shared<key_scan>(std::move(scan));
  auto sequence = c.requests.begin(c, [state](completion& done) {
    if (done.reply.status != errc::ok) {
      done.write_failure();
      return true;
    }
    state->take(std::exchange(done.reply, {}));
    if (state->done())
      write_scan(done.out, *state, done.client.env.cursors);
    else
      ask_for_page(done.requests, done.client, done.sequence, *state);
    return state->done();
  });
  ask_for_page(c.requests, c.client, sequence, *state);
}

} // namespace crema::gateway::resp
