#include "apps/dump/collection_commands.hpp"

#include "apps/client/resp_client.hpp"
#include "base/text.hpp"
#include "base/whole_number.hpp"
#include "config/json_reader.hpp"

#include <utility>

namespace crema::cli {

namespace {

using word_views = std::vector<std::string_view>;

/// Redis has no KV.XPENDING, and an unknown command would abort the transaction around it. In this script Redis ignores
/// the command, and so drops the pending entry, as its own AOF rewrite does. Dumps contain this exact text.
constexpr std::string_view pending_script = "redis.pcall('kv.xpending', KEYS[1], unpack(ARGV))";

bool is_pending_script(const word_views& words) {
  return words.size() > 3 && iequals(words[0], "eval") && words[1] == pending_script && words[2] == "1";
}

bool ends_collection(const word_views& words) {
  return (words.size() == 2 && iequals(words[0], "persist")) || (words.size() == 3 && iequals(words[0], "pexpireat"));
}

bool begins_collection(const word_views& words) { return words.size() == 2 && iequals(words[0], "del"); }

size_t key_index_in(const word_views& words) { return is_pending_script(words) ? 3 : key_position(words[0]); }

command_words without_key(const word_views& words) {
  auto key = words.begin() + static_cast<ptrdiff_t>(key_index_in(words));
  auto command = is_pending_script(words) ? command_words{"kv.xpending"} : command_words(words.begin(), key);
  command.insert(command.end(), key + 1, words.end());
  return command;
}

} // namespace

void append_part(std::string& bytes, const std::string& key, collection_part&& part) {
  if (part.number == 1 || part.cancelled)
    append_command(bytes, {"DEL", key});
  for (auto& command : part.commands) {
    auto words = with_key(std::move(command), key);
    if (iequals(words.front(), "kv.xpending")) {
      words.front() = "1";
      words.insert(words.begin(), {"EVAL", std::string{pending_script}});
    }
    append_command(bytes, words);
  }
  if (part.last)
    append_command(bytes, expiry_command(key, part.expires_at));
}

bool collection_commands::accepts(const std::string& bucket, const word_views& words) const {
  auto key = key_index_in(words);
  return begins_collection(words) ||
         (open_ && open_->bucket == bucket && key < words.size() && words[key] == open_->key);
}

collection_commands::output collection_commands::take(const std::string& bucket, const word_views& words) {
  return begins_collection(words) ? begin(bucket, words[1])
         : ends_collection(words) ? end(words)
                                  : add(without_key(words));
}

collection_commands::output collection_commands::begin(const std::string& bucket, std::string_view key) {
  output before;
  if (open_ && open_->bucket == bucket && open_->key == key) {
    open_->part->cancelled = true;
    before = std::move(*open_);
  } else if (auto wrong = break_off()) {
    before = std::move(*wrong);
  }
  open_ = record{bucket, std::string{key}, {}, collection_part{}};
  part_weight_ = 0;
  return before;
}

collection_commands::output collection_commands::end(const word_views& words) {
  auto x = *std::exchange(open_, std::nullopt);
  if (words.size() == 3) {
    auto time = protocol::parse_whole<int64_t>(words[2]).value_or(0);
    if (time <= 0)
      return "the time of PEXPIREAT is not a number from 1 up";
    x.part->expires_at = static_cast<uint64_t>(time);
  }
  return x.part->commands.empty() ? output{} : output{std::move(x)};
}

collection_commands::output collection_commands::add(command_words command) {
  auto& part = *open_->part;
  std::string type{type_built_by(command)};
  if (type.empty() || (!part.type.empty() && type != part.type))
    return "cannot load " + config::quoted(command.front()) + " with " + std::to_string(command.size()) +
           " arguments, so " + *break_off();
  part.type = type;
  auto weight = weight_of(command);
  output full;
  if (part_weight_ > 0 && part_weight_ + weight > transaction_weight_max) {
    part.last = false;
    collection_part following{type, part.number + 1};
    full = record{open_->bucket, open_->key, {}, std::exchange(part, std::move(following))};
    part_weight_ = 0;
  }
  part_weight_ += weight;
  part.commands.push_back(std::move(command));
  return full;
}

std::optional<std::string> collection_commands::break_off() {
  if (!open_)
    return std::nullopt;
  return "key " + config::quoted(std::exchange(open_, std::nullopt)->key) +
         " is not loaded (allowed: DEL, the commands that build one collection, and PERSIST or PEXPIREAT)";
}

} // namespace crema::cli
