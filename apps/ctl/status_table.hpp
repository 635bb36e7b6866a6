// Text for people: aligned tables, and JSON documents shown as such.
#pragma once

#include "gateway/context/verdict.hpp"

#include <nlohmann/json.hpp>

#include <string>
#include <vector>

namespace crema::cli {

/// Terminals obey escape sequences, and words may come from the network: without control characters.
std::string harmless(std::string text);

/// Columns aligned, two spaces apart; the first row is the head.
std::string format_table(const std::vector<std::vector<std::string>>& rows, const std::string& indent = "");

using gateway::format_duration;

constexpr size_t screen_width = 100;
/// Continues longer lines on further ones, which are indented.
std::string wrapped(const std::string& text, size_t width);
/// @param verdict from gateway::verdict_of().
std::string format_verdict(const nlohmann::json& verdict);

/// What nodes hold for owners that could not be reached: a list of objects, of unchecked origin.
std::string format_hints(const nlohmann::json& hints);

/// A node's status. Knows what a reader wants first, and shows whatever else there is: plain members as lines, lists of
/// objects as tables, so that a newer or older node is shown as well; but not the hints, of which there may be many.
/// Tables lose their last columns to fit the width.
std::string format_status(const nlohmann::json& status, size_t width);
/// "2026-12-21 05:20:11", by the clock of this machine.
std::string moment_in_words(uint64_t ms);

} // namespace crema::cli
