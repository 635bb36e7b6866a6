#include "protocol/changes/change.hpp"

#include "commands/collections/head.hpp"
#include "commands/collections/plain_collection.hpp"
#include "commands/collections/sorted_set.hpp"
#include "commands/export.hpp"
#include "commands/numbers.hpp"
#include "protocol/convergent/large/stored_key.hpp"
#include "protocol/convergent/read.hpp"
#include "protocol/modes/strong/records.hpp"

#include <utility>

namespace crema::protocol {

namespace {

using commands::value_type;

/// Holds one collection that has no pages.
class single_key final : public commands::stored_keys {
public:
  explicit single_key(commands::entry holds) : holds_(std::move(holds)) {}
  std::optional<commands::entry> read(const std::string& /*key*/) override { return holds_; }

private:
  commands::entry holds_;
};

std::vector<commands::arguments> export_whole(const std::string& key, commands::entry holds) {
  single_key stored{std::move(holds)};
  commands::keyspace keys{stored, 0};
  std::vector<commands::arguments> all;
  for (auto cursor = commands::export_commands(keys, key, 0, all); cursor != 0;)
    cursor = commands::export_commands(keys, key, cursor, all);
  return all;
}

change only_named_if_large(change x) {
  if (x.bytes() <= x.key.size() + change::value_bytes_max())
    return x;
  return {change::kind::large, std::move(x.key), x.type};
}

std::optional<change> change_of_convergent(std::string key, std::string_view object, uint64_t now_ms) {
  if (convergent::is_head(object))
    return change{change::kind::large, std::move(key)};
  auto shown = convergent::visible(object, now_ms);
  if (!shown)
    return std::nullopt;
  if (!shown->exists)
    return change{change::kind::gone, std::move(key)};
  change x{change::kind::string, std::move(key), static_cast<value_type>(shown->type)};
  if (x.type == value_type::string) {
    x.values.push_back({std::move(shown->value), shown->expires_at});
  } else {
    x.what = change::kind::collection;
    x.expires_at = shown->expires_at;
    x.commands.push_back(command_for_members(x.type, shown->value));
  }
  return only_named_if_large(std::move(x));
}

} // namespace

size_t change::bytes() const {
  auto sum = key.size();
  for (const auto& x : values)
    sum += x.bytes.size();
  for (const auto& words : commands)
    for (const auto& word : words)
      sum += word.size() + 1;
  if (members)
    for (const auto& name : *members)
      sum += name.size() + 1;
  return sum;
}

change change_of_record(std::string key, std::string_view record) {
  auto stored = decode_lww(record);
  if (!stored)
    return {change::kind::gone, std::move(key)};
  change x{change::kind::large, std::move(key), strong::type_of(*stored)};
  if (!stored->head_type && stored->value.size() <= change::value_bytes_max()) {
    x.what = change::kind::string;
    x.values.push_back({std::string{stored->value}, stored->expires_at});
  } else if (x.type != value_type::string && !strong::needs_pages(*stored)) {
    x.what = change::kind::collection;
    x.expires_at = stored->expires_at;
    x.commands = export_whole(x.key, strong::entry_of(*stored));
  }
  return x;
}

std::optional<change> change_of_object(std::string key, conflict_rule rule, std::string_view object, uint64_t now_ms) {
  if (object.empty())
    return change{change::kind::gone, std::move(key)};
  if (rule == conflict_rule::crdt)
    return change_of_convergent(std::move(key), object, now_ms);
  change x{change::kind::string, std::move(key)};
  if (auto stored = rule == conflict_rule::lww ? decode_lww(object) : std::nullopt) {
    if (!stored->tombstone)
      x.values.push_back({std::string{stored->value}, stored->expires_at});
  } else if (auto all = rule == conflict_rule::siblings ? view_siblings(object) : std::nullopt) {
    keep_live_siblings(*all, 0);
    for (const auto& s : all->siblings)
      x.values.push_back({std::string{s.value}, s.expires_at});
  } else {
    return std::nullopt;
  }
  if (x.values.empty())
    x.what = change::kind::gone;
  return only_named_if_large(std::move(x));
}

commands::arguments command_for_members(value_type type, std::string_view encoded) {
  commands::arguments words{type == value_type::hash ? "hset" : type == value_type::zset ? "zadd" : "sadd"};
  for (const auto& x : commands::plain_collection::decode(encoded).members) {
    if (type == value_type::zset)
      words.push_back(commands::double_text(commands::sorted_set::score_in(x.value)));
    words.emplace_back(x.name);
    if (type == value_type::hash)
      words.emplace_back(x.value);
  }
  return words;
}

} // namespace crema::protocol
