// What clients of strong buckets did, and the question whether one order of all of it explains what they saw.
//
// Everybody appends to lists and counts counters, so that what a key holds says which changes came before. The order of
// the changes of each key is known by that. It has to agree with that of the other keys, since a transaction happens at
// one moment, and with real time: who asks after somebody has been answered comes later.
#pragma once

#include "apps/simulation/world/world.hpp"

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace crema::simulation {

/// What a step had to do with a key. The key had been changed `before` times then.
struct touched_key {
  std::string key;
  bool changed = false;
  std::optional<uint64_t> before{};  ///< Nothing: there was no answer.
  std::optional<std::string> list{}; ///< What it held before, if it is a list that was read: "c1-4,c2-7,".
};

/// One request.
struct ordered_step {
  size_t client = 0, node = 0;
  sim_time invoked{};
  std::optional<sim_time> answered{}; ///< Nothing: it may have happened or not, or may happen yet.
  std::string element;                ///< That it appended to the lists that it changed.
  std::vector<touched_key> keys;
  std::string error; ///< Why there was no answer.
  bool must_succeed = false;
  bool read_later = true; ///< False if the history ends before each of its keys is read again.
};

/// How often a list was changed.
uint64_t length_of(std::string_view list);

std::string describe(const ordered_step& x, const std::function<std::string(size_t)>& name_of_node);

/// Adds a violation if no order explains the steps.
/// @param name_of_node for the report.
void check_one_order(const std::vector<ordered_step>& steps, const std::function<std::string(size_t)>& name_of_node,
                     std::vector<violation>& out);

} // namespace crema::simulation
