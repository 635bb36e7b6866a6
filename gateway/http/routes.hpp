// The paths that the server knows. /openapi.json describes the same; a test compares.
#pragma once

#include "gateway/http/target.hpp"

#include <cstdint>
#include <string_view>
#include <vector>

namespace crema::gateway::http {

enum class page : uint8_t {
  home,
  health,
  ready,
  live,
  ok_to_stop,
  ok_to_stop_node,
  status,
  topology,
  slow,
  events,
  history,
  metrics,
  openapi,
  buckets,
  range,
  changes,
  replicas,
  largest,
  busiest,
  keys,
  key
};

struct route {
  page what;
  std::string_view path;
  std::string_view methods; ///< As in the header Allow.
  uint64_t body_bytes_max = 0;
  bool guarded = false; ///< Not for pages of other sites (guard.hpp).
  bool of_data = false; ///< Not served while the node is starting or drained.
  bool open = false;    ///< For everybody, also where passwords are needed.
};

const std::vector<route>& all_routes();
/// Null: there is no such path. What follows "/keys/" is the key, slashes included; nothing: that means all keys.
const route* find_route(const target& where);
/// Of a path with a key.
std::string key_in(const target& where);

} // namespace crema::gateway::http
