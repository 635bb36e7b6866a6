#include "gateway/context/peers/client_query.hpp"

#include "gateway/context/client_line.hpp"

#include <algorithm>

namespace crema::gateway::resp {

namespace {

client_findings kill_own_scripts(const long_scripts& scripts, const client_query& query) {
  client_findings found;
  for (const auto& x : scripts.all()) {
    if (!x->is_busy || !query.buckets.contains(x->where.bucket))
      continue;
    if (x->is_function == (query.what == client_query::action::kill_function)) {
      x->is_killed = true;
      ++found.count;
    } else {
      found.lines += '\n';
    }
  }
  return found;
}

} // namespace

bool client_query::concerns(node_id node) const {
  return of_type != type::none && !on_sentinel_port &&
         (ids.empty() || std::any_of(ids.begin(), ids.end(), [node](auto id) { return node_of_client(id) == node; }));
}

bool client_query::selects(const client_info& x, uint64_t now_ms) const {
  auto fits = [](const std::optional<std::string>& wanted, const std::string& is) { return !wanted || *wanted == is; };
  auto own_type = x.is_subscriber() ? type::pubsub : type::normal;
  return x.on_sentinel_port == on_sentinel_port && x.id != spared && (ids.empty() || ids.contains(x.id)) &&
         (of_type == type::any || of_type == own_type) && fits(address, x.address) &&
         fits(local_address, x.local_address) && fits(user, x.user) &&
         now_ms - std::min(now_ms, x.connected_at_ms) >= age_min_ms;
}

client_findings run_query(environment& env, const client_query& query) {
  if (query.kills_scripts())
    return kill_own_scripts(*env.opts().scripts, query);
  using action = client_query::action;
  constexpr size_t line_bytes_max = size_t{32} << 20; // The lines of a node travel in one message.
  auto unblocks = query.what == action::unblock || query.what == action::unblock_with_error;
  auto now_ms = env.now_ms();
  client_findings found;
  std::vector<uint64_t> ids;
  for (const auto& x : env.clients.all(query.ids)) {
    if (!query.selects(x.info, now_ms) || (unblocks && (x.activity.blocked == 0 || x.activity.paused != 0)))
      continue;
    ids.push_back(x.info.id);
    if (auto line = query.what == action::list ? client_line(x, env) : "";
        found.lines.size() + line.size() <= line_bytes_max)
      found.lines += line;
  }
  found.count = ids.size();
  if (query.what == action::kill && !ids.empty()) {
    env.clients.kill(ids);
    env.hooks.close_clients(ids);
  }
  for (size_t i = 0; unblocks && i < ids.size(); ++i)
    env.hooks.unblock_client(ids[i], query.what == action::unblock
                                         ? commands::reply::nil_array()
                                         : commands::reply::error("UNBLOCKED client unblocked via CLIENT UNBLOCK"));
  return found;
}

void change_pause(environment& env, const client_query& query, const std::function<void()>& then) {
  using action = client_query::action;
  if (query.what == action::unpause)
    env.pause.end();
  else
    env.pause.begin(query.what == action::pause_all ? pause_mode::all : pause_mode::writes, query.pause_ms,
                    env.steady_us());
  env.hooks.follow_pause(query.spared, then);
}

std::string encode_counts(const std::vector<bucket_keys>& counted) {
  std::string text;
  protocol::byte_writer out{text};
  for (const auto& x : counted)
    for (auto number : {uint64_t{x.bucket}, x.keys, x.expiring, x.ttl_ms_avg})
      out.varint(number);
  return text;
}

std::vector<bucket_keys> decode_counts(std::string_view text) {
  std::vector<bucket_keys> counted;
  for (protocol::byte_reader in{text}; in.ok() && in.left() > 0;)
    if (bucket_keys x{static_cast<bucket_id>(in.varint()), in.varint(), in.varint(), in.varint()}; in.ok())
      counted.push_back(x);
  return counted;
}

void write_query(protocol::byte_writer& out, const client_query& x) {
  out.u8(static_cast<uint8_t>(x.what));
  out.u8(static_cast<uint8_t>(x.of_type));
  out.varint(x.ids.size());
  for (auto id : x.ids)
    out.varint(id);
  for (const auto* text : {&x.address, &x.local_address, &x.user}) {
    out.u8(text->has_value() ? 1 : 0);
    if (text->has_value())
      out.bytes(**text);
  }
  out.varint(x.age_min_ms);
  out.varint(x.spared);
  if (x.changes_pause())
    out.varint(x.pause_ms);
  if (!x.kills_scripts())
    return;
  out.varint(x.buckets.size());
  for (auto bucket : x.buckets)
    out.varint(bucket);
}

client_query read_query(protocol::byte_reader& in) {
  client_query x;
  x.what = static_cast<client_query::action>(in.u8());
  x.of_type = static_cast<client_query::type>(in.u8());
  for (auto count = in.varint(); count > 0 && in.ok(); --count)
    x.ids.insert(in.varint());
  for (auto* text : {&x.address, &x.local_address, &x.user})
    if (in.u8() != 0)
      *text = in.bytes();
  x.age_min_ms = in.varint();
  x.spared = in.varint();
  x.pause_ms = x.changes_pause() ? in.varint() : 0;
  for (auto count = x.kills_scripts() ? in.varint() : 0; count > 0 && in.ok(); --count)
    x.buckets.insert(static_cast<bucket_id>(in.varint()));
  if (x.what > client_query::action::unpause || x.of_type > client_query::type::none)
    in.fail();
  return x;
}

} // namespace crema::gateway::resp
