#include "apps/transfer/batched_collection.hpp"

#include "apps/transfer/collection_gatherer.hpp"
#include "apps/transfer/staged_collection.hpp"

#include <fmt/format.h>

namespace crema::cli {

namespace {

/// @returns no replies if the commands are not repeatable and their outcome is unknown.
result<std::vector<resp_reply>> run_batch(pipeline& nodes, std::vector<command_words> commands,
                                          bool repeatable = true) {
  auto replies = nodes.ask_all(std::move(commands), repeatable);
  if (!replies)
    return fail(errc::shutting_down, nodes.why());
  if (!replies->empty())
    CREMA_CHECK(check_transaction(*replies));
  return std::move(*replies);
}

result<void> replace_members(pipeline& nodes, const std::string& key, collection_part& whole, bool lifts_limit) {
  auto members = size_of_members(whole).members;
  const std::vector<command_words> removal{command_words{"DEL", key}};
  CREMA_TRY(auto removed, run_batch(nodes, removal, false));
  if (removed.empty())
    CREMA_CHECK(run_batch(nodes, removal));
  for (auto& command : whole.commands) {
    std::vector<command_words> batch;
    if (lifts_limit) // The pipeline may repeat the batch on a new connection.
      batch.push_back({"CLIENT", "NO-LIMIT", "ON"});
    batch.push_back({"MULTI"});
    batch.push_back(with_key(std::move(command), key));
    if (whole.expires_at > 0)
      batch.push_back(expiry_command(key, whole.expires_at));
    batch.push_back({"EXEC"});
    CREMA_CHECK(run_batch(nodes, std::move(batch)));
  }
  if (!removed.empty())
    return {};
  // The unanswered DEL may have run after a batch.
  const auto* counting = whole.type == "hash" ? "HLEN" : whole.type == "set" ? "SCARD" : "ZCARD";
  CREMA_TRY(auto counted, run_batch(nodes, {command_words{counting, key}}));
  if (static_cast<uint64_t>(counted[0].integer) < members)
    return fail(fmt::format("it has {} of {} members", counted[0].integer, members));
  return {};
}

} // namespace

result<void> write_in_batches(pipeline& nodes, const std::string& key, collection_part&& whole, bool lifts_limit) {
  auto outcome = replace_members(nodes, key, whole, lifts_limit);
  if (!outcome)
    outcome.error().text += "; the key may be incomplete: delete it, and write it again";
  return outcome;
}

} // namespace crema::cli
