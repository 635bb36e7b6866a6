#include "apps/simulation/workloads/leaderless_clients.hpp"

#include "apps/simulation/checkers/range_parts.hpp"
#include "protocol/modes/strong/request.hpp"
#include "protocol/range/range_query.hpp"

#include <fmt/format.h>

#include <utility>

namespace crema::simulation {

using protocol::quorum_level;

leaderless_clients::leaderless_clients(world& world, history& history, random_stream random, workload::options o)
    : w(world), h(history), opts(std::move(o)) {
  for (size_t i = 0; i < opts.clients; ++i)
    clients.emplace_back(w, h, i, random.split(), opts);
}

quorum_level leaderless_clients::level(client& c) const {
  switch (c.random.below(12)) {
  case 0:
    return {quorum_level::kind::one, 0};
  case 1:
    return {quorum_level::kind::quorum, 0};
  case 2:
    return {quorum_level::kind::all, 0};
  case 3:
    return {quorum_level::kind::number, static_cast<uint32_t>(c.random.between(1, 3))};
  default:
    return {};
  }
}

client_request leaderless_clients::request(client& c, kind what, const key_ref& where) const {
  client_request r;
  r.what = what;
  r.bucket = where.bucket;
  r.key = where.key;
  r.read = level(c);
  r.write = level(c);
  if (what == kind::get && c.random.one_in(4))
    r.repair = protocol::read_repair::foreground;
  if (c.random.one_in(4)) {
    r.read_owners = level(c);
    r.write_owners = level(c);
  }
  return r;
}

std::string leaderless_clients::fresh_value(client& c) const { return fmt::format("c{}-{}", c.index, ++c.writes); }

void leaderless_clients::send(client& c, client_request r, next_fn next, bool must_succeed) {
  std::vector<asking> one;
  one.push_back({std::move(r), std::move(next)});
  send_together(c, std::move(one), must_succeed);
}

void leaderless_clients::send_together(client& c, std::vector<asking> together, bool must_succeed) {
  for (const auto& a : together)
    used.insert({a.request.bucket, a.request.key});
  c.connection.send(std::move(together), must_succeed);
}

client_request leaderless_clients::renewal(client& c, const key_ref& where, uint64_t ttl_ms) {
  auto moment = w.time_ms(c.connection.node()) + ttl_ms;
  while (!moments.insert(moment).second)
    ++moment;
  auto r = request(c, kind::amend, where);
  r.expires_at = moment;
  r.value = protocol::strong::encode({{{"getex", where.key, "pxat", std::to_string(moment)}}, false, {}});
  return r;
}

client_request leaderless_clients::put_request(client& c, const key_ref& where, bool read_first,
                                               uint64_t ttl_ms) const {
  auto r = request(c, kind::put, where);
  r.value = fresh_value(c);
  r.read_first = read_first;
  r.ttl_ms = ttl_ms;
  return r;
}
void leaderless_clients::put(client& c, const key_ref& where, bool read_first, next_fn next, uint64_t ttl_ms) {
  send(c, put_request(c, where, read_first, ttl_ms), std::move(next));
}

client_request leaderless_clients::range_request(client& c, bucket_id bucket) const {
  auto low = name(series_prefix, c.random.below(series_keys)), high = name(series_prefix, c.random.below(series_keys));
  protocol::range_bounds bounds{series_prefix};
  if (c.random.one_in(4))
    (c.random.one_in(2) ? bounds.from : bounds.after) = low;
  if (c.random.one_in(4))
    (c.random.one_in(2) ? bounds.to : bounds.before) = high;
  bounds.reverse = c.random.one_in(2);
  auto r = request(c, kind::get, {bucket, series_prefix});
  r.is_range = true;
  if (c.random.one_in(3))
    r.read = {quorum_level::kind::all};
  r.value = protocol::range_query{bounds.to_span().value(), c.random.between(1, series_keys), true}.encode();
  return r;
}

void leaderless_clients::read_pages(client& c, const client_request& r, const next_fn& done, bool must_succeed) {
  auto next = [this, &c, r, done, must_succeed](const client_reply* reply) {
    auto rest = next_range_read(r, reply);
    rest && (must_succeed || !stopped) ? read_pages(c, *rest, done, must_succeed) : done(reply);
  };
  send(c, r, std::move(next), must_succeed);
}

void leaderless_clients::read_everything() {
  auto& c = clients.front();
  for (const auto& where : std::set<key_ref>{used}) {
    if (w.newest_ring().find_bucket(where.bucket) == nullptr)
      continue;
    for (auto level : {quorum_level::kind::bucket_default, quorum_level::kind::all}) {
      client_request r;
      r.bucket = where.bucket;
      r.key = where.key;
      r.read.level = level;
      c.connection.use(c.connection.some_node());
      send(c, std::move(r), [](const client_reply*) {}, true);
    }
    auto has_ranges = [this](size_t n) { return w.message_version(n) >= first_with_ranges; };
    if (where.key == series_prefix && all_of(w.members(), has_ranges)) {
      auto r = range_request(c, where.bucket);
      r.read = {quorum_level::kind::all};
      r.read_owners = {};
      read_pages(c, r, [](const client_reply*) {}, true);
    }
  }
}

void leaderless_clients::write_through(const std::vector<size_t>& nodes, const std::string& prefix,
                                       bool times_are_ahead) {
  // A node of release 0.1.0 refuses timestamps that are far ahead of its own. If it was down while the hybrid clocks of
  // other owners ran ahead, only half of the owners, rounded up, are sure to accept the same write.
  auto owners_may_differ =
      times_are_ahead && any_of(nodes, [this](size_t n) { return w.message_version(n) < first_with_any_times; });
  auto& c = clients.front();
  for (const auto& b : w.newest_ring().buckets) {
    for (auto node : b.has_primaries() ? std::vector<size_t>{} : nodes) {
      auto r = request(c, kind::put, {b.id, name(prefix, node)});
      r.value = fresh_value(c);
      r.write = r.write_owners = {};
      r.read_first = b.is_convergent();
      if (r.read_first)
        r.read = r.read_owners = {};
      c.connection.use(node);
      send(c, std::move(r), [](const client_reply*) {}, !owners_may_differ || b.w <= (b.n + 1) / 2);
    }
  }
}

void leaderless_clients::use_dropped() {
  auto& c = clients.front();
  for (const auto& b : w.cluster().buckets) {
    if (w.newest_ring().find_bucket(b.id) != nullptr || b.has_primaries())
      continue;
    for (size_t node = 0; node < w.nodes(); ++node) {
      if (!w.member(node))
        continue;
      c.connection.use(node);
      send(c, request(c, kind::get, {b.id, "hot"}), [](const client_reply*) {});
      send(c, put_request(c, {b.id, "hot"}, false), [](const client_reply*) {});
    }
  }
}

} // namespace crema::simulation
