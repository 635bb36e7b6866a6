// The fields of a bucket that the configuration and changes of buckets have in common.
#pragma once

#include "config/schema.hpp"
#include "protocol/topology/bucket_change.hpp"

#include <string>

namespace crema::config {

/// @returns what is wrong with the name of a bucket, or "".
std::string check_bucket_name(const std::string& name);
inline const char* const bucket_name_allowed = "1 to 64 letters, digits, '.', '_' or '-', not only digits";

/// The fields that can be changed later, as far as they are there. A value that is wrong is 0.
protocol::bucket_settings read_bucket_settings(object_reader& reader);
/// A bucket's `n` as JSON: a number, or "group".
nlohmann::json copies_json(uint32_t n);
/// The `n` in a JSON object of unchecked origin; 0: it has none.
uint32_t copies_of(const nlohmann::json& bucket);
/// The fields n, r and w, and n_per_zone if it is set. A local quorum is "local".
nlohmann::json quorums_json(const protocol::quorums& x);
/// The object with those fields as they are after the running change. @param bucket as KV.TOPOLOGY SHOW gives it.
const nlohmann::json& quorums_to_be(const nlohmann::json& bucket);
/// The fields maxmemory and maxmemory_policy.
nlohmann::json budget_json(uint64_t bytes, protocol::eviction_policy policy);
/// The reverse of read_bucket_settings(). An optional setting at its default is left out, unless `also` has its name.
nlohmann::json settings_of(const protocol::bucket& bucket, const nlohmann::json& also = {});
/// The rows of protocol/topology/setting_table.hpp, as KV.TOPOLOGY SHOW gives them.
nlohmann::json shown_settings(const protocol::bucket& bucket);
/// The reverse, for JSON of unchecked origin: the rows of these scopes, as a file has them. An absent one is empty or
/// 0.
nlohmann::ordered_json settings_in_shown(const nlohmann::json& bucket, unsigned scopes);
/// "primary_zone, ... and maxmemory_policy"
std::string optional_settings_in_words();
/// The settings, and the fields that are fixed when the bucket is created.
nlohmann::json definition_of(const protocol::bucket& bucket);
/// The fields that set-bucket cannot change: mode, conflict, and whether the bucket is in one partition.
void read_bucket_kind(object_reader& reader, bucket_mode& mode, conflict_rule& conflict, bool& in_one_partition);
const char* transactions_of(const protocol::bucket& bucket);

} // namespace crema::config
