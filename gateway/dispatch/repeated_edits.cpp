#include "gateway/dispatch/repeated_edits.hpp"

#include "base/bytes.hpp"
#include "gateway/client/client_state.hpp"
#include "protocol/ring/cluster_clients.hpp"

#include <xxhash.h>

#include <algorithm>

namespace crema::gateway::resp {

namespace {

/// Persisted with the ring, oldest first: (u64 command | bytes answer | varint count | varint node...)...
constexpr const char* receipts_setting = "function-receipts";
constexpr size_t receipts_max = 256; // Beyond it the oldest receipt is dropped.

struct edit_receipt {
  uint64_t command = 0; ///< The hash of its arguments.
  std::string answer;
  std::set<node_id> answered_by;
};

std::vector<edit_receipt> read_receipts(const settings_draft& settings) {
  std::vector<edit_receipt> all;
  for (protocol::byte_reader in{settings.text_of(receipts_setting)}; in.ok() && in.left() > 0;) {
    auto& x = all.emplace_back(edit_receipt{in.u64(), std::string{in.bytes()}, {}});
    for (auto count = in.varint(); count > 0 && in.ok(); --count)
      x.answered_by.insert(static_cast<node_id>(in.varint()));
  }
  return all;
}

void write_receipts(settings_draft& settings, const std::vector<edit_receipt>& all) {
  std::string encoded;
  protocol::byte_writer out{encoded};
  for (auto i = all.size() - std::min(all.size(), receipts_max); i < all.size(); ++i) {
    out.u64(all[i].command);
    out.bytes(all[i].answer);
    out.varint(all[i].answered_by.size());
    for (auto node : all[i].answered_by)
      out.varint(to_index(node));
  }
  settings.changes[receipts_setting] = std::move(encoded);
}

uint64_t hash_of_arguments(const argument_views& args) {
  uint64_t hash = 0;
  for (auto word : args)
    hash = XXH3_64bits_withSeed(word.data(), word.size(), hash);
  return hash;
}

bool is_in_force(const settings_edit& lenient, settings_draft draft) {
  return lenient(draft) &&
         all_of(draft.changes, [&](const auto& x) { return draft.before.text_of(x.first) == x.second; });
}

} // namespace

settings_edit once_per_master(const call& c, settings_edit apply, settings_edit lenient) {
  if (!c.env.cluster_enabled() || !protocol::has_slots_by_owner(*c.env.settings(), c.env.opts().slots_by_owner))
    return apply;
  return [apply = std::move(apply), lenient = std::move(lenient), command = hash_of_arguments(c.args),
          self = c.env.opts().self,
          is_cluster_client = c.env.cluster_clients.has(c.client.info)](settings_draft& settings) {
    auto receipts = read_receipts(settings);
    auto earlier = std::find_if(receipts.begin(), receipts.end(), [&](const auto& x) { return x.command == command; });
    auto tried = settings;
    auto answer = apply(tried);
    if (answer) {
      settings = std::move(tried);
      if (earlier != receipts.end())
        receipts.erase(earlier);
      receipts.push_back({command, *answer, {self}});
    } else if (is_cluster_client && earlier != receipts.end() && is_in_force(lenient, settings) &&
               earlier->answered_by.insert(self).second) {
      answer = earlier->answer;
    }
    if (answer)
      write_receipts(settings, receipts);
    return answer;
  };
}

} // namespace crema::gateway::resp
