#include "apps/simulation/workloads/strong_calls.hpp"

#include "protocol/modes/strong/primary/internal_commands.hpp"
#include "protocol/range/range_page.hpp"
#include "protocol/range/range_query.hpp"
#include "protocol/ring/slot.hpp"

#include <algorithm>

namespace crema::simulation {

namespace {

result<commands::reply> outcome_of_run(const client_reply& told) {
  if (told.status != errc::ok)
    return unexpected{told.to_failure()};
  auto decoded = told.values.empty() ? std::nullopt : protocol::strong::decode_reply(told.values.front().value);
  if (!decoded || decoded->what == commands::reply::kind::error)
    return fail(decoded ? decoded->text : "the reply does not decode");
  return std::move(*decoded);
}

/// True if every copy of the request was answered with a refusal before it ran.
bool was_always_refused(const explanation& x) {
  auto is_refusal = [](const explanation::fields& exchange) {
    auto why = std::find_if(exchange.begin(), exchange.end(), [](const auto& field) { return field.first == "why"; });
    return why != exchange.end() && !why->second.contains("has run");
  };
  return all_of(x.exchanges, is_refusal);
}

bool names_other_slots(const protocol::strong::request& what, const std::string& key) {
  auto found = false;
  for (const auto& args : what.commands)
    if (const auto* row = commands::data_commands().find_for(args); row != nullptr && row->accepts(args.size()))
      row->for_each_key(args, [&](size_t i, unsigned /*use*/) {
        found = found || protocol::slot_of(args[i]) != protocol::slot_of(key);
      });
  return found;
}

} // namespace

std::vector<bucket_id> strong_buckets(const world& w) {
  std::vector<bucket_id> ids;
  for (const auto& b : w.rings().front().ring->buckets)
    if (b.has_primaries() && keeps_its_keys(b.id))
      ids.push_back(b.id);
  return ids;
}

vnode_id place_in(const protocol::ring& ring, bucket_id bucket, std::string_view key) {
  const auto* next = ring.successor_of(bucket);
  const auto& serving = next != nullptr ? *next : *ring.find_bucket(bucket);
  return {serving.id, serving.partition_of(key, ring.partitions())};
}

sim_time pause_amid_sharding(const world& w, sim_time usual) {
  const auto& ring = w.newest_ring();
  if (strong_buckets(w) != std::vector{split_bucket} || ring.successor_of(split_bucket) != nullptr)
    return usual;
  return ring.sharding && !ring.sharding->paused ? std::min<sim_time>(usual / 8, std::chrono::milliseconds{300})
                                                 : std::min<sim_time>(usual, std::chrono::seconds{2});
}

size_t any_running_node(const world& w, random_stream& random) {
  auto running = w.nodes_where([&w](size_t n) { return w.running(n); });
  return running.empty() ? 0 : running[random.below(running.size())];
}

commands::arguments range_command(key_span keys, uint64_t limit) {
  return {protocol::strong::internal::name::span, protocol::range_query{std::move(keys), limit}.encode()};
}

std::optional<commands::reply> value_in_range(const commands::arguments& command, const commands::reply& told,
                                              std::string_view key) {
  auto page = protocol::range_page::decode(told.text).value();
  auto keys = protocol::range_query::decode(command.at(1)).value().keys;
  if (!page.ended_at().empty() && keys.precedes(page.ended_at(), key))
    return std::nullopt;
  commands::reply value;
  page.for_each([&](const protocol::range_item& x) {
    if (x.key == key)
      value = commands::reply::bulk(std::string{x.values.front().bytes});
  });
  return value;
}

void run_transaction(world& w, size_t node, bucket_id bucket, const std::string& key,
                     std::vector<commands::arguments> all,
                     const std::function<void(const result<std::vector<commands::reply>>&)>& done, bool together) {
  run_request(w, node, bucket, key, {std::move(all), true, {}, together}, [done](const result<commands::reply>& told) {
    if (!told)
      return done(unexpected{told.error()});
    told->what == commands::reply::kind::array ? done(told->items) : done(fail(told->text));
  });
}

void run_request(world& w, size_t node, bucket_id bucket, const std::string& key, const protocol::strong::request& what,
                 const std::function<void(const result<commands::reply>&)>& done) {
  client_request r;
  r.what = client_request::kind::run;
  r.bucket = bucket;
  r.key = key;
  r.value = protocol::strong::encode(what);
  r.read_only = protocol::strong::read_only(what);
  r.needs_outcome = protocol::strong::has_script(what);
  const auto* settings = w.rings().front().ring->find_bucket(bucket);
  r.crosses = settings != nullptr && !settings->in_one_partition && names_other_slots(what, key);
  auto end = [&w, done](const result<commands::reply>& told) { w.after({}, [done, told] { done(told); }); };
  r.explain = true;
  auto answered = [&w, end, key](const client_reply& told) {
    if (told.outcome_unknown && told.explained && was_always_refused(*told.explained))
      w.report({"refusals are certain", "a write of " + key + " never ran, and is told: " + told.error, w.now()});
    end(outcome_of_run(told));
  };
  if (!w.submit(node, std::move(r), answered, [end] { end(fail("the connection was lost")); }))
    end(fail("the node does not run"));
}

} // namespace crema::simulation
