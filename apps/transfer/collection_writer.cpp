#include "apps/transfer/collection_writer.hpp"

#include "apps/transfer/batched_collection.hpp"
#include "apps/transfer/collection_export.hpp"
#include "apps/transfer/wall_clock.hpp"
#include "commands/collections/plain_collection.hpp"
#include "commands/convergence.hpp"
#include "commands/numbers.hpp"
#include "commands/table.hpp"

namespace crema::cli {

namespace {

/// A transaction is not rolled back if one of its commands fails. Scores and stream ids can be invalid, so those
/// commands are tried out in memory first.
bool is_sure_to_succeed(const collection_part& part) {
  if (part.type != "zset" && part.type != "stream")
    return true;
  const std::string key = "key";
  commands::scratch_keys stored;
  commands::keyspace keys{stored, ms_since_1970(), {commands::collection_support::enabled}};
  try {
    for (const auto& command : part.commands)
      if (commands::run(with_key(command, key), keys).what == commands::reply::kind::error)
        return false;
  } catch (const commands::request_aborted&) {
    return false;
  }
  return keys.find(key) != nullptr;
}

bool has_valid_scores(const collection_part& part) {
  for (const auto& command : part.commands)
    for (size_t i = 1; part.type == "zset" && i < command.size(); i += 2)
      if (!commands::parse_double(command[i]))
        return false;
  return true;
}

/// When the last element of a part expires. Only the fields of a hash do.
uint64_t end_of_elements(const collection_part& part) {
  if (part.type != "hash" || (!part.commands.empty() && part.earliest_deadline() == 0))
    return UINT64_MAX;
  std::map<std::string_view, uint64_t> deadlines;
  for (const auto& command : part.commands) {
    auto at = deadline_set_by(command);
    for (size_t i = 1; at == 0 && i < command.size(); i += 2)
      deadlines[command[i]] = UINT64_MAX;
    for (size_t i = 4; at != 0 && i < command.size(); ++i)
      if (auto field = deadlines.find(command[i]); field != deadlines.end())
        field->second = at;
  }
  uint64_t last = 0;
  for (const auto& [field, at] : deadlines)
    last = std::max(last, at);
  return last;
}

/// Runs the commands in ARGV, each of which follows its number of words. Like a transaction, it runs none of them if
/// the user lacks a right or the disk is full. It ends with 1 at an EXISTS that finds its key.
constexpr const char* commands_script = R"(#!lua
for _, run in ipairs{redis.acl_check_cmd, redis.pcall} do
  local i = 1
  while i < #ARGV do
    local reply = run(unpack(ARGV, i + 1, i + ARGV[i]))
    if not reply then return {err = 'NOPERM the user may not run ' .. ARGV[i + 1]} end
    if type(reply) == 'table' and reply.err then return reply end
    if reply == 1 and ARGV[i + 1] == 'EXISTS' then return 1 end
    i = i + ARGV[i] + 1
  end
end)";
constexpr size_t script_words_max = 4000; // Lua's unpack() fails at twice as many.

command_words as_script(const std::string& key, const std::vector<command_words>& commands) {
  command_words words{"EVAL", commands_script, "1", key};
  for (const auto& command : commands) {
    words.push_back(std::to_string(command.size()));
    words.insert(words.end(), command.begin(), command.end());
  }
  return words;
}

} // namespace

bool collection_writer::write(const std::string& bucket, const std::string& key, collection_part&& part,
                              on_outcome report) {
  auto continues = current_ && current_->bucket == bucket && current_->key == key && part.number > 1;
  if (part.cancelled)
    return continues ? discard() : break_off();
  if (!continues) {
    if (!break_off() || !nodes_.select(bucket))
      return false;
    current_.emplace(unfinished{bucket, key, part.type});
  }
  current_->report = std::move(report);
  auto last = part.last;
  return (current_->given_up || take(std::move(part))) && (!last || discard());
}

bool collection_writer::take(collection_part&& part) {
  if (part.number != ++current_->parts || part.type != current_->type) {
    current_->report(fail("part " + std::to_string(current_->parts) + " of the collection is missing"));
    return give_up();
  }
  current_->lives_until = std::max(current_->lives_until, end_of_elements(part));
  if (auto now = ms_since_1970();
      (part.expires_at > 0 && part.expires_at <= now) || (part.last && current_->lives_until <= now)) {
    ++expired_;
    return give_up();
  }
  if (const auto* bucket = nodes_.find_bucket(current_->bucket); bucket != nullptr && bucket->convergent)
    return gather(std::move(part));
  return part.number == 1 && part.last && is_sure_to_succeed(part) ? send_small(std::move(part))
                                                                   : stage(std::move(part));
}

bool collection_writer::gather(collection_part&& part) {
  auto whole = gathered_.add(std::move(part));
  if (!whole)
    return true;
  if (*whole && has_valid_scores(**whole))
    return send_gathered(std::move(**whole));
  current_->report(fail(*whole ? "a score is not a valid float" : whole->error().text + " needs a strong bucket"));
  return give_up();
}

bool collection_writer::send_gathered(collection_part&& whole) {
  auto size = size_of_members(whole);
  if (commands::convergent_max_in_upgrade.admits(size.members, size.bytes, false))
    return send_whole(std::move(whole), false);
  auto tried = nodes_.ask({"CLIENT", "NO-LIMIT", "OFF"});
  if (!tried)
    return false;
  auto is_denied = tried->text.starts_with("NOPERM");
  if (tried->is_error() && !is_denied) // Older members allow the most in a write that replaces the key.
    return send_whole(std::move(whole), false);
  result<void> outcome = fail("it exceeds the size limit of a crdt bucket, and the user may not run CLIENT NO-LIMIT");
  if (!is_denied || commands::convergent_max.admits(size.members, size.bytes, false))
    outcome = write_in_batches(nodes_, current_->key, std::move(whole), !is_denied);
  current_->report(outcome);
  return outcome || (give_up() && !is_cluster_lost(outcome.error()));
}

/// Prefers a script, because pipelined scripts share a commit, while each EXEC waits for the one before it.
bool collection_writer::send_small(collection_part&& part) {
  const auto& key = current_->key;
  if (!may_run_script_.has_value()) {
    auto tried = nodes_.ask(as_script(key, {command_words{"EXISTS", key}}));
    if (!tried)
      return false;
    may_run_script_ = !tried->is_error();
  }
  size_t words = 0;
  for (const auto& command : part.commands)
    words += command.size() + 2;
  auto uses_script = *may_run_script_ && words <= script_words_max;
  if (keeps_existing_ && !uses_script) // A plain transaction has no condition.
    return stage(std::move(part));
  return send_whole(std::move(part), uses_script, keeps_existing_);
}

/// The commands begin with DEL or EXISTS, so the pipeline may repeat them.
bool collection_writer::send_whole(collection_part&& part, bool uses_script, bool if_missing) {
  const auto& key = current_->key;
  pipeline::request request;
  request.commands = {command_words{if_missing ? "EXISTS" : "DEL", key}};
  for (auto& command : part.commands)
    request.commands.push_back(with_key(std::move(command), key));
  if (part.expires_at > 0)
    request.commands.push_back(expiry_command(key, part.expires_at));
  if (uses_script) {
    request.commands.assign(1, as_script(key, request.commands));
  } else {
    request.commands.insert(request.commands.begin(), command_words{"MULTI"});
    request.commands.push_back({"EXEC"});
  }
  request.answered = [this, if_missing, report = current_->report](const auto& replies) {
    if (if_missing && replies.front().integer == 1)
      ++kept_;
    else
      report(check_transaction(replies));
  };
  return nodes_.send(std::move(request));
}

bool collection_writer::stage(collection_part&& part) {
  auto& staged = current_->staged;
  if (!staged) {
    const auto* bucket = nodes_.find_bucket(current_->bucket);
    staged.emplace(nodes_, current_->key, keeps_existing_, bucket == nullptr || !bucket->evicts_expiring);
  }
  auto outcome = staged->add(std::move(part.commands));
  if (outcome && part.last)
    outcome = staged->attach(part.expires_at);
  if (staged->has_lost_cluster())
    return false;
  if (staged->has_kept_key()) {
    ++kept_;
    return give_up();
  }
  if (!outcome || part.last)
    current_->report(outcome);
  return outcome || give_up();
}

bool collection_writer::give_up() {
  current_->given_up = true;
  auto& staged = current_->staged;
  if (!staged)
    return true;
  staged->clean_up();
  auto goes_on = !staged->has_lost_cluster();
  staged.reset();
  return goes_on;
}

bool collection_writer::break_off() {
  if (current_ && !current_->given_up)
    current_->report(fail("the last part of the collection is missing"));
  return discard();
}

bool collection_writer::discard() {
  auto goes_on = !current_ || give_up();
  current_.reset();
  return goes_on;
}

} // namespace crema::cli
