#include "gateway/dispatch/accounting.hpp"

#include "base/bytes.hpp"
#include "protocol/modes/strong/request.hpp"

#include <algorithm>
#include <charconv>
#include <utility>

namespace crema::gateway::resp {

namespace {

/// Counts the hits and misses in a reply that consists of values, or in one step of it.
/// @param at where the first line begins. @returns the same for the next step.
size_t count_values(std::string_view reply, size_t at, statistics& stats) {
  uint64_t found = 0, missing = 0;
  while (at < reply.size()) {
    auto end = std::min(reply.find('\n', at), reply.size() - 1) + 1;
    size_t length = 0;
    auto is_value = reply[at] == '$' && reply[at + 1] != '-';
    if (is_value)
      std::from_chars(reply.data() + at + 1, reply.data() + end, length);
    if (reply[at] != '*')
      ++(is_value ? found : missing);
    at = end + (is_value ? length + 2 : 0);
  }
  stats.found.add(found);
  stats.missing.add(missing);
  return at - reply.size();
}

/// True for reads of keys, including GETEX and GETDEL.
bool is_lookup(const command& spec) {
  if (!spec.takes_keys())
    return false;
  auto returns_value = (spec.keys.runs[0].use & commands::key_use::accesses) != 0;
  return spec.has(flag::readonly) || (returns_value && !spec.has(flag::denyoom) && spec.group == "string");
}

/// True for the replies that reads give for a missing key.
bool is_miss(std::string_view reply) {
  constexpr std::string_view empty[] = {"$-1", "*-1", "_", "*0", "%0", "~0", ":0", ":-2", "+none"};
  return std::find(std::begin(empty), std::end(empty), reply.substr(0, reply.find('\r'))) != std::end(empty);
}

bool is_miss(const protocol::strong::reply_head& x) {
  using kind = commands::reply::kind;
  if (x.what == kind::integer)
    return x.number == 0 || x.number == -2;
  return x.what != kind::bulk && x.items == 0 && (x.text.empty() || x.text == "none");
}

/// @param bucket its place in bucket_times. @param arguments returns them for SLOWLOG.
template <class Arguments>
void count_call(client_state& client, const command& spec, uint16_t bucket, uint64_t micros, bool failed,
                Arguments arguments) {
  auto& env = client.env;
  auto& counts = client.stats.by_command[spec.number];
  counts.calls.add(1);
  counts.micros.add(micros);
  counts.took[protocol::duration_class::of(micros)].add(1);
  client.stats.by_bucket.add(spec.is_about_data() ? bucket : bucket_times::no_bucket, spec.number, micros);
  if (failed)
    counts.failed.add(1);
  if (env.logs.spikes.wants(micros))
    env.logs.spikes.add(spec.has(flag::fast) ? "fast-command" : "command", {env.now_ms() / 1000, micros / 1000});
  if (env.logs.slow.wants(micros) && !spec.has(flag::has_secrets))
    env.logs.slow.add({0, env.now_ms() / 1000, micros, arguments(), client.info.address, client.info.name});
}

/// Keeps a request that was slow or that the node could not carry out. A client's mistake is not a failure.
void keep_trace(completion& done, uint64_t micros, std::string_view reply, const command_head& head) {
  auto& client = done.client;
  auto failed = done.reply.status != errc::ok;
  if (!(failed || client.env.logs.slow.wants(micros)) || !done.command.spec->is_about_data())
    return;
  request_trace x;
  if (failed) { // With KV.EXPLAIN the error is the first of two replies.
    x.error = reply.substr(std::min(reply.find('-'), reply.size() - 1) + 1);
    x.error.resize(std::min(x.error.find('\r'), x.error.size()));
    x.outcome_unknown = done.reply.outcome_unknown;
  }
  x.ended_ms = client.env.now_ms();
  x.explained = done.reply.explained;
  client.env.logs.traces.take(std::move(x), [&](request_trace& kept) {
    kept.micros = micros;
    kept.bucket = client.stats.by_bucket.name_of(done.command.timed_as);
    kept.user = client.info.user;
    kept.arguments = head.arguments();
    kept.client = client.info.address;
    kept.client_name = client.info.name;
  });
}

} // namespace

void count_answered(const call& c, std::string_view reply, uint64_t micros, bool was_run) {
  auto failed = !reply.empty() && reply.front() == '-';
  if (failed)
    count_error(c.client.stats, c.spec.name, reply);
  if (!was_run) {
    c.client.stats.by_command[c.spec.number].rejected.add(1);
  } else if (reply != "+QUEUED\r\n") { // EXEC counts a queued command.
    count_call(c.client, c.spec, c.client.timed_as(), micros, failed, [&c] {
      command_head head;
      head.take(c.text);
      return head.arguments();
    });
  }
}

void count_key_use(const call& c, uint64_t weight) {
  constexpr size_t counted_max = 4;
  if (!c.spec.accepts(c.args.size()) || c.spec.has(flag::has_secrets) || c.spec.name == "kv.snapshot")
    return;
  std::vector<size_t> keys;
  c.spec.for_each_key(c.args, [&keys](size_t i, unsigned) { keys.push_back(i); });
  if (keys.size() > counted_max) {
    weight *= keys.size();
    keys = {keys[c.client.stats.sampler.one_of(keys.size())]};
  }
  for (auto i : keys)
    c.env.vitals.keys.add(c.client.bucket().id, c.args[i], weight);
}

void count_completed(completion& done, std::string_view reply, const command_head& head) {
  auto& command = done.command;
  auto& stats = done.client.stats;
  auto failed = reply.front() == '-';
  if (failed)
    count_error(stats, command.spec->name, reply);
  if (std::exchange(command.counted, true)) // The read was repeated (causal_session.hpp).
    return;
  auto micros = std::max(stats.now_us, command.began_us) - command.began_us;
  count_call(done.client, *command.spec, command.timed_as, micros, failed, [&head] { return head.arguments(); });
  keep_trace(done, micros, reply, head);
  if (failed || command.explained)
    return;
  if (!command.spec->has(flag::returns_values)) {
    if (is_lookup(*command.spec))
      (is_miss(reply) ? stats.missing : stats.found).add(1);
    return;
  }
  auto at = count_values(reply, 0, stats);
  if (command.rest)
    command.rest->observe([at, &stats](std::string_view step) mutable { at = count_values(step, at, stats); });
}

const command* count_queued(statistics& stats, std::string_view name) {
  const auto* spec = find_command(name);
  if (spec == nullptr)
    return nullptr;
  stats.by_command[spec->number].calls.add(1);
  return spec->has(flag::returns_values) || is_lookup(*spec) ? spec : nullptr;
}

void count_lookup(statistics& stats, const command& spec, std::string_view encoded) {
  protocol::byte_reader in{encoded};
  for (uint64_t left = 1; left > 0 && in.ok(); --left) {
    auto head = protocol::strong::read_reply_head(in, 0);
    if (head.items > 0 && spec.has(flag::returns_values))
      left += head.items;
    else if (head.what != commands::reply::kind::error)
      (is_miss(head) ? stats.missing : stats.found).add(1);
  }
}

void count_error(statistics& stats, std::string_view command, std::string_view reply) {
  stats.errors.add(1);
  constexpr size_t code_bytes_max = 64;
  auto code = reply.substr(1, reply.find_first_of(" \r\n") - 1); // A script chooses it, and it becomes a label.
  auto is_printable = code.size() <= code_bytes_max &&
                      std::all_of(code.begin(), code.end(), [](char c) { return c > ' ' && c <= '~'; });
  stats.by_error.add(is_printable ? code : "OTHER", command);
}

} // namespace crema::gateway::resp
