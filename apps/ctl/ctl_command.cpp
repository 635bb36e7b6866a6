// crema ctl status, hints, sync-point, repair; those about the topology are in topology_command.cpp
#include "apps/client/any_node.hpp"
#include "apps/commands.hpp"
#include "apps/ctl/ctl_client.hpp"
#include "apps/ctl/events_command.hpp"
#include "apps/ctl/member_task.hpp"
#include "apps/ctl/status_brief.hpp"
#include "apps/ctl/status_table.hpp"
#include "apps/ctl/stop_command.hpp"
#include "apps/ctl/topology_command.hpp"
#include "apps/ctl/topology_table.hpp"
#include "base/text.hpp"
#include "protocol/health/event.hpp"

#include <CLI/CLI.hpp>
#include <fmt/format.h>

#include <algorithm>
#include <iostream>
#include <iterator>
#include <memory>
#include <thread>

namespace crema::cli {

namespace {

/// The status of one node. @returns nothing, and the reason in `why`, if it cannot be had.
std::optional<answer> status_of(const std::vector<address>& where, std::string& why) {
  return ask_at(where, {"KV.STATUS"}, why);
}

int status(const ctl_options& options) {
  std::string why, no_topology;
  auto found = status_of(options.where, why);
  if (!found)
    return failed(why);
  auto topology = found->tree.contains("unfit") // Its ring manager may be waiting for the disk.
                      ? std::nullopt
                      : ask_at({found->from}, {"KV.TOPOLOGY", "SHOW"}, no_topology);
  if (options.json) {
    if (topology)
      found->tree.update(
          {{"waiting", list_in(topology->tree, "waiting")}, {"sharding", field_in(topology->tree, "sharding")}});
    std::cout << dump(found->tree);
    return exit_ok;
  }
  auto verdict = gateway::verdict_of(found->tree);
  for (const char* name : {"stop_check", "verdict", "backup"})
    found->tree.erase(name);
  show_drained(found->tree);
  if (topology)
    add_topology(found->tree, topology->tree);
  drop_unused_settings(found->tree);
  show_sizes(found->tree);
  show_sites(found->tree);
  std::cout << format_verdict(verdict) << "\n";
  if (options.details)
    std::cout << format_status(found->tree, SIZE_MAX);
  else
    std::cout << format_status(brief_status(found->tree), screen_width)
              << "\n(counters and more: crema ctl status --details)\n";
  return exit_ok;
}

/// Asks only the first node that accepts a connection, because a health check is about one node.
int ready(const ctl_options& options) {
  std::vector<std::string> words{"KV.READY"};
  if (!options.bucket.empty())
    words.push_back(options.bucket);
  std::string why;
  for (const auto& where : nodes_to_ask(options.where)) {
    resp_client client{call_timeout};
    auto is_there = client.connect(where);
    auto reply = is_there ? client.call(words) : std::nullopt;
    why = !reply ? client.error() : reply->is_error() ? without_code(reply->text) : "";
    if (is_there)
      break;
  }
  if (options.json)
    std::cout << dump({{"ready", why.empty()}, {"why", why}});
  else if (why.empty())
    std::cout << "ready\n";
  return why.empty() ? exit_ok : failed(why);
}

/// Any member knows where the one is that is meant.
int drain_or_not(const ctl_options& options, const char* word, const char* text) {
  std::string why;
  auto first = status_of(options.where, why);
  if (!first)
    return failed(why);
  auto members = members_in(first->tree);
  auto found = std::find_if(members.begin(), members.end(), [&](const member& m) { return m.name == options.node; });
  if (found == members.end())
    return failed(fmt::format("there is no node {} (allowed: {})", options.node, joined(members, ", ", &member::name)));
  auto told = ask_at({found->where}, {"KV.TOPOLOGY", word}, why);
  if (!told)
    return failed(fmt::format("{}: {}", options.node, why));
  if (options.json)
    std::cout << told->text << "\n";
  else
    std::cout << fmt::format(fmt::runtime(text), options.node, harmless(text_in(told->tree, "others"))) << "\n";
  return exit_ok;
}

int drain(const ctl_options& options) {
  return drain_or_not(options, "DRAIN",
                      "{0} is drained: its clients are sent to {1}; its data stays and is in use. `crema ctl undrain "
                      "{0}`, or a restart, ends it");
}

int undrain(const ctl_options& options) {
  return drain_or_not(options, "UNDRAIN", "{0} takes requests of clients again");
}

/// Of every member that the asked node knows.
int hints(const ctl_options& options) {
  std::string why;
  auto first = status_of(options.where, why);
  if (!first)
    return failed(why);
  auto all = nlohmann::json::array();
  auto code = exit_ok;
  for (const auto& [name, where] : members_to_ask(first->tree)) {
    auto status = name == text_in(first->tree, "node") ? first : status_of({where}, why);
    if (!status) {
      code = failed(fmt::format("cannot query {}: {}", name, why));
      continue;
    }
    for (auto hint : list_in(status->tree, "hints")) {
      hint["on"] = name;
      all.push_back(std::move(hint));
    }
  }
  if (options.json)
    std::cout << dump(all);
  else
    std::cout << (all.empty() ? "no writes are held for owners that could not be reached\n" : format_hints(all));
  return code;
}

std::string lacking(const member_tasks& members) {
  std::string text;
  for (const auto& m : members)
    if (is_syncing(m) && list_in(m.state(), "waiting_for").empty())
      text += fmt::format("{} is still writing to its disk\n", m.name());
    else
      for (const auto& w : list_in(m.state(), "waiting_for"))
        text += fmt::format("{} lacks {} writes that {} has{}\n", text_in(w, "node"), text_in(w, "writes"), m.name(),
                            text_in(w, "linked") == "false" ? ", and cannot be reached" : "");
  return text;
}

/// A replica in sync has every acknowledged write. Each member is asked, because its ring may be newer than the
/// others'.
/// @returns a line for each strong bucket that has other replicas when `goes_on` gives up; empty if there is none.
std::string await_strong_replicas(const nlohmann::json& status,
                                  const std::function<bool(const std::string&)>& goes_on) {
  constexpr std::chrono::milliseconds between{200};
  auto lagging_at = [](const member& m) {
    std::string why, text;
    auto told = status_of({m.where}, why);
    if (!told)
      return fmt::format("{} cannot be asked about its strong buckets: {}\n", m.name, why);
    for (const auto& b : list_in(told->tree, "strong"))
      if (auto partitions = text_in(b, "not_in_sync"); !partitions.empty())
        text += harmless(fmt::format("bucket {} has partitions that are not in sync ({})", text_in(b, "bucket"),
                                     partitions)) +
                "\n";
    return text;
  };
  for (const auto& m : status.contains("strong") ? members_to_ask(status) : std::vector<member>{})
    for (auto text = lagging_at(m); !text.empty(); text = lagging_at(m)) {
      if (!goes_on(text))
        return text;
      std::this_thread::sleep_for(between);
    }
  return {};
}

/// Waits until everything that was written before is on the disks of all its owners.
int sync_point(const ctl_options& options) {
  auto begun = std::chrono::steady_clock::now();
  std::string why;
  auto first = status_of(options.where, why);
  if (!first)
    return failed(why);
  auto shown = begun;
  auto goes_on = [&](const std::string& awaited) {
    auto now = std::chrono::steady_clock::now();
    if (!options.json && now - shown > std::chrono::seconds{2}) {
      shown = now;
      std::cerr << awaited;
    }
    return now - begun < std::chrono::seconds{options.timeout_s};
  };
  auto out_of_sync = await_strong_replicas(first->tree, goes_on); // The sync points then bring their logs to disk.
  member_tasks members;
  std::string unknown; // Members that cannot tell what they have.
  for (const auto& m : members_to_ask(first->tree))
    if (const auto& error = members.emplace_back(m, std::vector<std::string>{"KV.SYNCPOINT"}).error(); !error.empty()) {
      unknown += fmt::format("{} cannot be asked, so its unreplicated writes are not covered: {}\n", m.name, error);
      members.pop_back();
    }
  auto waits = [&] { return !out_of_sync.empty() || any_of(members, is_syncing); };
  // After a timeout, the sync points still get a moment to name the replicas that lag.
  auto earliest_end = std::chrono::steady_clock::now() + std::chrono::seconds{out_of_sync.empty() ? 0 : 1};
  const auto* lost = await_sync_points(
      members, [&] { return goes_on(lacking(members)) || std::chrono::steady_clock::now() < earliest_end; });
  if (lost != nullptr)
    return failed(fmt::format("{}: {}", lost->name(), lost->error()));
  auto reached = !waits() && unknown.empty();
  auto seconds = std::chrono::duration<double>(std::chrono::steady_clock::now() - begun).count();
  if (options.json) {
    auto all = nlohmann::json::array();
    for (const auto& m : members)
      for (auto w : list_in(m.state(), "waiting_for")) {
        w["of"] = m.name();
        all.push_back(std::move(w));
      }
    std::cout << dump({{"reached", reached}, {"seconds", seconds}, {"waiting_for", all}, {"not_in_sync", out_of_sync}});
  }
  if (reached && !options.json)
    std::cout << fmt::format("everything written before is on the disks of all its owners ({:.1f} s)\n", seconds);
  if (waits())
    std::cerr << fmt::format("not reached within {} s:\n{}{}", options.timeout_s, out_of_sync, lacking(members));
  std::cerr << unknown;
  for (const auto& m : list_in(first->tree, "members"))
    if (is_vacated_and_down(m))
      std::cerr << harmless(text_in(m, "name")) << " is vacated and down, so writes that only it has are not covered\n";
  return reached ? exit_ok : exit_failure;
}

bool is_repairing(const member_task& m) {
  return m.error().empty() && (m.text("state") == "running" || m.text("state") == "paused");
}

std::string format_repair(const member_task& m) {
  if (!m.error().empty())
    return fmt::format("{}: {}\n", m.name(), m.error());
  if (m.text("state") == "none")
    return fmt::format("{}: nothing was compared since its start\n", m.name());
  return fmt::format("{}: {}{}, {} of {} vnodes, {} keys, {} differed, {} repaired, {} busy{}\n", m.name(),
                     m.text("state"), m.text("by_itself") == "true" ? " by itself" : "", m.number("vnodes_done"),
                     m.number("vnodes"), m.number("keys"), m.number("differences"), m.number("repaired"),
                     m.number("busy"), is_repairing(m) ? "; now " + m.text("now") : "");
}

std::string format_repairs(const member_tasks& members) { return joined(members, "", format_repair); }

/// Until it has ended everywhere; shows how far it is.
void watch_repair(member_tasks& members, bool show) {
  constexpr std::chrono::milliseconds between{200};
  constexpr std::chrono::seconds between_lines{2};
  auto shown = std::chrono::steady_clock::now();
  while (any_of(members, is_repairing)) {
    std::this_thread::sleep_for(between);
    for (auto& m : members)
      if (auto id = m.text("id"); is_repairing(m) && m.update({"KV.REPAIR", "STATUS"}) && m.text("id") != id)
        m.fail("the repair was lost: the node restarted, or another repair replaced it; run it again");
    if (auto now = std::chrono::steady_clock::now(); show && now - shown > between_lines) {
      shown = now;
      std::cerr << format_repairs(members);
    }
  }
}

/// Asks every member to compare what its vnodes hold with their other owners, and waits for the end.
int repair(const ctl_options& options) {
  std::string why;
  auto first = status_of(options.where, why);
  if (!first)
    return failed(why);
  std::vector<std::string> words{"KV.REPAIR", options.order};
  if (options.order == "start" && !options.bucket.empty())
    words.insert(words.end(), {"BUCKET", options.bucket});
  if (options.order == "start" && !options.partition.empty())
    words.insert(words.end(), {"PARTITION", options.partition});
  member_tasks members;
  for (const auto& m : members_to_ask(first->tree))
    members.emplace_back(m, words);
  if (options.order == "start")
    watch_repair(members, !options.json);
  auto all = nlohmann::json::array();
  bool good = true, left_out = false;
  uint64_t busy = 0;
  for (const auto& m : members) {
    auto one = m.state();
    one["node"] = m.name();
    if (!m.error().empty())
      one["error"] = m.error();
    all.push_back(std::move(one));
    auto whole = options.order != "start" || (m.text("state") == "finished" && m.number("partial") == 0);
    busy += options.order == "start" ? m.number("busy") : 0;
    left_out = left_out || (m.error().empty() && !whole);
    good = good && m.error().empty() && whole;
  }
  std::cout << (options.json ? dump(all) : format_repairs(members));
  if (left_out && !options.json)
    std::cerr << "not everything was compared: the log of each node names the first partitions that were left out. "
                 "Repeat the repair when all members are up\n";
  // Busy keys are usual beside writers. But a member without room does not get the writes that it lacks.
  auto all_members = list_in(first->tree, "members");
  const auto* full = first_where(all_members, [](const auto& m) { return text_in(m, "disk") == "exhausted"; });
  if (busy > 0 && !options.json)
    std::cerr << "busy keys were not compared, because their writes have not reached all owners"
              << (full != nullptr ? ": the disk of " + harmless(text_in(*full, "name")) + " has no room" : " yet")
              << "\n";
  return good && (busy == 0 || full == nullptr) ? exit_ok : exit_failure;
}

} // namespace

void add_ctl_commands(CLI::App& app, action& chosen) {
  auto options = std::make_shared<ctl_options>();
  auto* family = app.add_subcommand("ctl", "Inspect and administer a running cluster");
  family->require_subcommand(1);
  family->footer("Example:\n  crema ctl status --address 127.0.0.1:6402");
  auto add = [&](const char* name, const char* what, int (*run)(const ctl_options&)) {
    auto* command = family->add_subcommand(name, what);
    add_address_option(*command, options->where);
    command->add_flag("--json", options->json, "Print JSON");
    command->callback([options, run, &chosen] { chosen = [options, run] { return run(*options); }; });
    return command;
  };
  auto* view = add("status", "Show a node's view of the cluster: members, buckets and problems", status);
  view->add_flag("--details", options->details, "Also show counters and the sync state of each peer");
  view->footer("Example:\n  crema ctl status --json | jq .members");
  auto* probe = add("ready", "Exit with 0 if the node has started and is fit; needs no password", ready);
  probe->add_option("--bucket", options->bucket, "The node must be able to serve this bucket (name or db)");
  probe->footer("Example, as the health check of a container:\n  crema ctl ready");
  auto* stop = add("ok-to-stop", "Exit with 0 if all members are up and in sync, so that one may stop", ok_to_stop);
  stop->add_option("--wait", options->wait_s, "Seconds to wait for that")->capture_default_str();
  stop->footer("Otherwise prints the reason and exits with 1.\nExample, for each node of a rolling restart:\n"
               "  crema ctl ok-to-stop --wait 600 && systemctl restart crema");
  auto of_node = [&](CLI::App* command, const char* footer) {
    command->add_option("NODE", options->node, "Name of a member")->required();
    command->footer(footer);
  };
  of_node(add("drain", "Send the clients of a node to others; no data moves", drain),
          "Closes each connection after its next reply, or after one idle second. New connections may only run "
          "admin\ncommands. This lasts until `undrain` or a restart. A node also drains itself on SIGTERM.\nExample:\n "
          " crema ctl drain n2");
  of_node(add("undrain", "Let a drained node serve clients again", undrain), "Example:\n  crema ctl undrain n2");
  auto* recent = add("events", "List recent flushes, administrative actions, failovers and repairs", show_events);
  const auto& kinds = protocol::event_kind_names;
  recent->add_option("--kind", options->kind, "Only events of this kind")
      ->check(CLI::IsMember(std::vector<std::string>(kinds.begin(), kinds.end())));
  recent->footer("Queries all members, and names those that do not answer. Times are local, and the newest event is "
                 "last.\nExample:\n  crema ctl events --kind flush");
  add("hints", "List the hints held for unreachable owners, with their size and age", hints)
      ->footer("Queries all members; the exit code is 1 if one does not answer.\nExample:\n  crema ctl hints --address "
               "127.0.0.1:6402");
  auto* point = add("sync-point", "Wait until all earlier writes are durable on all their replicas", sync_point);
  point->add_option("--timeout", options->timeout_s, "Seconds to wait")->capture_default_str();
  point->footer("On a timeout, or if a member is unreachable, lists the lagging replicas and exits with 1.\nExample, "
                "before removing a node:\n  crema ctl sync-point --timeout 600");
  auto* scrub = add("repair", "Compare the data of all replicas, and repair any differences", repair);
  scrub->add_option("--bucket", options->bucket, "Only this bucket (name or db)");
  scrub->add_option("--partition", options->partition, "Only this partition");
  std::vector<CLI::Option*> orders;
  auto order = [&](const char* flag, const char* word, const char* what) {
    auto* added = scrub->add_flag_callback(flag, [options, word] { options->order = word; }, what);
    for (auto* other : orders)
      added->excludes(other);
    orders.push_back(added);
  };
  order("--status", "status", "Show the progress");
  order("--pause", "pause", "Pause the repair");
  order("--resume", "resume", "Resume a paused repair");
  order("--cancel", "cancel", "Cancel the repair");
  scrub->footer(
      "The exit code is 1 if a member is unreachable, or if a vnode was not compared with all of its replicas.\nThe "
      "repair continues on the nodes if this command is interrupted.\nExample:\n  crema ctl repair --bucket "
      "default");
  add_topology_commands(add, options);
  add_bucket_command(add, options);
  add_password_command(add, options);
  add_acl_command(add, options);
}

} // namespace crema::cli
