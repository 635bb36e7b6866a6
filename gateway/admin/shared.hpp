// What admin commands of different families, and the worker, need from each other.
#pragma once

#include "gateway/dispatch/call.hpp"

#include <string>
#include <string_view>
#include <vector>

namespace crema::gateway::resp {

/// CONFIG SET requirepass. An empty password removes it.
void require_password(call& c, std::string password);
/// Fails if CLIENT LIST could not show the name.
result<void> check_client_name(std::string_view name);
/// An ID in Redis' form. It is the same at every node, for as long as the node keeps its name.
std::string id_of_node(const std::string& cluster, const std::string& node);
/// The peak of resident_bytes().
uint64_t resident_bytes_max();
/// True if these arguments of INFO include the section. @param by_default INFO without arguments has it.
bool asks_for_section(const argument_views& args, std::string_view section, bool by_default = true);
std::string info_without_keyspace(environment& env, const client_info& reader, const argument_views& args);
/// Replaces used_memory by the bytes of these buckets, if all of them were counted.
std::string with_used_memory(std::string info, const std::vector<bucket_id>& measured,
                             const std::vector<bucket_keys>& counted);
/// Appends the last section of INFO, which needs the counts of keys.
std::string with_keyspace(std::string info, const cluster_view& view, const std::vector<bucket_keys>& counted);

} // namespace crema::gateway::resp
