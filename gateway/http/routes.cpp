#include "gateway/http/routes.hpp"

#include "base/types.hpp"

#include <algorithm>

namespace crema::gateway::http {

namespace {

constexpr uint64_t many_keys_bytes_max = uint64_t{64} << 20;

const route* named(page what) {
  const auto& all = all_routes();
  return &*std::find_if(all.begin(), all.end(), [what](const route& r) { return r.what == what; });
}

} // namespace

const std::vector<route>& all_routes() {
  static const std::vector<route> all{
      {page::home, "/", "GET, HEAD"},
      {page::health, "/health", "GET, HEAD", 0, false, false, true},
      {page::ready, "/ready", "GET, HEAD", 0, false, false, true},
      {page::live, "/live", "GET, HEAD", 0, false, false, true},
      {page::ok_to_stop, "/ok-to-stop", "GET, HEAD", 0, false, false, true},
      {page::ok_to_stop_node, "/ok-to-stop/node", "GET, HEAD", 0, false, false, true},
      {page::status, "/status", "GET, HEAD"},
      {page::topology, "/topology", "GET, HEAD", 0, true},
      {page::slow, "/slow", "GET, HEAD", 0, true},
      {page::events, "/events", "GET, HEAD", 0, true},
      {page::history, "/history", "GET, HEAD", 0, true},
      {page::metrics, "/metrics", "GET, HEAD"},
      {page::openapi, "/openapi.json", "GET, HEAD", 0, false, false, true},
      {page::buckets, "/buckets", "GET, HEAD", 0, true, true},
      {page::range, "/buckets/{bucket}/range", "GET, HEAD", 0, true, true},
      {page::changes, "/buckets/{bucket}/changes", "GET, HEAD", 0, true, true},
      {page::replicas, "/buckets/{bucket}/replicas", "GET, HEAD", 0, true},
      {page::largest, "/buckets/{bucket}/largest", "GET, HEAD", 0, true},
      {page::busiest, "/buckets/{bucket}/busiest", "GET, HEAD", 0, true},
      {page::keys, "/buckets/{bucket}/keys", "GET, HEAD, POST", many_keys_bytes_max, true, true},
      {page::key, "/buckets/{bucket}/keys/{key}", "GET, HEAD, PUT, POST, DELETE", value_bytes_max, true, true},
  };
  return all;
}

const route* find_route(const target& where) {
  const auto& parts = where.parts;
  if (parts.size() >= 3 && parts[0] == "buckets" && parts[2] == "keys")
    return named(parts.size() == 3 || (parts.size() == 4 && parts[3].empty()) ? page::keys : page::key);
  auto path = parts.size() == 3 && parts[0] == "buckets" ? "/buckets/{bucket}/" + parts[2] : where.path;
  for (const auto& r : all_routes())
    if (r.path == path && r.what != page::key)
      return &r;
  return nullptr;
}

std::string key_in(const target& where) {
  std::string key;
  for (size_t i = 3; i < where.parts.size(); ++i)
    key.append(i > 3 ? "/" : "").append(where.parts[i]);
  return key;
}

} // namespace crema::gateway::http
