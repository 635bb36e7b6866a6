// WAIT and WAITAOF (connection/replica_wait.hpp).
#include "gateway/dispatch/requester.hpp"

#include <utility>

namespace crema::gateway::resp {

namespace {

/// Asks the primaries, or waits a little if they were just asked. The part of a request is its index plus one, and that
/// of a delay is 0.
void ask_for_replicas(client_state& client, requester& requests, uint64_t sequence) {
  client.replicas.follow(client.env.view(), client.env.opts().partitions);
  auto round = client.replicas.ask(client.env.steady_us());
  if (round.empty())
    requests.send({sequence, 0}, delay_request{});
  for (uint32_t i = 0; i < round.size(); ++i)
    requests.send_as_is({sequence, i + 1}, std::move(round[i]));
}

/// The last two arguments are the number of replicas and the timeout.
result<void> wait_for_replicas(call& c, bool on_disk) {
  constexpr int64_t endless_ms = int64_t{1} << 50;
  replica_wait::goal goal;
  CREMA_TRY(goal.replicas, parse_integer(c.args[c.args.size() - 2]));
  CREMA_TRY(auto timeout_ms, parse_integer(c.args.back()));
  if (timeout_ms < 0)
    return fail("ERR timeout is negative");
  if (timeout_ms > 0 && timeout_ms < endless_ms)
    goal.until_us = c.env.steady_us() + static_cast<uint64_t>(timeout_ms) * 1000;
  c.client.replicas.begin(goal, c.client.view(), c.client.bucket(), c.env.opts().partitions);
  auto sequence = c.requests.begin(c, [on_disk](completion& done) {
    auto& wait = done.client.replicas;
    if (done.part > 0)
      wait.take(done.part - 1, done.reply);
    if (wait.awaits_replies())
      return false;
    auto has_hung_up = done.part == 0 && done.reply.status != errc::ok;
    if (!has_hung_up && !wait.is_over(done.client.env.steady_us())) {
      ask_for_replicas(done.client, done.requests, done.sequence);
      return false;
    }
    if (wait.error().empty() && on_disk) {
      done.out.array(2);
      done.out.integer(1); // The primary's own disk.
    }
    wait.error().empty() ? done.out.integer(wait.replicas()) : done.out.error(wait.error());
    return true;
  });
  ask_for_replicas(c.client, c.requests, sequence);
  return {};
}

result<void> run_wait(call& c) { return wait_for_replicas(c, false); }

result<void> run_waitaof(call& c) {
  CREMA_TRY(auto local, parse_integer(c.args[1]));
  if (local != 0 && local != 1)
    return fail("ERR value is out of range, value must between 0 and 1");
  const auto& selected = c.client.bucket();
  const auto* unsynced =
      selected.durability != durability::fsync ? &selected : c.client.replicas.unsynced_bucket(c.env.view());
  if (unsynced != nullptr)
    return fail("ERR WAITAOF needs \"durability\": \"fsync\", which bucket " + unsynced->name + " does not have");
  return wait_for_replicas(c, true);
}

} // namespace

void add_wait_commands(command_table& table) {
  using namespace commands::row_terms;
  // clang-format off
  table.add("generic", "connection", {
    {"wait", 3, strong_only | barrier, {}, run_wait, "3.0.0",
     "Count the replicas that have this connection's writes", "request_policy:all_shards response_policy:agg_min"},
    {"waitaof", 4, strong_only | barrier, {}, run_waitaof, "7.2.0",
     "Count the disks that have this connection's writes", "request_policy:all_shards response_policy:agg_min"},
  });
  // clang-format on
}

} // namespace crema::gateway::resp
