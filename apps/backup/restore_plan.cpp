#include "apps/backup/restore_plan.hpp"

#include "base/text.hpp"
#include "base/whole_number.hpp"
#include "config/bucket_settings.hpp"
#include "config/current_file.hpp"
#include "config/json_reader.hpp"
#include "config/loose_json.hpp"
#include "protocol/ring/ring.hpp"
#include "protocol/ring/zone_copies.hpp"
#include "protocol/topology/topology_growth.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <set>

namespace crema::cli {

namespace {

using config::list_in;
using config::number_in;
using config::text_in;
using nlohmann::json;

constexpr uint64_t usual_copies = 3;

/// As many copies as there were, if there are nodes for them. @returns what is to be said of it.
std::string fit_copies(json& settings, uint64_t nodes_before, uint64_t nodes, bool has_groups) {
  uint64_t n = config::copies_of(settings);
  if (n == protocol::whole_group && has_groups)
    return "";
  auto lacked_nodes = n == protocol::whole_group || (n == nodes_before && n < usual_copies);
  auto fits = lacked_nodes ? std::min(usual_copies, nodes) : std::min(n, nodes);
  if (fits == n)
    return "";
  auto mode = protocol::mode_named(text_in(settings, "mode")).value_or(protocol::bucket_mode{});
  settings["n"] = fits;
  if (number_in(settings, "min_in_sync") > fits)
    settings["min_in_sync"] = fits;
  for (const auto* field : {"r", "w"})
    if (settings.contains(field)) {
      auto usual = number_in(settings, field) == protocol::usual_quorum(mode, static_cast<uint32_t>(n));
      settings[field] = usual ? protocol::usual_quorum(mode, static_cast<uint32_t>(fits))
                              : std::min(number_in(settings, field), fits);
    }
  if (n == protocol::whole_group)
    return fmt::format("n = {}, as the cluster has no replica groups", fits);
  return fmt::format("{} instead of {} copies, as the cluster has {} {}", fits, n, nodes,
                     nodes == 1 ? "node" : "nodes");
}

/// Keeps n_per_zone, unless the zones do not allow it, or a single zone would get fewer copies than usual.
/// @returns the notes for the operator.
std::vector<std::string> fit_copies_per_zone(json& settings, const std::vector<protocol::member>& members,
                                             uint64_t nodes) {
  protocol::bucket b;
  b.zones.n_per_zone = static_cast<uint32_t>(number_in(settings, "n_per_zone"));
  protocol::derive_zone_numbers(b, members);
  auto obstacle = protocol::obstacle_in_zones(b.zones.n_per_zone, members);
  if (!obstacle)
    obstacle = protocol::obstacle_in_vacated(b.zones.n_per_zone, members);
  auto usual = std::min(usual_copies, nodes);
  if (obstacle || (b.n < usual && protocol::copies_by_zone(1, members).size() == 1)) {
    for (const auto* field : {"n_per_zone", "r", "w", "min_in_sync"})
      settings.erase(field);
    settings["n"] = usual;
    return {fmt::format("n = {} with the usual quorums, as n_per_zone {}", usual,
                        obstacle ? obstacle->what : "would keep fewer copies in this cluster's only zone")};
  }
  std::vector<std::string> notes;
  for (const auto* field : {"r", "w", "min_in_sync"})
    if (number_in(settings, field) > b.n) {
      settings[field] = b.n;
      notes.push_back(fmt::format("{} = {}, as the zones keep no more copies", field, b.n));
    }
  return notes;
}

/// Lowers pr and pw to the r and w that the bucket gets in this cluster.
void fit_owner_quorums(json& settings, const std::vector<protocol::member>& members, std::vector<std::string>& notes) {
  protocol::bucket b;
  b.mode = protocol::mode_named(text_in(settings, "mode")).value_or(protocol::bucket_mode{});
  b.n = config::copies_of(settings);
  b.r = b.w = protocol::usual_quorum(b.mode, b.n);
  b.zones = {static_cast<uint32_t>(number_in(settings, "n_per_zone")), text_in(settings, "r") == "local",
             text_in(settings, "w") == "local"};
  protocol::derive_zone_numbers(b, members);
  for (auto [field, of_all, derived] : {std::tuple{"pr", "r", b.r}, std::tuple{"pw", "w", b.w}}) {
    auto most = number_in(settings, of_all) != 0 ? number_in(settings, of_all) : derived;
    if (number_in(settings, field) > most) {
      settings[field] = most;
      notes.push_back(fmt::format("{} = {}, like {}", field, most, of_all));
    }
  }
}

/// "n is 1 and was 3"
std::string differences(const json& saved, const json& now) {
  std::string text;
  for (const auto& [name, value] : saved.items())
    if (name != "name" && name != "db" && now.value(name, json{}) != value)
      text += fmt::format("{}{} is {} and was {}", text.empty() ? "" : ", ", name,
                          now.contains(name) ? text_in(now, name.c_str()) : "not set", text_in(saved, name.c_str()));
  return text.empty() ? "" : "it keeps its own settings: " + text;
}

uint64_t count_nodes(const json& topology) {
  uint64_t count = 0;
  for (const auto& m : list_in(topology, "members"))
    if (auto state = text_in(m, "state"); state == "member" || state == "joining")
      ++count;
  return std::max<uint64_t>(count, 1);
}

/// The members that remain, with their names and zones.
std::vector<protocol::member> members_with_zones(const json& topology) {
  std::vector<protocol::member> members;
  for (const auto& m : list_in(topology, "members"))
    if (config::remains_member(m)) {
      members.push_back({node_id{}, text_in(m, "name"), "", text_in(m, "zone")});
      if (text_in(m, "state") == "vacated")
        members.back().state = protocol::member_state::vacated;
    }
  return members;
}

void erase_budget(json& settings) {
  settings.erase("maxmemory");
  settings.erase("maxmemory_policy");
}

class planning {
public:
  planning(const backup_point& point, const json& topology, const json& status, const restore_choice& chosen)
      : point_(point), chosen_(chosen), members_(members_with_zones(topology)), nodes_(count_nodes(topology)),
        partitions_(number_in(status, "partitions")), has_groups_(config::size_in(topology, "groups") > 0) {
    for (const auto& b : list_in(topology, "buckets")) {
      there_.push_back({config::configured_bucket(b), false, 0, 0, {}});
      if (b.contains("shared_budget")) { // A backup lists it among the settings of each db.
        there_.back().settings.update(b["shared_budget"]);
        result.sharing_budget.insert(text_in(b, "name"));
      }
      dbs_.insert(number_in(b, "db"));
    }
    for (const auto& b : list_in(status, "buckets"))
      if (text_in(b, "exact") == "true" && number_in(b, "keys") == 0)
        empty_.insert(text_in(b, "name"));
  }

  /// @param into a name or a db. A bucket that is created for a db is called like those of `crema serve`.
  void add(const saved_bucket& saved, const std::string& into) {
    auto there = std::find_if(there_.begin(), there_.end(), [&](const auto& b) { return b.is_called(into); });
    if (there == there_.end()) {
      auto db = protocol::parse_whole<uint16_t>(into);
      return create(saved, db ? "db" + into : into, db);
    }
    auto name = there->name();
    auto are_strong = text_in(there->settings, "mode") == "strong" && text_in(saved.settings, "mode") == "strong";
    if (are_strong || there->kind() == saved.kind())
      return reuse(saved, *there);
    result.refusals.push_back(fmt::format(
        "bucket {0} is of another kind here: {1}; in the backup: {2} (allowed: --bucket {3} --into NAME, which makes a "
        "new one)",
        name, there->kind(), saved.kind(), saved.name()));
  }

  restore_plan result;

private:
  /// A db of `crema serve` always begins in one partition, so the backup's own bucket is sharded again if it is empty.
  void reuse(const saved_bucket& saved, const saved_bucket& there) {
    auto name = there.name();
    auto lacks_shards =
        text_in(saved.settings, "transactions") == "slot" && text_in(there.settings, "transactions") == "bucket";
    auto can_shard = lacks_shards && name == saved.name() && empty_.contains(name) && nodes_ > 1;
    auto shards = can_shard ? std::min(saved.partitions != 0 ? saved.partitions : point_.partitions, partitions_) : 0;
    auto settings = saved.settings;
    if (lacks_shards)
      for (const auto* field : {"transactions", "ordered_pipelines"})
        settings.erase(field);
    auto was_shared = had_shared_budget(saved);
    if (was_shared && chosen_.bucket.empty() && result.sharing_budget.contains(name)) // It comes with the settings.
      erase_budget(settings);
    auto note = differences(settings, there.settings);
    if (lacks_shards)
      note += (note.empty() ? "" : "; ") +
              (can_shard ? "it is sharded first, as it was in the backup"
                         : "it was sharded, and stays in one partition until 'crema ctl bucket shard " + name + "'");
    auto db = number_in(there.settings, "db");
    if (auto before = number_in(saved.settings, "db"); db != before && name == saved.name())
      note += fmt::format("{}it is db {} here, and was db {}", note.empty() ? "" : "; ", db, before);
    result.steps.push_back({&saved, name, nullptr, std::move(note), db, shards});
    if (name == saved.name() && !was_shared && number_in(there.settings, "maxmemory") == 0)
      result.steps.back().absent_budget = number_in(saved.settings, "maxmemory");
  }

  /// Applications select such a number to find a bucket of the backup, so no other one may get it.
  bool is_in_backup(uint64_t db) const {
    return any_of(point_.buckets, [db](const auto& b) { return number_in(b.settings, "db") == db; });
  }

  /// @returns the note for the operator.
  std::string fit_to_cluster(json& settings) const {
    std::vector<std::string> notes;
    if (settings.contains("n_per_zone"))
      notes = fit_copies_per_zone(settings, members_, nodes_);
    else if (auto note = fit_copies(settings, point_.nodes, nodes_, has_groups_); !note.empty())
      notes.push_back(std::move(note));
    fit_owner_quorums(settings, members_, notes);
    if (auto zone = text_in(settings, "primary_zone"); !zone.empty() && !protocol::has_zone(members_, zone)) {
      settings.erase("primary_zone");
      notes.push_back("no primary_zone, as the cluster has no zone " + config::quoted(zone));
    }
    return joined(notes, "; ");
  }

  bool had_shared_budget(const saved_bucket& saved) const {
    const auto* shared = find_value(point_.settings.others, protocol::setting::maxmemory);
    return shared != nullptr && *shared == text_in(saved.settings, "maxmemory");
  }

  void create(const saved_bucket& saved, const std::string& name, std::optional<uint16_t> wanted_db) {
    auto settings = saved.settings;
    settings["name"] = name;
    if (wanted_db)
      settings["db"] = *wanted_db;
    auto db = number_in(settings, "db");
    if (!dbs_.insert(db).second) {
      auto is_reserved = [this](uint64_t x) { return is_in_backup(x) || chosen_.dbs_of_users.contains(x); };
      for (uint64_t tried = 0; tried <= protocol::db_max && (is_reserved(db) || !dbs_.insert(db).second); ++tried)
        db = db == protocol::db_max ? 0 : db + 1;
    }
    auto note = fit_to_cluster(settings);
    if (db != number_in(settings, "db") && name == saved.name())
      note += fmt::format("{}db {} instead of {}, which is that of another bucket", note.empty() ? "" : "; ", db,
                          number_in(settings, "db"));
    settings["db"] = db;
    // Under `crema serve`, a further db shares the budget again once the setting `databases` is restored.
    if (chosen_.bucket.empty() && !result.sharing_budget.empty() && had_shared_budget(saved) &&
        name == protocol::name_of_db(static_cast<uint16_t>(db))) {
      erase_budget(settings);
      result.sharing_budget.insert(name);
    }
    result.steps.push_back({&saved, name, std::move(settings), std::move(note), db});
  }

  const backup_point& point_;
  const restore_choice& chosen_;
  std::vector<protocol::member> members_;
  uint64_t nodes_, partitions_;
  bool has_groups_;
  std::vector<saved_bucket> there_;
  std::set<uint64_t> dbs_;      ///< The db numbers in use.
  std::set<std::string> empty_; ///< The buckets that are known to have no keys.
};

} // namespace

bool restore_step::is_strong() const { return text_in(saved->settings, "mode") == "strong"; }

restore_plan plan_restore(const backup_point& point, const json& topology, const json& status,
                          const restore_choice& chosen) {
  planning x{point, topology, status, chosen};
  const auto &bucket = chosen.bucket, &into = chosen.into;
  std::string names;
  for (const auto& b : point.buckets) {
    names += (names.empty() ? "" : ", ") + b.name();
    if (bucket.empty() || b.is_called(bucket))
      x.add(b, into.empty() ? b.name() : into);
  }
  if (x.result.steps.empty() && x.result.refusals.empty())
    x.result.refusals.push_back(
        fmt::format("backup {} has no bucket {} (there are: {})", point.number, config::quoted(bucket), names));
  return std::move(x.result);
}

} // namespace crema::cli
