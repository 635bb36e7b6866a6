// The environment of n1, which with n2 and n3 owns every partition of one causal bucket.
#pragma once

#include "actors/node_env.hpp"

#include <spdlog/sinks/null_sink.h>

#include <memory>
#include <string>

namespace crema {

inline env_ptr causal_env(durability how = durability::interval) {
  auto env = std::make_shared<node_env>();
  env->name = "n1";
  env->self = node_id{0};
  auto ring = std::make_shared<protocol::ring>();
  ring->epoch = 1;
  auto& bucket = ring->buckets.emplace_back();
  bucket.mode = *protocol::mode_named("causal");
  bucket.r = bucket.w = 1;
  bucket.sloppy = false;
  bucket.durability = how;
  for (uint32_t i = 0; i < 3; ++i)
    ring->members.push_back({node_id{i}, "n" + std::to_string(i + 1), "h", "", 1});
  ring->owners.assign(8, {node_id{0}, node_id{1}, node_id{2}});
  env->first_ring = ring;
  env->own_time = [] { return lease_instant{}; };
  env->wall_micros = [] { return uint64_t{1'700'000'000'000'000}; };
  env->log = std::make_shared<spdlog::logger>("test", std::make_shared<spdlog::sinks::null_sink_mt>());
  return env;
}

} // namespace crema
