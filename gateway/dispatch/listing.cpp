#include "gateway/dispatch/listing.hpp"

#include "base/glob.hpp"
#include "gateway/acl/rights.hpp"
#include "gateway/client/route.hpp"
#include "gateway/dispatch/kv_commands.hpp"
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

void write_texts(writer& out, const std::vector<std::string>& texts) {
  out.array(texts.size());
  for (const auto& x : texts)
    out.bulk(x);
}

void write_sources(writer& out, const key_scan& scan) {
  out.array(scan.sources.size());
  for (const auto& [partition, x] : scan.sources) {
    out.array(5);
    out.integer(partition);
    out.bulk(protocol::write_coverage_words.at(static_cast<size_t>(x->coverage)));
    write_texts(out, x->owners);
    write_texts(out, x->unread);
    out.bulk(x->why);
  }
}

void write_scan(writer& out, const key_scan& x, environment& env) {
  if (x.is_too_costly)
    return out.error(protocol::costly_pattern);
  switch (x.what) {
  case key_scan::kind::flush:
    return out.ok();
  case key_scan::kind::random:
    return x.found.empty() ? out.null() : out.bulk(x.found.front());
  case key_scan::kind::count:
    return out.integer(static_cast<int64_t>(x.counted));
  case key_scan::kind::keys:
    return write_texts(out, x.found);
  case key_scan::kind::scan:
    out.array(x.scope.all_owners ? 4 : x.scope.is_limited() ? 3 : 2);
    out.bulk(std::to_string(issue_cursor(env, x)));
    write_texts(out, x.found);
    if (x.scope.all_owners || x.scope.is_limited())
      write_left_out(out, x);
    if (x.scope.all_owners)
      write_sources(out, x);
  }
}

/// A flush is itself a write across partitions. Readers need locks only once there has been such a write.
bool is_due_at_once(const key_scan& scan, const client_state& client) {
  const auto& facts = client.env.facts();
  return !scan.at_once.empty() && scan.slot < 0 && !scan.failed &&
         (scan.what == key_scan::kind::flush ? facts.may_cross_partitions() : facts.has_crossed_partitions());
}

void ask_at_once(requester& requests, client_state& client, uint64_t sequence, key_scan& scan) {
  auto bucket = scan.at_once.back();
  client_request request;
  request.what = client_request::kind::run;
  request.bucket = bucket;
  const auto* settings = client.env.view().find_bucket(bucket);
  auto partitions = settings != nullptr ? settings->partition_count(client.env.opts().partitions) : 1;
  request.partition = static_cast<partition_id>(client.info.id % partitions);
  request.key = "-";
  request.value = protocol::strong::encode(protocol::strong::request{{scan.begin_at_once()}, false, {}});
  request.read_only = scan.what != key_scan::kind::flush;
  request.crosses = true;
  if (!request.read_only) {
    client.replicas.note_write({bucket, *request.partition}, client.env.opts().partitions);
    client.replicas.note_write_anywhere(bucket);
  }
  requests.send({sequence, 0}, std::move(request), false);
}

void ask_for_pages(requester& requests, client_state& client, uint64_t sequence, key_scan& scan) {
  if (is_due_at_once(scan, client))
    return ask_at_once(requests, client, sequence, scan);
  const auto& via = *requests.in_flight().at(sequence).via;
  uint32_t index = 0;
  auto prefix = prefix_of_pattern(scan.pattern, key_bytes_max).text;
  for (auto& query : scan.begin_round()) {
    if (via.has_sessions())
      tell_seen(query, client.session, client.env, prefix);
    if (via.is_atomic() && query.what == key_query::kind::remove)
      client.replicas.note_write({query.bucket, query.partition}, client.env.opts().partitions);
    requests.send({sequence, index++}, std::move(query));
  }
}

/// For a call that ends early. Snapshots keep disk space in use and primaries in place until they expire.
void close_snapshots(request_port& port, key_scan& scan) {
  for (auto& query : scan.take_closings())
    port.ask({}, std::move(query));
}

/// Takes a page, and begins the next round when one has ended. @returns true if the scan is done.
bool advance_scan(completion& done, key_scan& scan) {
  if (!scan.take(done.part, std::exchange(done.reply, {})))
    return false;
  scan.follow(done.client.env.view().buckets, done.client.env.opts().partitions);
  if (scan.failed)
    done.reply.set_failure(*scan.failed);
  if (!scan.done() || is_due_at_once(scan, done.client)) // The first transaction may have run between the pages.
    ask_for_pages(done.requests, done.client, done.sequence, scan);
  return scan.done();
}

/// DBSIZE takes the count of one owner, unless the connection has asked for more.
bool has_chosen_several_replicas(const client_state& client) {
  auto is_several = [&client](protocol::quorum_level x) { return x.resolve(client.bucket().n, 1).value_or(2) > 1; };
  return client.quorums && (is_several(client.quorums->read) || is_several(client.quorums->read_owners));
}

result<void> apply_scan_options(const call& c, const commands::listing_options& options, key_scan& scan) {
  scan.enough = options.count;
  scan.examined_max = std::max(options.count, scan_keys_min);
  if (options.type)
    scan.type = options.type->empty() ? "none" : to_lower(options.type->substr(0, 16));
  scan.scope = {std::string{options.group.value_or("")}, options.reachable};
  if (auto why = options.group ? c.client.view().check_group(*options.group) : ""; !why.empty())
    return fail("ERR " + why);
  for (auto [name, text] : {std::pair{"r", options.r}, {"pr", options.pr}})
    if (text)
      CREMA_CHECK(choose_read_quorum(scan, c.client.bucket(), name, *text));
  if (!scan.start_at(options.cursor))
    return fail("ERR invalid cursor");
  return {};
}

result<void> add_other_dbs(call& c, key_scan& flush) {
  const argument_views flushall{"flushall"};
  auto settings = c.env.settings();
  for (const auto& b : c.client.view().buckets) {
    if (!is_db_of_redis(b, *settings) || b.id == c.client.bucket().id)
      continue;
    if (auto verdict = acl::judge(*c.client.user(), *find_command(flushall), flushall, b);
        verdict.why != acl::denial::none) {
      c.client.note_denied("bucket", b.name, c.client.user()->name);
      return fail(acl::in_words(verdict));
    }
    flush.add(b, c.env.opts().partitions);
  }
  return {};
}

/// Holds back the primary's reply to EXEC until the other dbs are empty. A failure becomes the reply to FLUSHALL.
struct flush_after_exec {
  key_scan flush;
  size_t position; ///< The place of FLUSHALL among the replies.
  completion_fn complete;
  std::optional<commands::reply> held{};

  bool operator()(completion& done) {
    using kind = commands::reply::kind;
    if (flush.done())
      return complete(done);
    if (!held) {
      held = primary_reply(done.reply);
      if (done.reply.status != errc::ok || held->what != kind::array || position >= held->items.size() ||
          held->items[position].what == kind::error) {
        flush.unfinished.clear();
        return complete(done);
      }
      ask_for_pages(done.requests, done.client, done.sequence, flush);
      return false;
    }
    if (!advance_scan(done, flush))
      return false;
    if (flush.failed)
      held->items[position] = commands::reply::error(done.failure_line(true));
    done.part = 0;
    done.reply = {};
    done.reply.values.push_back({protocol::strong::encode(*held), 0, 0});
    return complete(done);
  }
};

} // namespace

bool is_in_served_db(const call& c) {
  return is_db_of_redis(c.client.bucket(), *c.env.settings()) && !c.env.setting(protocol::setting::served).empty();
}

result<completion_fn> with_flushall(call& c, const protocol::strong::queued_commands& queued, completion_fn complete) {
  size_t found = 0;
  while (found < queued.size() && !iequals(queued.name(found), "flushall"))
    ++found;
  if (found == queued.size() || !is_in_served_db(c))
    return complete;
  key_scan flush{c.client.bucket(), c.env.opts().partitions, key_scan::kind::flush};
  flush.unfinished.clear(); // The transaction itself empties the selected db.
  flush.at_once.clear();
  if (auto added = add_other_dbs(c, flush); !added)
    return fail("EXECABORT Transaction discarded because of: " + added.error().text);
  return flush_after_exec{std::move(flush), found, std::move(complete)};
}

result<void> list_keys(call& c) {
  CREMA_TRY(auto options, c.spec.run.data->as_listing({c.args, 1}));
  const auto& via = c.client.via();
  auto counts_by_pages = !via.is_atomic() && has_chosen_several_replicas(c.client);
  // In a strong bucket only primaries know which keys exist.
  if (options.what == key_scan::kind::count && !via.is_atomic() && !counts_by_pages) {
    c.requests.ask(c, key_count_request{c.client.bucket().id},
                   on_success([](completion& done) { done.out.integer(static_cast<int64_t>(done.reply.count)); }));
    return {};
  }
  key_scan scan{c.client.bucket(), c.env.opts().partitions, options.what};
  scan.pattern = options.pattern;
  scan.counts_by_pages = counts_by_pages;
  constexpr size_t locked_pattern_bytes_max = 128; // Matching a longer one could keep the bucket locked for long.
  if (scan.pattern.size() > locked_pattern_bytes_max)
    scan.at_once.clear();
  scan.has_crossed_partitions = [&env = c.env] { return env.facts().has_crossed_partitions(); };
  if (options.what == key_scan::kind::scan)
    CREMA_CHECK(apply_scan_options(c, options, scan));
  if (options.what == key_scan::kind::keys && via.has_sessions())
    scan.versions.emplace();
  if (options.what == key_scan::kind::random)
    scan.shuffle(c.env.stats.total(&statistics::commands) * 0x9E3779B97F4A7C15U + c.client.info.id + c.began_us,
                 c.env.census->keys_by_partition(c.client.bucket().id, c.env.opts().partitions));
  if (c.spec.name == "flushall" && is_in_served_db(c))
    CREMA_CHECK(add_other_dbs(c, scan));
  run_scan(c, std::move(scan));
  return {};
}

result<void> scan_all_owners(call& c) {
  CREMA_TRY(auto options, find_command("scan")->run.data->as_listing({c.args, 1}));
  if (options.type || options.r || options.pr) // Owners list no types, and all of them are asked.
    return syntax_error();
  key_scan scan{c.client.bucket(), c.env.opts().partitions, key_scan::kind::scan};
  scan.pattern = options.pattern;
  CREMA_CHECK(apply_scan_options(c, options, scan));
  scan.scope.all_owners = true;
  run_scan(c, std::move(scan));
  return {};
}

result<void> choose_read_quorum(key_scan& scan, const protocol::bucket& bucket, std::string_view name,
                                std::string_view text) {
  if (bucket.has_primaries())
    return fail("ERR " + to_upper(name) + " needs an eventual or causal bucket: bucket '" + bucket.name +
                "' is strong");
  const auto& which = *quorum_choice::option_named(name, false);
  CREMA_TRY((which.counts_owners ? scan.read_owners : scan.read), parse_level(bucket, which, text));
  return {};
}

void run_scan(call& c, key_scan scan) {
  if (scan.done())
    return write_scan(c.reply, scan, c.env);
  auto cursor = scan.cursor;
  auto state = std::make_shared<key_scan>(std::move(scan));
  auto start = [state, cursor](requester& requests, client_state& client, uint64_t sequence) {
    state->resume(client.env.cursors.place_of(cursor, state->unfinished.front().where.bucket));
    requests.set_cleanup(sequence, [state, &port = requests.port()](uint32_t part, client_reply&& page) {
      if (state->take(part, std::move(page)))
        close_snapshots(port, *state);
    });
    ask_for_pages(requests, client, sequence, *state);
  };
  auto asks_peers = c.env.cursors.lacks(cursor);
  auto sequence = c.requests.begin(c, [state, start, asks_peers](completion& done) mutable {
    if (std::exchange(asks_peers, false)) {
      start(done.requests, done.client, done.sequence);
      return false;
    }
    if (!advance_scan(done, *state))
      return false;
    done.requests.set_cleanup(done.sequence, {});
    close_snapshots(done.requests.port(), *state);
    auto has_removed = state->what == key_scan::kind::flush && state->has_succeeded;
    if (state->failed)
      done.out.error(done.failure_line(done.command.write) +
                     (has_removed ? "; earlier steps of the flush may have removed keys" : ""));
    else
      write_scan(done.out, *state, done.client.env);
    return true;
  });
  if (asks_peers)
    c.requests.send({sequence, 0}, peer_request{std::nullopt, cursor});
  else
    start(c.requests, c.client, sequence);
}

uint64_t issue_cursor(environment& env, const key_scan& scan) {
  if (scan.unfinished.empty())
    return 0;
  const auto& first = scan.unfinished.front();
  auto cursor = env.cursors.issue(first.where, first.after, scan.cursor, first.pace);
  env.peers.share_cursors();
  return cursor;
}

} // namespace crema::gateway::resp
