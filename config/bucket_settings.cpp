#include "config/bucket_settings.hpp"

#include "base/byte_size.hpp"
#include "base/text.hpp"
#include "config/loose_json.hpp"
#include "config/rules.hpp"
#include "protocol/topology/setting_table.hpp"

namespace crema::config {

namespace scope = protocol::scope;
using protocol::for_each_setting;
using protocol::setting_names;

namespace {

std::optional<uint32_t> copies_in(object_reader& reader, const std::string& name) {
  uint32_t value = 0;
  reader.integer(name, value, 1, protocol::copies_max, "a number of copies");
  return reader.has(name) ? std::optional{value} : std::nullopt;
}

constexpr const char* local_quorum_word = "local";

void read_quorum_field(object_reader& reader, const std::string& name, std::optional<uint32_t>& count,
                       std::optional<bool>& is_local) {
  if (const auto* given = reader.any(name); given != nullptr && *given == local_quorum_word)
    is_local = true;
  else
    reader.integer(name, count, 1, protocol::copies_max,
                   given != nullptr && given->is_string() ? "\"local\" or a number of copies" : "a number of copies");
}

template <class T, class Values = std::initializer_list<T>>
void read_word(object_reader& reader, const std::string& name, T& target, const Values& values) {
  std::vector<std::pair<const char*, T>> choices;
  choices.reserve(values.size());
  for (auto value : values)
    choices.emplace_back(protocol::word_of(value), value);
  reader.choice(name, target, choices);
}

// One reader for each type of setting. The field is there.

void read_setting(object_reader& reader, const std::string& name, bool& x) { reader.boolean(name, x); }

void read_setting(object_reader& reader, const std::string& name, uint32_t& x) {
  constexpr uint32_t year_s = 366 * 24 * 3600;
  if (name == "keep_changes_s")
    reader.integer(name, x, 0, year_s, "a number of seconds");
  else
    reader.integer(name, x, 0, protocol::copies_max, "a number of owners");
}

void read_setting(object_reader& reader, const std::string& name, durability& x) {
  read_word(reader, name, x, {durability::interval, durability::fsync});
}

void read_setting(object_reader& reader, const std::string& name, protocol::read_repair& x) {
  read_word(reader, name, x, {protocol::read_repair::background, protocol::read_repair::foreground});
}

void read_setting(object_reader& reader, const std::string& name, std::string& zone) {
  reader.string(name, zone, check_zone, zone_allowed);
}

void read_setting(object_reader& reader, const std::string& name, uint64_t& bytes) {
  auto text = text_of(*reader.any(name));
  auto parsed = parse_byte_size(text);
  if (!parsed)
    reader.report(name, config::quoted(text) + " is not a size", byte_size_allowed);
  bytes = parsed.value_or(0);
}

void read_setting(object_reader& reader, const std::string& name, protocol::eviction_policy& x) {
  auto text = text_of(*reader.any(name));
  auto parsed = protocol::policy_named(text);
  if (!parsed)
    reader.report(name, config::quoted(text) + " is unknown", protocol::policy_names());
  x = parsed.value_or(x);
}

constexpr const char* redis_policy_name = "maxmemory-policy"; // An alias of maxmemory_policy.

void read_rows(object_reader& reader, unsigned scopes, protocol::bucket_settings& x) {
  for_each_setting(scopes, [&](const auto& row) {
    std::string name = row.name;
    if (name == "maxmemory_policy" && !reader.has(name) && reader.has(redis_policy_name))
      name = redis_policy_name;
    if (reader.any(name) != nullptr)
      read_setting(reader, name, (x.*row.given).emplace());
  });
}

template <class T>
nlohmann::json setting_json(const T& x) {
  if constexpr (std::is_enum_v<T>)
    return protocol::word_of(x);
  else
    return x;
}

/// The rows of the scopes `always`, and the optional ones that the bucket has set or that `also` names.
nlohmann::json rows_json(const protocol::bucket& bucket, unsigned always, const nlohmann::json& also) {
  if (bucket.has_eviction_settings())
    always |= scope::evicting;
  nlohmann::json settings;
  for_each_setting(always | scope::optional, [&](const auto& row) {
    if ((row.applies_to & always) != 0 || bucket.*row.value != protocol::bucket{}.*row.value || also.contains(row.name))
      settings[row.name] = setting_json(bucket.*row.value);
  });
  return settings;
}

} // namespace

std::string check_bucket_name(const std::string& name) {
  if (!name.empty() && all_of(name, [](char c) { return c >= '0' && c <= '9'; }))
    return "is a number, which SELECT would read as a db";
  return check_name(name);
}

protocol::bucket_settings read_bucket_settings(object_reader& reader) {
  protocol::bucket_settings x;
  const auto* n = reader.has("n") ? reader.any("n") : nullptr;
  x.n = n != nullptr && *n == copies_json(protocol::whole_group) ? protocol::whole_group : copies_in(reader, "n");
  read_quorum_field(reader, "r", x.r, x.local_r);
  read_quorum_field(reader, "w", x.w, x.local_w);
  x.min_in_sync = copies_in(reader, "min_in_sync");
  read_rows(reader, scope::basic | scope::owner_quorums, x);
  read_rows(reader, scope::evicting, x);
  read_rows(reader, scope::sharded, x);
  x.n_per_zone = copies_in(reader, "n_per_zone");
  if (x.n && x.n_per_zone)
    reader.report("n_per_zone", "takes the place of n, which is given too", "one of the two");
  read_rows(reader, scope::strong | scope::feed, x);
  return x;
}

nlohmann::json copies_json(uint32_t n) {
  return n == protocol::whole_group ? nlohmann::json(protocol::copies_in_words(n)) : nlohmann::json(n);
}

uint32_t copies_of(const nlohmann::json& bucket) {
  auto whole = text_in(bucket, "n") == protocol::copies_in_words(protocol::whole_group);
  return whole ? protocol::whole_group : static_cast<uint32_t>(number_in(bucket, "n"));
}

nlohmann::json quorums_json(const protocol::quorums& x) {
  auto quorum = [](bool is_local, uint32_t count) {
    return is_local ? nlohmann::json(local_quorum_word) : nlohmann::json(count);
  };
  nlohmann::json fields{
      {"n", copies_json(x.n)}, {"r", quorum(x.zones.local_r, x.r)}, {"w", quorum(x.zones.local_w, x.w)}};
  if (x.zones.n_per_zone != 0)
    fields["n_per_zone"] = x.zones.n_per_zone;
  return fields;
}

const nlohmann::json& quorums_to_be(const nlohmann::json& bucket) {
  const auto& next = field_in(bucket, "next");
  return next.is_object() ? next : bucket;
}

nlohmann::json budget_json(uint64_t bytes, protocol::eviction_policy policy) {
  return {{"maxmemory", bytes}, {"maxmemory_policy", protocol::word_of(policy)}};
}

nlohmann::json settings_of(const protocol::bucket& bucket, const nlohmann::json& also) {
  auto numbers = quorums_json(bucket.present());
  const auto* copies = bucket.zones.n_per_zone != 0 ? "n_per_zone" : "n";
  auto settings = rows_json(bucket, bucket.has_primaries() ? scope::every : scope::basic, also);
  settings[copies] = numbers[copies];
  if (bucket.min_in_sync != 0)
    settings["min_in_sync"] = bucket.min_in_sync;
  if (!bucket.has_primaries())
    settings.update({{"r", numbers["r"]}, {"w", numbers["w"]}});
  return settings;
}

nlohmann::json shown_settings(const protocol::bucket& bucket) {
  auto shown = rows_json(bucket, scope::basic, {});
  shown.erase("sloppy");
  shown["quorum"] = bucket.sloppy ? "sloppy" : "strict";
  return shown;
}

nlohmann::ordered_json settings_in_shown(const nlohmann::json& bucket, unsigned scopes) {
  auto settings = nlohmann::ordered_json::object();
  for_each_setting(scopes, [&](const auto& row) {
    using type = std::decay_t<decltype(protocol::bucket{}.*row.value)>;
    if constexpr (std::is_same_v<type, bool>)
      settings[row.name] = field_in(bucket, row.name) == true;
    else if constexpr (std::is_integral_v<type>)
      settings[row.name] = number_in(bucket, row.name);
    else
      settings[row.name] = text_in(bucket, row.name);
  });
  if (settings.contains("sloppy"))
    settings["sloppy"] = text_in(bucket, "quorum") == "sloppy";
  return settings;
}

std::string optional_settings_in_words() {
  auto names = setting_names(scope::only_strong);
  auto last = names.back();
  names.pop_back();
  return joined(names) + " and " + last;
}

nlohmann::json definition_of(const protocol::bucket& bucket) {
  auto all = settings_of(bucket);
  all.update({{"name", bucket.name}, {"db", bucket.db}, {"mode", protocol::word_of(bucket.mode)}});
  if (bucket.has_primaries())
    all["transactions"] = transactions_of(bucket);
  else
    all["conflict"] = protocol::word_of(bucket.conflict);
  return all;
}

const char* transactions_of(const protocol::bucket& bucket) { return bucket.in_one_partition ? "bucket" : "slot"; }

void read_bucket_kind(object_reader& reader, bucket_mode& mode, conflict_rule& conflict, bool& in_one_partition) {
  read_word(reader, "mode", mode, protocol::bucket_modes);
  read_word(reader, "conflict", conflict, {conflict_rule::lww, conflict_rule::siblings, conflict_rule::crdt});
  reader.choice("transactions", in_one_partition, {{"slot", false}, {"bucket", true}});
  for (const auto& name : setting_names(scope::strong, {"transactions", "min_in_sync"}))
    if (!protocol::has_primaries(mode) && reader.any(name) != nullptr)
      reader.report(name, "applies only to strong buckets", "only with \"mode\": \"strong\"");
  auto evicting = setting_names(scope::evicting);
  evicting.emplace_back(redis_policy_name);
  for (const auto& name : evicting)
    if (!protocol::has_primaries(mode) && reader.has(name))
      reader.report(name, protocol::only_strong_buckets_evict, "only with \"mode\": \"strong\"");
  for (const auto& name : setting_names(scope::sharded))
    if ((!protocol::has_primaries(mode) || in_one_partition) && reader.has(name))
      reader.report(name, protocol::only_sharded_buckets_order, "the other fields");
  for (const auto& name : setting_names(scope::leaderless | scope::owner_quorums, {"conflict", "r", "w"}))
    if (protocol::has_primaries(mode) && reader.any(name) != nullptr)
      reader.report(name, "has no meaning in a strong bucket: every in-sync replica takes part",
                    joined(setting_names(scope::every, {"n", "min_in_sync"})) + ", transactions, n_per_zone, " +
                        optional_settings_in_words());
  if (const auto* sloppy = reader.any("sloppy"); sloppy != nullptr && *sloppy == true && protocol::has_sessions(mode))
    reader.report("sloppy", "has no meaning in a causal bucket: one replica is enough", "false");
}

} // namespace crema::config
