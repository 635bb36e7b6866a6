#include "gateway/context/client_line.hpp"

#include <fmt/format.h>

namespace crema::gateway::resp {

namespace {

/// As in Redis: P for a subscriber, x within MULTI, b if it is blocked, N if there is nothing to tell.
std::string flags_of(const client_list::client& x) {
  auto flags =
      fmt::format("{}{}{}{}{}{}", x.info.is_subscriber() ? "P" : "",
                  x.activity.queued != client_activity::not_queuing ? "x" : "", x.activity.blocked != 0 ? "b" : "",
                  x.info.tracking_flags, x.info.on_unix_socket ? "U" : "", x.info.no_touch ? "T" : "");
  return flags.empty() ? "N" : flags;
}

} // namespace

std::string client_line(const client_list::client& x, const environment& env) {
  const auto& info = x.info;
  const auto& now = x.activity;
  auto since = [](uint64_t then, uint64_t today, uint64_t unit) { return today > then ? (today - then) / unit : 0; };
  auto queued = now.queued == client_activity::not_queuing ? -1 : static_cast<int64_t>(now.queued);
  auto line = fmt::format("id={} addr={} laddr={} fd={} name={}", info.id, info.address, info.local_address,
                          info.descriptor, info.name);
  line += fmt::format(" age={} idle={} flags={} db={}", since(info.connected_at_ms, env.now_ms(), 1000),
                      since(now.last_us, env.steady_us(), 1'000'000), flags_of(x), info.db);
  line += fmt::format(" sub={} psub={} ssub={} multi={} watch={} qbuf={} qbuf-free=0 argv-mem=0 multi-mem=0",
                      info.channels, info.patterns, info.shard_channels, queued, now.watched, now.input_bytes);
  line +=
      fmt::format(" rbs={0} rbp={0} obl={1} oll=0 omem={2} tot-mem={3} events={4}", now.output_memory, now.output_bytes,
                  now.waiting_bytes, info.fixed_bytes + now.memory(), now.output_bytes > 0 ? "rw" : "r");
  line += fmt::format(" cmd={} user={} redir={} resp={}", now.last != nullptr ? now.last->name : "NULL", info.user,
                      info.redirect, info.resp3 ? 3 : 2);
  return line + " lib-name=" + info.library + " lib-ver=" + info.library_version + "\n";
}

} // namespace crema::gateway::resp
