// What a backup or dump can trust of the node that it asks.
#pragma once

#include "apps/transfer/coverage.hpp"
#include "apps/transfer/pipeline.hpp"

#include <nlohmann/json.hpp>

namespace crema::cli {

/// The patience for the rest of a run once a part of the cluster has used up the whole one.
constexpr std::chrono::seconds patience_after_gap{2};

/// Waits for a node that knows the newest buckets, users and settings, and has had the time to link to the members that
/// are up. @returns its status, or the last one when the patience ends; nothing if no node answers.
std::optional<nlohmann::json> current_status(pipeline& nodes);
std::vector<std::string> members_down(const nlohmann::json& status);
/// Why the node of this status may not know the newest buckets, users and settings; empty if it does.
std::string why_outdated(const nlohmann::json& status);

/// Waits until all partitions of a strong bucket are served. A request would wait for a primary for seconds, however
/// short the patience is. @returns false if the patience has ended first.
bool wait_until_served(pipeline& nodes, const std::string& bucket);

/// For nodes or users without KV.SCAN: makes sure that the bucket's own read quorum sees all earlier writes, or says
/// that it may not. Waits for a sync point if that quorum does not meet every write quorum.
/// @returns nothing if no node answers.
std::optional<coverage> prepare_quorum_reads(pipeline& nodes, const std::string& bucket);

} // namespace crema::cli
