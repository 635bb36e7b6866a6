#include "apps/backup/point.hpp"

#include "base/text.hpp"
#include "config/json_text.hpp"
#include "config/loose_json.hpp"
#include "gateway/http/body_text.hpp"

namespace crema::cli {

namespace {

using config::list_in;
using config::number_in;
using config::text_in;
using nlohmann::json;

constexpr uint64_t format_of_backups = 1;

/// A bucket with collections lists a part with this file name, which does not exist. Releases without collections then
/// refuse to restore the bucket, and say that this "is missing". A new format number would not stop them: they pass
/// over such a backup, and restore an older one.
constexpr const char* collections_marker = "support for collections in this release";
constexpr const char* deadlines_marker = "support for expiring hash fields in this release";
constexpr const char* patches_marker = "support for the changed members of collections in this release";
/// Older releases would merge the backups of such a bucket in the wrong order.
constexpr const char* partitions_marker = "support for buckets that were sharded later in this release";
constexpr const char* pages_marker = "support for the pages of collections in this release";

json json_of(const file_facts& x) { return {{"name", x.name}, {"bytes", x.bytes}, {"sha256", x.sha256}}; }

file_facts file_in(const json& part, const char* name) {
  auto x = part.value(name, json::object());
  return {text_in(x, "name"), number_in(x, "bytes"), text_in(x, "sha256")};
}

bool flag_in(const json& tree, const char* name) {
  auto found = tree.find(name);
  return found != tree.end() && *found == true;
}

/// The text of an error may quote bytes that are not UTF-8.
json as_utf8(const json& texts) { return parse_json(json_text(texts)); }

json json_of(const coverage& x) {
  return as_utf8({{"unread", x.unread}, {"lacking", x.lacking}, {"gap", x.gap}, {"drift", x.drift}});
}

coverage coverage_in(const json& tree) {
  auto unread = config::texts_in(tree, "unread"), lacking = config::texts_in(tree, "lacking");
  return {
      {unread.begin(), unread.end()}, {lacking.begin(), lacking.end()}, text_in(tree, "gap"), text_in(tree, "drift")};
}

/// {"NAME": text}, or {"NAME_base64": text}.
json bytes_as(const char* name, const std::string& bytes) {
  nlohmann::ordered_json object;
  gateway::http::put_bytes(object, name, bytes);
  return {{object.begin().key(), object.front().get<std::string>()}};
}

saved_bucket bucket_in(const json& tree) {
  saved_bucket x;
  x.settings = tree.value("settings", json::object());
  x.whole = flag_in(tree, "whole");
  x.in_import = flag_in(tree, "in_import");
  x.feed = config::texts_in(tree, "feed");
  x.feed_ms = number_in(tree, "feed_ms");
  x.is_estimated = flag_in(tree, "estimated");
  if (const auto& bases = config::field_in(tree, "patch_bases"); bases.is_object())
    for (const auto& [id, size] : bases.items())
      x.bases.bytes[id] = size.is_number_unsigned() ? size.get<uint64_t>() : 0;
  x.keys = number_in(tree, "keys");
  x.missing = number_in(tree, "missing");
  x.partitions = number_in(tree, "partitions");
  x.covered = coverage_in(tree.value("coverage", json::object()));
  for (const auto& part : list_in(tree, "parts"))
    if (file_in(part, "keys").name == collections_marker)
      x.needs = saved_bucket::feature::collections;
    else if (file_in(part, "keys").name == deadlines_marker)
      x.needs = saved_bucket::feature::field_deadlines;
    else if (file_in(part, "keys").name == patches_marker)
      x.needs = saved_bucket::feature::patches;
    else if (file_in(part, "keys").name == pages_marker)
      x.has_pages = true;
    else if (file_in(part, "keys").name != partitions_marker)
      x.parts.push_back({file_in(part, "keys"), file_in(part, "values")});
  return x;
}

coverage_report coverage_of_buckets(const backup_point& x, const std::string& only) {
  coverage_report report;
  for (const auto& b : x.buckets) {
    auto covered = b.covered;
    if (b.missing > 0)
      covered.gap += (covered.gap.empty() ? "" : "; ") + std::to_string(b.missing) + " keys could not be read";
    if (only.empty() || b.is_called(only))
      report.add(b.name(), covered);
  }
  return report;
}

void append_to(std::vector<std::string>& texts, const std::vector<std::string>& more) {
  texts.insert(texts.end(), more.begin(), more.end());
}

} // namespace

std::string saved_bucket::name() const { return text_in(settings, "name"); }

bool saved_bucket::is_called(const std::string& name_or_db) const {
  return name_or_db == name() || name_or_db == std::to_string(config::number_in(settings, "db"));
}

std::string saved_bucket::kind() const {
  auto text = text_in(settings, "mode");
  return text + (text == "strong" ? ", transactions: " + text_in(settings, "transactions")
                                  : ", conflict: " + text_in(settings, "conflict"));
}

const saved_bucket* backup_point::find_bucket(const std::string& name) const {
  return first_where(buckets, [&](const auto& b) { return b.is_called(name); });
}

uint64_t backup_point::keys() const {
  uint64_t sum = 0;
  for (const auto& b : buckets)
    sum += b.keys;
  return sum;
}

uint64_t backup_point::bytes() const {
  uint64_t sum = 0;
  for (const auto& b : buckets)
    for (const auto& part : b.parts)
      sum += part.bytes();
  return sum;
}

bool backup_point::is_partial() const {
  return !gaps.empty() || any_of(buckets, [](const auto& b) { return b.is_partial(); });
}

std::vector<std::string> marks_of(const backup_point& x, const std::string& bucket) {
  auto marks = warnings_of(x, bucket);
  append_to(marks, notes_of(x, bucket));
  return marks;
}

std::vector<std::string> warnings_of(const backup_point& x, const std::string& bucket) {
  auto report = coverage_of_buckets(x, bucket);
  auto warnings = report.gaps();
  append_to(warnings, report.warnings());
  for (const auto& b : x.buckets)
    if (b.in_import && (bucket.empty() || b.is_called(bucket)))
      warnings.push_back("bucket " + b.name() +
                         ": an import was unfinished, so restored keys may not expire until `crema import --finish`");
  if (bucket.empty()) {
    append_to(warnings, x.gaps);
    append_to(warnings, x.refused);
  }
  return warnings;
}

std::vector<std::string> notes_of(const backup_point& x, const std::string& bucket) {
  auto notes = coverage_of_buckets(x, bucket).notes();
  if (bucket.empty() && !x.left_out.empty())
    notes.push_back("--bucket has left out " + joined(x.left_out));
  return notes;
}

std::set<std::string> lacking_nodes_of(const backup_point& x) {
  std::set<std::string> lacking;
  for (const auto& b : x.buckets)
    lacking.insert(b.covered.lacking.begin(), b.covered.lacking.end());
  return lacking;
}

std::string exceptions_of(const backup_point& x) {
  std::vector<std::string> all;
  if (auto lacking = lacking_nodes_of(x); !lacking.empty())
    all.push_back("the last writes of " + joined({lacking.begin(), lacking.end()}));
  if (any_of(x.buckets, [](const auto& b) { return !b.covered.drift.empty(); }))
    all.emplace_back("values that moved");
  if (!x.users_missing.empty())
    all.emplace_back("users");
  if (x.refused.size() > (x.users_missing.empty() ? 0 : 1))
    all.emplace_back("settings");
  return joined(all, " and ");
}

std::string state_of(const backup_point& x) {
  if (!x.complete || x.is_partial())
    return x.complete ? "partial" : "interrupted";
  auto exceptions = exceptions_of(x);
  return exceptions.empty() ? "complete" : "complete except for " + exceptions;
}

std::string to_text(const backup_point& x) {
  auto buckets = json::array();
  for (const auto& b : x.buckets) {
    auto parts = json::array();
    constexpr std::array markers{"", collections_marker, deadlines_marker, patches_marker};
    auto marker = json_of({markers.at(static_cast<size_t>(b.needs)), 0, ""});
    if (b.needs != saved_bucket::feature::strings)
      parts.push_back({{"keys", marker}, {"values", marker}});
    if (auto other_order = json_of({partitions_marker, 0, ""}); b.partitions != 0 && !b.whole)
      parts.push_back({{"keys", other_order}, {"values", other_order}});
    if (auto pages = json_of({pages_marker, 0, ""}); b.has_pages)
      parts.push_back({{"keys", pages}, {"values", pages}});
    for (const auto& part : b.parts)
      parts.push_back({{"keys", json_of(part.keys)}, {"values", json_of(part.values)}});
    buckets.push_back({{"settings", b.settings},
                       {"whole", b.whole},
                       {"keys", b.keys},
                       {"missing", b.missing},
                       {"parts", std::move(parts)}});
    if (b.partitions != 0)
      buckets.back()["partitions"] = b.partitions;
    if (!b.feed.empty())
      buckets.back()["feed"] = b.feed;
    if (b.feed_ms != 0)
      buckets.back()["feed_ms"] = b.feed_ms;
    if (!b.bases.bytes.empty())
      buckets.back()["patch_bases"] = b.bases.bytes;
    if (b.is_estimated)
      buckets.back()["estimated"] = true;
    if (b.in_import)
      buckets.back()["in_import"] = true;
    if (!b.covered.unread.empty() || !b.covered.is_whole())
      buckets.back()["coverage"] = json_of(b.covered);
  }
  json tree{{"format", format_of_backups},
            {"number", x.number},
            {"cluster", x.cluster},
            {"cluster_id", x.cluster_id},
            {"founding_id", x.founding_id},
            {"nodes", x.nodes},
            {"partitions", x.partitions},
            {"begun_ms", x.begun_ms},
            {"ended_ms", x.ended_ms},
            {"complete", x.complete},
            {"buckets", buckets},
            {"users", json::array()},
            {"users_missing", as_utf8(x.users_missing)}};
  for (auto [name, number] : {std::pair{"builds_on", x.builds_on}, {"tier", x.tier}})
    if (number != 0)
      tree[name] = number;
  for (const auto& line : x.users) // Older releases take only text for a user.
    if (auto user = bytes_as("line", line); user.contains("line"))
      tree["users"].push_back(line);
    else
      tree["binary_users"].push_back(std::move(user));
  for (const auto& [name, texts] : {std::pair{"left_out", &x.left_out}, {"gaps", &x.gaps}, {"refused", &x.refused}})
    if (!texts->empty())
      tree[name] = as_utf8(*texts);
  for (const auto& code : x.settings.libraries)
    tree["libraries"].push_back(bytes_as("code", code));
  if (!x.settings.keyspace_events.empty())
    tree["keyspace_events"] = x.settings.keyspace_events;
  for (const auto& [name, value] : x.settings.others)
    tree["script_times"].push_back({{"name", name}, {"value", value}});
  tree["sha256"] = sha256_of(exact_json_text(tree));
  return exact_json_text(tree, 2) + "\n";
}

std::optional<backup_point> point_in(std::string_view text) {
  auto tree = parse_json(text);
  if (!tree.is_object() || number_in(tree, "format") != format_of_backups)
    return std::nullopt;
  auto sum = text_in(tree, "sha256");
  tree.erase("sha256");
  if (sum != sha256_of(exact_json_text(tree)))
    return std::nullopt;
  backup_point x;
  x.number = number_in(tree, "number");
  x.cluster = text_in(tree, "cluster");
  x.cluster_id = text_in(tree, "cluster_id");
  x.founding_id = text_in(tree, "founding_id");
  x.nodes = number_in(tree, "nodes");
  x.partitions = number_in(tree, "partitions");
  x.begun_ms = number_in(tree, "begun_ms");
  x.ended_ms = number_in(tree, "ended_ms");
  x.builds_on = number_in(tree, "builds_on") < x.number ? number_in(tree, "builds_on") : 0;
  x.tier = number_in(tree, "tier");
  x.complete = flag_in(tree, "complete");
  x.users = config::texts_in(tree, "users");
  for (const auto& user : list_in(tree, "binary_users"))
    x.users.push_back(gateway::http::get_bytes(user, "line").value_or(""));
  x.left_out = config::texts_in(tree, "left_out");
  x.gaps = config::texts_in(tree, "gaps");
  x.refused = config::texts_in(tree, "refused");
  x.users_missing = text_in(tree, "users_missing");
  for (const auto& library : list_in(tree, "libraries"))
    x.settings.libraries.push_back(gateway::http::get_bytes(library, "code").value_or(""));
  x.settings.keyspace_events = text_in(tree, "keyspace_events");
  for (const auto& time : list_in(tree, "script_times"))
    x.settings.others[text_in(time, "name")] = text_in(time, "value");
  for (const auto& b : list_in(tree, "buckets"))
    x.buckets.push_back(bucket_in(b));
  return x;
}

} // namespace crema::cli
