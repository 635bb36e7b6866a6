#include "apps/transfer/cluster_settings.hpp"

#include "base/result.hpp"
#include "base/whole_number.hpp"
#include "config/json_text.hpp"
#include "config/loose_json.hpp"
#include "protocol/ring/cluster_clients.hpp"
#include "protocol/ring/script_times.hpp"
#include "protocol/topology/topology_growth.hpp"

#include <algorithm>

namespace crema::cli {

namespace {

constexpr const char* events_setting = "notify-keyspace-events";

result<resp_reply> ask_or_fail(pipeline& nodes, const std::vector<std::string>& words) {
  auto told = nodes.ask(words);
  if (told && told->text.starts_with("ERR unknown command 'CONFIG'"))
    return fail("rename-command has disabled CONFIG at this node, so the settings have to come from its redis.conf");
  if (!told)
    return fail(errc::shutting_down, nodes.why());
  if (told->is_error())
    return fail(without_code(told->text));
  return std::move(*told);
}

std::string default_of(const std::string& name) {
  constexpr protocol::script_times usual;
  if (name == protocol::setting::maxmemory || name == protocol::setting::vacate_after)
    return "0";
  if (name == protocol::setting::databases)
    return std::to_string(protocol::served_dbs);
  if (name == protocol::setting::cluster_clients)
    return protocol::cluster_clients_word(false);
  if (name == protocol::setting::maxmemory_policy)
    return protocol::word_of(protocol::eviction_policy::noeviction);
  if (name == protocol::setting::busy_after)
    return std::to_string(usual.busy_after.count());
  return name == protocol::setting::cpu_limit ? std::to_string(usual.cpu_limit.count()) : "";
}

/// @returns an empty text if the setting has its default value, or the node does not know it.
result<std::string> read_setting(pipeline& nodes, const std::string& name) {
  if (name == protocol::setting::cluster_enabled) { // Older releases answer CONFIG GET with "no", but act as a cluster.
    CREMA_TRY(auto info, ask_or_fail(nodes, {"INFO", "cluster"}));
    return info.text.contains("\ncluster_enabled:0") ? "no" : "";
  }
  CREMA_TRY(auto told, ask_or_fail(nodes, {"CONFIG", "GET", name}));
  return told.elements.size() == 2 && told.elements[1].text != default_of(name) ? told.elements[1].text : "";
}

/// Only a client of a strong bucket may turn keyspace events on. Without such a bucket, the node gives the reason.
void select_strong_bucket(pipeline& nodes) {
  const auto& buckets = nodes.buckets();
  auto strong = std::find_if(buckets.begin(), buckets.end(), [](const auto& b) { return b.strong; });
  if (strong != buckets.end())
    nodes.select(strong->name);
}

result<void> restore_libraries(pipeline& nodes, const cluster_settings& saved, bool overwrite,
                               std::vector<std::string>& notes, failures& failed_ones) {
  CREMA_TRY(auto present, read_libraries(nodes));
  size_t loaded = 0;
  for (const auto& code : saved.libraries) {
    if (contains(present, code))
      continue;
    std::vector<std::string> words{"FUNCTION", "LOAD", code};
    if (overwrite)
      words.insert(words.end() - 1, "REPLACE");
    if (auto told = ask_or_fail(nodes, words))
      ++loaded;
    else if (!overwrite && told.error().text.contains("already exists"))
      notes.push_back(told.error().text + ", and stays as it is here (--overwrite replaces a library)");
    else
      failed_ones.add("a function library was not restored: " + told.error().text);
  }
  if (loaded > 0)
    notes.push_back("function libraries restored: " + std::to_string(loaded));
  return {};
}

result<void> restore_setting(pipeline& nodes, const std::string& name, const std::string& saved, bool overwrite,
                             std::vector<std::string>& notes) {
  CREMA_TRY(auto present, read_setting(nodes, name));
  if (present == saved)
    return {};
  auto count = [](const std::string& text) { return protocol::parse_whole<uint16_t>(text).value_or(0); };
  auto is_taken = name == protocol::setting::databases ? count(saved) > count(present) : present.empty() || overwrite;
  if (is_taken)
    CREMA_CHECK(ask_or_fail(nodes, {"CONFIG", "SET", name, saved}));
  notes.push_back(is_taken ? name + " is now " + saved + ", as in the backup"
                           : name + " stays " + present + "; the backup has " + saved);
  return {};
}

/// The description of a db that shares the budget of `crema serve`; null in other clusters.
result<nlohmann::json> db_with_shared_budget(pipeline& nodes) {
  CREMA_TRY(auto told, ask_or_fail(nodes, {"KV.TOPOLOGY", "SHOW"}));
  for (const auto& b : config::list_in(parse_json(told.text), "buckets"))
    if (b.contains("shared_budget"))
      return b;
  return nlohmann::json();
}

result<void> save_shared_budget(pipeline& nodes, cluster_settings& saved) {
  CREMA_TRY(auto db, db_with_shared_budget(nodes));
  for (auto [name, field] : {std::pair{protocol::setting::maxmemory, "maxmemory"},
                             std::pair{protocol::setting::maxmemory_policy, "maxmemory_policy"}})
    if (auto value = config::text_in(config::field_in(db, "shared_budget"), field);
        !db.is_null() && value != default_of(name))
      saved.others[name] = std::move(value);
  return {};
}

/// For a user who may not run KV.TOPOLOGY. A strong db without a budget of its own shows the shared one, if any.
result<void> save_shared_budget_by_config(pipeline& nodes, cluster_settings& saved) {
  CREMA_TRY(auto told, ask_or_fail(nodes, {"KV.STATUS"}));
  auto status = parse_json(told.text);
  nlohmann::json lowest;
  for (const auto& b : config::list_in(status, "buckets"))
    if (config::text_in(b, "mode") == "strong" && (b.contains("maxmemory_shared") || !b.contains("maxmemory")) &&
        (lowest.is_null() || config::number_in(b, "db") < config::number_in(lowest, "db")))
      lowest = b;
  if (lowest.is_null())
    return {};
  if (!nodes.select(config::text_in(lowest, "name")))
    return fail(nodes.why());
  for (const std::string name : {protocol::setting::maxmemory, protocol::setting::maxmemory_policy}) {
    CREMA_TRY(auto value, read_setting(nodes, name));
    if (!value.empty())
      saved.others[name] = std::move(value);
  }
  return {};
}

/// The policy comes first, so that a full cache refuses no write in between.
result<void> restore_shared_budget(pipeline& nodes, const cluster_settings& saved, bool overwrite,
                                   std::vector<std::string>& notes) {
  CREMA_TRY(auto db, db_with_shared_budget(nodes));
  if (!db.is_null() && !nodes.select(config::text_in(db, "name")))
    return fail(nodes.why());
  cluster_settings present; // Read without CONFIG, which may be disabled.
  CREMA_CHECK(save_shared_budget(nodes, present));
  auto has_budget = present.others.contains(protocol::setting::maxmemory);
  for (const std::string name : {protocol::setting::maxmemory_policy, protocol::setting::maxmemory}) {
    auto found = saved.others.find(name);
    if (found == saved.others.end() || found->second == present.others[name])
      continue;
    if (db.is_null())
      notes.push_back(name + " " + found->second +
                      " was shared by all dbs; here `crema ctl bucket set` sets it for each bucket");
    else if (!overwrite && name == protocol::setting::maxmemory_policy && present.others[name].empty() && has_budget)
      notes.push_back(name + " stays noeviction; the backup has " + found->second); // It belongs to the budget.
    else
      CREMA_CHECK(restore_setting(nodes, name, found->second, overwrite, notes));
  }
  return {};
}

} // namespace

result<std::vector<std::string>> read_libraries(pipeline& nodes) {
  std::vector<std::string> all;
  auto told = ask_or_fail(nodes, {"FUNCTION", "LIST", "WITHCODE"});
  if (!told && told.error().text.starts_with("unknown ")) {
    auto call = ask_or_fail(nodes, {"FCALL"});
    if (!call && call.error().text.starts_with("wrong number"))
      return fail("rename-command has disabled FUNCTION at this node");
    return all; // The node is of a release without functions.
  }
  if (!told)
    return unexpected{told.error()};
  for (auto& library : told->elements)
    for (size_t i = 0; i + 1 < library.elements.size(); i += 2)
      if (library.elements[i].text == "library_code")
        all.push_back(std::move(library.elements[i + 1].text));
  return all;
}

std::vector<failure> save_cluster_settings(pipeline& nodes, cluster_settings& saved) {
  std::vector<failure> missing;
  auto note = [&missing](const std::string& subject, const failure& x) {
    missing.push_back({x.why, subject + " not in this backup: " + x.text});
  };
  if (auto libraries = read_libraries(nodes))
    saved.libraries = std::move(*libraries);
  else
    note("function libraries are", libraries.error());
  auto budget = save_shared_budget(nodes, saved);
  if (!budget && budget.error().why != errc::shutting_down)
    budget = save_shared_budget_by_config(nodes, saved);
  if (!budget)
    note("maxmemory is", budget.error());
  auto events = read_setting(nodes, events_setting);
  if (!events) { // The user may not call CONFIG GET.
    note(std::string{events_setting} + " is", events.error());
    return missing;
  }
  saved.keyspace_events = std::move(*events);
  for (const std::string name :
       {protocol::setting::busy_after, protocol::setting::cpu_limit, protocol::setting::cluster_enabled,
        protocol::setting::cluster_clients, protocol::setting::vacate_after, protocol::setting::databases}) {
    if (auto value = read_setting(nodes, name); !value)
      note(name + " is", value.error());
    else if (!value->empty())
      saved.others[name] = std::move(*value);
  }
  return missing;
}

std::vector<std::string> restore_cluster_settings(pipeline& nodes, const cluster_settings& saved, bool overwrite,
                                                  failures& failed_ones) {
  std::vector<std::string> notes;
  auto values = saved.others;
  if (!saved.keyspace_events.empty())
    values[events_setting] = saved.keyspace_events;
  if (saved.libraries.empty() && values.empty())
    return notes;
  if (nodes.learn_buckets()) // The restore may have created the first strong bucket.
    select_strong_bucket(nodes);
  if (!saved.libraries.empty())
    if (auto done = restore_libraries(nodes, saved, overwrite, notes, failed_ones); !done)
      failed_ones.add("function libraries were not restored: " + done.error().text);
  if (values.erase(protocol::setting::maxmemory) + values.erase(protocol::setting::maxmemory_policy) > 0)
    if (auto done = restore_shared_budget(nodes, saved, overwrite, notes); !done)
      failed_ones.add("maxmemory was not restored: " + done.error().text);
  for (const auto& [name, value] : values)
    if (auto done = restore_setting(nodes, name, value, overwrite, notes); !done)
      failed_ones.add(name + " was not restored: " + done.error().text);
  return notes;
}

} // namespace crema::cli
