#include "config/topology_difference.hpp"

#include "config/bucket_settings.hpp"
#include "config/current_file.hpp"
#include "config/loose_json.hpp"
#include "protocol/topology/setting_table.hpp"

#include <fmt/format.h>

#include <map>

namespace crema::config {

namespace {

using nlohmann::json;
using protocol::refused;

/// The reading of a file against what a node tells.
class comparing {
public:
  comparing(const cluster_config& wanted, const json& now) : wanted_(wanted), now_(now) {
    for (const auto& m : list_in(now, "members"))
      members_[text_in(m, "name")] = m;
    for (const auto& g : list_in(now, "groups"))
      for (const auto& node : texts_in(g, "nodes"))
        groups_[node] = text_in(g, "name");
  }

  protocol::or_refused<topology_difference> run(bool drops) {
    for (auto step : {&comparing::compare_cluster, &comparing::compare_nodes, &comparing::compare_groups,
                      &comparing::compare_buckets})
      if (auto why = (this->*step)(); !why.empty())
        return refused{why};
    for (const auto& b : list_in(now_, "buckets")) {
      auto name = text_in(b, "name");
      if (wanted_.find_bucket(name) != nullptr)
        continue;
      if (drops)
        result_.changes.push_back({{"drop-bucket", name}});
      else
        result_.notes.push_back("bucket " + name + " is not in the file, and stays (--drop drops it)");
    }
    return std::move(result_);
  }

private:
  using reason = std::string; // Empty: nothing is wrong.

  reason compare_cluster() {
    if (auto cluster = text_in(now_, "cluster"); cluster != wanted_.cluster)
      return "the file is for cluster \"" + wanted_.cluster + "\", but the node belongs to \"" + cluster +
             "\" (allowed: a node of the same cluster)";
    if (auto partitions = size_in(now_, "owners"); partitions != wanted_.partitions)
      return "partitions: the file says " + std::to_string(wanted_.partitions) + ", the cluster has " +
             std::to_string(partitions) + " (allowed: the number that it was created with)";
    if (auto filed = static_cast<uint64_t>(wanted_.vacate_after.count()), seconds = number_in(now_, "vacate_after_s");
        filed != 0 && filed != seconds)
      result_.notes.push_back(
          fmt::format("vacate_after_s stays {} (`CONFIG SET vacate-after-s {}` changes it)", seconds, filed));
    if (wanted_.slots_by_owner && text_in(now_, "cluster_clients") == "one_master")
      result_.notes.emplace_back("cluster_clients stays one_master (`CONFIG SET cluster-clients owners` changes it)");
    return {};
  }

  reason compare_nodes() {
    for (const auto& n : wanted_.nodes) {
      auto member = members_.find(n.name);
      if (member == members_.end()) {
        json node{{"name", n.name}, {"weight", n.weight}, {"zone", n.zone}};
        if (!n.group.empty())
          node["group"] = n.group;
        result_.changes.push_back({{"join", std::move(node)}});
        continue;
      }
      if (!remains_member(member->second))
        return n.name + " is leaving the cluster: wait with `crema ctl jobs --watch`, or remove it from the file";
      if (number_in(member->second, "weight") != n.weight)
        result_.changes.push_back({{"set-weight", {{"name", n.name}, {"weight", n.weight}}}});
      if (text_in(member->second, "zone") != n.zone)
        result_.changes.push_back({{"set-zone", {{"name", n.name}, {"zone", n.zone}}}});
    }
    for (const auto& [name, member] : members_)
      if (wanted_.find_node(name) == nullptr && remains_member(member))
        result_.changes.push_back({{text_in(member, "state") == "joining" ? "remove" : "leave", name}});
    return {};
  }

  reason compare_groups() {
    std::map<std::string, json> groups;
    for (const auto& n : wanted_.nodes)
      if (!n.group.empty())
        groups.try_emplace(n.group, json::array()).first->second.push_back(n.name);
    if (groups.empty() != groups_.empty()) { // All at once: there are groups, or there are none.
      auto all = json::array();
      for (auto& [name, nodes] : groups)
        all.push_back({{"name", name}, {"nodes", std::move(nodes)}});
      result_.changes.push_back({{"set-groups", std::move(all)}});
      return {};
    }
    for (const auto& n : wanted_.nodes)
      if (auto now = groups_.find(n.name); now != groups_.end() && now->second != n.group)
        result_.changes.push_back({{"set-group", {{"name", n.name}, {"group", n.group}}}});
    return {};
  }

  reason compare_buckets() {
    std::map<std::string, json> there;
    for (const auto& b : list_in(now_, "buckets"))
      there[text_in(b, "name")] = b;
    for (const auto& b : wanted_.buckets) {
      auto known = there.find(b.name);
      if (known == there.end()) {
        result_.changes.push_back({{"create-bucket", definition_of(b)}});
        continue;
      }
      const auto& now = known->second;
      auto kind = [](uint64_t db, const std::string& conflict, const std::string& mode) {
        return fmt::format("db {}, conflict {}, mode {}", db, conflict, mode);
      };
      auto here = kind(b.db, protocol::word_of(b.conflict), protocol::word_of(b.mode));
      auto created = kind(number_in(now, "db"), text_in(now, "conflict"), text_in(now, "mode"));
      if (here != created)
        return fmt::format(
            "bucket {}: the file says {}, the cluster has {} (allowed: what it was created with, or another name)",
            b.name, here, created);
      auto before = fields_now(now), all = settings_of(b, now);
      json settings{{"name", b.name}};
      if (b.has_primaries() && now.contains("min_in_sync") && b.min_in_sync_of(b.n) != 0) // Older releases lack it.
        all["min_in_sync"] = b.min_in_sync_of(b.n);
      if (b.is_sharded() && text_in(now, "transactions") == "bucket") {
        result_.notes.push_back(
            fmt::format("bucket {0} stays in one partition (`crema ctl bucket shard {0}` changes it)", b.name));
        all.erase("ordered_pipelines");
      }
      // A file from before the sharding cannot name this field, and its clients rely on the order.
      if (b.in_one_partition && now.contains("was_one_partition"))
        all.erase("ordered_pipelines");
      auto differs = [&](const char* field) { return all.contains(field) && before[field] != all[field]; };
      auto other_numbers = copies_of(quorums_to_be(now)) != b.n || differs("r") || differs("w");
      for (const auto& [field, value] : all.items())
        if (before[field] != value || (other_numbers && (value.is_number() || field == "n")))
          settings[field] = value;
      if (settings.size() > 1)
        result_.changes.push_back({{"set-bucket", std::move(settings)}});
    }
    return {};
  }

  /// As they are, or are about to be.
  static json fields_now(const json& b) {
    const auto& numbers = quorums_to_be(b);
    const auto* copies = numbers.contains("n_per_zone") ? "n_per_zone" : "n";
    json fields = settings_in_shown(b, protocol::scope::all);
    for (const auto* name : {copies, "r", "w"})
      fields[name] = field_in(numbers, name);
    fields["min_in_sync"] = number_in(b, "min_in_sync");
    return fields;
  }

  const cluster_config& wanted_;
  const json& now_;
  std::map<std::string, json> members_;       // By name.
  std::map<std::string, std::string> groups_; // By node.
  topology_difference result_;
};

} // namespace

protocol::or_refused<topology_difference> topology_difference_of(const cluster_config& wanted, const json& now,
                                                                 bool drops) {
  return comparing(wanted, now).run(drops);
}

} // namespace crema::config
