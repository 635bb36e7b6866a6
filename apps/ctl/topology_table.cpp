#include "apps/ctl/topology_table.hpp"

#include "apps/ctl/ctl_client.hpp"
#include "apps/ctl/status_table.hpp"
#include "base/counted_noun.hpp"
#include "base/text.hpp"
#include "protocol/topology/topology_costs.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <iterator>
#include <map>

namespace crema::cli {

namespace {

using nlohmann::json;
using row = std::vector<std::string>;

constexpr size_t ring_bar_width = 40;
constexpr uint64_t job_bar_width = 24;

std::string phase_of(const json& topology) {
  auto paused = text_in(member_change_in(topology), "paused") == "true";
  return text_in(topology, "phase") + (paused ? ", paused" : "");
}

/// "24 of 96 vnodes copied"; of what is only handed over: "12 vnodes to hand over".
std::string done_of(const json& job) {
  auto to_get = number_in(job, "vnodes_to_get");
  auto text = to_get > 0
                  ? fmt::format("{} of {} copied", number_in(job, "vnodes_got"), protocol::number(to_get, "vnode"))
                  : std::string();
  if (auto bytes = number_in(job, "bytes_to_get"); to_get > 0 && bytes > 0)
    text += fmt::format(", about {} of {}", protocol::bytes_in_words(number_in(job, "bytes_got")),
                        protocol::bytes_in_words(bytes));
  if (auto former = number_in(job, "vnodes_to_hand_over"); former > 0)
    text += (text.empty() ? "" : ", ") + protocol::number(former, "vnode") + " to hand over";
  return text;
}

/// ", 2.5 vnodes/s, about 9 s left"; empty as long as nobody knows.
std::string pace_of(const json& job) {
  const auto &pace = field_in(job, "vnodes_per_second"), &left = field_in(job, "ms_left");
  if (!pace.is_number() || !left.is_number_unsigned())
    return "";
  return fmt::format(", {:.1f} vnodes/s, about {} left", pace.get<double>(),
                     format_duration(std::max<uint64_t>(left.get<uint64_t>(), 1000)));
}

std::string waiting_of(const json& job) {
  auto why = text_in(job, "waits_for"), blocked = text_in(job, "blocked");
  auto text = why.empty() || why == "paused" ? "" : "waiting: " + why; // A pause is reported separately.
  return blocked.empty() ? text : text + (text.empty() ? "" : "; ") + blocked;
}

/// "copying to n4", if the job only waits for its copies and no member stalls it. Otherwise empty.
std::string copying_of(const json& job) {
  constexpr std::string_view copied = "to be copied";
  auto why = text_in(job, "waits_for");
  auto at = why.find(copied);
  if (at == std::string::npos || !text_in(job, "blocked").empty())
    return "";
  return "copying " + why.substr(0, at) + why.substr(std::min(at + copied.size() + 1, why.size()));
}

/// "[######------------------]  25 %  250 of 1000 keys copied, about 1 MiB of 4 MiB"
std::string copied_of(const json& sharding) {
  auto bytes = number_in(sharding, "bytes"), copied = number_in(sharding, "bytes_copied");
  return fmt::format("{}  {} of {} copied, about {} of {}", progress_bar(copied, bytes),
                     number_in(sharding, "keys_copied"), protocol::number(number_in(sharding, "keys"), "key"),
                     protocol::bytes_in_words(copied), protocol::bytes_in_words(bytes));
}

const char* state_of_sharding(const json& sharding) {
  return text_in(sharding, "failed") == "true"   ? "failed"
         : text_in(sharding, "paused") == "true" ? "paused"
                                                 : "copying";
}

/// Why the sharding has failed, waits, or has begun again. Empty if none of that has happened.
std::string remark_on_sharding(const json& topology) {
  const auto& sharding = field_in(topology, "sharding");
  auto note = text_in(sharding, "note");
  if (text_in(sharding, "failed") == "true")
    return note + " (`crema ctl resume` tries again, and `crema ctl cancel` gives up)";
  auto waiting = member_change_in(topology).is_object() ? "" : waiting_of(field_in(topology, "job"));
  return !waiting.empty() || note.empty() ? waiting : "began again: " + note;
}

/// Some lines, or nothing if no bucket is being sharded.
std::string format_sharding(const json& topology) {
  const auto& sharding = field_in(topology, "sharding");
  if (!sharding.is_object())
    return "";
  auto remark = harmless(remark_on_sharding(topology));
  return fmt::format("job {} (epoch {}, {}): shard bucket {}\n{}\n{}", number_in(sharding, "id"),
                     number_in(topology, "epoch"), state_of_sharding(sharding), harmless(text_in(sharding, "bucket")),
                     copied_of(sharding), remark.empty() ? "" : remark + "\n");
}

/// Names of owners, by partition. A row is empty if it is malformed, or if no bucket has that partition.
std::vector<row> table_in(const json& topology, const char* name) {
  std::vector<row> table;
  auto found = topology.find(name);
  if (found == topology.end() || !found->is_array())
    return table;
  for (const auto& owners : *found) {
    auto& names = table.emplace_back();
    if (!owners.is_array())
      continue;
    for (const auto& owner : owners)
      names.push_back(owner.is_string() ? owner.get<std::string>() : "?");
  }
  if (const auto& used = field_in(topology, "partitions_in_use"); used.is_array() && used.size() < table.size())
    for (size_t p = 0; p < table.size(); ++p)
      if (!contains(used, p))
        table[p].clear();
  return table;
}

struct share {
  uint64_t kept = 0, gained = 0, given = 0; ///< Partitions.
};
std::map<std::string, share> shares_of(const json& topology) {
  std::map<std::string, share> shares;
  auto owners = table_in(topology, "owners"), next = table_in(topology, "next");
  for (size_t p = 0; p < owners.size(); ++p) {
    for (const auto& name : owners[p])
      ++(p >= next.size() || contains(next[p], name) ? shares[name].kept : shares[name].given);
    if (p < next.size())
      for (const auto& name : next[p])
        shares[name].gained += contains(owners[p], name) ? 0 : 1;
  }
  return shares;
}

std::string stripes(uint64_t count, uint64_t most, char c) {
  auto width = most <= ring_bar_width ? count : (count * ring_bar_width + most - 1) / most; // No share looks like none.
  return std::string(static_cast<size_t>(width), c);
}

void add_list(std::string& text, const char* title, const std::vector<std::string>& lines) {
  if (!lines.empty())
    text += std::string(title) + "\n";
  for (const auto& line : lines)
    text += "  " + harmless(line) + "\n";
}

} // namespace

const json& member_change_in(const json& topology) {
  static const json none;
  const auto &job = field_in(topology, "job"), &sharding = field_in(topology, "sharding");
  return sharding.is_object() && field_in(sharding, "id") == field_in(job, "id") ? none : job;
}

std::string progress_bar(uint64_t done, uint64_t all) {
  done = std::min(done, all);
  auto full = all > 0 ? done * job_bar_width / all : 0;
  return fmt::format("[{}{}] {:3} %", std::string(full, '#'), std::string(job_bar_width - full, '-'),
                     all > 0 ? done * 100 / all : 0);
}

std::string format_plan(const json& plan) {
  auto text = fmt::format("plan: epoch {} -> {}{}\n", number_in(plan, "epoch"), number_in(plan, "next_epoch"),
                          plan.contains("forced") ? ", without a majority" : "");
  auto of_job = texts_in(plan, "changes"); // A change of buckets that moves no data starts no job.
  add_list(text, "changes", of_job.empty() ? texts_in(plan, "bucket_changes") : of_job);
  auto transfers = list_in(plan, "transfers");
  auto bytes_known = any_of(transfers, [](const json& t) { return number_in(t, "bytes") > 0; });
  std::vector<row> moves{{"from", "to", "partitions"}};
  if (bytes_known)
    moves.back().emplace_back("bytes");
  for (const auto& t : transfers) {
    moves.push_back({text_in(t, "from"), text_in(t, "to"), text_in(t, "partitions")});
    if (bytes_known)
      moves.back().push_back(protocol::bytes_in_words(number_in(t, "bytes")));
  }
  if (!transfers.empty())
    text += "copies\n" + format_table(moves, "  ");
  std::vector<row> nodes{{"name", "partitions", "then", ""}};
  if (bytes_known)
    nodes.back().insert(nodes.back().end(), {"stored", "gets", "free on disk"});
  auto size_in = [](const json& tree, const char* name) {
    auto bytes = number_in(tree, name);
    return bytes > 0 ? protocol::bytes_in_words(bytes) : std::string();
  };
  for (const auto& n : list_in(plan, "nodes")) {
    auto before = number_in(n, "before"), after = number_in(n, "after");
    nodes.push_back({text_in(n, "name"), std::to_string(before), std::to_string(after),
                     before == after  ? ""
                     : before < after ? fmt::format("+{}", after - before)
                                      : fmt::format("-{}", before - after)});
    if (bytes_known)
      nodes.back().insert(nodes.back().end(),
                          {size_in(n, "stored"), size_in(n, "bytes_to_get"), size_in(n, "disk_free")});
  }
  text += "nodes\n" + format_table(nodes, "  ");
  auto moved = number_in(plan, "moved"), added = number_in(plan, "added"), least = number_in(plan, "added_at_least");
  text += moved == 0 ? "nothing is copied"
                     : fmt::format("{} {} of a partition to make", moved, moved == 1 ? "copy" : "copies");
  if (added != moved)
    text += fmt::format(", {} of them beyond the change under way", added);
  if (moved > 0)
    text += added <= least ? "; no plan needs fewer" : fmt::format("; at least {} however it is dealt out", least);
  text += "\n";
  if (auto seconds = number_in(plan, "seconds"); seconds > 0)
    text +=
        fmt::format("about {} to copy, {} at the least: each node takes at most {}/s (sync.mb_per_s_max), less while "
                    "clients need it\n",
                    protocol::bytes_in_words(number_in(plan, "bytes")), format_duration(seconds * 1000),
                    protocol::bytes_in_words(number_in(plan, "bytes_per_second_max")));
  add_list(text, "warnings", texts_in(plan, "warnings"));
  if (auto lost = number_in(plan, "lost"); lost > 0)
    return text + fmt::format("DATA IS LOST: {} whose owners are all gone\n", protocol::number(lost, "partition"));
  if (auto at_risk = number_in(plan, "at_risk"); at_risk > 0)
    return text + fmt::format("ACKNOWLEDGED WRITES MAY BE LOST in {}\n", protocol::number(at_risk, "partition"));
  return text + "no partition is lost\n";
}

std::string format_ring(const json& topology) {
  auto shares = shares_of(topology);
  auto moving = text_in(topology, "phase") == "moving";
  uint64_t most = 1;
  for (const auto& [name, s] : shares)
    most = std::max(most, s.kept + s.gained + s.given);
  const auto* listed = topology.contains("partitions_in_use") ? "partitions_in_use" : "owners";
  auto text = fmt::format("epoch {}, {}: {}\n", number_in(topology, "epoch"), phase_of(topology),
                          protocol::number(field_in(topology, listed).size(), "partition"));
  auto& job = member_change_in(topology);
  add_list(text, "changes", texts_in(job, "changes"));
  std::map<std::string, std::string> groups;
  for (const auto& g : list_in(topology, "groups"))
    for (const auto& node : texts_in(g, "nodes"))
      groups[node] = text_in(g, "name");
  row head{"name", "state", "zone", "weight", "owns"};
  if (!groups.empty())
    head.insert(head.begin() + 2, "group");
  if (moving)
    head.insert(head.end(), {"gets", "gives"});
  std::vector<row> rows{head};
  rows.back().emplace_back();
  for (const auto& m : list_in(topology, "members")) {
    auto name = text_in(m, "name");
    const auto& s = shares[name];
    row cells{name, text_in(m, "state"), text_in(m, "zone"), text_in(m, "weight"), std::to_string(s.kept + s.given)};
    if (!groups.empty())
      cells.insert(cells.begin() + 2, groups[name]);
    if (moving)
      cells.insert(cells.end(), {std::to_string(s.gained), std::to_string(s.given)});
    cells.push_back(stripes(s.kept, most, '#') + stripes(s.gained, most, '+') + stripes(s.given, most, '-'));
    rows.push_back(std::move(cells));
  }
  text += format_table(rows);
  return text + (moving ? "# stays, + is to come, - is to go\n" : "");
}

std::string format_partitions(const json& topology) {
  auto owners = table_in(topology, "owners"), next = table_in(topology, "next");
  std::vector<row> rows{{"partitions", "owners"}};
  auto then = [&](size_t p) { return p < next.size() ? next[p] : owners[p]; };
  for (size_t p = 0; p < owners.size();) {
    auto end = p + 1;
    while (end < owners.size() && owners[end] == owners[p] && then(end) == then(p))
      ++end;
    if (!owners[p].empty())
      rows.push_back({end == p + 1 ? std::to_string(p) : fmt::format("{}-{}", p, end - 1),
                      joined(owners[p], " ") + (then(p) != owners[p] ? " -> " + joined(then(p), " ") : "")});
    p = end;
  }
  return format_table(rows);
}

std::string format_job(const json& topology) {
  const auto& job = member_change_in(topology);
  auto epoch = number_in(topology, "epoch");
  auto sharding = format_sharding(topology);
  if (!job.is_object())
    return !sharding.empty() ? sharding : fmt::format("no change is under way (epoch {})\n", epoch);
  auto text = fmt::format("job {} (epoch {}, {}): {}\n", number_in(job, "id"), epoch, phase_of(topology),
                          harmless(joined(texts_in(job, "changes"), ", ")));
  auto done = done_of(job);
  if (auto to_get = number_in(job, "vnodes_to_get"); to_get > 0)
    text += progress_bar(number_in(job, "vnodes_got"), to_get) + "  ";
  if (!done.empty())
    text += done + pace_of(job) + "\n";
  if (auto copying = copying_of(job); !copying.empty())
    text += harmless(copying) +
            "\neach node takes at most sync.mb_per_s_max, and less while the copy slows clients down\n"
            "if it does not advance, ask the receiving node, which knows of its broken links\n";
  else if (auto waiting = waiting_of(job); !waiting.empty())
    text += harmless(waiting) + "\n";
  return text + sharding;
}

void show_drained(json& status) {
  if (auto members = status.find("members"); members != status.end() && members->is_array())
    for (auto& m : *members)
      if (m.is_object()) {
        if (text_in(m, "drained") == "true")
          m["state"] = text_in(m, "state") + ", drained";
        m.erase("drained");
      }
}

void add_topology(json& status, const json& topology) {
  std::map<std::string, std::string> states;
  for (const auto& m : list_in(topology, "members"))
    states[text_in(m, "name")] = text_in(m, "state");
  if (auto members = status.find("members"); members != status.end() && members->is_array())
    for (auto& m : *members)
      if (auto state = m.is_object() ? states[text_in(m, "name")] : ""; !state.empty() && state != "member")
        m["state"] = text_in(m, "state") + ", " + state;
  for (auto node : list_in(topology, "waiting"))
    if (node.is_object()) {
      node["next"] = "crema ctl plan join " + text_in(node, "name");
      status["waiting to join"].push_back(std::move(node));
    }
  if (const auto& sharding = field_in(topology, "sharding"); sharding.is_object())
    status["sharding"] = fmt::format("job {}, {}", number_in(sharding, "id"), format_sharding_progress(topology));
  const auto& job = member_change_in(topology);
  if (!job.is_object())
    return;
  status["change"] =
      fmt::format("{} (job {}, {})", joined(texts_in(job, "changes"), ", "), number_in(job, "id"), phase_of(topology));
  auto done = done_of(job), waiting = copying_of(job).empty() ? waiting_of(job) : copying_of(job);
  auto to_get = number_in(job, "vnodes_to_get");
  auto bar = to_get > 0 ? progress_bar(number_in(job, "vnodes_got"), to_get) + "  " : "";
  if (auto text = bar + done + pace_of(job) + (done.empty() || waiting.empty() ? "" : "; ") + waiting; !text.empty())
    status["progress"] = text;
}

std::string format_sharding_progress(const json& topology) {
  const auto& sharding = field_in(topology, "sharding");
  auto remark = remark_on_sharding(topology);
  return harmless(fmt::format("bucket {}, {} {}{}", text_in(sharding, "bucket"), state_of_sharding(sharding),
                              copied_of(sharding), remark.empty() ? "" : "; " + remark));
}

std::string format_progress(const json& topology) {
  const auto& job = member_change_in(topology);
  if (!job.is_object() && field_in(topology, "sharding").is_object())
    return "sharding of " + format_sharding_progress(topology);
  auto text = fmt::format("epoch {}, {}", number_in(topology, "epoch"), phase_of(topology));
  auto to_get = number_in(job, "vnodes_to_get");
  if (to_get > 0)
    text += " " + progress_bar(number_in(job, "vnodes_got"), to_get);
  if (auto done = done_of(job); !done.empty())
    text += (to_get > 0 ? "  " : ": ") + done;
  text += pace_of(job);
  auto doing = copying_of(job).empty() ? waiting_of(job) : copying_of(job);
  return harmless(text + (doing.empty() ? "" : "; " + doing));
}

} // namespace crema::cli
