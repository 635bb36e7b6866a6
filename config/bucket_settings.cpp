#include "config/bucket_settings.hpp"

#include "base/byte_size.hpp"
#include "config/loose_json.hpp"
#include "config/rules.hpp"

namespace crema::config {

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

template <class T>
std::optional<T> choice_in(object_reader& reader, const std::string& name,
                           const std::vector<std::pair<const char*, T>>& choices) {
  T value{};
  reader.choice(name, value, choices);
  return reader.has(name) ? std::optional{value} : std::nullopt;
}

std::optional<bool> boolean_in(object_reader& reader, const std::string& name) {
  auto value = true;
  reader.boolean(name, value);
  return reader.has(name) ? std::optional{value} : std::nullopt;
}

std::optional<uint64_t> maxmemory_in(object_reader& reader) {
  const auto* given = reader.any("maxmemory");
  auto bytes = given != nullptr ? parse_byte_size(text_of(*given)) : std::nullopt;
  if (given != nullptr && !bytes)
    reader.report("maxmemory", config::quoted(text_of(*given)) + " is not a size", byte_size_allowed);
  return bytes;
}

/// The field may also have its name in Redis.
std::optional<protocol::eviction_policy> policy_in(object_reader& reader) {
  const auto* name =
      reader.has("maxmemory-policy") && !reader.has("maxmemory_policy") ? "maxmemory-policy" : "maxmemory_policy";
  const auto* given = reader.any(name);
  auto policy = given != nullptr ? protocol::policy_named(text_of(*given)) : std::nullopt;
  if (given != nullptr && !policy)
    reader.report(name, config::quoted(text_of(*given)) + " is unknown", protocol::policy_names());
  return policy;
}

} // namespace

std::string check_bucket_name(const std::string& name) {
  if (!name.empty() && std::all_of(name.begin(), name.end(), [](char c) { return c >= '0' && c <= '9'; }))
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
  x.sloppy = boolean_in(reader, "sloppy");
  x.durability =
      choice_in<durability>(reader, "durability", {{"interval", durability::interval}, {"fsync", durability::fsync}});
  x.read_repair = choice_in<protocol::read_repair>(
      reader, "read_repair",
      {{"background", protocol::read_repair::background}, {"foreground", protocol::read_repair::foreground}});
  x.maxmemory = maxmemory_in(reader);
  x.maxmemory_policy = policy_in(reader);
  x.ordered_pipelines = boolean_in(reader, "ordered_pipelines");
  x.n_per_zone = copies_in(reader, "n_per_zone");
  if (x.n && x.n_per_zone)
    reader.report("n_per_zone", "takes the place of n, which is given too", "one of the two");
  if (reader.any("primary_zone") != nullptr)
    reader.string("primary_zone", x.primary_zone.emplace(), check_zone, zone_allowed);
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

nlohmann::json settings_of(const protocol::bucket& bucket) {
  auto numbers = quorums_json(bucket.present());
  const auto* copies = bucket.zones.n_per_zone != 0 ? "n_per_zone" : "n";
  nlohmann::json settings{{copies, numbers[copies]},
                          {"durability", bucket.durability == durability::fsync ? "fsync" : "interval"}};
  if (bucket.min_in_sync != 0)
    settings["min_in_sync"] = bucket.min_in_sync;
  if (!bucket.primary_zone.empty())
    settings["primary_zone"] = bucket.primary_zone;
  if (bucket.ordered_pipelines)
    settings["ordered_pipelines"] = true;
  if (bucket.has_eviction_settings())
    settings.update(budget_json(bucket.maxmemory, bucket.maxmemory_policy));
  if (!bucket.has_primaries())
    settings.update(
        {{"r", numbers["r"]},
         {"w", numbers["w"]},
         {"sloppy", bucket.sloppy},
         {"read_repair", bucket.read_repair == protocol::read_repair::foreground ? "foreground" : "background"}});
  return settings;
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
  std::vector<std::pair<const char*, bucket_mode>> words;
  words.reserve(protocol::bucket_modes.size());
  for (auto each : protocol::bucket_modes)
    words.emplace_back(protocol::word_of(each), each);
  reader.choice("mode", mode, words);
  reader.choice("conflict", conflict,
                {{"lww", conflict_rule::lww}, {"siblings", conflict_rule::siblings}, {"crdt", conflict_rule::crdt}});
  reader.choice("transactions", in_one_partition, {{"slot", false}, {"bucket", true}});
  for (const auto* name : {"transactions", "min_in_sync", "primary_zone"})
    if (!protocol::has_primaries(mode) && reader.any(name) != nullptr)
      reader.report(name, "applies only to strong buckets", "only with \"mode\": \"strong\"");
  for (const auto* name : {"maxmemory", "maxmemory_policy", "maxmemory-policy"})
    if (!protocol::has_primaries(mode) && reader.has(name))
      reader.report(name, protocol::only_strong_buckets_evict, "only with \"mode\": \"strong\"");
  if ((!protocol::has_primaries(mode) || in_one_partition) && reader.has("ordered_pipelines"))
    reader.report("ordered_pipelines", protocol::only_sharded_buckets_order, "the other fields");
  for (const auto* name : {"conflict", "r", "w", "sloppy", "read_repair"})
    if (protocol::has_primaries(mode) && reader.any(name) != nullptr)
      reader.report(name, "has no meaning in a strong bucket: every in-sync replica takes part",
                    "n, min_in_sync, durability, transactions, n_per_zone, primary_zone, ordered_pipelines, maxmemory "
                    "and maxmemory_policy");
  if (const auto* sloppy = reader.any("sloppy"); sloppy != nullptr && *sloppy == true && protocol::has_sessions(mode))
    reader.report("sloppy", "has no meaning in a causal bucket: one replica is enough", "false");
}

} // namespace crema::config
