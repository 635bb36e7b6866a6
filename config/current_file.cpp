#include "config/current_file.hpp"

#include "base/text.hpp"
#include "config/bucket_settings.hpp"
#include "config/json_text.hpp"
#include "config/loose_json.hpp"
#include "protocol/topology/setting_table.hpp"

#include <algorithm>
#include <set>
#include <vector>

namespace crema::config {

namespace {

using nlohmann::json;
using nlohmann::ordered_json; // Fields stay in the order in which people look for them.

constexpr const char* sections_of_files =
    "timeouts, durability_interval_ms, logging, storage, limits, peers, sync, hints";

bool is_agreed_on(const std::string& field) {
  static const std::set<std::string> fields{"cluster",   "partitions", "nodes", "buckets", "name", "host",
                                            "peer_port", "resp_port",  "zone",  "weight",  "group"};
  return fields.contains(field);
}

/// {"name": "n1", "weight": 1}
std::string one_line(const ordered_json& value) {
  if (!value.is_structured())
    return json_text(value);
  std::string text;
  for (const auto& [name, element] : value.items())
    text += (text.empty() ? "" : ", ") + (value.is_object() ? one_line(name) + ": " : "") + one_line(element);
  return value.is_object() ? "{" + text + "}" : "[" + text + "]";
}

std::string list_of_lines(const std::vector<ordered_json>& objects) {
  return (objects.empty() ? "[" : "[\n    ") + joined(objects, ",\n    ", one_line) + "\n  ]";
}

/// A name may hold anything, as the one who told it wishes.
std::string comment(std::string text) {
  std::replace_if(text.begin(), text.end(), [](char c) { return static_cast<unsigned char>(c) < 0x20; }, '?');
  return "// " + text + "\n";
}

/// All loopback addresses are one machine.
std::string machine_of(const std::string& host) {
  return host.starts_with("127.") || host == "::1" || host == "localhost" ? "" : host;
}

/// By machine: the ports that are taken.
using taken_ports = std::map<std::string, std::set<uint64_t>>;

class writing {
public:
  writing(const json& topology, const own_fields& known) : topology_(topology), known_(known) {
    for (const auto& m : list_in(topology, "members"))
      if (remains_member(m))
        members_.push_back(m);
    for (const auto& g : list_in(topology, "groups"))
      for (const auto& node : texts_in(g, "nodes"))
        groups_[node] = text_in(g, "name");
  }

  std::string text() {
    auto nodes = nodes_now();
    auto result =
        comment("Cluster " + text_in(topology_, "cluster") + " in epoch " +
                std::to_string(number_in(topology_, "epoch")) + ", as " + text_in(topology_, "node") + " tells it.");
    if (auto phase = text_in(topology_, "phase"); phase == "moving" || phase == "settling")
      result += comment("A change is under way: this is what the cluster is to be when it is over.");
    if (auto missing = not_known(); !missing.empty())
      result += comment("Only a node's own file says the following, so here it is left at the defaults: " + missing) +
                comment("`crema config show --config FILE` takes it from FILE.");
    result += "{\n  \"cluster\": " + one_line(text_in(topology_, "cluster"));
    result += ",\n  \"partitions\": " + std::to_string(size_in(topology_, "owners"));
    result += ",\n  \"nodes\": " + list_of_lines(nodes);
    result += ",\n  \"buckets\": " + list_of_lines(buckets_now());
    auto sections = known_.sections;
    if (auto secret = text_in(topology_, "secret_file"); !secret.empty() && !sections["peers"].contains("secret_file"))
      sections["peers"]["secret_file"] = secret;
    if (auto seconds = number_in(topology_, "vacate_after_s"); seconds != 0 || sections.contains("vacate_after_s"))
      sections["vacate_after_s"] = seconds;
    if (auto word = text_in(topology_, "cluster_clients");
        word == "owners" || (!word.empty() && sections.contains("cluster_clients")))
      sections["cluster_clients"] = word;
    for (const auto& [name, section] : sections.items())
      result += ",\n  " + one_line(name) + ": " + one_line(section);
    return result + "\n}\n";
  }

private:
  std::vector<ordered_json> nodes_now() {
    taken_ports taken;
    for (const auto& m : members_) {
      auto& ports = taken[machine_of(text_in(m, "host"))];
      ports.insert({number_in(m, "peer_port"), number_in(m, "resp_port"), number_in(own(m), "http_port")});
    }
    std::vector<ordered_json> nodes;
    for (const auto& m : members_) {
      ordered_json node;
      for (const auto* field : {"name", "host"})
        node[field] = text_in(m, field);
      for (const auto* field : {"peer_port", "resp_port"})
        node[field] = number_in(m, field);
      if (own(m).find("http_port") == own(m).end())
        choose_http_port(node, taken[machine_of(text_in(m, "host"))]);
      for (const auto& [field, value] : own(m).items())
        node[field] = value;
      if (auto zone = text_in(m, "zone"); !zone.empty())
        node["zone"] = zone;
      if (auto weight = number_in(m, "weight"); weight != 1)
        node["weight"] = weight;
      if (auto group = groups_.find(text_in(m, "name")); group != groups_.end())
        node["group"] = group->second;
      nodes.push_back(std::move(node));
    }
    return nodes;
  }

  /// The default, unless the machine has several nodes.
  static void choose_http_port(ordered_json& node, std::set<uint64_t>& taken) {
    constexpr uint64_t usual = 8101;
    auto port = usual;
    while (!taken.insert(port).second)
      ++port;
    if (port != usual)
      node["http_port"] = port;
  }

  std::vector<ordered_json> buckets_now() const {
    std::vector<ordered_json> buckets;
    for (const auto& b : list_in(topology_, "buckets")) {
      buckets.push_back(configured_bucket(b));
      auto is_there = [&b](const json& m) { return text_in(m, "zone") == text_in(b, "primary_zone"); };
      if (none_of(members_, is_there)) // A file may not name a zone without nodes.
        buckets.back().erase("primary_zone");
    }
    return buckets;
  }

  const json& own(const json& member) const {
    static const json nothing = json::object();
    auto found = known_.nodes.find(text_in(member, "name"));
    return found != known_.nodes.end() ? found->second : nothing;
  }

  /// "data_dir of n1, n2; http_port of n2; timeouts, ..."
  std::string not_known() const {
    std::string text;
    for (const auto* field : {"data_dir", "http_port"}) {
      std::string names;
      for (const auto& m : members_)
        if (own(m).find(field) == own(m).end())
          names += (names.empty() ? "" : ", ") + text_in(m, "name");
      if (!names.empty())
        text += std::string(field) + " of " + names + "; ";
    }
    if (known_.sections.is_null())
      text += sections_of_files;
    return text.substr(0, text.find_last_not_of("; ") + 1);
  }

  const json& topology_;
  const own_fields& known_;
  std::vector<json> members_;
  std::map<std::string, std::string> groups_; // By node.
};

} // namespace

bool remains_member(const json& member) {
  auto state = text_in(member, "state");
  return state == "member" || state == "joining" || state == "vacated";
}

ordered_json configured_bucket(const json& told) {
  ordered_json bucket{{"name", text_in(told, "name")}, {"db", number_in(told, "db")}, {"mode", text_in(told, "mode")}};
  const auto& numbers = quorums_to_be(told);
  auto per_zone = number_in(numbers, "n_per_zone");
  if (per_zone != 0)
    bucket["n_per_zone"] = per_zone;
  else
    bucket["n"] = copies_json(copies_of(numbers));
  for (const auto& name : protocol::setting_names(protocol::scope::feed))
    if (told.contains(name))
      bucket[name] = number_in(told, name.c_str());
  if (text_in(told, "mode") == std::string{"strong"}) {
    if (auto least = number_in(told, "min_in_sync");
        least != 0 && least != protocol::usual_min_in_sync(copies_of(numbers)))
      bucket["min_in_sync"] = least;
    bucket["transactions"] = text_in(told, "transactions");
    bucket.update(settings_in_shown(told, protocol::scope::every | protocol::scope::only_strong));
    for (const auto& name : protocol::setting_names(protocol::scope::only_strong))
      if (!told.contains(name))
        bucket.erase(name);
    return bucket;
  }
  auto usual =
      protocol::usual_quorum(protocol::mode_named(text_in(told, "mode")).value_or(bucket_mode{}), copies_of(numbers));
  for (const auto* field : {"r", "w"})
    if (field_in(numbers, field).is_string())
      bucket[field] = text_in(numbers, field);
    else if (per_zone == 0 || number_in(numbers, field) != usual) // A quorum that is left out follows the zones.
      bucket[field] = number_in(numbers, field);
  bucket["conflict"] = text_in(told, "conflict");
  bucket.update(settings_in_shown(told, protocol::scope::basic));
  for (const auto& name : protocol::setting_names(protocol::scope::owner_quorums))
    if (told.contains(name))
      bucket[name] = number_in(told, name.c_str());
  return bucket;
}

void learn_own_fields(own_fields& known, const json& file) {
  if (!file.is_object())
    return;
  if (known.sections.is_null()) {
    known.sections = json::object();
    for (const auto& [name, section] : file.items())
      if (!is_agreed_on(name))
        known.sections[name] = section;
  }
  for (const auto& node : list_in(file, "nodes")) {
    auto& fields = known.nodes.try_emplace(text_in(node, "name"), json::object()).first->second;
    for (const auto& [name, value] : node.items())
      if (!is_agreed_on(name) && !fields.contains(name))
        fields[name] = value;
  }
}

std::string current_file(const json& topology, const own_fields& known) { return writing{topology, known}.text(); }

} // namespace crema::config
