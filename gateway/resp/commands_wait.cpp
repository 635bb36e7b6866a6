// WAIT and WAITAOF (replica_wait.hpp), and how a conversation carries them out.
#include "gateway/resp/commands.hpp"

#include <utility>

namespace crema::gateway::resp {

namespace {

/// Reads the last two arguments. @returns nothing with the error written.
std::optional<replica_wait::goal> goal_of(call& c) {
  constexpr int64_t endless_ms = int64_t{1} << 50;
  replica_wait::goal goal;
  int64_t timeout_ms = 0;
  if (!parse_integer(c, c.args[c.args.size() - 2], goal.replicas) || !parse_integer(c, c.args.back(), timeout_ms))
    return std::nullopt;
  if (timeout_ms < 0)
    return c.reply.error("ERR timeout is negative"), std::nullopt;
  if (timeout_ms > 0 && timeout_ms < endless_ms)
    goal.until_us = c.self.env().steady_us() + static_cast<uint64_t>(timeout_ms) * 1000;
  return goal;
}

} // namespace

void run_wait(call& c) {
  if (!c.self.bucket().has_primaries())
    return run_refused(c);
  if (auto goal = goal_of(c))
    c.self.wait_for_replicas(*goal, shape::replicas);
}

void run_waitaof(call& c) {
  const auto& selected = c.self.bucket();
  if (!selected.has_primaries())
    return run_refused(c);
  int64_t local = 0;
  if (!parse_integer(c, c.args[1], local))
    return;
  if (local != 0 && local != 1)
    return c.reply.error("ERR value is out of range, value must between 0 and 1");
  const auto* unsynced =
      selected.durability != durability::fsync ? &selected : c.self.replicas().unsynced_bucket(c.self.env().view());
  if (unsynced != nullptr)
    return c.reply.error("ERR WAITAOF needs \"durability\": \"fsync\", which bucket " + unsynced->name +
                         " does not have");
  if (auto goal = goal_of(c))
    c.self.wait_for_replicas(*goal, shape::synced_replicas);
}

void write_replicas(writer& out, const replica_wait& x, shape how) {
  if (!x.error().empty())
    return out.error(x.error());
  if (how == shape::synced_replicas) {
    out.array(2);
    out.integer(1); // The primary's own disk.
  }
  out.integer(x.replicas());
}

void conversation::wait_for_replicas(replica_wait::goal goal, shape how) {
  replicas_.begin(goal, *view_, *bucket_, env_.opts().partitions);
  go_on_waiting(push(how), 0, {});
}

/// @param part 0: a reminder; else one more than the index of a request. @returns false when the reply can be written.
bool conversation::go_on_waiting(uint64_t sequence, uint32_t part, const client_reply& reply) {
  if (part > 0)
    replicas_.take(part - 1, reply);
  if (replicas_.awaits_replies())
    return true;
  auto now_us = env_.steady_us();
  if (replicas_.is_over(now_us) || (part == 0 && reply.status != errc::ok))
    return false;
  auto requests = replicas_.ask(now_us);
  outstanding_ += std::max<size_t>(requests.size(), 1);
  if (requests.empty())
    port_.remind(*this, sequence);
  for (uint32_t i = 0; i < requests.size(); ++i)
    port_.submit(*this, sequence, i + 1, std::move(requests[i]));
  return true;
}

} // namespace crema::gateway::resp
