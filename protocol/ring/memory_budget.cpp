#include "protocol/ring/memory_budget.hpp"

#include "base/text.hpp"

#include <array>
#include <utility>

namespace crema::protocol {

namespace {

/// In the order in which Redis lists them.
constexpr std::array<std::pair<eviction_policy, const char*>, 8> policy_words{{
    {eviction_policy::volatile_lru, "volatile-lru"},
    {eviction_policy::volatile_lfu, "volatile-lfu"},
    {eviction_policy::volatile_random, "volatile-random"},
    {eviction_policy::volatile_ttl, "volatile-ttl"},
    {eviction_policy::allkeys_lru, "allkeys-lru"},
    {eviction_policy::allkeys_lfu, "allkeys-lfu"},
    {eviction_policy::allkeys_random, "allkeys-random"},
    {eviction_policy::noeviction, "noeviction"},
}};

} // namespace

const char* word_of(eviction_policy policy) {
  for (const auto& [x, word] : policy_words)
    if (x == policy)
      return word;
  return "?";
}

std::optional<eviction_policy> policy_named(std::string_view word) {
  for (const auto& [policy, name] : policy_words)
    if (iequals(word, name))
      return policy;
  return std::nullopt;
}

std::string policy_names() {
  return joined(policy_words, ", ", [](const auto& x) { return x.second; });
}

} // namespace crema::protocol
