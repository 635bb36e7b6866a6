// The KV commands about the node and the cluster. Most of them reply with JSON.
#include "config/topology_changes.hpp"
#include "gateway/context/event_log.hpp"
#include "gateway/dispatch/peer_step.hpp"

#include <algorithm>

namespace crema::gateway::resp {

namespace {

void ask_for_json(call& c, node_request request) {
  c.requests.ask(c, std::move(request), on_success([](completion& done) { done.out.bulk(done.text()); }));
}

result<void> run_kv_ready(call& c) {
  if (c.args.size() > 2)
    return wrong_arity(c.spec.name);
  if (auto why = c.args.size() == 2 ? c.env.not_ready_for(c.args[1]) : c.env.not_ready(); !why.empty())
    return fail(std::move(why));
  c.reply.ok();
  return {};
}

void run_kv_status(call& c) { ask_for_json(c, status_request{}); }

/// Replies when the reachable peers have the new event or backup outcome, so that it survives a crash of this node.
void confirm_when_shared(call& c) {
  ask_peers(c, {}, [](writer& out, const client_findings&) { out.ok(); });
}

/// outcome [seconds after which a backup is late] [EXCEPT text]
result<void> record_backup(call& c) {
  auto outcome = to_lower(c.args[2].substr(0, 16));
  if (!backup_record::is_outcome(outcome))
    return fail("ERR unknown outcome of a backup (allowed: COMPLETE, PARTIAL or FAILED)");
  auto in_ms = [](std::string_view word) -> result<uint64_t> {
    CREMA_TRY(auto seconds, parse_integer(word));
    if (seconds < 0 || seconds > INT32_MAX)
      return fail("ERR the time after which a backup is late is out of range");
    return static_cast<uint64_t>(seconds) * 1000;
  };
  backup_record::report x{outcome, {}, {}};
  size_t next = 3;
  if (c.args.size() % 2 == 0) {
    CREMA_TRY(x.late_after_ms, in_ms(c.args[next++]));
  }
  for (; next < c.args.size(); next += 2)
    if (iequals(c.args[next], "due")) {
      CREMA_TRY(x.due_ms, in_ms(c.args[next + 1]));
    } else if (outcome == "complete" && iequals(c.args[next], "except")) {
      x.except = c.args[next + 1].substr(0, protocol::event_list::text_bytes_max);
    } else {
      return fail("ERR only a COMPLETE backup takes EXCEPT and a text");
    }
  c.env.opts().events->record_backup(std::move(x), c.client.info.user, c.client.info.address);
  confirm_when_shared(c);
  return {};
}

/// A restore consists of ordinary writes and a backup of ordinary reads, so their tools have to announce them.
result<void> run_kv_events(call& c) {
  auto& events = *c.env.opts().events;
  if (c.args.size() == 1) {
    c.reply.bulk(events.json());
    return {};
  }
  if (c.args.size() >= 3 && c.args.size() <= 8 && iequals(c.args[1], "backup"))
    return record_backup(c);
  if (c.args.size() != 3 || !iequals(c.args[1], "note"))
    return fail("ERR KV.EVENTS takes no argument, or NOTE and a text, or BACKUP and an outcome");
  events.record({protocol::event_kind::restore,
                 "note: " + std::string{c.args[2].substr(0, protocol::event_list::text_bytes_max)}, c.client.info.user,
                 c.client.info.address});
  confirm_when_shared(c);
  return {};
}

result<void> run_kv_syncpoint(call& c) {
  if (c.args.size() > 2)
    return fail("ERR KV.SYNCPOINT takes no argument, or the id of a sync point");
  CREMA_TRY(auto id, parse_integer(c.args.size() == 2 ? c.args[1] : "0"));
  if (c.args.size() == 2 && id < 1)
    return fail("ERR the id of a sync point must be 1 or more");
  ask_for_json(c, sync_point_request{static_cast<uint64_t>(id)});
  return {};
}

result<topology_order> parse_topology_order(const argument_views& args, topology_order::kind what) {
  topology_order order;
  order.what = what;
  if (args.size() > 2 && what == topology_order::kind::commit) {
    order.plan = args[2];
  } else if (args.size() > 2 && what != topology_order::kind::plan && what != topology_order::kind::force) {
    CREMA_TRY(order.confirmed, parse_integer(args[2]));
  } else if (args.size() > 2 && args[2] != "[]") {
    auto changes = config::topology_changes_from_json(args[2]);
    if (auto* no = std::get_if<protocol::refused>(&changes))
      return fail("ERR " + no->why);
    order.changes = std::get<std::vector<protocol::topology_change>>(std::move(changes));
  }
  if (args.size() > 3) {
    CREMA_TRY(auto epoch, parse_integer(args[3]));
    if (epoch < 1)
      return fail("ERR the epoch to confirm must be 1 or more");
    order.confirmed = static_cast<uint64_t>(epoch);
  }
  return order;
}

result<void> run_kv_topology(call& c) {
  using kind = topology_order::kind;
  struct {
    std::string_view word;
    kind what;
    size_t size_min = 2, size_max = 2;
  } const orders[] = {{"show", kind::show},           {"plan", kind::plan, 3, 3},   {"commit", kind::commit, 2, 3},
                      {"cancel", kind::cancel, 2, 3}, {"pause", kind::pause, 2, 3}, {"resume", kind::resume, 2, 3},
                      {"force", kind::force, 3, 4},   {"drain", kind::drain},       {"undrain", kind::undrain}};
  for (const auto& x : orders) {
    if (!iequals(c.args[1], x.word))
      continue;
    if (c.args.size() < x.size_min || c.args.size() > x.size_max)
      return wrong_arity("kv.topology|" + std::string(x.word));
    CREMA_TRY(auto order, parse_topology_order(c.args, x.what));
    order.client_user = c.client.info.user;
    order.client_address = c.client.info.address;
    ask_for_json(c, std::move(order));
    return {};
  }
  return fail("ERR unknown subcommand '" + std::string(c.args[1].substr(0, 128)) +
              "' (allowed: SHOW, PLAN, COMMIT, CANCEL, PAUSE, RESUME, FORCE, DRAIN or UNDRAIN)");
}

/// [BUCKET name] [PARTITION number]
result<repair_order> parse_repair_order(const call& c, repair_order::kind what) {
  repair_order order;
  order.what = what;
  if (c.args.size() % 2 != 0)
    return syntax_error();
  for (size_t i = 2; i < c.args.size(); i += 2) {
    if (!order.bucket && iequals(c.args[i], "bucket")) {
      auto name = c.args[i + 1];
      const auto* bucket = c.env.view().find_bucket(name);
      if (bucket == nullptr)
        return fail("ERR no such bucket '" + std::string(name.substr(0, 128)) + "'");
      order.bucket = bucket->id;
    } else if (!order.partition && iequals(c.args[i], "partition")) {
      CREMA_TRY(auto number, parse_integer(c.args[i + 1]));
      if (number < 0 || number >= second_place)
        return fail("ERR there is no such partition");
      order.partition = static_cast<partition_id>(number);
    } else {
      return syntax_error();
    }
  }
  return order;
}

result<void> run_kv_repair(call& c) {
  constexpr std::pair<std::string_view, repair_order::kind> words[] = {{"start", repair_order::kind::start},
                                                                       {"status", repair_order::kind::status},
                                                                       {"pause", repair_order::kind::pause},
                                                                       {"resume", repair_order::kind::resume},
                                                                       {"cancel", repair_order::kind::cancel}};
  for (const auto& [word, what] : words) {
    if (!iequals(c.args[1], word))
      continue;
    if (what != repair_order::kind::start && c.args.size() > 2)
      return wrong_arity("kv.repair|" + std::string(word));
    CREMA_TRY(auto order, parse_repair_order(c, what));
    ask_for_json(c, order);
    return {};
  }
  return unknown_subcommand(c);
}

} // namespace

void add_node_commands(command_table& table) {
  using namespace commands::row_terms;
  // clang-format off
  table.add("kv", "connection", {
    {"kv.ready", -1, fast | no_auth, {}, run_kv_ready, "0.1.0",
     "Reply OK if the node has started and is fit, or if it can serve [bucket] now"},
  });
  table.add("kv", "", {
    {"kv.events", -1, admin | for_operators | barrier, {}, run_kv_events, "0.1.0",
     "Get the recent events as JSON, or record a restore [NOTE text] or a backup [BACKUP outcome]"},
    {"kv.repair", -2, admin | for_operators, {}, run_kv_repair, "0.1.0",
     "Start, watch, pause, resume or cancel a scrub"},
    {"kv.status", 1, admin | for_operators, {}, run_kv_status, "0.1.0", "Get the status of the node as JSON"},
    {"kv.syncpoint", -1, admin | for_operators, {}, run_kv_syncpoint, "0.1.0",
     "Create a sync point, or get the progress of sync point [id]"},
    {"kv.topology", -2, admin | for_operators, {}, run_kv_topology, "0.1.0",
     "Show or change the members and buckets, or drain the node"},
  });
  // clang-format on
}

} // namespace crema::gateway::resp
