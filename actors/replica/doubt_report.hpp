// Tells the operator that a repair has ended with keys that may have missed their newest writes.
#pragma once

#include "actors/node_env.hpp"
#include "protocol/ring/ring.hpp"

#include <fmt/format.h>

namespace crema {

constexpr const char* older_source = "an older copy, because no replica has a newer one";
constexpr const char* pooled_source = "what all replicas could still read, because each has lost a part";

inline void report_doubts(const node_env& env, const protocol::ring& ring, vnode_id id, const char* source,
                          const std::string& keys) {
  const auto* bucket = ring.find_bucket(id.bucket);
  auto text = fmt::format("{} repairs partition {} of bucket {} from {}. Acknowledged writes may be lost in: {}",
                          env.name, id.partition, bucket != nullptr ? bucket->name : "?", source, keys);
  env.log->error("{}", text);
  env.record({protocol::event_kind::repair, std::move(text)});
}

} // namespace crema
